package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/router/client"
)

func (a *app) changesCommand() *cobra.Command {
	var (
		conn connection
		form format
		from int64
		o    client.ChangesOptions
	)
	c := &cobra.Command{
		Use:   "changes GROUP",
		Short: "Follow what transactions do to rows, and what they emit",
		Long: `Follow a group's change feed: what each committed transaction did to rows, and the
messages that it emitted, in the order of the revisions. With -o json each event is a
document on a line. Where a node goes away it goes on with another; none is missed, and
none comes twice. The feed is kept for an hour, or 1 GiB.

It shows the tables of which you may read every row. When you may no longer, it ends with
the error, and goes on with --from and the last revision that it showed.`,
		Example: `  lockstep changes bank
  lockstep changes bank --from 0 --once -o json
  lockstep changes bank --tables accounts --where 'op == "update" && new.balance < 10'`,
		Args: cobra.ExactArgs(1),
		RunE: a.runs(func(cmd *cobra.Command, args []string) error {
			cl, err := conn.client()
			if err != nil {
				return err
			}
			defer cl.Close()
			if o.Now = from < 0; !o.Now {
				o.From = uint64(from)
			}
			o.OnShown = func(tables []string, messages bool) {
				if !messages { // who may read everything need not be told
					fmt.Fprintf(a.err, "lockstep: you may read %s: the feed shows no other changes, and no messages\n", strings.Join(tables, ", "))
				}
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt)
			defer stop()
			for e, err := range cl.Changes(ctx, args[0], o) {
				if ctx.Err() != nil {
					return nil // whoever followed it has seen enough
				}
				if err != nil {
					return whereEnded(err)
				}
				if form == formatYAML {
					fmt.Fprintln(a.out, "---") // each event is a document
				}
				if err := a.show(form, e.Raw(), func(w io.Writer) error { return writeEvent(w, e) }); err != nil {
					return err
				}
			}
			return nil
		}),
	}
	conn.flags(c)
	form.flag(c)
	c.Flags().Int64Var(&from, "from", -1, "begin with what came after this `REVISION`; default: with what comes now")
	c.Flags().BoolVar(&o.Once, "once", false, "end with what there is")
	c.Flags().StringSliceVar(&o.Tables, "tables", nil, "only changes of these tables")
	c.Flags().StringSliceVar(&o.Topics, "topics", nil, "only messages on these topics")
	c.Flags().StringVar(&o.Where, "where", "", "only changes for which this `EXPRESSION` over table, op, key, old and new is true")
	return c
}

// whereEnded adds to the error of a feed that was cut short how to go on.
func whereEnded(err error) error {
	var p *client.Problem
	if errors.As(err, &p) && p.Revision > 0 && (p.Status == http.StatusUnauthorized || p.Status == http.StatusForbidden) {
		return fmt.Errorf("%w\neverything up to revision %d was shown: go on with --from %d", err, p.Revision, p.Revision)
	}
	return err
}

// eventText is an event for people: a line for each change and message.
func writeEvent(w io.Writer, e *client.Event) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%d  %s  %s\n", e.Revision, e.Time.Local().Format("15:04:05.000"), plain(e.ID))
	for _, c := range e.Changes {
		row := c.New
		if c.Op == "delete" {
			row = c.Old
		}
		fmt.Fprintf(&b, "    %s %s %s %s\n", c.Op, c.Table, c.Key, row)
	}
	for _, m := range e.Emitted {
		fmt.Fprintf(&b, "    %s: %s\n", plain(m.Topic), m.Value)
	}
	_, err := io.WriteString(w, b.String())
	return err
}
