package primaries

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/remote"
)

const (
	opSpread = "spread"
	// handoverWait limits one handover, with all its attempts.
	handoverWait = 5 * time.Second
)

// ask has a group's primary carry out a handover.
func (s *service) ask(ctx context.Context, cat *catalog.Catalog, h Handover) error {
	ctx, cancel := context.WithTimeout(ctx, handoverWait)
	defer cancel()
	from, _ := cat.NodeNamed(h.From)
	if from.ID == s.Self.ID {
		return s.handOver(ctx, h)
	}
	doc, err := json.Marshal(h)
	if err != nil {
		return err
	}
	return s.Remote.AskNode(ctx, from.ID, remote.Question{Op: opSpread, Group: h.Group, Document: string(doc)}, &struct{}{})
}

func (s *service) answer(ctx context.Context, q remote.Question) (any, error) {
	var h Handover
	if err := json.Unmarshal([]byte(q.Document), &h); err != nil {
		return nil, fmt.Errorf("read the handover: %w", err)
	}
	s.Catalog.WaitRevision(ctx, q.Catalog)
	return struct{}{}, s.handOver(ctx, h)
}

// handOver checks the plan first. Only the primary knows the lag, and an operator may have chosen a node meanwhile.
func (s *service) handOver(ctx context.Context, h Handover) error {
	cat, c := s.Catalog.Current(), s.Replicas.Get(h.Group)
	row, exists := cat.Group(h.Group)
	if !exists || c == nil || c.Log == nil || c.Orderer() == nil {
		return &api.Problem{Code: "unavailable", Group: h.Group, Detail: h.From + " has no open copy of the group"}
	}
	g, hasPrimary := s.describe(cat, row)
	if !hasPrimary || g.primary() != h.From || !g.mayGoTo(s.Placer.PolicySet(), h.To) {
		return &api.Problem{Code: "unavailable", Group: h.Group, Detail: fmt.Sprintf("as %s sees it, %s can't take over now", h.From, h.To)}
	}
	to, _ := cat.NodeNamed(h.To)
	_, err := s.Leadership.MakePrimaryBecause(ctx, c, to.ID, h.Why)
	return err
}
