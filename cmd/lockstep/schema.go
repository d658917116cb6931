package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/schematest"
	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/router/client"
)

func schemaCommand(a *app) *cobra.Command {
	return a.parentCommand("schema", "Show, check, test and apply a group's schema",
		schemaGet(a), schemaApply(a), schemaRestore(a), schemaPurge(a), schemaUpgrade(a), schemaCheck(a), schemaDiff(a), schemaTest(a), schemaRun(a), schemaTypes(a))
}

func schemaGet(a *app) *cobra.Command {
	var (
		conn  connection
		form  format
		types bool
	)
	c := &cobra.Command{
		Use:     "get GROUP",
		Aliases: []string{"show"},
		Short:   "Show a group's schema",
		Long: `Show a group's tables, and its procedures with their param and result types. -o yaml or
json prints the document, ready to edit and apply. --types adds the types in the field
"derived", which is ignored when the document is applied.

The default output and "derived" also list the drops that "schema restore" can undo.`,
		Example: "  lockstep schema get bank -o yaml > schema.yaml",
		Args:    cobra.ExactArgs(1),
		RunE: a.runs(func(cmd *cobra.Command, args []string) error {
			ctx, cl, release, err := conn.open(cmd)
			if err != nil {
				return err
			}
			defer release()
			read := cl.Schema
			if types || form == formatTable {
				read = cl.TypedSchema
			}
			stop := a.waiting("asking for the schema")
			s, err := read(ctx, args[0])
			stop()
			if err != nil {
				return err
			}
			return a.show(form, s.Document, func(w io.Writer) error { return schemaTable(w, s) })
		}),
	}
	conn.flags(c)
	form.flag(c)
	c.Flags().BoolVar(&types, "types", false, "with -o yaml or json: add the types of procedures")
	return c
}

func schemaApply(a *app) *cobra.Command {
	var (
		conn   connection
		form   format
		option client.SchemaOptions
		yes    bool
	)
	c := &cobra.Command{
		Use:   "apply GROUP FILE",
		Short: "Replace a group's schema and wait until it is in effect",
		Long: `Replace a group's schema with the YAML or JSON document in FILE (- is standard input),
and wait until it is in effect. Tables and columns that the document lacks are dropped
with their data; "schema restore" can undo that for a day. To rename one, use
renamed_from.

On a terminal the command lists what the change drops, deletes or breaks, and asks for the
group's name. In a script it lists that on standard error and continues, unless
--drops=refuse or --breaks=refuse is given.

New indexes and checks scan their table in batches, while the group keeps working with
the old schema. The change continues after --timeout; repeat the command to wait for it.`,
		Example: "  lockstep schema apply bank schema.yaml",
		Args:    cobra.ExactArgs(2),
		RunE: a.runs(func(cmd *cobra.Command, args []string) error {
			return putSchema(a, cmd, &conn, form, args[0], args[1], option, yes)
		}),
	}
	conn.flags(c)
	form.flag(c)
	c.Flags().BoolVar(&yes, "yes", false, "drop and break without asking")
	refusalFlags(c, &option)
	c.Flags().BoolVar(&option.DryRun, "dry-run", false, "check against the current schema and change nothing")
	c.Flags().StringVar(&option.IfMatch, "if-match", "", "only if the current schema has this `ETAG`")
	c.Flags().Uint32Var(&option.Language, "language", 0, "switch the unchanged schema to this language `VERSION`, which every copy must support")
	return c
}

