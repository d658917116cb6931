package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/engine/schema/tree"
	"lockstep/policy"
)

func policyCheck(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "check FILE...",
		Short: "Check policies, without a cluster",
		Long: `Parse and type-check policy documents. Whether the cluster's nodes can satisfy a policy
is checked only when you apply it.

Exit codes: 0 all are valid, 1 at least one is not.`,
		Example: `  lockstep policy check near-users.yaml`,
		Args:    cobra.MinimumNArgs(1),
		RunE: a.runs(func(_ *cobra.Command, args []string) error {
			compiler, err := policy.NewCompiler()
			if err != nil {
				return err
			}
			var wrong []error
			for _, file := range args {
				src, err := a.document("", file)
				if err != nil {
					return err
				}
				p, problems := compiler.Read(src)
				if problems != nil {
					wrong = append(wrong, problemsOf(file, problems))
					continue
				}
				fmt.Fprintf(a.out, "%s: correct\n", file)
				for _, w := range p.Warnings {
					fmt.Fprintf(a.out, "  warning: %s\n", w)
				}
			}
			if wrong != nil {
				return exit(exitRefused, errors.Join(wrong...))
			}
			return nil
		}),
	}
}

// problemsOf lists a file's problems and marks their positions in expressions.
func problemsOf(file string, problems []tree.Problem) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s has %d problems", file, len(problems))
	if len(problems) == 1 {
		b.Reset()
		fmt.Fprintf(&b, "%s has a problem", file)
	}
	for _, p := range problems {
		b.WriteString("\n  " + file)
		for _, n := range []int{p.Line, p.Column} {
			if n > 0 {
				fmt.Fprintf(&b, ":%d", n)
			}
		}
		if p.Pointer != "" {
			b.WriteString(": " + p.Pointer)
		}
		b.WriteString(": " + p.Shown("      "))
	}
	return errors.New(b.String())
}
