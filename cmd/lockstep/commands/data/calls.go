package data

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

// callOrders has the values of --sort.
var callOrders = map[string]func(client.CallTotals) float64{
	"total":  func(c client.CallTotals) float64 { return c.TotalMillis },
	"mean":   func(c client.CallTotals) float64 { return c.MeanMillis },
	"max":    func(c client.CallTotals) float64 { return c.MaxMillis },
	"calls":  func(c client.CallTotals) float64 { return float64(c.Calls) },
	"aborts": func(c client.CallTotals) float64 { return float64(abortsOf(c)) },
	"rows":   func(c client.CallTotals) float64 { return float64(c.RowsRead) },
	"budget": func(c client.CallTotals) float64 { return c.Budget },
}

func abortsOf(c client.CallTotals) (sum uint64) {
	for _, n := range c.Aborts {
		sum += n
	}
	return sum
}

type callsFlags struct {
	sort  string
	limit uint
	reset bool
}

func callsCommand(a *cli.App) *cobra.Command {
	var f callsFlags
	var s client.CallStatistics
	c := a.RequestCommand(&cobra.Command{
		Use:   "calls GROUP",
		Short: "Show which procedures and SQL statements are slow or abort",
		Long: `Show what each procedure and SQL statement of a group has used on all nodes, and the
recent aborts and slow calls. Times are those of the execution, in milliseconds. BUDGET
is the highest share of a limit that one call has used. A node keeps its figures in
memory, so they end with a restart.

A SQL statement that writes counts once for each evaluation or batch. Its conflicts are
aborts with the code contended, even if a later evaluation has committed. (execute) is
the work of the log for all such statements.`,
		Example: `  lockstep calls bank
  lockstep calls bank --sort budget --limit 5
  lockstep calls bank --reset`,
		Args: cobra.ExactArgs(1),
	}, cli.Request{
		What: cli.FixedText("asking the nodes"),
		Do: func(ctx context.Context, cl *client.Client, args []string) (_ json.RawMessage, err error) {
			ask := cl.CallStatistics
			if f.reset {
				ask = cl.ResetCallStatistics
			}
			if s, err = ask(ctx, args[0]); client.HasCode(err, "not_found") {
				err = errors.New("this node runs an earlier version that keeps no statistics of calls; upgrade it, or ask another node with --server")
			}
			return s.Raw, err
		},
		Table: func(w io.Writer, _ json.RawMessage) error { return f.write(w, &s) },
	})
	orders := strings.Join(slices.Sorted(maps.Keys(callOrders)), ", ")
	c.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if callOrders[f.sort] == nil {
			return cli.Usagef("--sort %s: choose one of %s", f.sort, orders)
		}
		if form := cmd.Flag("output").Value.String(); form != string(cli.FormatTable) && (cmd.Flag("sort").Changed || cmd.Flag("limit").Changed) {
			return cli.Usagef("-o %s writes the whole answer: leave out --sort and --limit", form)
		}
		return nil
	}
	c.Flags().StringVar(&f.sort, "sort", "total", "the column to sort by: "+orders)
	c.Flags().UintVar(&f.limit, "limit", 20, "number of names and recent calls to show; 0 shows all")
	c.Flags().BoolVar(&f.reset, "reset", false, "show the figures, and then count from zero")
	return c
}

