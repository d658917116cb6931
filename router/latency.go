package router

import (
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"lockstep/router/api"
)

const (
	// latencyEvery limits how often the histogram is read, and so how often a node's report changes.
	latencyEvery = time.Second
	// latencySpan is short enough to show an incident at once, and has enough answers for a percentile.
	latencySpan = 5 * time.Second
	// latencyForgotten is the age from which a reading is no longer compared. Nobody may have asked for long.
	latencyForgotten = 15 * time.Second
)

// RecentLatency says how long this node took to answer transactions in the last few seconds. It is
// never nil. It reads the histogram of the metrics, so a transaction does no work for it.
func (s *Server) RecentLatency() []api.LatencyBucket {
	return s.metrics.recent.since(time.Now(), s.transactions.series.seconds.(prometheus.Metric))
}

// latencyWindow keeps the last readings of a histogram.
type latencyWindow struct {
	mu       sync.Mutex
	readings []latencyReading
	result   []api.LatencyBucket // never changed, because callers keep it
}

type latencyReading struct {
	at      time.Time
	buckets []api.LatencyBucket
}

// since returns what the histogram has gained within latencySpan.
func (w *latencyWindow) since(now time.Time, histogram prometheus.Metric) []api.LatencyBucket {
	w.mu.Lock()
	defer w.mu.Unlock()
	if n := len(w.readings); n > 0 && now.Sub(w.readings[n-1].at) < latencyEvery {
		return w.result
	}
	latest := bucketsOf(histogram)
	w.readings = slices.DeleteFunc(append(w.readings, latencyReading{now, latest}), func(r latencyReading) bool { return now.Sub(r.at) > latencyForgotten })
	for len(w.readings) > 1 && now.Sub(w.readings[1].at) >= latencySpan {
		w.readings = w.readings[1:]
	}
	w.result = []api.LatencyBucket{}
	for i, b := range latest {
		if b.Count -= w.readings[0].buckets[i].Count; b.Count > 0 {
			w.result = append(w.result, b)
		}
	}
	return w.result
}

// bucketsOf reads a histogram of seconds. What exceeds its last bound counts as that bound.
func bucketsOf(histogram prometheus.Metric) (all []api.LatencyBucket) {
	var m dto.Metric
	_ = histogram.Write(&m) // a histogram returns no error
	var from float64
	var below uint64
	for _, b := range m.GetHistogram().GetBucket() {
		to := 1000 * b.GetUpperBound()
		all = append(all, api.LatencyBucket{FromMillis: from, ToMillis: to, Count: b.GetCumulativeCount() - below})
		from, below = to, b.GetCumulativeCount()
	}
	return append(all, api.LatencyBucket{FromMillis: from, ToMillis: from, Count: m.GetHistogram().GetSampleCount() - below})
}
