package schema

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/cmd/lockstep/schemachange"
	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/router/client"
)

func schemaRestore(a *cli.App) *cobra.Command {
	var (
		option  client.RestoreDropOptions
		consent client.SchemaOptions
		yes     bool
	)
	c := command.Remote(a, &cobra.Command{
		Use:   "restore GROUP TABLE[.COLUMN]",
		Short: "Bring back a dropped table or column",
		Long: `Bring back a dropped table or column with its data. Drops are kept for at least a day;
"lockstep schema show" lists them.

A table gets its indexes and checks back, but not its references: apply your file for those.

Rows that were inserted after the drop of a column get its default, or null. If there are
such rows, a required column without a default becomes optional.`,
		Example: `  lockstep schema restore shop orders
  lockstep schema restore shop customers.city --as old_city`,
		Args: cobra.ExactArgs(2),
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, args []string) error {
		conn.NeedsMajority(cmd)
		ctx, cl, release, err := conn.Open(cmd)
		if err != nil {
			return err
		}
		defer release()
		drops, err := cl.Drops(ctx, args[0])
		if err != nil {
			return err
		}
		restore := func(o client.SchemaOptions) (json.RawMessage, error) {
			ctx, cancel := conn.Context(cmd)
			defer cancel()
			asked := option
			asked.AllowBreaks, asked.RefuseBreaks, asked.IfMatch = o.AllowBreaks, o.RefuseBreaks, o.IfMatch
			return cl.RestoreDrop(ctx, args[0], args[1], asked)
		}
		answer, err := putConfirmed(cmd.Context(), a, cl, args[0], consent, yes, restore)
		if err != nil {
			return err
		}
		var result schemaAnswer
		if err := cli.DecodeAnswer(answer, &result); err != nil {
			return err
		}
		for _, text := range result.Plan.Warnings {
			fmt.Fprintf(a.Err, "%s: warning: %s\n", args[0], cli.Plain(text))
		}
		return a.Show(form, answer, func(w io.Writer) error {
			ctx, cancel := conn.Context(cmd)
			defer cancel()
			return restoredDropText(w, args[0], args[1], option, optionalAdvice(ctx, cl, args[0], args[1], option, drops))
		})
	})
	c.Flags().StringVar(&option.As, "as", "", "give the table or column this `NAME`")
	c.Flags().Uint64Var(&option.Revision, "revision", 0, "the `REVISION` of the drop, if the name was dropped more than once")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	breaksFlag(c, &consent)
	return c
}

// optionalAdvice says what to do if a required column was restored as an optional one; otherwise it is empty.
// The list of drops only says that it may be.
func optionalAdvice(ctx context.Context, cl *client.Client, group, name string, o client.RestoreDropOptions, drops []client.Drop) string {
	may := slices.ContainsFunc(drops, func(d client.Drop) bool {
		return d.BecomesOptional && d.Name == name && (o.Revision == 0 || o.Revision == d.Revision)
	})
	if !may {
		return ""
	}
	table, column, _ := strings.Cut(name, ".")
	switch col := presentColumn(ctx, cl, group, table, cmp.Or(o.As, column)); {
	case col == nil:
		return "\nThe column may be optional now. If so, lockstep schema check says how to make it required again."
	case col.Optional:
		return "\nThe column is now optional, because it has no default for rows inserted after the drop." +
			"\nIn your file, mark it optional, or make it required again with from: " + col.FromToRequire() + "."
	}
	return ""
}

// presentColumn returns a column of a group's schema, or nil if it can't be read.
func presentColumn(ctx context.Context, cl *client.Client, group, table, column string) *schema.Column {
	s, err := cl.Schema(ctx, group)
	if err != nil {
		return nil
	}
	env, err := lang.NewEnv()
	if err != nil {
		return nil
	}
	compiled, problems := schemachange.Build(env, nil, s.Document)
	if len(problems) > 0 || compiled.Table(table) == nil {
		return nil
	}
	t := compiled.Table(table)
	if at, ok := t.Column(column); ok {
		return &t.Columns[at]
	}
	return nil
}

func restoredDropText(w io.Writer, group, name string, o client.RestoreDropOptions, advice string) error {
	text := group + ": restored " + name
	if o.As != "" {
		text += " as " + o.As
	}
	text += advice
	_, err := fmt.Fprintf(w, "%s\nAdd it to your schema file, or the next apply drops it again. For its definition: lockstep schema show %s --output=yaml\n", text, group)
	return err
}

func schemaPurge(a *cli.App) *cobra.Command {
	var revision uint64
	var purged string
	c := a.RequestCommand(&cobra.Command{
		Use:   "purge GROUP TABLE[.COLUMN]",
		Short: "Give up a dropped table or column before its day is over",
		Long: `Give up a dropped table or column for good, so that "schema restore" can't bring it back.
"lockstep schema show" lists the drops that are kept.

A table's rows leave the disk when no earlier revision needs them. A column's values leave it
when their rows are next written. Backups that were made before still have the data.`,
		Example: "  lockstep schema purge shop customers.city",
		Args:    cobra.ExactArgs(2),
	}, cli.Request{
		What: func(args []string) string { return "purging " + args[1] },
		Do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			purged = args[0] + ": purged " + args[1]
			return cl.PurgeDrop(ctx, args[0], args[1], revision)
		},
		Table: func(w io.Writer, _ json.RawMessage) error {
			_, err := fmt.Fprintln(w, purged)
			return err
		},
		Destroys: func(_ context.Context, _ *client.Client, args []string) *cli.Destruction {
			return &cli.Destruction{Does: "deletes the dropped " + cli.Plain(args[1]) + " of " + cli.Plain(args[0]), Name: args[1], NeedsYes: true}
		},
	})
	c.Flags().Uint64Var(&revision, "revision", 0, "the `REVISION` of the drop, if the name was dropped more than once")
	return c
}
