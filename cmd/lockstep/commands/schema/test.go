package schema

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/schematest"
	"lockstep/cmd/lockstep/testrun"
)

const schemaTestHelp = `Test procedures against the real engine, without a cluster. Every
test begins from a fresh state. Folders are searched recursively for *.test.yaml and
tests.yaml; tests of policies are left out. A test file is YAML:

  schema: schema.yaml             # a file or folder, relative to this file; or the document
  language: 2                     # the language version (default: the newest that
                                  # the schema compiles in)
  time: 2026-01-01T00:00:00Z      # initial tx.now (this is the default)
  seed: any text                  # seeds tx.uuid and tx.random
  given:                          # rows that exist before each test, by table
    accounts:
      - {id: alice, owner: Alice, balance: 100}
  tests:
    - name: a transfer moves money
      given: {accounts: [{id: bob, owner: Bob, balance: 0}]}   # more rows; also time, seed
      transactions:               # in order
        - procedure: transfer     # or body:, types:
          params: {from: alice, to: bob, amount: 30}
          expect: {result: {from: 70, to: 30}}
        - procedure: transfer
          after: 5m               # advances tx.now first
          id: again               # tx.id; default t1, t2, ...
          caller: alice           # caller.name; or {name: alice, roles: [teller]};
                                  # or {user: ann, claims: {...}, role: member.yaml};
                                  # only a role's file restricts the caller
          params: {from: alice, to: bob, amount: 300}
          expect: {code: insufficient_funds, step: "steps[3]"}
        - query: {procedure: balance, params: {id: bob}}
          expect: {result: 30}
      rows:                       # expected rows at the end
        accounts:                 # a list: these rows and no others
          - {id: alice, balance: 70}
          - {id: bob, balance: 30}
        holds: {has: [{id: 7}], lacks: [{id: 8}]}   # only these are checked

Rows are compared only in the columns that you list, and expect only in the fields that
it has. But a result or an emitted value is compared whole: list all of its fields. expect
may contain status (committed, aborted, refused; for a query answered, aborted,
refused), result, code, step, message, emitted (a list of {topic, value}), and rows
as above, right after it. Without expect a transaction has to commit; an empty
"expect:" is filled in by --update. In place of a transaction "assign: TASK" assigns
a task, under epochs 1, 2, and so on, for procedures with expect_task.

Requests to topics also stand in place of transactions. $receipt1 is the receipt of the
first message that the test received, and so on. With after, leases and delays run out.

  - consumer: {topic: orders, name: billing}   # also mode, lease, attempts, dead_letters, filter
  - append: {topic: orders, value: {id: 7}}    # also key, id, delay
  - receive: {topic: orders, consumer: billing, max: 10}
    expect: {result: [{value: {id: 7}, attempt: 1}]}   # and key, if it has one
  - {procedure: bill, params: {receipt: $receipt1}}

While time passes, schedules, delayed calls and their retries run, and expired rows are
removed, each at its due time. "wait" only lets time pass. A timer's call that aborts fails
the test, unless the next expect lists it. A test has at most 10,000 runs of timers.

  - wait: 30m
    expect:                          # also rows; a transaction can expect these too
      pending: [cancel-7]            # all delayed calls by id, or {id, call, due, params}
      timer_aborts: [already_paid]   # codes, or {code, call, id, schedule, key, due, step, message}

Coverage counts all steps of the schema's procedures, and both branches of each if.

Exit codes: 0 all passed, 1 a test failed or coverage is too low, 2 a file or its
schema is malformed.`

func schemaTest(a *cli.App) *cobra.Command {
	var (
		f     testrun.Flags
		least float64
		steps bool
	)
	c := &cobra.Command{
		Use:   "test FILE|FOLDER...",
		Short: "Run tests of procedures, without a cluster",
		Long:  schemaTestHelp,
		Example: `  lockstep schema test bank.test.yaml
  lockstep schema test --coverage --min-coverage 90 *.test.yaml`,
		Args: cobra.MinimumNArgs(1),
		RunE: a.Runs(func(_ *cobra.Command, args []string) error {
			filter, err := f.Filter()
			if err != nil {
				return err
			}
			if least < 0 || least > 100 {
				return cli.Usagef("--min-coverage is a percentage, from 0 to 100")
			}
			report, err := testSchemas(schematest.Options{Run: filter, Update: f.Update}, args)
			if err != nil {
				return err
			}
			if err := f.WriteJUnit(&report.Report); err != nil {
				return err
			}
			if err := showReport(a, f.Form, report, f.Verbose, steps); err != nil {
				return err
			}
			return schemaTestError(report, least)
		}),
	}
	f.Add(c)
	c.Flags().BoolVar(&steps, "coverage", false, "show the coverage of each step")
	c.Flags().Float64Var(&least, "min-coverage", 0, "fail if less than this `PERCENT` is covered")
	return c
}

func testSchemas(option schematest.Options, args []string) (*schematest.Report, error) {
	suite, err := schematest.NewSuite(option)
	if err != nil {
		return nil, err
	}
	if err := testrun.Files(suite.Add, testrun.Schema, args); err != nil {
		return nil, err
	}
	report := suite.Report()
	if option.Run != nil && report.Passed+report.Failed+report.Updated == 0 {
		return nil, cli.Usagef("--run: no test's name matches %s", option.Run)
	}
	return report, nil
}

func showReport(a *cli.App, form cli.Format, report *schematest.Report, names, steps bool) error {
	return a.ShowValue(form, report, func(w io.Writer) error {
		report.Text(w, names)
		for _, c := range report.Coverage {
			if err := coverageTable(w, c, steps); err != nil {
				return err
			}
		}
		return nil
	})
}

func coverageTable(w io.Writer, c *schematest.Coverage, steps bool) error {
	fmt.Fprintf(w, "\n%s: %.1f%% covered\n\n", c.Schema, c.Percent)
	head := []string{"PROCEDURE", "CALLS", "COVERED"}
	if steps {
		head = []string{"PROCEDURE", "STEP", "RUN", "ABORTED", "COVERED"}
	}
	if err := cli.TableOf(w, append([][]string{head}, c.Rows(steps)...)); err != nil {
		return err
	}
	if missing := c.Missing(); steps && len(missing) > 0 {
		fmt.Fprintln(w)
		for _, line := range missing {
			fmt.Fprintln(w, line)
		}
	}
	return nil
}

// schemaTestError returns an error if a test failed or coverage is too low.
func schemaTestError(r *schematest.Report, least float64) error {
	if err := testrun.Failures(&r.Report); err != nil {
		return err
	}
	if covered := r.Percent(); covered < least {
		return cli.Exit(cli.ExitRefused, fmt.Errorf("%.1f%% is covered, less than the %.1f%% of --min-coverage; --coverage shows what is not", covered, least))
	}
	return nil
}
