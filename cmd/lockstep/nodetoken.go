package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"lockstep/router/client"
	"lockstep/txlog/outfile"
)

func joinTokenCommand(a *app) *cobra.Command {
	return a.parentCommand("token", "Manage the tokens that nodes join with", joinTokenCreate(a), joinTokenList(a), joinTokenDelete(a), joinTokenRequire(a))
}

func joinTokenCreate(a *app) *cobra.Command {
	var ttl time.Duration
	c := a.requestCommand(&cobra.Command{
		Use:   "create [--ttl DURATION]",
		Short: "Create a join token and print it",
		Long: `Create a token for new nodes: lockstep serve … --join ADDR --join-token TOKEN. The
cluster stores only its hash, so it is shown only once. After you create the first
token, nodes need one to join.`,
		Args: cobra.NoArgs,
	}, request{
		what: fixedText("creating a join token"),
		do: func(ctx context.Context, cl *client.Client, _ []string) (json.RawMessage, error) {
			return cl.CreateToken(ctx, ttl)
		},
		table: func(w io.Writer, doc json.RawMessage) error {
			var t struct{ Token string }
			if err := decodeAnswer(doc, &t); err != nil {
				return err
			}
			_, err := fmt.Fprintln(w, t.Token)
			return err
		},
	})
	c.Flags().DurationVar(&ttl, "ttl", 24*time.Hour, "how long it is valid; 0: forever")
	return a.secret(c, outfile.Create)
}

func joinTokenList(a *app) *cobra.Command {
	return a.requestCommand(&cobra.Command{
		Use:   "list",
		Short: "List the join tokens by their ids",
		Args:  cobra.NoArgs,
	}, request{
		what: fixedText("asking for the join tokens"),
		do: func(ctx context.Context, cl *client.Client, _ []string) (json.RawMessage, error) {
			return cl.Tokens(ctx)
		},
		table: tokenTable,
	})
}

func tokenTable(w io.Writer, doc json.RawMessage) error {
	var list struct {
		Required bool
		Tokens   []struct {
			ID      string
			Made    time.Time
			Expires *time.Time
			Expired bool
		}
	}
	if err := decodeAnswer(doc, &list); err != nil {
		return err
	}
	t := newTable(w, "TOKEN", "MADE", "EXPIRES")
	for _, one := range list.Tokens {
		until := "never"
		if one.Expires != nil {
			until = one.Expires.Format(time.RFC3339)
		}
		if one.Expired {
			until += " (over)"
		}
		t.add(one.ID, one.Made.Format(time.RFC3339), until)
	}
	if len(list.Tokens) > 0 {
		if err := t.write(w); err != nil {
			return err
		}
	}
	text := "Nodes need no token to join."
	if list.Required {
		text = "Nodes need a token to join."
	}
	_, err := fmt.Fprintln(w, text)
	return err
}

func joinTokenDelete(a *app) *cobra.Command {
	return a.requestCommand(&cobra.Command{
		Use:   "delete ID",
		Short: "Delete a join token; nodes that joined with it stay",
		Args:  cobra.ExactArgs(1),
	}, request{
		what: func(args []string) string { return "deleting the join token " + args[0] },
		destroys: func(_ context.Context, _ *client.Client, args []string) *destruction {
			return &destruction{does: "takes the join token " + args[0] + " away", name: args[0], back: "To create another: lockstep node token create"}
		},
		do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			return cl.DeleteToken(ctx, args[0])
		},
	})
}

func joinTokenRequire(a *app) *cobra.Command {
	return a.requestCommand(&cobra.Command{
		Use:       "require yes|no",
		Short:     "Set whether nodes need a token to join",
		Args:      cobra.MatchAll(cobra.ExactArgs(1), cobra.OnlyValidArgs),
		ValidArgs: []string{"yes", "no"},
	}, request{
		what: fixedText("setting whether nodes need a token"),
		do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			return cl.RequireToken(ctx, args[0] == "yes")
		},
		table: tokenTable,
	})
}
