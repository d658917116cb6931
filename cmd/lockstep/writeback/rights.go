package writeback

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"lockstep/engine/access"
)

// checkSeesAll refuses a caller from whom a custom role may hide parts of the source. Those would look extra in the target.
func (r *restorer) checkSeesAll(ctx context.Context) error {
	if !r.DeleteExtra {
		return nil
	}
	var auth struct {
		Enabled bool
		Caller  struct{ Roles []string }
	}
	doc, err := r.cl.Authentication(ctx)
	if err == nil {
		err = json.Unmarshal(doc, &auth)
	}
	if err != nil {
		return fmt.Errorf("asking for your roles: %w", err)
	}
	if !auth.Enabled {
		return nil
	}
	for _, has := range auth.Caller.Roles {
		role, pattern, isLimited := strings.Cut(has, "@")
		readsAll := role == access.Reader || role == access.Writer || role == access.Admin
		if readsAll && (!isLimited || access.Covers(pattern, r.Source)) {
			return nil
		}
	}
	return fmt.Errorf("--delete-extra would delete whatever your role hides in %[1]s: use a token with the role reader@%[1]s", r.Source)
}
