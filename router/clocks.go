package router

import (
	"fmt"
	"time"
)

const setClock = "correct it, and keep it in sync with chrony or another NTP client"

// clockTroubles reports clock skew. With only two clocks, either may be the wrong one.
func clockTroubles(s *ClusterStatus) (out []Trouble) {
	var known, off []*NodeStatus
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if n.ClockAheadMillis == nil {
			continue
		}
		known = append(known, n)
		if n.clockAhead().Abs() >= ClockOff {
			off = append(off, n)
		}
	}
	affects := "times in its log and its metrics are wrong; the group's time, tokens and schedules use the other nodes' clocks"
	for _, n := range off {
		t := Trouble{Severity: Warning, Node: n.Name, Affects: affects, Do: setClock}
		d := n.clockAhead()
		switch {
		case len(known) > 2 && d > 0:
			t.What = fmt.Sprintf("the clock of %s is %v ahead of the other nodes'", n.Name, d)
		case len(known) > 2:
			t.What = fmt.Sprintf("the clock of %s is %v behind the other nodes'", n.Name, -d)
		default:
			t.What = fmt.Sprintf("the clocks of %s and %s differ by %v, and %s is ahead", known[0].Name, known[1].Name, d.Abs(), n.Name)
			t.Affects, t.Do = "the cluster uses the clock that is behind, which may be wrong", "find out which one is wrong; "+setClock
		}
		out = append(out, t)
	}
	for i := range s.Groups {
		if ahead := time.Duration(s.Groups[i].TimeAheadMillis) * time.Millisecond; ahead > 0 {
			out = append(out, Trouble{
				Severity: Notice, Group: s.Groups[i].Name, What: fmt.Sprintf("the time of %s (tx.now) is %v ahead of the nodes' clocks, because one of them was wrong earlier", s.Groups[i].Name, ahead.Round(time.Second)),
				Affects: "tx.now and the expiry of leases", Do: timeAheadRemedy(s),
			})
		}
	}
	return out
}

func timeAheadRemedy(s *ClusterStatus) string {
	if s.Format.Version < 2 {
		return "nothing: it stands still until the clocks have caught up; from format 2 on it only runs slower: lockstep cluster format"
	}
	return "nothing: it runs an eighth slower until the clocks have caught up"
}

func (n *NodeStatus) clockAhead() time.Duration {
	return time.Duration(*n.ClockAheadMillis) * time.Millisecond
}
