package access

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/client"
)

func authCommand(a *cli.App) *cobra.Command {
	c := a.ParentCommand("auth", "Turn authentication on or off", authEnable(a), authDisable(a), authStatus(a))
	c.Long = `While authentication is off, a request without a token may do everything. Once it is on,
such a request is refused. A token always has only the rights of its roles.

A new cluster has it on from the moment that other machines can reach one of its nodes.

For the first admin, or a lost one, use the file recovery.token in a node's data folder.
Only its owner can read it, and that node accepts it as an admin token. On its machine:

  lockstep token create admin --role admin --token-file DATA/recovery.token`
	return c
}

// authState is the server's report on authentication.
type authState struct {
	Token   string        `json:"token,omitempty"` // set if this command created it
	Enabled bool          `json:"enabled"`
	Caller  *callerStatus `json:"caller,omitempty"`
	User    string        `json:"user,omitempty"`
	Admins  []string      `json:"admins,omitempty"`
	Pending []string      `json:"pending,omitempty"`

	LockedOut []api.LockedOutTask `json:"locked_out,omitempty"`
}

func authEnable(a *cli.App) *cobra.Command {
	var name string
	c := command.Remote(a, &cobra.Command{
		Use:   "enable [--name NAME]",
		Short: "Turn authentication on and create the first admin token",
		Long: `Turn authentication on. The command first creates and prints an admin token, so you are
not locked out even if the last response is lost. With an admin's token, other than a
recovery token, it creates none. It names the tasks that lose access, because they have no role.

Later commands need the token: export LOCKSTEP_TOKEN=…`,
		Args: cobra.NoArgs,
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, _ []string) error {
		token, err := conn.FindToken()
		if err != nil {
			return err
		}
		if name == "" {
			return cli.Usagef("--name: give the admin a name")
		}
		if token != "" && !callers.IsRecovery(token) {
			name = ""
		}
		return enable(a, cmd, conn, form, name)
	})
	c.Flags().StringVar(&name, "name", "admin", "name of the admin")
	return a.Token(c, func(cmd *cobra.Command, _ []string, _ string) (bool, error) {
		token, err := cli.ConnectionOf(cmd).FindToken()
		return token != "" && !callers.IsRecovery(token), err // it then creates none
	})
}

// enable turns authentication on. It first creates and prints the token of a new admin, unless newAdmin is empty.
func enable(a *cli.App, cmd *cobra.Command, conn *cli.Connection, form cli.Format, newAdmin string) (err error) {
	ctx, cancel := conn.Context(cmd)
	defer cancel()
	made := ""
	if newAdmin != "" {
		if made, err = firstAdmin(ctx, conn, newAdmin); err != nil {
			return err
		}
		conn.UseToken(made)
		if form == cli.FormatTable { // before anything else can go wrong
			fmt.Fprintln(a.Out, made)
		}
	}
	cl, err := conn.Client()
	if err != nil {
		return err
	}
	defer cl.Close()
	doc, err := cl.RequireCallers(ctx, true)
	if err != nil {
		return errors.Join(err, enableFailed(a, form, made))
	}
	var done authState
	if err := cli.DecodeAnswer(doc, &done); err != nil {
		return err
	}
	done.Token = made
	return a.ShowValue(form, done, func(w io.Writer) error {
		fmt.Fprintf(a.Err, "Authentication is on. Admins: %s\n", strings.Join(done.Admins, ", "))
		if made != "" {
			fmt.Fprintln(a.Err, "Keep the token: it is not shown again. Use it with export LOCKSTEP_TOKEN=… or --token-file FILE.")
		}
		for _, t := range done.LockedOut {
			fmt.Fprintf(a.Err, "The task %s loses access to %s, because %s.\n", t.Task, t.Group, t.Why)
		}
		return notePending(a, done.Pending)
	})
}

// enableFailed shows the new token after enabling failed. Authentication may be on anyway, and then the
// token is needed.
func enableFailed(a *cli.App, form cli.Format, made string) error {
	if made == "" {
		return nil
	}
	if form != cli.FormatTable { // otherwise it was already printed
		if err := a.ShowValue(form, map[string]string{"token": made}, nil); err != nil {
			return err
		}
	}
	return errors.New("the new token is valid, but authentication may still be off: check with lockstep auth status")
}

// firstAdmin creates the token that turns authentication on.
func firstAdmin(ctx context.Context, conn *cli.Connection, name string) (string, error) {
	cl, err := conn.Client()
	if err != nil {
		return "", err
	}
	defer cl.Close()
	doc, err := cl.AddCaller(ctx, client.NewCaller{Name: name, Roles: []string{"admin"}})
	if err != nil {
		return "", err
	}
	var s callerStatus
	if err := json.Unmarshal(doc, &s); err != nil || s.Token == "" {
		return "", fmt.Errorf("the answer has no token: %w", err)
	}
	return s.Token, nil
}

func authDisable(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "disable", Short: "Turn authentication off: a request without a token may do everything", Args: cobra.NoArgs}
	return a.RequestCommand(c, cli.Request{
		What: cli.FixedText("turning authentication off"),
		Do: func(ctx context.Context, cl *client.Client, _ []string) (json.RawMessage, error) {
			return cl.RequireCallers(ctx, false)
		},
		Table: func(w io.Writer, doc json.RawMessage) error { return authTable(a, c, w, doc) },
	})
}

func authStatus(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "status", Short: "Show whether authentication is on, and who you are", Args: cobra.NoArgs}
	return a.RequestCommand(c, cli.Request{
		What: cli.FixedText("checking authentication"),
		Do: func(ctx context.Context, cl *client.Client, _ []string) (json.RawMessage, error) {
			return cl.Authentication(ctx)
		},
		Table: func(w io.Writer, doc json.RawMessage) error { return authTable(a, c, w, doc) },
	})
}

func authTable(a *cli.App, cmd *cobra.Command, w io.Writer, doc json.RawMessage) error {
	var e authState
	if err := cli.DecodeAnswer(doc, &e); err != nil {
		return err
	}
	text := "Authentication is off: a request without a token may do everything."
	if e.Enabled {
		text = "Authentication is on."
	}
	fmt.Fprintln(w, text)
	token, _ := cli.ConnectionOf(cmd).FindToken() // the request would have failed
	switch {
	case e.Caller != nil && e.User != "":
		fmt.Fprintf(w, "You are the user %s of %s (%s).\n", cli.Plain(e.User), e.Caller.Name, strings.Join(e.Caller.Roles, ", "))
	case e.Caller != nil:
		fmt.Fprintf(w, "You are %s (%s).\n", e.Caller.Name, strings.Join(e.Caller.Roles, ", "))
	case token != "":
		fmt.Fprintln(w, "Your token is not known.")
	default:
		fmt.Fprintln(w, "You sent no token.")
	}
	return notePending(a, e.Pending)
}
