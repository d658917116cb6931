package stats

import (
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Meter records the requests in a period.
type Meter struct {
	From, To  time.Time
	Latency   *hdrhistogram.Histogram // of all requests, in microseconds
	Committed int64                   // transactions
	Reads     int64
}

// NewMeter returns a meter for a period.
func NewMeter(from, to time.Time) *Meter { return &Meter{From: from, To: to, Latency: NewHistogram()} }

// Record adds a request with transactions, some of which committed.
func (m *Meter) Record(began, ended time.Time, commits int64) {
	if m != nil && m.Observe(began, ended) {
		m.Committed += commits
	}
}

// Read adds a request that was a read.
func (m *Meter) Read(began, ended time.Time) {
	if m != nil && m.Observe(began, ended) {
		m.Reads++
	}
}

// Observe adds the request's latency if it began in the period, however late it ended: otherwise the
// slowest requests would be lost. It reports whether the request ended in the period, and so counts
// for the rate.
func (m *Meter) Observe(began, ended time.Time) bool {
	if !began.Before(m.From) && !began.After(m.To) {
		// The only error is a value above an hour, but attempts end after seconds.
		_ = m.Latency.RecordValue(max(1, ended.Sub(began).Microseconds()))
	}
	return !ended.Before(m.From) && !ended.After(m.To)
}

// Add adds the requests of another meter of the same period.
func (m *Meter) Add(other *Meter) {
	m.Latency.Merge(other.Latency)
	m.Committed += other.Committed
	m.Reads += other.Reads
}

// Figures are the results of one run.
type Figures struct {
	PerSecond *float64 `json:"tx_per_second,omitempty"`    // committed transactions, and reads
	Reads     *float64 `json:"reads_per_second,omitempty"` // of these, reads
	P50       *float64 `json:"p50_ms,omitempty"`           // of a request, which may contain a batch
	P99       *float64 `json:"p99_ms,omitempty"`
	P999      *float64 `json:"p999_ms,omitempty"`
	Max       *float64 `json:"max_ms,omitempty"`

	Histogram *hdrhistogram.Histogram `json:"-"`
}

// Medians returns the median of each figure.
func Medians(runs []Figures) (m Figures) {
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
			middle := Median(all)
			*figure(&m) = &middle
		}
	}
	return m
}

// Figures returns the rate and the latencies. With reads, it also returns their rate.
func (m *Meter) Figures(reads bool) Figures {
	seconds := m.To.Sub(m.From).Seconds()
	rate, read := float64(m.Committed+m.Reads)/seconds, float64(m.Reads)/seconds
	at := func(percentile float64) *float64 {
		ms := MicrosToMillis(m.Latency.ValueAtPercentile(percentile))
		return &ms
	}
	f := Figures{PerSecond: &rate, P50: at(50), P99: at(99), P999: at(99.9), Max: at(100), Histogram: m.Latency}
	if reads {
		f.Reads = &read
	}
	return f
}
