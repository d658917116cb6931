package speed

import (
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"strings"
	"time"

	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/bench/report"
	"lockstep/bench/stats"
)

// logLate is how long after an election a node may log that it won, on a busy machine.
const logLate = 10 * time.Millisecond

// FaultGap is the gap at one fault. If bench started the nodes, it has the gap's parts too; their
// sum is the gap.
type FaultGap struct {
	Gap     float64 `json:"gap_ms"`
	Primary string  `json:"primary,omitempty"` // the node that was affected
	Next    string  `json:"next,omitempty"`    // the node that was elected
	*Parts
}

// Parts are the parts of a gap in milliseconds, in the order in which they happen.
type Parts struct {
	// Detection is the time from the fault until another node has noticed the primary's failure.
	Detection float64 `json:"detection_ms"`
	// Election is the time from then until a node leads the group.
	Election float64 `json:"election_ms"`
	// Retry is the time from then until a client sent the request whose answer ended the gap; 0 if
	// the request was already waiting at a node.
	Retry float64 `json:"client_retry_ms"`
	// Commit is the time from then until the client received the answer.
	Commit float64 `json:"first_commit_ms"`
	// Other is the rest: time before the fault, or a stall without an election.
	Other float64 `json:"other_ms"`
}

// leaderChange is a log message of a node about the group's leader.
type leaderChange struct {
	at     int64 // on the gap meter's clock
	node   string
	leader string // empty: none
}

// overlap returns how much of the gap lies between two moments.
func overlap(g load.Gap, from, until int64) int64 {
	return max(0, min(until, g.Until)-max(from, g.From))
}

// split divides the gap at a fault, and returns the elected node. The changes are in the order of
// time.
func split(g load.Gap, fault int64, victim string, changes []leaderChange) (p Parts, next string) {
	var elected, noticed int64
	alone := map[string]int64{} // nodes that know no leader, and since when
	for _, t := range changes {
		if t.at < fault || t.node == victim && t.leader == "" {
			continue // the affected node doesn't know when the others noticed
		}
		if t.at > g.Until && next != "" {
			break
		}
		switch {
		case t.leader == "" && alone[t.node] == 0:
			alone[t.node] = t.at
		case t.leader == t.node && t.at > g.Until+int64(logLate):
			next = t.node // elected after the gap, so the gap has another cause
		case t.leader == t.node: // the last one counts: an earlier leader didn't last
			elected, noticed, next = t.at, t.at, t.node
			for _, since := range alone {
				noticed = min(noticed, since)
			}
			clear(alone)
		case t.leader != "":
			delete(alone, t.node) // it was wrong
		}
	}
	if elected <= g.From {
		return Parts{Other: millisOf(g.Until - g.From)}, next
	}
	asked := max(g.Asked, elected)
	detection, election := overlap(g, fault, noticed), overlap(g, noticed, elected)
	retry, commit := overlap(g, elected, asked), overlap(g, asked, g.Until)
	return Parts{
		Detection: millisOf(detection), Election: millisOf(election), Retry: millisOf(retry), Commit: millisOf(commit),
		Other: millisOf(g.Until - g.From - detection - election - retry - commit),
	}, next
}

// partFigures returns the medians of the parts for a report, with the values of each fault.
func (r *Failover) partFigures() (all []report.Figure) {
	if r.Parts == nil {
		return nil
	}
	for _, one := range []struct {
		name string
		of   func(*Parts) float64
	}{
		{"detection", func(p *Parts) float64 { return p.Detection }},
		{"election", func(p *Parts) float64 { return p.Election }},
		{"client's retry", func(p *Parts) float64 { return p.Retry }},
		{"first commit", func(p *Parts) float64 { return p.Commit }},
		{"other", func(p *Parts) float64 { return p.Other }},
	} {
		f := report.Figure{Name: "gap: " + one.name, Unit: "ms, median", Value: one.of(r.Parts)}
		for _, s := range r.Faults {
			f.Runs = append(f.Runs, one.of(s.Parts))
		}
		all = append(all, f)
	}
	return all
}

func millisOf(nanoseconds int64) float64 { return stats.Millis(time.Duration(nanoseconds)) }

// allLeaderChanges reads from the logs of the nodes when the group's leader changed.
func allLeaderChanges(c *cluster.Cluster, m *load.GapMeter) (all []leaderChange, err error) {
	for _, n := range c.Nodes() {
		log, err := n.LogSince(0)
		if err != nil {
			return nil, err
		}
		all = readLeaderChanges(all, log, c.Group, m)
	}
	slices.SortStableFunc(all, func(a, b leaderChange) int { return cmp.Compare(a.at, b.at) })
	return all, nil
}

// readLeaderChanges appends the leader changes in one log. It ignores lines that aren't JSON: a crashing
// program writes such lines.
func readLeaderChanges(all []leaderChange, log, group string, m *load.GapMeter) []leaderChange {
	const says = "the leader of a group has changed"
	for line := range strings.Lines(log) {
		var l struct {
			Time                     time.Time
			Msg, Node, Group, Leader string
		}
		if strings.Contains(line, says) && json.Unmarshal([]byte(line), &l) == nil && l.Msg == says && l.Group == group {
			all = append(all, leaderChange{m.Since(l.Time), l.Node, l.Leader})
		}
	}
	return all
}

// medianParts returns the median of each part of the gaps.
func medianParts(all []FaultGap) *Parts {
	of := func(part func(*Parts) float64) float64 {
		var figures []float64
		for _, s := range all {
			figures = append(figures, part(s.Parts))
		}
		return math.Round(1000*stats.Median(figures)) / 1000
	}
	return &Parts{
		Detection: of(func(p *Parts) float64 { return p.Detection }),
		Election:  of(func(p *Parts) float64 { return p.Election }),
		Retry:     of(func(p *Parts) float64 { return p.Retry }),
		Commit:    of(func(p *Parts) float64 { return p.Commit }),
		Other:     of(func(p *Parts) float64 { return p.Other }),
	}
}