func schemaCheck(a *app) *cobra.Command {
	var (
		conn   connection
		form   format
		base   baseline
		option = client.SchemaOptions{DryRun: true}
	)
	c := &cobra.Command{
		Use:   "check [GROUP] FILE",
		Short: "Check a schema and change nothing",
		Long: `Compile and type-check a schema document. This needs no server.

With a group, also compare the document with the current schema and test new indexes and
checks on the rows. The command lists additions, changes, drops and offending rows. It
warns of the callers, roles, delayed calls, consumers and feeds that the change breaks.

With --against, compare it with another file instead, without a cluster. The exit code is
1 if the change is invalid, drops data or breaks callers; --allow accepts the last two.`,
		Example: `  lockstep schema check schema.yaml
  lockstep schema check bank schema.yaml
  lockstep schema check schema.yaml --against deployed.yaml`,
		Args: cobra.RangeArgs(1, 2),
		RunE: a.runs(func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("against") || cmd.Flags().Changed("allow") {
				return checkAgainst(a, form, base, option, args)
			}
			if len(args) == 1 {
				if option.RefuseDrops || option.RefuseBreaks {
					return usagef("--drops and --breaks need a group or --against to compare with")
				}
				return checkSchema(a, args[0])
			}
			return putSchema(a, cmd, &conn, form, args[0], args[1], option, true)
		}),
	}
	base.flags(c)
	refusalFlags(c, &option)
	conn.flags(c)
	form.flag(c)
	return c
}

func putSchema(a *app, cmd *cobra.Command, conn *connection, form format, group, file string, o client.SchemaOptions, yes bool) error {
	doc, err := a.document("", file)
	if err != nil {
		return err
	}
	conn.needsMajority(cmd)
	cl, err := conn.client()
	if err != nil {
		return err
	}
	defer cl.Close()
	put := func(o client.SchemaOptions) (json.RawMessage, error) {
		ctx, cancel := conn.context(cmd)
		defer cancel()
		defer a.progress(changeProgress(ctx, cl, group, o.DryRun))()
		return cl.PutSchema(ctx, group, doc, o)
	}
	answer, refusal := putConfirmed(cmd.Context(), a, cl, group, o, yes, put)
	if p, ok := errors.AsType[*client.Problem](refusal); ok && o.DryRun && (p.Code == codeDrops || p.Code == codeBreaks) {
		answer = p.Raw // it has the plan, which a check is for
	} else if refusal != nil {
		return refusal
	}
	if o.DryRun {
		warnOfSchema(a, file, doc)
	}
	return errors.Join(refusal, a.show(form, answer, func(w io.Writer) error {
		return schemaText(w, group, answer, o.DryRun)
	}))
}

// changeProgress describes the progress of a schema change.
func changeProgress(ctx context.Context, cl *client.Client, group string, dry bool) func() string {
	if dry {
		return func() string { return "checking the rows" }
	}
	return func() string {
		const what = "applying the schema"
		ctx, cancel := context.WithTimeout(ctx, progressEvery)
		defer cancel()
		s, err := cl.Status(ctx)
		if err != nil {
			return what
		}
		for _, g := range s.Groups {
			if g.Name == group && g.SchemaChange != nil {
				return what + ": " + g.SchemaChange.String()
			}
		}
		return what
	}
}

type schemaAnswer struct {
	Code    string `json:"code"` // of a refusal
	Changed bool   `json:"changed"`
	Plan    struct {
		Adds    []string `json:"adds"`
		Changes []string `json:"changes"`
		Drops   []string `json:"drops"`
		Lost    []lost   `json:"lost"`
		Passes  []struct {
			Table string   `json:"table"`
			For   []string `json:"for"`
			Rows  uint64   `json:"rows"`
			All   bool     `json:"all"`
		} `json:"passes"`

		Warnings []string `json:"warnings"`

		Renames, Retires []struct{ Place, From string }
		dependants
	} `json:"plan"`
}

