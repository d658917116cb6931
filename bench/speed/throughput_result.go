package speed

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"lockstep/bench/check"
	"lockstep/bench/record"
	"lockstep/bench/report"
	"lockstep/bench/stats"
)

// Throughput is the result of RunThroughput. It has no figures if a check failed. The figures of
// several runs are medians.
type Throughput struct {
	Workload    string  `json:"workload"`
	Client      string  `json:"client,omitempty"` // unless it is bench's own
	Connections int     `json:"connections"`
	Batch       int     `json:"batch"`
	Rate        float64 `json:"rate,omitempty"`   // the requested rate
	Groups      int     `json:"groups,omitempty"` // if there are several
	Size        int     `json:"size,omitempty"`
	Unit        string  `json:"unit,omitempty"`
	Skew        float64 `json:"skew,omitempty"`
	Consistency string  `json:"consistency,omitempty"`
	stats.Figures
	Cost                        // of the last run
	ClientCPU  float64          `json:"client_cpu_us_per_tx,omitempty"` // of the load generator, in the last run
	Spread     *float64         `json:"spread_percent,omitempty"`       // difference between the slowest and the fastest run, in percent of the median
	Errors     int64            `json:"errors"`                         // answers that were no outcome
	Aborted    map[string]int64 `json:"aborted,omitempty"`              // aborted transactions, by code
	Checks     check.Results    `json:"checks"`
	Yardstick  *float64         `json:"yardstick_per_second,omitempty"`
	Sync       *stats.Latency   `json:"disk_sync_ms,omitempty"` // of a small write to the disk with the nodes' data
	Machine    string           `json:"machine,omitempty"`
	NodeMemory int64            `json:"node_memory_setting_mb,omitempty"` // if bench started the nodes
	Version    string           `json:"version,omitempty"`                // of the nodes
	Notes      []string         `json:"notes,omitempty"`                  // remarks on the figures
	Runs       []stats.Figures  `json:"runs,omitempty"`                   // if there are several
	Processes  []Usage          `json:"processes,omitempty"`              // of the last run

	record record.Run
}

// result returns the result without figures: the configuration and the errors.
func (c *ThroughputConfig) result(f *workloadRun) *Throughput {
	r := &Throughput{
		Workload: c.Workload, Client: c.clientName(), Connections: c.Connections, Batch: c.Batch, Rate: c.Rate,
		Size: c.Size, Unit: c.kind.Unit, Skew: *c.Skew, Aborted: map[string]int64{},
		record: c.record(f.course),
	}
	if c.kind.Reads {
		r.Consistency = c.Consistency
	}
	if c.Groups > 1 {
		r.Groups = c.Groups
	}
	for _, g := range f.All {
		counts := g.Pool.Counts()
		for code, n := range counts.Aborts {
			r.Aborted[code] += n
		}
		for code, n := range counts.Errors {
			r.Errors += n
			r.record.Errors[code] += n
		}
	}
	return r
}

// figures adds the figures of the runs.
func (r *Throughput) figures(windows []*measurement, reads bool) {
	for _, w := range windows {
		r.Runs = append(r.Runs, w.Figures(reads))
	}
	r.Figures = stats.Medians(r.Runs)
	last := windows[len(windows)-1]
	r.Processes, r.Notes = last.after.since(last.before)
	r.Cost = last.after.costSince(last.before, float64(last.Committed+last.Reads))
	if done := float64(last.Committed + last.Reads); done > 0 {
		r.ClientCPU = r.Processes[len(r.Processes)-1].Seconds * 1e6 / done // bench is the last
	}
	if int64(last.behind)*100 > last.Latency.TotalCount() { // a few requests are always due just before the end
		r.Notes = append(r.Notes, fmt.Sprintf("the rate was not reached: for %d requests, no connection was free until the end", last.behind))
	}
	if len(windows) == 1 {
		r.Runs = nil
		return
	}
	rates := []float64{}
	for _, one := range r.Runs {
		rates = append(rates, *one.PerSecond)
	}
	if spread := 100 * (slices.Max(rates) - slices.Min(rates)) / *r.PerSecond; *r.PerSecond > 0 {
		r.Spread = &spread
	}
}

func (c *ThroughputConfig) record(of *record.Course) record.Run {
	loop, repeat := "closed: each connection sends when it has its answer", ""
	if c.Rate > 0 {
		loop = fmt.Sprintf("open: %v a second are begun, and latency counts from then", c.Rate)
	}
	if c.Repeat > 1 {
		repeat = fmt.Sprintf("%d, medians are given", c.Repeat)
	}
	consistency := ""
	if c.kind.Reads {
		consistency = c.Consistency
	}
	return record.Run{
		Settings: append(record.Facts(
			"workload", c.Workload, "what it does", c.kind.What, "client", c.clientName(), "connections", strconv.Itoa(c.Connections), "transactions a request", strconv.Itoa(c.Batch),
			"data", fmt.Sprintf("%d %s", c.Size, c.kind.Unit), "skew", fmt.Sprint(*c.Skew), "groups", strconv.Itoa(c.Groups),
			"consistency of reads", consistency, "loop", loop, "measured", c.Duration.String(), "warm-up", c.Warmup.String(),
			"runs", repeat, "seed", strconv.FormatUint(c.Seed, 10)), record.ClusterFacts(&c.Cluster)...),
		Course: of,
		Errors: map[string]int64{},
	}
}

// latencyCurve returns the latency distribution of all runs together, with more detail in the tail.
func latencyCurve(windows []*measurement) (all []report.Percentile) {
	h := stats.NewHistogram()
	for _, w := range windows {
		h.Merge(w.Latency)
	}
	return record.Curve(h)
}

// Report returns the result for the report page and for comparisons. It examines this machine.
func (r *Throughput) Report(ctx context.Context) report.Result {
	all := r.record.Report(ctx, "throughput ("+r.Workload+")", r.Checks)
	all.Errors, all.Aborted, all.Notes = r.record.Errors, r.Aborted, r.Notes
	runs := r.Runs
	if len(runs) == 0 {
		runs = []stats.Figures{r.Figures}
	}
	all.Figures = record.Figures(&r.Figures, runs)
	all.Machine = append(all.Machine, record.YardstickFacts(r.Yardstick, r.Sync)...)
	for _, p := range r.Processes {
		all.Processes = append(all.Processes, report.Process{Name: p.Process, Seconds: p.Seconds, Percent: p.Share, Memory: p.Memory})
	}
	return all
}
