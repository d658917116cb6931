package schema

import (
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/schemachange"
	"lockstep/cmd/lockstep/schemafile"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
)

// reporting has the flags that say how a schema's mistakes are reported.
type reporting struct {
	form   cli.Format
	strict bool
}

func (r *reporting) flags(c *cobra.Command) {
	r.form.AddFlag(c)
	c.Flags().BoolVar(&r.strict, "strict", false, "treat the schema's warnings as errors")
}

// finding is an error or a warning for programs.
type finding struct {
	File    string `json:"file"`
	Line    int    `json:"line,omitempty"`
	Column  int    `json:"column,omitempty"`
	Pointer string `json:"pointer"`
	Detail  string `json:"detail"`
	Snippet string `json:"snippet,omitempty"`
}

// verdict is the result of a check for programs.
type verdict struct {
	Valid    bool      `json:"valid"`
	Errors   []finding `json:"errors"`
	Warnings []finding `json:"warnings"`
}

func findingsOf(file string, problems []schema.Problem) []finding {
	list := make([]finding, len(problems))
	for i, p := range problems {
		list[i] = finding{schemafile.Path(file, p.File), p.Line, p.Column, p.JSONPointer, p.Detail, p.Snippet}
	}
	return list
}

// examine compiles a document locally. Only a valid one has warnings. strict makes them problems, except
// those of totals: a limit that only guards a sum is correct, and has always passed.
func examine(src []byte, strict bool) (problems, warnings []schema.Problem, err error) {
	env, err := lang.NewEnv()
	if err != nil {
		return nil, nil, fmt.Errorf("making the language's environment: %w", err)
	}
	compiled, problems := schemachange.Build(env, nil, src)
	if len(problems) == 0 {
		problems = program.Mistakes(compiled)
	}
	if len(problems) > 0 {
		return problems, nil, nil
	}
	if strict {
		return program.Warnings(compiled), program.CutTotals(compiled), nil
	}
	return nil, append(program.Warnings(compiled), program.CutTotals(compiled)...), nil
}

// read reads a schema. If that fails, programs get the reason like any other mistake.
func (r reporting) read(a *cli.App, file string) ([]byte, error) {
	src, err := a.Schema(file)
	if err == nil || r.form == cli.FormatTable {
		return src, err
	}
	f := finding{File: file, Detail: err.Error()}
	if e, ok := errors.AsType[*schemafile.Error](err); ok {
		f = finding{File: e.File, Line: e.Line, Detail: e.Detail}
	} else if e, ok := errors.AsType[*fs.PathError](err); ok {
		f.File = e.Path
	}
	return nil, errors.Join(err, a.ShowValue(r.form, verdict{Errors: []finding{f}, Warnings: []finding{}}, nil))
}

// check reports on a schema without a cluster.
func (r reporting) check(a *cli.App, file string) error {
	src, err := r.read(a, file)
	if err != nil {
		return err
	}
	problems, warnings, err := examine(src, r.strict)
	if err != nil {
		return err
	}
	if mistakes := schema.Mistakes(src); len(mistakes) > 0 { // they are also the cause of other problems
		problems, warnings = mistakes, nil
	}
	return r.show(a, file, problems, warnings)
}

// warn prints a schema's warnings, or fails because of them. Its errors are left to whoever knows the old schema.
func (r reporting) warn(a *cli.App, file string, src []byte) error {
	problems, warnings, err := examine(src, r.strict)
	if r.strict && len(problems) > 0 { // problems may hide warnings
		return r.show(a, file, problems, warnings)
	}
	printWarnings(a, file, warnings)
	return err
}

func (r reporting) show(a *cli.App, file string, problems, warnings []schema.Problem) error {
	var refusal error
	if len(problems) > 0 {
		refusal = cli.Exit(cli.ExitRefused, cli.ProblemsOf(file, problems))
	}
	report := verdict{refusal == nil, findingsOf(file, problems), findingsOf(file, warnings)}
	printWarnings(a, file, warnings)
	return errors.Join(refusal, a.ShowValue(r.form, report, func(w io.Writer) (err error) {
		if report.Valid {
			_, err = fmt.Fprintf(w, "%s: correct\n", file)
		}
		return err
	}))
}

func printWarnings(a *cli.App, file string, warnings []schema.Problem) {
	for _, w := range warnings {
		fmt.Fprintf(a.Err, "%s: warning: %s: %s\n", tree.Where(schemafile.Path(file, w.File), w.Line), w.Pointer, w.Shown("      "))
	}
}
