package placement

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/policy"
	"lockstep/policy/history"
	"lockstep/txlog/system"
)

const policyBacktestHelp = `Replay a recorded history to see what policies would have done. Nothing is changed. For
each task the report compares recorded and simulated holders: the number of moves, the
time without a holder, the time on each node, and each difference with its reason.

Only the given policies apply. If none matches, the built-in one decides. A history has
one JSON object per line; package policy/history describes the format.

A backtest uses the recorded load. It can't know how a moved task would have changed it.

Exit codes: 0 done, 2 a policy or the history is malformed.`

func policyBacktest(a *cli.App) *cobra.Command {
	var (
		from  string
		group string
		since time.Duration
		tasks []string
		quiet bool
	)
	c := command.Remote(a, &cobra.Command{
		Use:   "backtest FILE... (--group GROUP | --history FILE)",
		Short: "Test policies against a recorded history",
		Long:  policyBacktestHelp,
		Example: `  lockstep policy backtest near-users.yaml --group orders --since 24h
  lockstep policy backtest near-users.yaml --history orders.ndjson`,
		Args: cobra.MinimumNArgs(1),
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, args []string) error {
		if (from == "") == (group == "") {
			return cli.Usagef("give either --group, for the cluster's history, or --history, for a file")
		}
		set, warnings, err := readPolicies(args)
		if err != nil {
			return err
		}
		if !quiet {
			for _, w := range warnings {
				fmt.Fprintln(a.Err, "lockstep: warning:", w)
			}
		}
		in, err := openHistory(a, cmd, conn, group, since, from)
		if err != nil {
			return err
		}
		defer in.Close()
		report, err := backtest(set, in, cmp.Or(from, "the recorded history of "+group), tasks)
		if err != nil {
			return err
		}
		return a.ShowValue(form, report, func(w io.Writer) error { return report.Text(w, cli.TableOf) })
	})
	c.Flags().StringVar(&group, "group", "", "the `GROUP` whose history the cluster has recorded")
	c.Flags().DurationVar(&since, "since", 0, "with --group, how far back (default: all that is kept)")
	c.Flags().StringVar(&from, "history", "", "the recorded history, a `FILE`; - for standard input")
	c.Flags().StringSliceVar(&tasks, "task", nil, "only this `TASK`, recorded or not; may be repeated")
	c.Flags().BoolVarP(&quiet, "quiet", "q", false, "hide warnings")
	return c
}

// readPolicies compiles the policies of files into a set.
func readPolicies(files []string) (set *policy.Set, warnings []string, err error) {
	compiler, err := policy.NewCompiler()
	if err != nil {
		return nil, nil, err
	}
	var list []*policy.Policy
	var bad []error
	for _, path := range files {
		src, err := system.ReadText(path, cli.MaxDocumentBytes)
		if err != nil {
			bad = append(bad, err)
			continue
		}
		p, problems := compiler.Read(src)
		for _, x := range problems {
			bad = append(bad, fmt.Errorf("%s: %s", path, x))
		}
		if p != nil {
			list = append(list, p)
			for _, w := range p.Warnings {
				warnings = append(warnings, path+": "+w)
			}
		}
	}
	if bad == nil {
		if set, err = compiler.NewSet(list...); err != nil {
			bad = append(bad, err)
		}
	}
	if bad != nil {
		return nil, nil, cli.Exit(cli.ExitUsage, errors.Join(bad...))
	}
	return set, warnings, nil
}

// openHistory opens a history: a file, standard input, or what the cluster recorded.
func openHistory(a *cli.App, cmd *cobra.Command, conn *cli.Connection, group string, since time.Duration, from string) (io.ReadCloser, error) {
	if from != "" {
		return a.OpenLines(from)
	}
	ctx, cl, release, err := conn.Open(cmd)
	if err != nil {
		return nil, err
	}
	defer release()
	stop := a.Waiting("reading the history")
	defer stop()
	var at time.Time
	if since > 0 {
		at = time.Now().Add(-since)
	}
	h, err := cl.History(ctx, group, at)
	if err != nil {
		return nil, err
	}
	for _, node := range h.Missing {
		fmt.Fprintf(a.Err, "lockstep: note: the node %s did not answer: its records are missing\n", node)
	}
	return io.NopCloser(bytes.NewReader(h.Lines)), nil
}

func backtest(set *policy.Set, in io.Reader, from string, tasks []string) (*history.Report, error) {
	past, err := history.Read(in)
	if err != nil {
		return nil, cli.Usagef("%s: %w", from, err)
	}
	report, err := history.Backtest(past, set, tasks)
	if err != nil {
		return nil, cli.Usagef("%s: %w", from, err)
	}
	return report, nil
}
