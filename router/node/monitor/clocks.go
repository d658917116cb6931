package monitor

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/router/node/catalog"
	"lockstep/router/node/clock"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

const (
	// clocksWait is how long a starting node waits for other clocks before it opens its replicas.
	clocksWait = time.Second
	// clocksPause is how often it checks for them.
	clocksPause = 10 * time.Millisecond
)

// Heartbeats carry the nodes' clocks, from which package clock derives an agreed time. Log entries,
// tokens, update windows, schedules and policies all use that time.

// clockFormat is the first format in which heartbeats carry clocks.
const clockFormat = 2

// ownClock returns the clock reading for heartbeats. Older versions can't read it.
func (mon *Monitor) ownClock() clock.Reading {
	if mon.Catalog.ClusterFormat() < clockFormat {
		return clock.Reading{}
	}
	return mon.Self.Clock.Say()
}

// AwaitClocks waits briefly for the other nodes' clocks. A primary that knows only two clocks could
// stamp its first entries with a wrong time.
func (mon *Monitor) AwaitClocks() {
	if mon.Catalog.ClusterFormat() < clockFormat {
		return
	}
	ctx, cancel := context.WithTimeout(mon.Self.Ctx, clocksWait)
	defer cancel()
	for mon.Self.Clock.Known() < len(mon.Catalog.Current().Nodes) && ctx.Err() == nil {
		process.Sleep(ctx, clocksPause)
	}
}

// clockOf returns how many milliseconds a node's clock is ahead of the agreed time, or nil if that
// is unknown.
func (mon *Monitor) clockOf(id txlog.NodeID) *int64 {
	off, ok := mon.Self.Clock.PeerOff(uint64(id))
	if id == mon.Self.ID {
		off, ok = mon.Self.Clock.Off(), mon.Catalog.ClusterFormat() >= clockFormat
	}
	if !ok {
		return nil
	}
	ms := off.Milliseconds()
	return &ms
}

// ahead returns how far a wrong clock has pushed a group's time beyond the agreed time, or 0 if
// that is negligible.
func (mon *Monitor) ahead(c *replica.Replica) time.Duration {
	if d := time.UnixMilli(c.State.Position().NowMillis).Sub(mon.Self.Clock.Now()); d >= clockOff {
		return d
	}
	return 0
}

// clockMetrics collects the clock offsets at each scrape.
type clockMetrics struct {
	monitor    *Monitor
	off, ahead *prometheus.Desc
}

func newClockMetrics(mon *Monitor) *clockMetrics {
	return &clockMetrics{
		monitor: mon,
		off:     prometheus.NewDesc("lockstep_clock_offset_seconds", "How far a node's clock is ahead of the time that the nodes agree on, as this node sees it.", []string{"peer"}, nil),
		ahead:   prometheus.NewDesc("lockstep_group_time_ahead_seconds", "How far a group's time is ahead of the nodes' clocks, because an entry had a wrong time.", []string{"group"}, nil),
	}
}

// Describe implements prometheus.Collector.
func (m *clockMetrics) Describe(ch chan<- *prometheus.Desc) { ch <- m.off; ch <- m.ahead }

// Collect implements prometheus.Collector.
func (m *clockMetrics) Collect(ch chan<- prometheus.Metric) {
	for _, row := range m.monitor.Catalog.Current().Nodes {
		if ms := m.monitor.clockOf(row.ID); ms != nil {
			ch <- prometheus.MustNewConstMetric(m.off, prometheus.GaugeValue, float64(*ms)/1000, row.Name)
		}
	}
	for _, c := range m.monitor.Replicas.All() {
		if process.Closed(c.Started) && c.Group != catalog.SystemGroup {
			ch <- prometheus.MustNewConstMetric(m.ahead, prometheus.GaugeValue, m.monitor.ahead(c).Seconds(), c.Group)
		}
	}
}
