package across

import (
	"context"
	"errors"
	"slices"
	"strings"

	"lockstep/engine/access"
	"lockstep/engine/across/coordinator"
	"lockstep/router/across/driver"
	"lockstep/router/callers"
)

// orphaned reports whether a hold's caller has no valid token left, so that nobody will decide it.
func (s *Service) orphaned(r *coordinator.Record) bool {
	name, cat := access.TokenName(r.ID.Caller), s.Groups.Catalog.Current()
	if r.Status != coordinator.Prepared || name == "" || cat.Restore.Incomplete() != nil { // a restore adds the tasks last
		return false
	}
	if node, ok := strings.CutPrefix(name, "owner."); ok { // only its node knows a recovery token
		if _, ok := cat.NodeNamed(node); ok {
			return false
		}
	}
	if cat.Directory().HasTask(name) { // the next holder may decide it
		return false
	}
	tokens, now := cat.Directory().Tokens, s.Groups.Self.Clock.Now()
	at, _ := slices.BinarySearchFunc(tokens, name, func(t callers.Token, name string) int { return strings.Compare(t.Name, name) })
	for ; at < len(tokens) && tokens[at].Name == name; at++ {
		if !tokens[at].Expired(now) {
			return false
		}
	}
	return true
}

// abortOrphan aborts a hold that is orphaned. This node may not know a new token yet, so it catches
// up first.
func (s *Service) abortOrphan(ctx context.Context, r *coordinator.Record) error {
	if err := s.Groups.Catalog.CatchUp(ctx); err != nil || !s.orphaned(r) {
		return err
	}
	_, err := s.Decide(ctx, r.Coordinator.Name, r.ID, driver.Decision{
		Abort: &coordinator.Failure{Part: -1, Code: coordinator.CodeCallerRevoked, Message: "the caller's last token was revoked or has expired"},
		Only:  func(now *coordinator.Record) bool { return now.Attempt == r.Attempt },
	})
	if errors.Is(err, driver.ErrUnknown) {
		return nil
	}
	return err
}
