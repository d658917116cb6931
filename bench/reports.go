package bench

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"lockstep/bench/report"
)

// Records and reports of the other runs; record.go has those of throughput and failover.

// plainRecord returns the record of a run. Further settings are given as names and values.
func plainRecord(of *course, c *ClusterConfig, connections int, seed uint64, more ...string) record {
	settings := append(facts(more...), facts("connections", strconv.Itoa(connections), "seed", strconv.FormatUint(seed, 10))...)
	return record{settings: append(settings, clusterFacts(c)...), course: of}
}

func accountsOf(n int) string { return fmt.Sprintf("%d accounts", n) }

func (cfg *CertifyConfig) record(of *course) record {
	return plainRecord(of, &cfg.Cluster, cfg.Connections, cfg.Seed,
		"what it does", "each client reads a row, computes, and writes if the row is unchanged, again until it is",
		"rows", strconv.Itoa(cfg.Rows), "after a conflict", cfg.Backoff, "consistency of reads", cfg.Consistency,
		"measured", cfg.Duration.String(), "warm-up", cfg.Warmup.String())
}

func (c *SchemaChangeConfig) record(of *course) record {
	what := "two indexes and a check on the table that transfers change"
	if c.Convert {
		what = "a renamed column and two converted ones in the table that transfers change"
	}
	if c.Kill {
		what += "; the primary is killed in the middle"
	}
	return plainRecord(of, &c.Cluster, c.Connections, c.Seed, "change", what, "data", accountsOf(c.Rows))
}

func (c *ChaosConfig) record(of *course) record {
	return plainRecord(of, &c.Cluster, c.Connections, c.Seed,
		"what it does", "transfers, while processes are killed and started again", "transfers a request", strconv.Itoa(c.Batch),
		"data", accountsOf(c.Accounts), "between two strikes", c.KillEvery.String()+", on average")
}

func (c *NetworkConfig) record(of *course) record {
	return plainRecord(of, &c.Cluster, c.Connections, c.Seed,
		"what it does", "transfers, while links between nodes are spoilt", "data", accountsOf(c.Accounts), "each fault lasts", c.Time.String(),
		"packets are late by", c.Delay.String()+", where they are", "packets are lost", fmt.Sprintf("%v%%, where they are", 100*c.Loss))
}

func (c *StormConfig) record(of *course) record {
	return plainRecord(of, &c.Cluster, c.Connections, c.Seed,
		"what it does", "transfers, while faults of all kinds come in waves", "data", accountsOf(c.Accounts),
		"new faults for", c.Time.String(), "a fault lasts at most", c.Longest.String())
}

func (c *DayConfig) record(of *course) record {
	return plainRecord(of, &c.Cluster, c.Connections, c.Seed,
		"what it does", "transfers, while nodes, copies and policies come and go", "data", accountsOf(c.Accounts),
		"each event lasts at least", c.Pace.String(), "a copy is replaced after", c.ReplaceAfter.String())
}

func (c *CompareConfig) record(of *course) record {
	return record{course: of, settings: facts(
		"connections", strconv.Itoa(c.Connections), "data", accountsOf(c.Accounts), "measured", c.Duration.String()+" a turn",
		"turns", fmt.Sprintf("%d of each, one after the other; medians are given", c.Repeat), "seed", strconv.FormatUint(c.Seed, 10))}
}

// once returns a figure that a run has one value of; nil: none.
func once(name, unit string, more bool, value *float64) []report.Figure {
	if value == nil {
		return nil
	}
	return []report.Figure{{Name: name, Unit: unit, More: more, Value: *value, Runs: []float64{*value}}}
}

// gapFigures summarizes the gaps, if there are any.
func gapFigures(gaps []float64) []report.Figure {
	if len(gaps) == 0 {
		return nil
	}
	return []report.Figure{
		{Name: report.GapName, Unit: "ms, median", Value: median(gaps), Runs: gaps},
		{Name: "longest gap", Unit: "ms", Value: slices.Max(gaps)},
	}
}

// transfersFigure returns the number of transfers with an outcome.
func transfersFigure(n int64) report.Figure {
	return report.Figure{Name: "transfers", Unit: "each with its one outcome", More: true, Value: float64(n)}
}

// Report returns the result for the report page and for comparisons. It examines this machine, as
// do all methods that follow.
func (r *Certify) Report(ctx context.Context) report.Result {
	all := r.kept.report(ctx, "contention (certify)", r.Checks)
	all.Figures = slices.Concat(
		once("throughput", "transactions per second", true, r.PerSecond), once("p50 latency", "ms, until it commits", false, r.P50),
		once("p99 latency", "ms, until it commits", false, r.P99), once("attempts", "for each that commits", false, r.AttemptsPerSuccess))
	if r.Errors > 0 {
		all.Errors = map[string]int64{"no conflict": r.Errors}
	}
	all.Aborted = map[string]int64{"conflict": r.Conflicts}
	return all
}

// Report shows the rate of commits, and how fast the other transactions were rejected.
func (r *Overload) Report(ctx context.Context) report.Result {
	all := r.kept.report(ctx, "overload", r.Checks)
	all.Errors = r.Errors
	if r.Peak > 0 {
		all.Figures = slices.Concat(
			once("peak", "transactions per second", true, &r.Peak), once("throughput in overload", "transactions per second", true, &r.PerSecond),
			once("p99 latency", "ms", false, &r.P99), once("refused", "a second", false, &r.Refused), once("p99 until refused", "ms", false, &r.RefusedP99))
	}
	return all
}

