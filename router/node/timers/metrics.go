package timers

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/router/node/process"
	"lockstep/router/node/replica"
)

// scrapeWait is how long a scrape waits for new findings before it uses the last ones.
const scrapeWait = 250 * time.Millisecond

// collector reads the timers of all replicas at each scrape. The numbers are part of the group's
// state, so every replica reports the same ones.
type collector struct {
	self     *process.Process
	replicas func() []*replica.Replica
	all      []*prometheus.Desc

	paused, behind, pending, failed, made, aborted, expired *prometheus.Desc
	runs, failing, unreadable, schedulePaused               *prometheus.Desc
}

// Collector returns the metrics of schedules, delayed calls and expiring rows.
func Collector(self *process.Process, replicas func() []*replica.Replica) prometheus.Collector {
	m := &collector{self: self, replicas: replicas}
	m.paused = m.declare("timers_paused", "1 if all schedules and delayed calls of the group are paused.")
	m.behind = m.declare("timers_behind_seconds", "Time since the oldest work became due, without paused work.", "kind")
	m.pending = m.declare("delayed_calls_pending", "Delayed calls that wait for their time or for another attempt.")
	m.failed = m.declare("delayed_calls_failed", "Delayed calls that have used up their attempts.")
	m.made = m.declare("delayed_calls_made_total", "Delayed calls that committed.")
	m.aborted = m.declare("delayed_calls_aborted_total", "Attempts of delayed calls that aborted.")
	m.expired = m.declare("expired_rows_total", "Expired rows that were removed.")
	m.runs = m.declare("schedule_runs_total", "Runs that committed, failed or were missed.", "schedule", "outcome")
	m.failing = m.declare("schedule_failing", "1 if the last attempt of the schedule aborted.", "schedule")
	m.unreadable = m.declare("schedule_unreadable", "1 if this node can't work out when the schedule is due.", "schedule")
	m.schedulePaused = m.declare("schedule_paused", "1 if this one schedule is paused.", "schedule")
	return m
}

func (m *collector) declare(name, help string, labels ...string) *prometheus.Desc {
	desc := prometheus.NewDesc("lockstep_"+name, help, append([]string{"group"}, labels...), nil)
	m.all = append(m.all, desc)
	return desc
}

// Describe implements prometheus.Collector.
func (m *collector) Describe(ch chan<- *prometheus.Desc) {
	for _, desc := range m.all {
		ch <- desc
	}
}

// Collect implements prometheus.Collector.
func (m *collector) Collect(ch chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(m.self.Ctx, scrapeWait)
	defer cancel()
	replicas := m.replicas()
	readings := make([]<-chan struct{}, len(replicas))
	for i, c := range replicas {
		readings[i] = replica.Local[survey](c).refresh(m.self, c, 0)
	}
	for i, c := range replicas {
		if readings[i] != nil {
			select {
			case <-readings[i]:
			case <-ctx.Done():
			}
		}
		if f := replica.Local[survey](c).Last(); f != nil {
			m.send(ch, c.Group, f, groupMillis(m.self, c))
		}
	}
}

func (m *collector) send(ch chan<- prometheus.Metric, group string, f *findings, nowMillis int64) {
	gauge := func(desc *prometheus.Desc, value float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, append([]string{group}, labels...)...)
	}
	counter := func(desc *prometheus.Desc, value int64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(desc, prometheus.CounterValue, float64(value), append([]string{group}, labels...)...)
	}
	gauge(m.paused, oneIf(f.Paused))
	for _, kind := range kinds {
		gauge(m.behind, f.behind(kind, nowMillis).Seconds(), kind)
	}
	gauge(m.pending, float64(f.Pending))
	gauge(m.failed, float64(f.Failed))
	counter(m.made, f.Made)
	counter(m.aborted, f.Aborted)
	counter(m.expired, f.Expired)
	for _, s := range f.schedules {
		counter(m.runs, s.Committed, s.Name, "committed")
		counter(m.runs, s.Failed, s.Name, "failed")
		counter(m.runs, s.Missed, s.Name, "missed")
		gauge(m.failing, oneIf(s.Failing() != nil), s.Name)
		gauge(m.unreadable, oneIf(f.unreadable[s.Name] != nil), s.Name)
		gauge(m.schedulePaused, oneIf(s.Paused), s.Name)
	}
}

func oneIf(holds bool) float64 {
	if holds {
		return 1
	}
	return 0
}
