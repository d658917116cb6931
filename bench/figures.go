package bench

import (
	"fmt"
	"slices"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Throughput is the result of RunThroughput. It has no figures if a check failed. The figures of
// several runs are medians.
type Throughput struct {
	Workload    string  `json:"workload"`
	Connections int     `json:"connections"`
	Batch       int     `json:"batch"`
	Rate        float64 `json:"rate,omitempty"`   // the requested rate
	Groups      int     `json:"groups,omitempty"` // if there are several
	Size        int     `json:"size,omitempty"`
	Unit        string  `json:"unit,omitempty"`
	Skew        float64 `json:"skew,omitempty"`
	Consistency string  `json:"consistency,omitempty"`
	Figures
	Cost                       // of the last run
	Spread    *float64         `json:"spread_percent,omitempty"` // difference between the slowest and the fastest run, in percent of the median
	Errors    int64            `json:"errors"`                   // answers that were no outcome
	Aborted   map[string]int64 `json:"aborted,omitempty"`        // aborted transactions, by code
	Checks    Checks           `json:"checks"`
	Yardstick *float64         `json:"yardstick_per_second,omitempty"`
	Sync      *Latency         `json:"disk_sync_ms,omitempty"` // of a small write to the disk with the nodes' data
	Machine   string           `json:"machine,omitempty"`
	Version   string           `json:"version,omitempty"`   // of the nodes
	Notes     []string         `json:"notes,omitempty"`     // remarks on the figures
	Runs      []Figures        `json:"runs,omitempty"`      // if there are several
	Processes []Usage          `json:"processes,omitempty"` // of the last run

	kept record
}

// Figures are the results of one run.
type Figures struct {
	PerSecond *float64 `json:"tx_per_second,omitempty"`    // committed transactions, and reads
	Reads     *float64 `json:"reads_per_second,omitempty"` // of these, reads
	P50       *float64 `json:"p50_ms,omitempty"`           // of a request, which may contain a batch
	P99       *float64 `json:"p99_ms,omitempty"`
	P999      *float64 `json:"p999_ms,omitempty"`
	Max       *float64 `json:"max_ms,omitempty"`

	latency *hdrhistogram.Histogram
}

// Latency is a distribution in milliseconds.
type Latency struct {
	P50 float64 `json:"p50"`
	P99 float64 `json:"p99"`
}

func latencyOf(h *hdrhistogram.Histogram) *Latency {
	if h == nil {
		return nil
	}
	return &Latency{P50: millis(h.ValueAtPercentile(50)), P99: millis(h.ValueAtPercentile(99))}
}

func millis(micros int64) float64 { return float64(micros) / 1000 }

// result returns the result without figures: the configuration and the errors.
func (c *ThroughputConfig) result(f *workloadRun) *Throughput {
	r := &Throughput{
		Workload: c.Workload, Connections: c.Connections, Batch: c.Batch, Rate: c.Rate,
		Size: c.Size, Unit: c.kind.Unit, Skew: *c.Skew, Aborted: map[string]int64{},
		kept: c.record(f.course),
	}
	if c.kind.reads {
		r.Consistency = c.Consistency
	}
	if c.Groups > 1 {
		r.Groups = c.Groups
	}
	for _, g := range f.groups {
		counts := g.pool.counts()
		for code, n := range counts.Aborts {
			r.Aborted[code] += n
		}
		for code, n := range counts.Errors {
			r.Errors += n
			r.kept.errors[code] += n
		}
	}
	return r
}

// figures adds the figures of the runs.
func (r *Throughput) figures(windows []*measurement, reads bool) {
	for _, w := range windows {
		r.Runs = append(r.Runs, w.figures(reads))
	}
	r.Figures = medians(r.Runs)
	last := windows[len(windows)-1]
	r.Processes, r.Notes = last.after.since(last.before)
	r.Cost = last.after.costSince(last.before, float64(last.committed+last.reads))
	if int64(last.behind)*100 > last.latency.TotalCount() { // a few requests are always due just before the end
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

// figures returns the rate and the latencies. With reads, it also returns their rate.
func (m *meter) figures(reads bool) Figures {
	seconds := m.to.Sub(m.from).Seconds()
	rate, read := float64(m.committed+m.reads)/seconds, float64(m.reads)/seconds
	at := func(percentile float64) *float64 {
		ms := millis(m.latency.ValueAtPercentile(percentile))
		return &ms
	}
	f := Figures{PerSecond: &rate, P50: at(50), P99: at(99), P999: at(99.9), Max: at(100), latency: m.latency}
	if reads {
		f.Reads = &read
	}
	return f
}

// medians returns the median of each figure.
func medians(runs []Figures) (m Figures) {
	for _, figure := range []func(*Figures) **float64{
		func(f *Figures) **float64 { return &f.PerSecond }, func(f *Figures) **float64 { return &f.Reads },
		func(f *Figures) **float64 { return &f.P50 }, func(f *Figures) **float64 { return &f.P99 },
		func(f *Figures) **float64 { return &f.P999 }, func(f *Figures) **float64 { return &f.Max },
	} {
		all := []float64{}
		for i := range runs {
			if v := *figure(&runs[i]); v != nil {
				all = append(all, *v)
			}
		}
		if len(all) > 0 {
			middle := median(all)
			*figure(&m) = &middle
		}
	}
	return m
}
