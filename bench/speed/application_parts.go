package speed

import (
	"encoding/json"
	"math"
	"slices"
	"strings"
	"time"

	"lockstep/bench/cluster"
	"lockstep/bench/report"
	"lockstep/bench/stats"
)

// TakeoverParts are the parts of an application's gap in milliseconds. Their sum is the gap.
type TakeoverParts struct {
	// Detection is the time from the kill until the primary misses the node's heartbeats. The
	// election of a new primary happens within it.
	Detection float64 `json:"detection_ms"`
	// Assignment is the time from then until the log has the new holder.
	Assignment float64 `json:"assignment_ms"`
	// Start is the time from then until the application's own code runs.
	Start float64 `json:"start_ms"`
	// Commit is the time from then until it has the answer to its first transaction.
	Commit float64 `json:"first_commit_ms"`
}

func (p *TakeoverParts) all() []*float64 {
	return []*float64{&p.Detection, &p.Assignment, &p.Start, &p.Commit}
}

// partFigures returns the median of each part, in their order, with the values of each kill.
func (r *ApplicationFailover) partFigures() (all []report.Figure) {
	for i, name := range []string{"detection", "assignment", "start", "first commit"} {
		f := report.Figure{Name: "gap: " + name, Unit: "ms, median"}
		for _, k := range r.Kills {
			f.Runs = append(f.Runs, *k.all()[i])
		}
		f.Value = math.Round(1000*stats.Median(f.Runs)) / 1000
		all = append(all, f)
	}
	return all
}

// The messages of nodes that divide a gap.
const (
	saysSuspect  = "a node is suspect"
	saysAssigned = "a task is assigned"
)

// takeoverEvent is one of those messages.
type takeoverEvent struct {
	Time                         time.Time
	Msg, Node, Group, Peer, Task string
	Epoch                        uint64
}

// allTakeoverEvents reads the nodes' logs. It ignores lines that aren't JSON, as a crash writes them.
func allTakeoverEvents(c *cluster.Cluster) (all []takeoverEvent, err error) {
	for _, n := range c.Nodes() {
		log, err := n.LogSince(0)
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(log) {
			var e takeoverEvent
			if json.Unmarshal([]byte(line), &e) == nil && e.Group == c.Group && (e.Msg == saysSuspect || e.Msg == saysAssigned) {
				all = append(all, e)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b takeoverEvent) int { return a.Time.Compare(b.Time) })
	return all, nil
}

// splitTakeover divides the gap after a kill. The primary may log an assignment after the holder has
// acted on it, or not at all, so each moment is limited by the next.
func splitTakeover(k *Takeover, events []takeoverEvent) TakeoverParts {
	first := func(before time.Time, is func(takeoverEvent) bool) (time.Time, string) {
		i := slices.IndexFunc(events, func(e takeoverEvent) bool { return e.Time.After(k.killed) && is(e) })
		switch {
		case i < 0:
			return before, ""
		case events[i].Time.After(before):
			return before, events[i].Node
		}
		return events[i].Time, events[i].Node
	}
	started := k.successor.Started
	assigned, primary := first(started, func(e takeoverEvent) bool {
		return e.Msg == saysAssigned && e.Task == applicationTask && e.Epoch == k.successor.Epoch
	})
	noticed, _ := first(assigned, func(e takeoverEvent) bool { return e.Msg == saysSuspect && e.Node == primary && e.Peer == k.Holder })
	return TakeoverParts{
		Detection: stats.Millis(noticed.Sub(k.killed)), Assignment: stats.Millis(assigned.Sub(noticed)),
		Start: stats.Millis(started.Sub(assigned)), Commit: stats.Millis(k.successor.Committed.Sub(started)),
	}
}
