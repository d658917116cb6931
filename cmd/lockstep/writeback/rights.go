package writeback

import (
	"context"
	"encoding/json"
	"fmt"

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
		for _, enough := range []string{access.Reader, access.Writer, access.Admin} {
			if has == enough || has == enough+"@"+r.Source {
				return nil
			}
		}
	}
	return fmt.Errorf("--delete-extra would delete whatever your role hides in %[1]s: use a token with the role reader@%[1]s", r.Source)
}
