package trial

import (
	"context"
	"maps"
	"slices"

	"lockstep/bench/record"
	"lockstep/bench/report"
)

func (c *StormConfig) record(of *record.Course) record.Run {
	return record.New(of, &c.Cluster, c.Connections+sharedCallers, c.Seed,
		"what it does", "transfers, while faults of all kinds come in waves", "data", record.Accounts(c.Accounts),
		"new faults for", c.Time.String(), "a fault lasts at most", c.Longest.String())
}

// Report shows how often each fault was injected.
func (r *Storm) Report(ctx context.Context) report.Result {
	all := r.record.Report(ctx, "a storm", r.Checks)
	all.Errors, all.Notes = r.Errors, r.LeftOut
	table := report.Table{Title: "Injected faults and their effects", Columns: []string{"fault", "times"}}
	for _, counts := range []map[string]int{r.Faults, r.Damage} {
		for _, name := range slices.Sorted(maps.Keys(counts)) {
			table.Rows = append(table.Rows, []any{name, float64(counts[name])})
		}
	}
	all.Tables = []report.Table{table}
	all.Figures = []report.Figure{
		transfersFigure(r.Transfers),
		{Name: "whole again", Unit: "s after the last fault", Value: r.Recovery},
		{Name: "in doubt", Unit: "transfers, resolved by sending them again", Value: float64(r.Resolved)},
	}
	return all
}
