package schema

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/schemachange"
	"lockstep/router/client"
)

func schemaCheck(a *cli.App) *cobra.Command {
	var (
		conn   cli.Connection
		report reporting
		base   baseline
		option = client.SchemaOptions{DryRun: true}
	)
	c := &cobra.Command{
		Use:   "check [GROUP] FILE",
		Short: "Check a schema and change nothing",
		Long: `Compile and type-check a schema, which is a file or a folder. This needs no server.
Warnings name what will probably fail later; --strict makes them errors.

With a group, also compare the document with the current schema and test new indexes and
checks on the rows. The command lists additions, changes, drops and offending rows. It
warns of the callers, roles, delayed calls, consumers and feeds that the change breaks.
A GROUP with * is a pattern, and the command also names the groups that lack the schema.

With --against, compare it with another file instead, without a cluster. The exit code is
1 if the change is invalid, drops data or breaks callers; --allow accepts the last two.`,
		Example: `  lockstep schema check schema.yaml
  lockstep schema check bank schema.yaml
  lockstep schema check schema.yaml --against deployed.yaml`,
		Args: cobra.RangeArgs(1, 2),
		RunE: a.Runs(func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("against") || cmd.Flags().Changed("allow") {
				return checkAgainst(a, report, base, option, args)
			}
			if len(args) == 1 {
				if cmd.Flags().Changed("drops") || cmd.Flags().Changed("breaks") {
					return cli.Usagef("--drops and --breaks need a group or --against to compare with")
				}
				return report.check(a, args[0])
			}
			return putSchema(a, cmd, &conn, report, args[0], args[1], option, true)
		}),
	}
	base.flags(c)
	consentFlags(c, &option)
	conn.AddFlags(c)
	report.flags(c)
	return c
}

func schemaDiff(a *cli.App) *cobra.Command {
	var form cli.Format
	c := &cobra.Command{
		Use:   "diff OLD NEW",
		Short: "Compare two schema files, without a cluster",
		Long: `List what the schema in NEW drops, renames, converts, changes and adds, and what breaks
existing callers. One of the files may be - for standard input.

The exit code is 0 if the schemas are the same, 1 if they differ, and 2 if a file is
invalid or NEW can't replace OLD.`,
		Example: "  git show main:schema.yaml | lockstep schema diff - schema.yaml",
		Args:    cobra.ExactArgs(2),
		RunE: a.Runs(func(_ *cobra.Command, args []string) error {
			r, err := reviewFiles(a, reporting{form: form}, args[0], args[1])
			switch {
			case err != nil:
				return cli.Exit(cli.ExitUsage, err)
			case r.Changed:
				return cli.Exit(cli.ExitRefused, nil)
			}
			return nil
		}),
	}
	form.AddFlag(c)
	return c
}

// baseline holds the flags of schema check that compare two files.
type baseline struct {
	file  string
	allow []string
}

func (b *baseline) flags(c *cobra.Command) {
	c.Flags().StringVar(&b.file, "against", "", "compare with the schema in `FILE`; fail if the change drops data or breaks callers")
	c.Flags().StringSliceVar(&b.allow, "allow", nil, "with --against: accept these `KINDS` of changes: drops, breaks")
}

// checkAgainst fails if a change is invalid, or is dangerous and was not allowed.
func checkAgainst(a *cli.App, report reporting, b baseline, o client.SchemaOptions, args []string) error {
	switch {
	case b.file == "":
		return cli.Usagef("--against: give the file with the old schema")
	case len(args) > 1:
		return cli.Usagef("give a group or --against, not both")
	case o.RefuseDrops && slices.Contains(b.allow, "drops"), o.RefuseBreaks && slices.Contains(b.allow, "breaks"):
		return cli.Usagef("--allow accepts what another flag refuses; give only one of them")
	}
	for _, kind := range b.allow {
		if kind != "drops" && kind != "breaks" {
			return cli.Usagef("--allow: %q is unknown; use drops, breaks or both", kind)
		}
	}
	r, err := reviewFiles(a, report, b.file, args[0])
	if err != nil {
		return err
	}
	drops := r.DropsData && !o.AllowDrops && !slices.Contains(b.allow, "drops")
	breaks := r.BreaksCallers && !o.AllowBreaks && !slices.Contains(b.allow, "breaks")
	switch {
	case drops && breaks:
		return errors.New("the change drops data and breaks callers; to rename something, use renamed_from; to accept the change, add --allow drops,breaks")
	case drops:
		return errors.New("the change drops data; to rename something, use renamed_from; to accept the change, add --allow drops")
	case breaks:
		return errors.New("the change breaks callers; to accept it, add --allow breaks")
	case o.RefuseBreaks && r.BreaksFeed:
		return errors.New("the change breaks readers of the feed; to accept it, leave out --breaks=refuse")
	}
	return nil
}

// reviewFiles compares two schema files and prints the result.
func reviewFiles(a *cli.App, report reporting, oldFile, newFile string) (*schemachange.Review, error) {
	if oldFile == "-" && newFile == "-" {
		return nil, cli.Usagef("only one of the two schemas can come from standard input")
	}
	var is []byte
	was, invalid := a.Schema(oldFile)
	if invalid == nil {
		is, invalid = a.Schema(newFile)
	}
	var r *schemachange.Review
	if invalid == nil {
		if err := report.warn(a, newFile, is); err != nil {
			return nil, err
		}
		r, invalid = schemachange.Compare(oldFile, was, newFile, is)
	}
	if invalid != nil && report.form == cli.FormatTable {
		return nil, invalid
	}
	if r == nil { // like an invalid successor, so that no program takes the files for the same
		r = &schemachange.Review{Changed: true, Changes: []schemachange.Change{}, Problems: []string{invalid.Error()}}
	}
	return r, errors.Join(invalid, a.ShowValue(report.form, r, func(w io.Writer) error {
		relation := "is the same schema as"
		if r.Changed {
			relation = "differs from"
		}
		_, err := fmt.Fprintf(w, "%s %s %s\n%s", newFile, relation, oldFile, r.Lines())
		return err
	}))
}
