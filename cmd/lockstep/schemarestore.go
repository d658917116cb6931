package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/router/client"
)

func schemaRestore(a *app) *cobra.Command {
	var (
		conn   connection
		form   format
		option client.RestoreDropOptions
		yes    bool
	)
	c := &cobra.Command{
		Use:   "restore GROUP TABLE[.COLUMN]",
		Short: "Bring back a dropped table or column",
		Long: `Bring back a dropped table or column with its data. Drops are kept for at least a day;
"lockstep schema show" lists them.

A table gets its indexes and checks back. Rows that were inserted after the drop of a
column get its default, or null. If there are such rows, a required column without a
default becomes optional.`,
		Example: `  lockstep schema restore shop orders
  lockstep schema restore shop customers.city --as old_city`,
		Args: cobra.ExactArgs(2),
		RunE: a.runs(func(cmd *cobra.Command, args []string) error {
			conn.needsMajority(cmd)
			ctx, cl, release, err := conn.open(cmd)
			if err != nil {
				return err
			}
			defer release()
			drops, err := cl.Drops(ctx, args[0])
			if err != nil {
				return err
			}
			restore := func(o client.SchemaOptions) (json.RawMessage, error) {
				ctx, cancel := conn.context(cmd)
				defer cancel()
				asked := option
				asked.RefuseBreaks, asked.IfMatch = o.RefuseBreaks, o.IfMatch
				return cl.RestoreDrop(ctx, args[0], args[1], asked)
			}
			answer, err := putConfirmed(cmd.Context(), a, cl, args[0], client.SchemaOptions{RefuseBreaks: option.RefuseBreaks}, yes, restore)
			if err != nil {
				return err
			}
			return a.show(form, answer, func(w io.Writer) error {
				ctx, cancel := conn.context(cmd)
				defer cancel()
				return restoredDropText(w, args[0], args[1], option, cameBackOptional(ctx, cl, args[0], args[1], option, drops))
			})
		}),
	}
	conn.flags(c)
	form.flag(c)
	c.Flags().StringVar(&option.As, "as", "", "give the table or column this `NAME`")
	c.Flags().Uint64Var(&option.Revision, "revision", 0, "the `REVISION` of the drop, if the name was dropped more than once")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	breaksFlag(c, &option.RefuseBreaks)
	return c
}

// cameBackOptional reports whether a required column was restored as an optional one. The list of
// drops only says that it may.
func cameBackOptional(ctx context.Context, cl *client.Client, group, name string, o client.RestoreDropOptions, drops []client.Drop) bool {
	may := slices.ContainsFunc(drops, func(d client.Drop) bool {
		return d.BecomesOptional && d.Name == name && (o.Revision == 0 || o.Revision == d.Revision)
	})
	if !may {
		return false
	}
	var doc struct {
		Tables map[string]struct {
			Columns map[string]struct{ Optional bool }
		}
	}
	s, err := cl.Schema(ctx, group)
	if err != nil || json.Unmarshal(s.Document, &doc) != nil {
		return true
	}
	table, column, _ := strings.Cut(name, ".")
	return doc.Tables[table].Columns[cmp.Or(o.As, column)].Optional
}

func restoredDropText(w io.Writer, group, name string, o client.RestoreDropOptions, optional bool) error {
	text := group + ": restored " + name
	if o.As != "" {
		text += " as " + o.As
	}
	if optional {
		text += "\nThe column is now optional, because it has no default for rows inserted after the drop." +
			"\nIn your file, mark it optional, or make it required again with from: \"old." + cmp.Or(o.As, name[strings.LastIndex(name, ".")+1:]) + "\"."
	}
	_, err := fmt.Fprintf(w, "%s\nAdd it to your schema file, or the next apply drops it again. For its definition: lockstep schema show %s --output=yaml\n", text, group)
	return err
}

// dropsTable lists what can be restored, if there is anything.
func dropsTable(w io.Writer, drops []client.Drop) error {
	if len(drops) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := newTable(w, "DROPPED", "REVISION", "TIME", "KEPT AT LEAST UNTIL")
	for _, d := range drops {
		t.add(d.Name, strconv.FormatUint(d.Revision, 10), d.Time.Format(time.RFC3339), d.KeptUntil.Format(time.RFC3339))
	}
	return t.write(w)
}
