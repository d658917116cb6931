package record

import (
	"slices"

	"github.com/HdrHistogram/hdrhistogram-go"

	"lockstep/bench/report"
	"lockstep/bench/stats"
)

// Single returns a figure that a run has one value of; nil: none.
func Single(name, unit string, more bool, value *float64) []report.Figure {
	if value == nil {
		return nil
	}
	return []report.Figure{{Name: name, Unit: unit, More: more, Value: *value, Runs: []float64{*value}}}
}

// GapFigures summarizes the gaps, if there are any.
func GapFigures(gaps []float64) []report.Figure {
	if len(gaps) == 0 {
		return nil
	}
	return []report.Figure{
		{Name: report.GapName, Unit: "ms, median", Value: stats.Median(gaps), Runs: gaps},
		{Name: "longest gap", Unit: "ms", Value: slices.Max(gaps)},
	}
}

// Figures returns the medians, with the values of each run.
func Figures(middle *stats.Figures, runs []stats.Figures) (all []report.Figure) {
	for _, f := range []struct {
		name, unit string
		more       bool
		of         func(*stats.Figures) *float64
	}{
		{"throughput", "transactions per second", true, func(f *stats.Figures) *float64 { return f.PerSecond }},
		{"reads", "per second, part of the throughput", true, func(f *stats.Figures) *float64 { return f.Reads }},
		{"p50 latency", "ms", false, func(f *stats.Figures) *float64 { return f.P50 }},
		{"p99 latency", "ms", false, func(f *stats.Figures) *float64 { return f.P99 }},
		{"p99.9 latency", "ms", false, func(f *stats.Figures) *float64 { return f.P999 }},
		{"longest latency", "ms", false, func(f *stats.Figures) *float64 { return f.Max }},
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

// CurveOfRuns returns the latency distribution of several runs together.
func CurveOfRuns(turns []stats.Figures) []report.Percentile {
	h := stats.NewHistogram()
	for _, t := range turns {
		h.Merge(t.Histogram)
	}
	return Curve(h)
}

// Curve returns a latency distribution, with more detail in the tail.
func Curve(h *hdrhistogram.Histogram) (all []report.Percentile) {
	for _, b := range h.CumulativeDistributionWithTicks(5) {
		all = append(all, report.Percentile{Percent: b.Quantile, Millis: stats.MicrosToMillis(b.ValueAt)})
		if b.Count == h.TotalCount() {
			break // all further percentiles are the maximum too
		}
	}
	return all
}