func (f *callsFlags) write(w io.Writer, s *client.CallStatistics) error {
	by, omitted := callOrders[f.sort], 0
	slices.SortStableFunc(s.Calls, func(a, b client.CallTotals) int { return cmp.Compare(by(b), by(a)) })
	shown := func(all int) int {
		n := int(min(uint(all), cmp.Or(f.limit, uint(all))))
		omitted += all - n
		return n
	}
	ms := func(millis float64) string { return fmt.Sprintf("%.3f", millis) }
	named := map[string]bool{}
	totals := cli.NewDataTable("NAME", "KIND", "CALLS", "ABORTS", "TOTAL MS", "MEAN", "P99", "MAX", "ROWS", "BUDGET").
		Prefer("NAME", "CALLS", "ABORTS", "TOTAL MS", "BUDGET", "MEAN", "ROWS")
	codes := cli.NewDataTable("NAME", "KIND", "CODE", "ABORTS")
	for _, c := range s.Calls[:shown(len(s.Calls))] {
		named[c.Name] = true
		totals.Add(c.Name, c.Kind, c.Calls, abortsOf(c), ms(c.TotalMillis), ms(c.MeanMillis), ms(c.P99Millis), ms(c.MaxMillis), c.RowsRead, fmt.Sprintf("%.0f%%", 100*c.Budget))
		for _, code := range slices.Sorted(maps.Keys(c.Aborts)) {
			codes.Add(c.Name, c.Kind, code, c.Aborts[code])
		}
	}
	aborts := cli.NewDataTable("ABORTED AT", "NAME", "ID", "CODE", "SOURCE", "MESSAGE").Prefer("NAME", "CODE", "SOURCE", "ID")
	for _, c := range s.Aborts[:shown(len(s.Aborts))] {
		named[c.Name] = true
		aborts.Add(c.Time.Format(time.RFC3339), c.Name, c.ID, c.Code, sourceOfCall(&c), c.Message)
	}
	slow := cli.NewDataTable("SLOW AT", "NAME", "ID", "MS", "ROWS", "NODE", "SOURCE").Prefer("NAME", "MS", "SOURCE", "ID")
	for _, c := range s.Slow[:shown(len(s.Slow))] {
		named[c.Name] = true
		slow.Add(c.Time.Format(time.RFC3339), c.Name, c.ID, ms(c.Millis), c.RowsRead, c.Node, sourceOfCall(&c))
	}
	statements := cli.NewDataTable("NAME", "STATEMENT").Uncut()
	for _, c := range s.Calls {
		if c.Statement != "" && named[c.Name] {
			statements.Add(c.Name, c.Statement)
		}
	}
	for _, t := range []*cli.Table{totals, statements, codes, aborts, slow} {
		if t.Len() > 1 {
			if err := t.Write(w); err != nil {
				return err
			}
			fmt.Fprintln(w)
		}
	}
	_, err := fmt.Fprintln(w, strings.Join(f.notes(s, omitted), "\n"))
	return err
}

// notes says what the tables cover.
func (f *callsFlags) notes(s *client.CallStatistics, omitted int) (notes []string) {
	if len(s.Calls) == 0 {
		notes = append(notes, "no calls were counted")
	}
	for _, n := range s.Nodes {
		switch since := n.Since.Format(time.RFC3339); {
		case n.Error != "" && f.reset:
			notes = append(notes, fmt.Sprintf("the calls on %s are missing, and may not be reset: %s", n.Node, n.Error))
		case n.Error != "":
			notes = append(notes, fmt.Sprintf("the calls on %s are missing: %s", n.Node, n.Error))
		case f.reset:
			notes = append(notes, fmt.Sprintf("%s had counted since %s, and now counts from zero", n.Node, since))
		default:
			notes = append(notes, fmt.Sprintf("%s has counted since %s", n.Node, since))
		}
	}
	if slices.ContainsFunc(s.Calls, func(c client.CallTotals) bool { return c.Kind == "sql" && c.Aborts["contended"] > 0 }) {
		notes = append(notes, "contended counts the conflicts of a statement, even if a later evaluation has committed")
	}
	if s.Evicted > 0 {
		notes = append(notes, "(other) sums "+cli.Counted(s.Evicted, "name")+" that took little time")
	}
	if omitted > 0 {
		notes = append(notes, "--limit has left out "+cli.Counted(omitted, "line"))
	}
	return notes
}

// sourceOfCall returns the innermost line, or else the step.
func sourceOfCall(c *client.RecentCall) string {
	if len(c.Source) == 0 {
		return c.Step
	}
	at := c.Source[len(c.Source)-1]
	if at.File == "" {
		return fmt.Sprintf("line %d", at.Line)
	}
	return fmt.Sprintf("%s:%d", at.File, at.Line)
}
