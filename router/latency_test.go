package router

import (
	"fmt"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

func TestRecentLatencyForgetsOldAnswers(t *testing.T) {
	histogram := prometheus.NewHistogram(prometheus.HistogramOpts{Name: "seconds", Buckets: latencyBuckets()})
	var w latencyWindow
	for _, step := range []struct {
		at, took time.Duration
		want     string
	}{
		{0, 0, "[]"},
		{time.Second / 2, 3 * time.Millisecond, "[]"}, // too early for another reading
		{time.Second, 0, "[{2 5 1}]"},
		{3 * time.Second, time.Minute, "[{2 5 1} {30000 30000 1}]"},
		{6 * time.Second, 0, "[{30000 30000 1}]"},
		{8 * time.Second, 0, "[]"},
		{time.Hour, time.Second, "[]"}, // it may be an hour old
	} {
		if step.took > 0 {
			histogram.Observe(step.took.Seconds())
		}
		if got := w.since(time.Unix(0, 0).Add(step.at), histogram); got == nil || fmt.Sprint(got) != step.want {
			t.Errorf("after %s: %#v, want %s", step.at, got, step.want)
		}
	}
}