// Report shows the gap and the rate before and during the change.
func (r *SchemaChange) Report(ctx context.Context) report.Result {
	all := r.kept.report(ctx, "a schema change under load", r.Checks)
	all.Errors = r.Errors
	all.Figures = slices.Concat(
		once("the change held after", "s", false, r.Seconds), once("longest gap meanwhile", "ms", false, r.Gap),
		once("longest gap before", "ms", false, r.GapBefore), once("throughput meanwhile", "transactions per second", true, r.PerSecond),
		once("throughput before", "transactions per second", true, r.Before))
	return all
}

// Report shows the gap of each strike.
func (r *Chaos) Report(ctx context.Context) report.Result {
	all := r.kept.report(ctx, "chaos", r.Checks)
	all.Errors = r.Errors
	all.Figures = append(gapFigures(r.gaps), transfersFigure(r.Transfers),
		report.Figure{Name: "processes killed", Unit: "and started again", More: true, Value: float64(r.Kills)},
		report.Figure{Name: "in doubt", Unit: "transfers, settled by their ids", Value: float64(r.Resolved)})
	return all
}

// Report shows the effect of each fault.
func (r *Network) Report(ctx context.Context) report.Result {
	all := r.kept.report(ctx, "network faults ("+r.Profile+")", r.Checks)
	all.Errors = map[string]int64{}
	table := report.Table{
		Title:   "The faults, one after the other",
		Columns: []string{"fault", "tx/s before", "tx/s meanwhile", "gap ms", "slowest ms", "gap ms when healed", "all ready after ms", "primary", "packets missing"},
	}
	var gaps []float64
	for _, f := range r.Faults {
		gaps = append(gaps, f.Gap)
		for code, n := range f.Errors {
			all.Errors[code] += n
		}
		primary := f.Primary
		if f.Next != f.Primary {
			primary += "\u00a0→\u00a0" + f.Next // keep it on one line
		}
		table.Rows = append(table.Rows, []any{f.Fault, f.Before, f.PerSecond, f.Gap, f.Slowest, f.HealGap, f.Ready, primary, float64(f.Missing)})
	}
	all.Figures, all.Tables = append(gapFigures(gaps), transfersFigure(r.Transfers)), []report.Table{table}
	return all
}

// Report shows how often each fault was injected.
func (r *Storm) Report(ctx context.Context) report.Result {
	all := r.kept.report(ctx, "a storm", r.Checks)
	all.Errors, all.Notes = r.Errors, r.LeftOut
	table := report.Table{Title: "What was done to it", Columns: []string{"fault", "times"}}
	for _, counts := range []map[string]int{r.Faults, r.Damage} {
		for _, name := range slices.Sorted(maps.Keys(counts)) {
			table.Rows = append(table.Rows, []any{name, float64(counts[name])})
		}
	}
	all.Tables = []report.Table{table}
	all.Figures = []report.Figure{
		transfersFigure(r.Transfers),
		{Name: "whole again", Unit: "s after the last fault", Value: r.Recovery},
		{Name: "in doubt", Unit: "transfers, settled by their ids", Value: float64(r.Resolved)},
	}
	return all
}

// Report shows what clients saw during each event.
func (r *Day) Report(ctx context.Context) report.Result {
	all := r.kept.report(ctx, "a day of operations", r.Checks)
	all.Errors = map[string]int64{}
	table := report.Table{
		Title:   "The events, one after the other",
		Columns: []string{"event", "s", "tx/s", "gap ms", "slowest ms", "what happened"},
	}
	var gaps, rates []float64
	for _, e := range r.Events {
		gaps, rates = append(gaps, e.Gap), append(rates, e.PerSecond)
		for code, n := range e.Errors {
			all.Errors[code] += n
		}
		table.Rows = append(table.Rows, []any{e.Event, e.Seconds, e.PerSecond, e.Gap, e.Slowest, e.What})
	}
	if len(gaps) > 0 {
		all.Figures = []report.Figure{
			{Name: "gap in an event", Unit: "ms, median", Value: median(gaps), Runs: gaps},
			{Name: "longest gap", Unit: "ms", Value: slices.Max(gaps)},
			{Name: "throughput in an event", Unit: "transactions per second, median", More: true, Value: median(rates), Runs: rates},
			transfersFigure(r.Transfers),
		}
	}
	all.Tables = []report.Table{table}
	return all
}

// Reports returns a result for each database, Lockstep's first. If a check failed, it returns one
// result without figures.
func (r *Comparison) Reports(ctx context.Context) []report.Result {
	common := r.kept.report(ctx, "the same transfers", r.Checks)
	common.Notes = r.Notes
	common.Machine = append(common.Machine, yardstickFacts(r.Yardstick, r.Sync)...)
	if len(r.Peers) == 0 {
		common.System = "Lockstep and its peers"
		return []report.Result{common}
	}
	var all []report.Result
	for i, p := range r.Peers {
		one := common
		if one.System = p.Name + " " + p.Version; i == 0 {
			one.System, one.Tables = "Lockstep "+p.Version, r.brokerTables()
		} else {
			one.Notes = nil // the notes are about the whole run
		}
		if i > 0 && p.Name == r.Peers[i-1].Name {
			_, what, _ := strings.Cut(p.Work, ": ")
			one.System += ", " + what
		}
		one.Settings = append(facts("how", p.Work, "what is kept", p.Settings), common.Settings...)
		one.Figures, one.Latency = figuresOf(&Figures{PerSecond: &p.PerSecond, P50: &p.P50, P99: &p.P99}, p.turns), latencyOfTurns(p.turns)
		one.Checks = slices.DeleteFunc(slices.Clone(common.Checks), func(c report.Check) bool { return !strings.HasPrefix(c.Name, p.Name+"_") })
		all = append(all, one)
	}
	return all
}
