package stats

import (
	"testing"
	"time"
)

func TestMedianAndPercentile(t *testing.T) {
	if p := Percentile([]float64{5, 1, 2, 3, 4, 6, 7, 8, 10, 9}, 0.9); p != 9 {
		t.Errorf("got the 90th percentile %v", p)
	}
	if m := Median([]float64{5, 1, 9}); m != 5 {
		t.Errorf("median %v", m)
	}
	if m := Median([]float64{4, 1, 9, 2}); m != 3 {
		t.Errorf("median %v", m)
	}
}

// Medians returns the median of each figure.
func TestMedians(t *testing.T) {
	var runs []Figures
	p99 := 7.5
	for _, rate := range []float64{5, 1, 9} {
		runs = append(runs, Figures{PerSecond: &rate, P99: &p99})
	}
	if m := Medians(runs); *m.PerSecond != 5 || *m.P99 != p99 || m.Reads != nil {
		t.Errorf("%+v", m)
	}
}

// Only requests in the measured period count.
func TestOnlyTheWindowIsMeasured(t *testing.T) {
	start := time.Unix(1000, 0)
	at := func(seconds float64) time.Time { return start.Add(time.Duration(seconds * float64(time.Second))) }
	m := NewMeter(at(2), at(12))
	m.Record(at(0), at(1), 1)    // before
	m.Record(at(1), at(3), 10)   // across the beginning: its work counts, its latency doesn't
	m.Record(at(3), at(3.5), 10) // within
	m.Record(at(11), at(13), 10) // across the end: its latency counts, its work doesn't
	m.Record(at(13), at(14), 10) // after
	if m.Committed != 20 || m.Latency.TotalCount() != 2 {
		t.Errorf("%d committed, %d latencies", m.Committed, m.Latency.TotalCount())
	}
	if got := MicrosToMillis(m.Latency.ValueAtPercentile(50)); got < 499 || got > 501 {
		t.Errorf("got p50 %v ms", got)
	}
	if got := MicrosToMillis(m.Latency.Max()); got < 1999 || got > 2001 {
		t.Errorf("got the maximum %v ms", got)
	}
}
