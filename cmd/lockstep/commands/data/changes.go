package data

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/client"
)

func changesCommand(a *cli.App) *cobra.Command {
	var (
		from int64
		o    client.ChangesOptions
	)
	c := command.Remote(a, &cobra.Command{
		Use:   "changes GROUP",
		Short: "Follow a group's row changes and messages",
		Long: `Follow a group's change feed: the row changes and messages of each committed
transaction, in revision order. With -o json each event is one line. If a node fails,
the command continues on another without missing or repeating an event. If all fail, it
waits for them. The feed keeps one hour or 1 GiB.

It shows the rows that you may read, also under a role's condition on their own columns.
A condition with a lookup is refused: use lockstep sql --watch. If you lose a permission,
it ends with an error. To continue, pass the last revision shown to --from.`,
		Example: `  lockstep changes bank
  lockstep changes bank --from 0 --once -o json
  lockstep changes bank --tables accounts --where 'op == "update" && new.balance < 10'`,
		Args: cobra.ExactArgs(1),
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, args []string) error {
		conn.Follows = !o.Once
		ctx, cl, release, err := conn.OpenUntilInterrupt(cmd)
		if err != nil {
			return err
		}
		defer release()
		if o.Now = from < 0; !o.Now {
			o.From = uint64(from)
		}
		o.OnShown = func(tables []string, messages bool) {
			if !messages { // the caller may not read everything
				fmt.Fprintf(a.Err, "lockstep: you may read %s: the feed shows no other changes, and no messages\n", strings.Join(tables, ", "))
			}
		}
		o.OnLacks = func(what []string) {
			if slices.Contains(what, "$files") { // all but admins lack $tasks/, so a note on that would be noise
				fmt.Fprintln(a.Err, "lockstep: you may not read all files: the feed has no messages on $files")
			}
		}
		order, arranges := feedOrder{client: cl, group: args[0]}, form == cli.FormatTable && a.ArrangesData()
		for e, err := range cl.Changes(ctx, args[0], o) {
			if ctx.Err() != nil && !o.Once {
				return nil // Ctrl-C is the normal way to stop
			}
			if err != nil {
				return withResumeHint(err)
			}
			if form == cli.FormatYAML {
				fmt.Fprintln(a.Out, "---") // each event is a document
			}
			if arranges {
				order.arrange(ctx, e)
			}
			if err := a.Show(form, e.Raw(), func(w io.Writer) error { return writeEvent(w, e) }); err != nil {
				return err
			}
		}
		return nil
	})
	c.Flags().Int64Var(&from, "from", -1, "start after this `REVISION` (default: now)")
	c.Flags().BoolVar(&o.Once, "once", false, "exit after the existing events")
	c.Flags().StringSliceVar(&o.Tables, "tables", nil, "only changes of these `TABLES`")
	c.Flags().StringSliceVar(&o.Topics, "topics", nil, "only messages on these `TOPICS`")
	c.Flags().StringVar(&o.Where, "where", "", "only changes for which this `EXPRESSION` over table, op, key, old and new is true")
	return c
}

// withResumeHint adds the revision to continue from to the error of an interrupted feed.
func withResumeHint(err error) error {
	var p *client.Problem
	if errors.As(err, &p) && p.Revision > 0 && (p.Status == http.StatusUnauthorized || p.Status == http.StatusForbidden) {
		return fmt.Errorf("%w\neverything up to revision %d was shown: continue with --from %d", err, p.Revision, p.Revision)
	}
	return err
}

// writeEvent prints a line for each change, message and notice.
func writeEvent(w io.Writer, e *client.Event) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%d  %s  %s\n", e.Revision, e.Time.Local().Format("15:04:05.000"), cli.Plain(e.ID))
	for _, c := range e.Changes {
		row := c.New
		if c.Op == "delete" {
			row = c.Old
		}
		fmt.Fprintf(&b, "    %s %s %s %s\n", c.Op, c.Table, c.Key, row)
	}
	for _, m := range e.Emitted {
		fmt.Fprintf(&b, "    %s: %s\n", cli.Plain(m.Topic), m.Value)
	}
	for _, n := range e.Schema {
		switch {
		case n.Topic != "":
			fmt.Fprintf(&b, "    %s topic %s\n", n.Op, n.Topic)
		case n.Column != "":
			fmt.Fprintf(&b, "    %s column %s.%s\n", n.Op, n.Table, n.Column)
		default:
			fmt.Fprintf(&b, "    %s table %s\n", n.Op, n.Table)
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}
