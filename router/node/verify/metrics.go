package verify

import (
	"github.com/prometheus/client_golang/prometheus"

	"lockstep/router/node/catalog"
	"lockstep/router/node/series"
)

// checkMetrics counts the checkpoints and verdicts that this node ordered.
type checkMetrics struct {
	checkpoints *prometheus.CounterVec
	verdicts    *prometheus.CounterVec
}

func newCheckMetrics() checkMetrics {
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: "lockstep_" + name, Help: help}, labels)
	}
	return checkMetrics{
		checkpoints: counter("checkpoints_total", "Checkpoints that this node ordered as primary, by digest: running, or scrub for whole contents.", "group", "digest"),
		verdicts:    counter("verdicts_total", "Verdicts that this node ordered as primary: agreed, or none if no majority agreed.", "group", "result"),
	}
}

// scrubMetrics reports how far the local replicas are verified.
type scrubMetrics struct {
	node                    *Verifier
	verified, read, scrubAt *prometheus.Desc
}

func newScrubMetrics(ver *Verifier) *scrubMetrics {
	return &scrubMetrics{
		node:     ver,
		verified: prometheus.NewDesc("lockstep_verified_revision", "Revision of the last verdict that a majority agreed on, by digest: running or content.", []string{"group", "digest"}, nil),
		read:     prometheus.NewDesc("lockstep_scrub_read_bytes", "Bytes that the running scrub on this node has read; absent if none is running.", []string{"group"}, nil),
		scrubAt:  prometheus.NewDesc("lockstep_scrub_verdict_time_seconds", "When the last verdict on whole contents was ordered, Unix time.", []string{"group"}, nil),
	}
}

// Describe implements prometheus.Collector.
func (s *scrubMetrics) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{s.verified, s.read, s.scrubAt} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (s *scrubMetrics) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	for _, c := range s.node.Replicas.All() {
		if c.Group == catalog.SystemGroup {
			continue
		}
		j := c.State.Judged()
		if j.Last != nil && !j.Last.Held() {
			gauge(s.verified, float64(j.Last.Revision), c.Group, "running")
		}
		if j.Content != nil {
			gauge(s.verified, float64(j.Content.Revision), c.Group, "content")
			gauge(s.scrubAt, float64(j.Content.TimeMillis)/1000, c.Group)
		}
		if read, ok := c.State.Scrubbing(); ok {
			gauge(s.read, float64(read), c.Group)
		}
	}
}

// Collectors returns the metrics. Those of a group that no longer exists are dropped.
func (ver *Verifier) Collectors(exists func(name string) bool) []prometheus.Collector {
	return []prometheus.Collector{
		newScrubMetrics(ver),
		series.Pruned(ver.checks.checkpoints.MetricVec, "group", exists),
		series.Pruned(ver.checks.verdicts.MetricVec, "group", exists),
	}
}
