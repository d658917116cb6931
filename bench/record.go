package bench

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"strconv"
	"strings"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/shirou/gopsutil/v4/cpu"
	"github.com/shirou/gopsutil/v4/host"
	"github.com/shirou/gopsutil/v4/mem"

	"lockstep/bench/report"
)

// record is the part of a run that only the report shows; the result itself is short.
type record struct {
	settings []report.Fact
	course   *course
	latency  []report.Percentile
	errors   map[string]int64
	version  string
}

// facts returns settings, given as names and values. Settings without a value are omitted.
func facts(all ...string) (list []report.Fact) {
	for i := 0; i+1 < len(all); i += 2 {
		if all[i+1] != "" {
			list = append(list, report.Fact{Name: all[i], Value: all[i+1]})
		}
	}
	return list
}

// clusterFacts describes the cluster, without addresses, because reports are given to others.
func clusterFacts(c *ClusterConfig) []report.Fact {
	nodes, where := cmp.Or(c.Nodes, clusterNodes), "started by bench, all on this machine"
	if len(c.Servers) > 0 {
		nodes, where = len(c.Servers), "a running cluster"
	}
	return facts("nodes", fmt.Sprintf("%d, %s", nodes, where), "raft profile", c.Profile)
}

func (c *ThroughputConfig) record(of *course) record {
	loop, repeat := "closed: each connection sends when it has its answer", ""
	if c.Rate > 0 {
		loop = fmt.Sprintf("open: %v a second are begun, and latency counts from then", c.Rate)
	}
	if c.Repeat > 1 {
		repeat = fmt.Sprintf("%d, medians are given", c.Repeat)
	}
	consistency := ""
	if c.kind.reads {
		consistency = c.Consistency
	}
	return record{
		settings: append(facts(
			"workload", c.Workload, "what it does", c.kind.What, "connections", strconv.Itoa(c.Connections), "transactions a request", strconv.Itoa(c.Batch),
			"data", fmt.Sprintf("%d %s", c.Size, c.kind.Unit), "skew", fmt.Sprint(*c.Skew), "groups", strconv.Itoa(c.Groups),
			"consistency of reads", consistency, "loop", loop, "measured", c.Duration.String(), "warm-up", c.Warmup.String(),
			"runs", repeat, "seed", strconv.FormatUint(c.Seed, 10)), clusterFacts(&c.Cluster)...),
		course: of,
		errors: map[string]int64{},
	}
}

func (cfg *FailoverConfig) record(of *course) record {
	return record{
		settings: append(facts(
			"fault", cfg.Fault, "times", strconv.Itoa(cfg.Repeat), "connections", strconv.Itoa(cfg.Connections), "transactions a request", "1",
			"data", fmt.Sprintf("%d accounts", cfg.Accounts), "seed", strconv.FormatUint(cfg.Seed, 10)), clusterFacts(&cfg.Cluster)...),
		course: of,
	}
}

// report returns the part that all reports have in common.
func (r *record) report(ctx context.Context, kind string, checks Checks) report.Result {
	all := report.Result{System: strings.TrimSpace("Lockstep " + r.version), Kind: kind, Settings: r.settings, Machine: machineFacts(ctx), Latency: r.latency}
	if r.course != nil {
		all.Began, all.Timeline, all.Events = r.course.began, r.course.timeline(), r.course.happened()
	}
	for _, c := range checks {
		all.Checks = append(all.Checks, report.Check(c))
	}
	return all
}

// machineFacts describes the machine that bench runs on, as far as it is known. The host name is
// private, so it is omitted.
func machineFacts(ctx context.Context) []report.Fact {
	processors := fmt.Sprintf("%d, %s", runtime.NumCPU(), runtime.GOARCH)
	if all, err := cpu.InfoWithContext(ctx); err == nil && len(all) > 0 && all[0].ModelName != "" {
		processors += ", " + strings.TrimSpace(all[0].ModelName)
	}
	memory, system := "", runtime.GOOS
	if m, err := mem.VirtualMemoryWithContext(ctx); err == nil {
		memory = fmt.Sprintf("%.0f GB", float64(m.Total)/(1<<30))
	}
	if kernel, err := host.KernelVersionWithContext(ctx); err == nil {
		system += " " + kernel
	}
	return facts("processors", processors, "memory", memory, "operating system", system)
}

