package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/schematest"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/router/client"
)

func schemaDiff(a *app) *cobra.Command {
	var form format
	c := &cobra.Command{
		Use:   "diff OLD NEW",
		Short: "Compare two schema files, without a cluster",
		Long: `List what the schema in NEW drops, renames, converts, changes and adds, and what breaks
existing callers. One of the files may be - for standard input.

The exit code is 0 if the schemas are the same, 1 if they differ, and 2 if a file is
invalid or NEW can't replace OLD.`,
		Example: "  git show main:schema.yaml | lockstep schema diff - schema.yaml",
		Args:    cobra.ExactArgs(2),
		RunE: a.runs(func(_ *cobra.Command, args []string) error {
			r, err := reviewFiles(a, form, args[0], args[1])
			switch {
			case err != nil:
				return exit(exitUsage, err)
			case r.Changed:
				return exit(exitRefused, nil)
			}
			return nil
		}),
	}
	form.flag(c)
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
func checkAgainst(a *app, form format, b baseline, o client.SchemaOptions, args []string) error {
	switch {
	case b.file == "":
		return usagef("--against: give the file with the old schema")
	case len(args) > 1:
		return usagef("give a group or --against, not both")
	case o.RefuseDrops && slices.Contains(b.allow, "drops"), o.RefuseBreaks && slices.Contains(b.allow, "breaks"):
		return usagef("--allow accepts what another flag refuses; give only one of them")
	}
	for _, kind := range b.allow {
		if kind != "drops" && kind != "breaks" {
			return usagef("--allow: %q is unknown; use drops, breaks or both", kind)
		}
	}
	r, err := reviewFiles(a, form, b.file, args[0])
	if err != nil {
		return err
	}
	drops, breaks := r.DropsData && !slices.Contains(b.allow, "drops"), r.BreaksCallers && !slices.Contains(b.allow, "breaks")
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
func reviewFiles(a *app, form format, oldFile, newFile string) (*review, error) {
	if oldFile == "-" && newFile == "-" {
		return nil, usagef("only one of the two schemas can come from standard input")
	}
	was, err := a.document("", oldFile)
	if err != nil {
		return nil, err
	}
	is, err := a.document("", newFile)
	if err != nil {
		return nil, err
	}
	r, invalid := reviewSchemas(oldFile, was, newFile, is)
	if r == nil || invalid != nil && form == formatTable {
		return nil, invalid
	}
	return r, errors.Join(invalid, a.showValue(form, r, func(w io.Writer) error {
		relation := "is the same schema as"
		if r.Changed {
			relation = "differs from"
		}
		_, err := fmt.Fprintf(w, "%s %s %s\n%s", newFile, relation, oldFile, r.lines())
		return err
	}))
}

// reviewSchemas compares two documents. If the new one has problems, it returns them both in the
// review and as an error.
func reviewSchemas(oldName string, was []byte, newName string, is []byte) (*review, error) {
	env, err := lang.NewEnv()
	if err != nil {
		return nil, fmt.Errorf("making the language's environment: %w", err)
	}
	old, problems := buildSchema(env, nil, was)
	if len(problems) > 0 {
		return nil, exit(exitUsage, problemsOf(oldName, problems))
	}
	r := &review{Changed: true, Changes: []reviewChange{}}
	next, problems := buildSchema(env, old, is)
	if len(problems) > 0 {
		for _, p := range problems {
			r.Problems = append(r.Problems, p.String())
		}
		return r, problemsOf(newName, problems)
	}
	if r.Changed = !bytes.Equal(old.Doc.Canonical(), next.Doc.Canonical()); r.Changed {
		r.compare(old, next)
	}
	return r, nil
}

// buildSchema compiles a document as the successor of old, which may be nil.
func buildSchema(env *lang.Env, old *program.Compiled, src []byte) (*program.Compiled, []schema.Problem) {
	doc, problems := schema.Parse(src)
	if len(problems) > 0 {
		return nil, problems
	}
	return schematest.Build(env, old, doc)
}
