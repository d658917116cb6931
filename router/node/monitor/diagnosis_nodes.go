package monitor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/router/api"
	"lockstep/router/internal/advice"
	"lockstep/router/node/config"
)

const setClock = "correct it, and keep it in sync with chrony or another NTP client"

// clockTroubles reports clock skew. With only two clocks, either may be the wrong one.
func clockTroubles(s *api.ClusterStatus) (out []api.Trouble) {
	var known, off []*api.NodeStatus
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if n.ClockAheadMillis == nil {
			continue
		}
		known = append(known, n)
		if clockAhead(n).Abs() >= clockOff {
			off = append(off, n)
		}
	}
	if len(known) < 2 { // a single clock is off only for a moment after it has jumped
		off = nil
	}
	affects := "times in its log and its metrics are wrong; the group's time, tokens and schedules use the other nodes' clocks"
	for _, n := range off {
		t := api.Trouble{Severity: api.Warning, Node: n.Name, Affects: affects, Do: setClock}
		d := clockAhead(n)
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
			out = append(out, api.Trouble{
				Severity: api.Notice, Group: s.Groups[i].Name, What: fmt.Sprintf("the time of %s (tx.now) is %v ahead of the nodes' clocks, because one of them was wrong earlier", s.Groups[i].Name, ahead.Round(time.Second)),
				Affects: "tx.now and the expiry of leases", Do: timeAheadRemedy(s),
			})
		}
	}
	return out
}

func timeAheadRemedy(s *api.ClusterStatus) string {
	if s.Format.Version < 2 {
		return "nothing: it stands still until the clocks have caught up; from format 2 on it only runs slower: lockstep cluster format"
	}
	return "nothing: it runs an eighth slower until the clocks have caught up"
}

func clockAhead(n *api.NodeStatus) time.Duration {
	return time.Duration(*n.ClockAheadMillis) * time.Millisecond
}

// unfinishedRestart explains the marks of lockstep cluster restart. Without it, its drained node would
// look like an operator's decision.
func unfinishedRestart(nodes []api.NodeStatus) []api.Trouble {
	var reached []string
	for i := range nodes {
		if _, ok := nodes[i].Labels[api.RestartLabel]; ok {
			reached = append(reached, nodes[i].Name)
		}
	}
	if reached == nil {
		return nil
	}
	return []api.Trouble{{
		Severity: api.Notice, What: "a restart of the cluster is unfinished; it has reached " + strings.Join(reached, ", "), Affects: "the node that has its turn stays drained",
		Do: "if lockstep cluster restart has ended, repeat it to continue, or give up with lockstep cluster restart --cancel",
	}}
}

// Cause is why a node is away, and the remedy.
type Cause struct {
	What string `json:"what"`
	Do   string `json:"do"`
	// Told means that the node has said so itself. That counts for more than what others have seen.
	Told bool `json:"told,omitempty"`
}

// nameCauses replaces the silence of a node and the general advice, if any node knows more.
func nameCauses(s *api.ClusterStatus, reports []NodeReport) {
	for i := range s.Nodes {
		n := &s.Nodes[i]
		var cause Cause
		for _, r := range reports {
			if c, ok := r.Causes[n.Name]; ok && (c.Told || !cause.Told) {
				cause = c
			}
		}
		if cause.What == "" || n.Status != "unavailable" && n.Status != "suspect" {
			continue
		}
		general := describeNode(n)
		n.Reason = cause.What
		if at := slices.IndexFunc(s.Troubles, func(t api.Trouble) bool { return t.Node == n.Name && t.What == general }); at >= 0 {
			s.Troubles[at].What, s.Troubles[at].Do = describeNode(n), cause.Do
		}
	}
}

func describeNode(n *api.NodeStatus) string {
	if n.Reason == "" {
		return n.Name + " is " + n.Status
	}
	return n.Name + " is " + n.Status + ": " + n.Reason
}