// schemaText prints what a document changed or would change.
func schemaText(w io.Writer, group string, answer json.RawMessage, dry bool) error {
	var result schemaAnswer
	if err := decodeAnswer(answer, &result); err != nil {
		return err
	}
	done := "applied"
	switch {
	case result.Code != "":
		done = "refused, nothing was changed"
	case dry && len(result.Plan.Dependants) > 0:
		done = "correct, nothing was changed; applying it would break something"
	case dry && result.Changed:
		done = "correct, nothing was changed"
	case !result.Changed:
		done = "this is the schema that the group has"
	}
	lines := []string{group + ": " + done}
	for _, l := range result.Plan.Lost {
		if l.Deletes != "" {
			lines = append(lines, fmt.Sprintf("  deletes  %s, %s", l.Place, l.extent()))
		}
	}
	for _, part := range []struct {
		what, after string
		names       []string
	}{
		{"drops", ", with all its data", result.Plan.Drops}, // first: it matters most
		{"changes", "", result.Plan.Changes},
		{"adds", "", result.Plan.Adds},
	} {
		for _, name := range part.names {
			after := part.after
			if strings.Contains(name, ".indexes.") || strings.Contains(name, ".checks[") || strings.HasPrefix(name, "procedures.") || strings.HasPrefix(name, "schedules.") || isExpiry(name) {
				after = ""
			}
			if part.what == "changes" && strings.Contains(name, ".columns.") {
				after = ": from replaces its value in every row"
			}
			for _, l := range result.Plan.Lost {
				if l.Place == name && l.Deletes == "" {
					after += ", " + l.extent()
				}
			}
			lines = append(lines, fmt.Sprintf("  %-8s %s%s", part.what, name, after))
		}
	}
	if dry { // otherwise they were warnings
		for _, sentence := range result.Plan.sentences() {
			lines = append(lines, "  breaks   "+sentence)
		}
	}
	for _, text := range result.Plan.Warnings {
		lines = append(lines, "  warns    "+text)
	}
	for _, r := range result.Plan.Renames {
		lines = append(lines, fmt.Sprintf("  renames  %s to %s; both names work", r.From, r.Place))
	}
	for _, r := range result.Plan.Retires {
		lines = append(lines, fmt.Sprintf("  retires  %s, the old name of %s", r.From, r.Place))
	}
	for _, p := range result.Plan.Passes {
		rows := fmt.Sprintf("the %d rows", p.Rows)
		if !p.All {
			rows = fmt.Sprintf("more than %d rows", p.Rows)
		}
		lines = append(lines, fmt.Sprintf("  %-8s %s of tables.%s, for %s", "looks at", rows, p.Table, strings.Join(p.For, ", ")))
	}
	_, err := fmt.Fprintln(w, strings.Join(lines, "\n"))
	return err
}

// isExpiry reports whether a place of a plan is the field expires of a table.
func isExpiry(place string) bool {
	parts := strings.Split(place, ".")
	return len(parts) == 3 && parts[0] == "tables" && parts[2] == "expires"
}

// checkSchema compiles a document locally.
func checkSchema(a *app, file string) error {
	src, err := a.document("", file)
	if err != nil {
		return err
	}
	problems, err := compileSchema(src)
	if err != nil {
		return err
	}
	if len(problems) == 0 {
		warnOfSchema(a, file, src)
		_, err := fmt.Fprintf(a.out, "%s: correct\n", file)
		return err
	}
	return exit(exitRefused, problemsOf(file, problems))
}

// warnOfSchema prints the probable mistakes of a document that was found valid.
func warnOfSchema(a *app, file string, src []byte) {
	if doc, problems := schema.Parse(src); len(problems) == 0 {
		for _, w := range schematest.Warnings(doc) {
			fmt.Fprintf(a.err, "%s:%d: warning: %s: %s\n", file, w.Line, w.Pointer, w.Detail)
		}
	}
}

func compileSchema(src []byte) ([]schema.Problem, error) {
	doc, problems := schema.Parse(src)
	if len(problems) > 0 {
		return problems, nil
	}
	env, err := lang.NewEnv()
	if err != nil {
		return nil, fmt.Errorf("making the language's environment: %w", err)
	}
	// The document may be meant for a newer language version.
	return schematest.Compile(env, doc), nil
}