// latencyCurve returns the latency distribution of all runs together, with more detail in the tail.
func latencyCurve(windows []*measurement) (all []report.Percentile) {
	h := newHistogram()
	for _, w := range windows {
		h.Merge(w.latency)
	}
	return curveOf(h)
}

// latencyOfTurns does the same for the turns of a comparison.
func latencyOfTurns(turns []Figures) []report.Percentile {
	h := newHistogram()
	for _, t := range turns {
		h.Merge(t.latency)
	}
	return curveOf(h)
}

func curveOf(h *hdrhistogram.Histogram) (all []report.Percentile) {
	for _, b := range h.CumulativeDistributionWithTicks(5) {
		all = append(all, report.Percentile{Percent: b.Quantile, Millis: millis(b.ValueAt)})
		if b.Count == h.TotalCount() {
			break // all further percentiles are the maximum too
		}
	}
	return all
}

// Report returns the result for the report page and for comparisons. It examines this machine.
func (r *Throughput) Report(ctx context.Context) report.Result {
	all := r.kept.report(ctx, "throughput ("+r.Workload+")", r.Checks)
	all.Errors, all.Aborted, all.Notes = r.kept.errors, r.Aborted, r.Notes
	runs := r.Runs
	if len(runs) == 0 {
		runs = []Figures{r.Figures}
	}
	all.Figures = figuresOf(&r.Figures, runs)
	all.Machine = append(all.Machine, yardstickFacts(r.Yardstick, r.Sync)...)
	for _, p := range r.Processes {
		all.Processes = append(all.Processes, report.Process{Name: p.Process, Seconds: p.Seconds, Percent: p.Share, Memory: p.Memory})
	}
	return all
}

// figuresOf returns the medians, with the values of each run.
func figuresOf(middle *Figures, runs []Figures) (all []report.Figure) {
	for _, f := range []struct {
		name, unit string
		more       bool
		of         func(*Figures) *float64
	}{
		{"throughput", "transactions per second", true, func(f *Figures) *float64 { return f.PerSecond }},
		{"reads", "of these, per second", true, func(f *Figures) *float64 { return f.Reads }},
		{"p50 latency", "ms", false, func(f *Figures) *float64 { return f.P50 }},
		{"p99 latency", "ms", false, func(f *Figures) *float64 { return f.P99 }},
		{"p99.9 latency", "ms", false, func(f *Figures) *float64 { return f.P999 }},
		{"longest latency", "ms", false, func(f *Figures) *float64 { return f.Max }},
	} {
		value := f.of(middle)
		if value == nil {
			continue
		}
		figure := report.Figure{Name: f.name, Unit: f.unit, More: f.more, Value: *value}
		for i := range runs {
			figure.Runs = append(figure.Runs, *f.of(&runs[i]))
		}
		all = append(all, figure)
	}
	return all
}

// yardstickFacts describes the reference measurements, if there are any.
func yardstickFacts(empty *float64, disk *Latency) (all []report.Fact) {
	if empty != nil {
		all = facts("an empty HTTP handler", fmt.Sprintf("%.0f requests a second", *empty))
	}
	if disk != nil {
		all = append(all, facts("to keep 4 kB on the disk", fmt.Sprintf("p50 %.2f ms, p99 %.2f ms", disk.P50, disk.P99))...)
	}
	return all
}

// Report returns the result for the report page and for comparisons. It examines this machine.
func (r *Failover) Report(ctx context.Context) report.Result {
	all := r.kept.report(ctx, "failover ("+r.Fault+")", r.Checks)
	all.Errors = r.Errors
	if r.Median != nil && r.Max != nil {
		all.Figures = []report.Figure{
			{Name: report.GapName, Unit: "ms, median", Value: *r.Median, Runs: r.Gaps},
			{Name: "longest gap", Unit: "ms", Value: *r.Max},
		}
		all.Figures = append(all.Figures, r.partFigures()...)
	}
	return all
}