func nodeTroubles(n *api.NodeStatus, s *api.ClusterStatus) (out []api.Trouble) {
	add := func(severity, what, affects, do string) {
		out = append(out, api.Trouble{Severity: severity, Node: n.Name, What: what, Affects: affects, Do: do})
	}
	why := describeNode(n)
	switch {
	case n.Reason == reasonRemoval:
		add(api.Notice, n.Name+" is being removed", "it leaves the cluster for good once its copies are gone",
			"lockstep node list says what that waits for; lockstep node undrain "+n.Name+" cancels the removal")
	case n.Status == "unavailable":
		add(api.Warning, why, affected(n.Name, s), unresponsiveAdvice(n.Name, s))
	case n.Status == "suspect":
		add(api.Warning, why, affected(n.Name, s), "wait until it comes back or is marked unavailable")
	case n.Status == "draining":
		do := "lockstep node undrain " + n.Name + " returns it to service"
		if n.Reason == reasonStopping {
			do = "start it again when it has stopped"
		}
		add(api.Notice, why, "its tasks move to other nodes", do)
	case n.Status == "drained":
		add(api.Notice, why, "it is given no tasks", "stop it, remove it, or return it to service with lockstep node undrain "+n.Name)
	}
	out = append(out, failedTaskTroubles(n)...)
	if c := n.Certificate; c != nil && c.Rejected != "" {
		add(api.Warning, fmt.Sprintf("%s rejects its certificate files: %s", n.Name, c.Rejected), "it keeps using the previous certificates and revocation lists, and can't start again if it stops",
			"correct the files, or put the previous ones back; the node reads them every second")
	}
	if c := n.Certificate; c != nil && c.Soon {
		add(api.Warning, fmt.Sprintf("the certificate of %s expires at %s", n.Name, c.Ends.Format(time.RFC3339)), "after that, nodes and clients can't connect to it",
			fmt.Sprintf("lockstep cert node %s --overwrite, with its hosts, creates a new one; replace the old files, and the node loads them without a restart", n.Name))
	}
	makeRoom := "make room, or move copies elsewhere"
	if n.DiskFree != nil && *n.DiskFree > mostDefaultReserve {
		makeRoom = "lower the node's --disk-reserve, or " + makeRoom
	}
	switch {
	case n.DiskLow && len(blockedByDisk(n.Name, s)) > 0:
		add(api.Critical, fmt.Sprintf("the disk of %s is nearly full", n.Name), "too few copies have disk space, so these groups take no writes (507 disk_full): "+strings.Join(blockedByDisk(n.Name, s), ", "),
			makeRoom+"; writes resume automatically")
	case n.DiskLow:
		add(api.Critical, fmt.Sprintf("the disk of %s is nearly full", n.Name), "on a full disk its copies fall behind, and the others continue", makeRoom)
	case n.DiskFree != nil && *n.DiskFree < float64(*cmp.Or(n.DiskWarning, new(config.DefaultDiskWarning)))/100:
		add(api.Warning, fmt.Sprintf("the disk of %s has %.0f%% free", n.Name, *n.DiskFree*100), "when it is full, writes stop (507 disk_full)", "make room, or move copies elsewhere")
	}
	return out
}

// mostDefaultReserve is the free share above which only an operator's own reserve makes a disk low.
const mostDefaultReserve = 0.25

// blockedByDisk returns the groups whose writes are blocked by a node's full disk.
func blockedByDisk(node string, s *api.ClusterStatus) (names []string) {
	for i := range s.Groups {
		g := &s.Groups[i]
		if slices.Contains(g.Full, node) {
			names = append(names, g.Name)
		}
	}
	return names
}

// affected describes the impact of an unavailable node.
func affected(name string, s *api.ClusterStatus) string {
	var parts []string
	for i := range s.Groups {
		g := &s.Groups[i]
		has, there, all := false, 0, 0
		for _, p := range g.Partitions {
			if p.Node == name && p.Role == api.KindStandby {
				parts = append(parts, g.Name+" (a copy without a vote)")
			} else if p.Node == name {
				has = true
			}
			if p.Kind == api.KindWitness || p.Role == "joining" || p.Role == api.KindStandby {
				continue
			}
			if all++; p.Status == "available" {
				there++
			}
		}
		if has {
			parts = append(parts, fmt.Sprintf("%s (%d of %d copies are available)", g.Name, there, all))
		}
	}
	if slices.Contains(s.Catalog.Voters, name) {
		parts = append(parts, fmt.Sprintf("the catalog (%d of %d votes are available)", len(s.Catalog.Voters)-len(s.Catalog.Away), len(s.Catalog.Voters)))
	}
	if len(parts) == 0 {
		return "no group has a copy there"
	}
	const shown = 5
	if len(parts) > shown {
		parts = append(parts[:shown:shown], fmt.Sprintf("%d more groups", len(parts)-shown))
	}
	return strings.Join(parts, ", ")
}

// unresponsiveAdvice returns advice for one unresponsive node while the others have a majority.
func unresponsiveAdvice(name string, s *api.ClusterStatus) string {
	if advice.IsReplaced(name) {
		return "it was replaced, and leaves the cluster when each of its groups has a majority or is deleted; " +
			"if you have kept its folder, " + advice.ReadFolder + " reads the copies there"
	}
	hasReplicas := slices.ContainsFunc(s.Groups, func(g api.GroupStatus) bool {
		return slices.ContainsFunc(g.Partitions, func(p api.PartitionStatus) bool { return p.Node == name })
	})
	lost := "only if its data is lost for good: lockstep node replace " + name + " --with NODE"
	if !hasReplicas {
		lost = "only if it won't come back: lockstep node remove " + name
	}
	start := "start it if it isn't running, and it catches up by itself; " +
		"if it is running, its address may have changed: restart it with --join and another node's raft address; "
	if slices.ContainsFunc(s.Nodes, func(n api.NodeStatus) bool { return n.Certificate != nil }) {
		start += "look for an expired or rejected certificate in its log; "
	}
	return start + lost
}
