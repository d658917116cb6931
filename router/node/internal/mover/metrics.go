package mover

import (
	"github.com/prometheus/client_golang/prometheus"

	"lockstep/router/api"
)

func newEndedCounter() *prometheus.CounterVec {
	counter := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "lockstep_moves_ended_total",
		Help: "Automatic moves of copies that were done or cancelled while this node led the catalog.",
	}, []string{"cause", "status"})
	for _, cause := range []string{api.CauseHeal, api.CausePolicy, api.CauseBalance} {
		counter.WithLabelValues(cause, api.MoveDone)
		counter.WithLabelValues(cause, api.MoveCancelled)
	}
	return counter
}

// collector exports the moves of the last round. Only the catalog's leader has any.
type collector struct{ service *Service }

func (collector) descs() (moves, received, paused *prometheus.Desc) {
	moves = prometheus.NewDesc("lockstep_moves",
		"Copies that move to another node or are about to, by their status: running, next, waiting or blocked. The catalog's leader reports them.",
		[]string{"group", "cause", "status"}, nil)
	received = prometheus.NewDesc("lockstep_move_received_bytes",
		"How much of a group's state its new copies have received. The catalog's leader reports it.", []string{"group"}, nil)
	paused = prometheus.NewDesc("lockstep_moves_paused", "1 while an operator has paused automatic moves.", nil, nil)
	return moves, received, paused
}

func (c collector) Describe(ch chan<- *prometheus.Desc) {
	moves, received, paused := c.descs()
	ch <- moves
	ch <- received
	ch <- paused
}

func (c collector) Collect(ch chan<- prometheus.Metric) {
	moves, received, paused := c.descs()
	cat := c.service.Catalog.Current()
	type series struct{ group, cause, status string }
	counts, bytes := map[series]float64{}, map[string]float64{}
	for _, m := range c.service.currentLead().moves {
		counts[series{m.Group, m.Cause, m.Status}]++
		if m.Status == api.MoveRunning {
			target, _ := cat.NodeNamed(m.To)
			report, _ := c.service.Monitor.CachedReport(target.ID)
			bytes[m.Group] += float64(report.Groups[m.Group].ReceivedBytes)
		}
	}
	for labels, count := range counts {
		ch <- prometheus.MustNewConstMetric(moves, prometheus.GaugeValue, count, labels.group, labels.cause, labels.status)
	}
	for group, sum := range bytes {
		ch <- prometheus.MustNewConstMetric(received, prometheus.GaugeValue, sum, group)
	}
	isPaused := 0.0
	if cat.Moves.Paused {
		isPaused = 1
	}
	ch <- prometheus.MustNewConstMetric(paused, prometheus.GaugeValue, isPaused)
}
