package cli

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"lockstep/router/client"
)

// inspection is the longest session, because a shell or a live query may stay open. Its token never leaves the process.
const inspection = 12 * time.Hour

// WithUserFlags lets an admin run a command as a user. It returns cmd.
func WithUserFlags(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().String("as-user", "", "for admins: read or make a dry run as this `USER`; the audit log has each request")
	cmd.Flags().String("as-role", "", "with --as-user: the user's `ROLE`")
	cmd.Flags().String("as-claims", "", "with --as-user: the user's claims, as `JSON`")
	return cmd
}

// asUser replaces the token of a configuration by a session, if the flags name a user.
func (c *Connection) asUser(cfg *client.Config) error {
	if c.command == nil || c.command.Flags().Lookup("as-user") == nil {
		return nil
	}
	flags := c.command.Flags()
	text := func(name string) string { return flags.Lookup(name).Value.String() }
	user := client.SessionUser{Name: text("as-user"), Inspect: true}
	switch {
	case !flags.Changed("as-user") && !flags.Changed("as-role") && !flags.Changed("as-claims"):
		return nil
	case user.Name == "" || text("as-role") == "":
		return Usagef("give both --as-user and --as-role")
	case flags.Changed("as-claims") && !json.Valid([]byte(text("as-claims"))):
		return Usagef(`--as-claims: write JSON, such as '{"tenant": "acme"}'`)
	case flags.Changed("as-claims"):
		user.Claims = json.RawMessage(text("as-claims"))
	}
	admin, err := client.New(*cfg)
	if err != nil {
		return Usagef("%w", err)
	}
	defer admin.Close()
	ctx, cancel := context.WithTimeout(c.command.Context(), c.Timeout)
	defer cancel()
	s, err := admin.Session(ctx, client.SessionOptions{Role: text("as-role"), Expires: inspection, User: &user})
	switch p, refused := errors.AsType[*client.Problem](err); {
	case err == nil:
		cfg.Token = s.Token
	case refused && isOpen(ctx, admin):
		return errors.New("--as-user needs authentication and an admin's token: lockstep auth enable")
	case refused && p.Code == "forbidden": // the next step for that code is about the user's role
		return errors.New("--as-user: " + p.Error())
	}
	return err
}

// isOpen reports whether authentication is known to be off.
func isOpen(ctx context.Context, cl *client.Client) bool {
	var auth struct{ Enabled bool }
	raw, err := cl.Authentication(ctx)
	return err == nil && json.Unmarshal(raw, &auth) == nil && !auth.Enabled
}
