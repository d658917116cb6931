package main

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/router/client"
)

func (a *app) schemaRestore() *cobra.Command {
	var (
		conn   connection
		form   format
		option client.RestoreDropOptions
	)
	c := &cobra.Command{
		Use:   "restore GROUP TABLE[.COLUMN]",
		Short: "Bring back a dropped table or column",
		Long: `Bring back a dropped table or column with its data. Drops are kept for at least a day;
"lockstep schema show" lists them.

A table gets its indexes and checks back. Rows that were inserted after the drop of a
column get its default, or null. So a required column without a default becomes optional.`,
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
			answer, err := cl.RestoreDrop(ctx, args[0], args[1], option)
			if err != nil {
				return err
			}
			return a.show(form, answer, func(w io.Writer) error { return restoredDropText(w, args[0], args[1], option, drops) })
		}),
	}
	conn.flags(c)
	form.flag(c)
	c.Flags().StringVar(&option.As, "as", "", "give the table or column this `NAME`")
	c.Flags().Uint64Var(&option.Revision, "revision", 0, "the `REVISION` of the drop, if the name was dropped more than once")
	return c
}

func restoredDropText(w io.Writer, group, name string, o client.RestoreDropOptions, drops []client.Drop) error {
	text := group + ": restored " + name
	if o.As != "" {
		text += " as " + o.As
	}
	for _, d := range drops {
		if d.BecomesOptional && d.Name == name && (o.Revision == 0 || o.Revision == d.Revision) {
			text += "\nThe column is now optional, because it has no default for rows inserted after the drop." +
				"\nIn your file, mark it optional, or make it required again with from: \"old." + cmp.Or(o.As, name[strings.LastIndex(name, ".")+1:]) + "\"."
		}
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
