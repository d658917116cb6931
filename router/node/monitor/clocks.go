package monitor

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/router"
	"lockstep/router/node/catalog"
	"lockstep/router/node/clock"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

// Nodes hear each other's clocks with their heartbeats, and agree on the time (package
// clock). The entries of all logs are stamped with it, and tokens, update windows,
// schedules and policies go by it.

// clockFormat is the format from which on heartbeats carry the nodes' clocks.
const clockFormat = 2

// ownClock is what this node says of the time, for others to hear. Earlier programs would
// not understand it.
func (mon *Monitor) ownClock() clock.Reading {
	if mon.Catalog.ClusterFormat() < clockFormat {
		return clock.Reading{}
	}
	return mon.Self.Clock.Say()
}

// AwaitClocks waits a moment for the other nodes' clocks: a primary that knows only its own
// and another could stamp its first entries with a wrong time.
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

// clockOf is how far a node's clock is ahead of the agreed time; nil: it is not known.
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

// ahead is how far a group's time is ahead of the agreed time, for it once had a wrong one;
// 0 where that is less than is worth a word.
func (mon *Monitor) ahead(c *replica.Replica) time.Duration {
	if d := time.UnixMilli(c.State.Position().NowMillis).Sub(mon.Self.Clock.Now()); d >= router.ClockOff {
		return d
	}
	return 0
}

// clockMetrics show the nodes' clocks when they are asked for.
type clockMetrics struct {
	node       *Monitor
	off, ahead *prometheus.Desc
}

func newClockMetrics(mon *Monitor) *clockMetrics {
	return &clockMetrics{
		node:  mon,
		off:   prometheus.NewDesc("lockstep_clock_offset_seconds", "How far a node's clock is ahead of the time that the nodes agree on, as this node sees it.", []string{"peer"}, nil),
		ahead: prometheus.NewDesc("lockstep_group_time_ahead_seconds", "How far a group's time is ahead of the nodes' clocks, for an entry once had a wrong one.", []string{"group"}, nil),
	}
}

// Describe is for the registry.
func (m *clockMetrics) Describe(ch chan<- *prometheus.Desc) { ch <- m.off; ch <- m.ahead }

// Collect is for the registry.
func (m *clockMetrics) Collect(ch chan<- prometheus.Metric) {
	for _, row := range m.node.Catalog.Current().Nodes {
		if ms := m.node.clockOf(row.ID); ms != nil {
			ch <- prometheus.MustNewConstMetric(m.off, prometheus.GaugeValue, float64(*ms)/1000, row.Name)
		}
	}
	for _, c := range m.node.Replicas.All() {
		if process.Closed(c.Started) && c.Group != catalog.SystemGroup {
			ch <- prometheus.MustNewConstMetric(m.ahead, prometheus.GaugeValue, m.node.ahead(c).Seconds(), c.Group)
		}
	}
}
