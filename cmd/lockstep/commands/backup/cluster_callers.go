package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"lockstep/cmd/lockstep/internal/command"
	"lockstep/engine/access"
	"lockstep/router/api"
	"lockstep/router/client"
)

// authentication is what the new cluster says of itself and of the command's caller.
type authentication struct {
	Enabled bool
	Admins  []string
	Caller  struct {
		ID    string
		Roles []string
	}
}

// isLastingAdmin is false for a recovery token, which ends with its node's process.
func (a *authentication) isLastingAdmin() bool {
	return slices.Contains(a.Caller.Roles, access.Admin) && !strings.HasSuffix(a.Caller.ID, access.RecoverySuffix)
}

// chooseCaller reports whether the new cluster has authentication. An open one gets no token yet, because
// it would refuse one of the original's until that is restored.
func (r *restoreRun) chooseCaller() (guarded bool, err error) {
	auth, err := ask[authentication](r.cmd, r.conn, r.cl.Authentication)
	if err != nil || auth.Enabled {
		return auth.Enabled, err
	}
	return false, r.reconnect(false)
}

func (r *restoreRun) reconnect(withToken bool) error {
	r.conn.WithoutToken = !withToken
	cl, err := r.conn.Client()
	if err != nil {
		return err
	}
	r.cl.Close()
	r.cl = cl
	return nil
}

// requireCallers sees to it that authentication is on, and that the cluster has an admin.
func (r *restoreRun) requireCallers() error {
	if err := r.reconnect(true); err != nil {
		return err
	}
	auth, err := ask[authentication](r.cmd, r.conn, r.cl.Authentication)
	if err != nil || auth.Enabled && auth.Admins != nil {
		return err
	}
	ctx, cancel := r.conn.Context(r.cmd)
	defer cancel()
	if !auth.isLastingAdmin() {
		if err := r.reconnect(auth.Enabled); err != nil {
			return err
		}
		if err := r.becomeNewAdmin(ctx); err != nil {
			return err
		}
	}
	_, err = r.cl.RequireCallers(ctx, true)
	return err
}

// becomeNewAdmin creates an admin, prints its token, and goes on with it.
func (r *restoreRun) becomeNewAdmin(ctx context.Context) error {
	made, err := command.Decode[api.NewCaller](r.cl.AddCaller(ctx, client.NewCaller{Name: "restore", Roles: []string{access.Admin}}))
	if err != nil {
		return err
	}
	r.plan.Token = made.Token
	r.conn.UseToken(made.Token)
	fmt.Fprintf(r.app.Err, "\nThis is the token of a new admin, restore. It is not shown again:\n  export LOCKSTEP_TOKEN=%s\n", made.Token)
	return r.reconnect(true)
}
