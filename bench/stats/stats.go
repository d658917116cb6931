package stats

import (
	"math"
	"slices"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Median returns the median of some figures.
func Median(figures []float64) float64 {
	ordered := slices.Sorted(slices.Values(figures))
	n := len(ordered)
	if n == 0 {
		return 0
	}
	return (ordered[(n-1)/2] + ordered[n/2]) / 2
}

// Percentile returns the smallest figure that the given share of all figures doesn't exceed.
func Percentile(figures []float64, share float64) float64 {
	ordered := slices.Sorted(slices.Values(figures))
	if len(ordered) == 0 {
		return 0
	}
	return ordered[max(0, int(math.Ceil(share*float64(len(ordered))))-1)]
}

// NewHistogram returns a histogram for microseconds.
func NewHistogram() *hdrhistogram.Histogram {
	return hdrhistogram.New(1, time.Hour.Microseconds(), 3)
}

// Latency is a distribution in milliseconds.
type Latency struct {
	P50 float64 `json:"p50"`
	P99 float64 `json:"p99"`
}

// LatencyOf summarizes a histogram; nil gives nil.
func LatencyOf(h *hdrhistogram.Histogram) *Latency {
	if h == nil {
		return nil
	}
	return &Latency{P50: MicrosToMillis(h.ValueAtPercentile(50)), P99: MicrosToMillis(h.ValueAtPercentile(99))}
}

// MicrosToMillis converts a histogram's value to milliseconds.
func MicrosToMillis(micros int64) float64 { return float64(micros) / 1000 }

// Millis converts a duration to milliseconds, with whole microseconds.
func Millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
