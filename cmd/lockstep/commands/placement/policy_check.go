package placement

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/policytest"
	"lockstep/cmd/lockstep/testfile"
	"lockstep/cmd/lockstep/testrun"
	"lockstep/policy"
)

func policyCheck(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "check FILE...",
		Short: "Check policies, without a cluster",
		Long: `Parse and type-check policy documents. Whether the cluster's nodes can satisfy a policy
is checked only when you apply it. Give several files to check how they combine.

Exit codes: 0 all are valid, 1 at least one is not.`,
		Example: `  lockstep policy check near-users.yaml`,
		Args:    cobra.MinimumNArgs(1),
		RunE: a.Runs(func(_ *cobra.Command, args []string) error {
			compiler, err := policy.NewCompiler()
			if err != nil {
				return err
			}
			var wrong []error
			together, err := compiler.NewSet()
			if err != nil {
				return err
			}
			for _, file := range args {
				src, err := a.Document("", file)
				if err != nil {
					return err
				}
				p, problems := compiler.Read(src)
				if problems == nil {
					problems = p.Mistakes("")
				}
				if problems == nil {
					for _, text := range together.With(p).Displacements(p.Name, nil) {
						problems = append(problems, policy.Problem{Pointer: "require", Detail: text})
					}
				}
				if problems != nil {
					wrong = append(wrong, cli.ProblemsOf(file, problems))
					continue
				}
				fmt.Fprintf(a.Out, "%s: correct\n", file)
				together = together.With(p)
				for _, w := range p.Warnings {
					fmt.Fprintf(a.Out, "  warning: %s\n", w)
				}
			}
			if wrong != nil {
				return cli.Exit(cli.ExitRefused, errors.Join(wrong...))
			}
			return nil
		}),
	}
}

const policyTestHelp = `Test policies without a cluster. A test gives the status of nodes and the expected
choice. Folders are searched recursively for *.test.yaml and tests.yaml; tests of
schemas are left out. A test file is YAML:

  policies:                          # paths relative to this file, or documents
    - near-users.yaml
  status:                            # the state before each test
    group: orders                    # or {name, labels, size, available, zones}
    task: primary                    # or {name, labels}
    now: 2026-01-01T08:00:00Z
    holder: n1                       # or holders: [n1, {node: n2, held: 5m}]
    held: 1h
    nodes:                           # status (available), labels, cpu, ..., partition
      n1: {labels: {zone: eu-1}}
      n2: {labels: {zone: us-1}, cpu: 0.2, partition: {lag: 3}}
      n3: {partition: none}          # no copy of the group there
  tests:
    - name: Europe leads in the morning
      expect: {choice: n1}
    - name: America takes over when its day begins
      status: {now: 2026-01-01T17:00:00Z}    # overrides the file's, field by field
      expect: {choice: n2, policy: near-users, cause: normal}
    - name: a failure waits for nothing
      steps:                         # each decision applies to the next step
        - change: {n1: {status: unavailable}}
          expect: {choice: n2, cause: recovery}
        - change: {n1: {status: available}}
          after: 10s
          expect: {choice: n2}       # no fail-back within hold

expect may contain choice, choices, best, holder, policy, reason, cause; candidates
by node with eligible, score, reason, require and prefer by expression with the value
or the error; and not_used by policy with the reason. Omitted fields are not
compared. An empty "expect:" is filled in by --update.

Exit codes: 0 all passed, 1 a test failed, 2 a file or a policy is malformed.`

func policyTest(a *cli.App) *cobra.Command {
	var f testrun.Flags
	c := &cobra.Command{
		Use:   "test [FILE|FOLDER]...",
		Short: "Run tests of policies, without a cluster",
		Long:  policyTestHelp,
		Example: `  lockstep policy test
  lockstep policy test policies/near-users.test.yaml -v`,
		RunE: a.Runs(func(_ *cobra.Command, args []string) error {
			filter, err := f.Filter()
			if err != nil {
				return err
			}
			report, err := testPolicies(policytest.Options{Run: filter, Update: f.Update}, args)
			if err != nil {
				return err
			}
			if err := f.WriteJUnit(report); err != nil {
				return err
			}
			err = a.ShowValue(f.Form, report, func(w io.Writer) error {
				report.Text(w, f.Verbose)
				return nil
			})
			if err == nil {
				err = testrun.Failures(report)
			}
			return err
		}),
	}
	f.Add(c)
	return c
}

func testPolicies(option policytest.Options, args []string) (*testfile.Report, error) {
	suite, err := policytest.NewSuite(option)
	if err != nil {
		return nil, err
	}
	if err := testrun.Files(suite.Add, testrun.Policy, args); err != nil {
		return nil, err
	}
	report := suite.Report()
	if option.Run != nil && report.Passed+report.Failed+report.Updated == 0 {
		return nil, cli.Usagef("--run: no test's name matches %s", option.Run)
	}
	return report, nil
}
