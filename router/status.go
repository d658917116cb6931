package router

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/router/tasks"
)

// NodeFacts are what a node says of itself, and what is wished of it.
type NodeFacts struct {
	// Reason says why Status is what it is, Code the same in a word (package
	// policy/supervision), Since when it became so.
	Reason string    `json:"reason,omitempty"`
	Code   string    `json:"code,omitempty"`
	Since  time.Time `json:"since,omitzero"`
	// HeartbeatAgeMillis is how long ago it was last heard.
	HeartbeatAgeMillis int64             `json:"heartbeat_age_ms"`
	Labels             map[string]string `json:"labels,omitempty"`
	OS                 string            `json:"os,omitempty"`
	Arch               string            `json:"arch,omitempty"`
	UptimeSeconds      int64             `json:"uptime_seconds,omitempty"`
	// CPU, MemoryFree and DiskFree are shares of 1; nil while they are not known.
	CPU        *float64 `json:"cpu,omitempty"`
	MemoryFree *float64 `json:"memory_free,omitempty"`
	DiskFree   *float64 `json:"disk_free,omitempty"`
	// DiskLow says that the groups with a copy there take no writes, for want of room.
	DiskLow bool `json:"disk_low,omitempty"`
	// ClockAheadMillis is how far its clock is ahead of the time that the nodes agree on;
	// nil: it is not known.
	ClockAheadMillis *int64 `json:"clock_ahead_ms,omitempty"`
	// Dedicated is the group that the node is kept for; empty: any.
	Dedicated string `json:"dedicated,omitempty"`
	// Holds are the tasks that the node holds, as group/task.
	Holds []string `json:"holds,omitempty"`
	// Failing are those of them that it can't do, some of them where there are many.
	Failing []TaskFailure `json:"failing,omitempty"`
	// Failures are the tasks that have recently failed on it. They are shown as troubles.
	Failures []tasks.Failure `json:"-"`
	// Certificate is by which others know the node; nil where there is no TLS.
	Certificate *CertificateStatus `json:"certificate,omitempty"`
}

// CertificateStatus is when a node's certificate ends, and whether that is Soon.
type CertificateStatus struct {
	Ends time.Time `json:"ends"`
	Soon bool      `json:"soon,omitempty"`
	// Rejected is why the node can't use the certificate files that are on its disk now.
	Rejected string `json:"rejected,omitempty"`
}

// TaskFailure is a task that a node holds and can't do.
type TaskFailure struct {
	Group string `json:"group"`
	Task  string `json:"task"`
	// Refused: the node's configuration does not allow it. Else its command or webhook
	// has failed so many Times in a row.
	Refused bool   `json:"refused,omitempty"`
	Times   int    `json:"times,omitempty"`
	Why     string `json:"why"`
}

// How a group is.
const (
	HealthAvailable = "available" // all its copies are there
	HealthDegraded  = "degraded"  // it works with fewer copies than it should have
	HealthNoPrimary = "no_primary"
	HealthNoQuorum  = "no_quorum" // no majority of its copies answers
	HealthHeld      = "held"      // its copies differ, and no majority agrees; or they stand still
)

// CatalogStatus is how the cluster's catalog is.
type CatalogStatus struct {
	Status string `json:"status"` // available, or no_quorum
	Reason string `json:"reason,omitempty"`
	// Voters are the nodes that vote on it, and Away those of them that do not answer.
	Voters []string `json:"voters,omitempty"`
	Away   []string `json:"away,omitempty"`
	// Incarnation counts how often it was begun anew from one node's copy, Recoveries says
	// who decided that.
	Incarnation uint64      `json:"incarnation,omitempty"`
	Recoveries  []Recovered `json:"recoveries,omitempty"`
}

// GroupHealth is how a group is, and what its tasks are.
type GroupHealth struct {
	Status string `json:"status,omitempty"`
	Reason string `json:"reason,omitempty"`
	// Wanted is the node that the policies want as primary, where that is another
	// than the one that is, and WantedWhy says why it is not so.
	Wanted    string `json:"wanted,omitempty"`
	WantedWhy string `json:"wanted_why,omitempty"`
	// Tasks are those that somebody holds, or should: a number of them at most.
	Tasks []TaskBrief `json:"tasks,omitempty"`
}

// TaskBrief is who holds a task.
type TaskBrief struct {
	Task   string    `json:"task"`
	Holder string    `json:"holder,omitempty"` // empty: nobody
	Epoch  uint64    `json:"epoch"`
	Since  time.Time `json:"since"`
	Reason string    `json:"reason"`
	Why    string    `json:"why,omitempty"`
}

// Trouble is something that is wrong, what it affects, and what to do (patent,
// paragraph 39: find a failure's scope and the recovery procedure).
type Trouble struct {
	Severity string `json:"severity"` // critical: something is refused; warning; notice
	Node     string `json:"node,omitempty"`
	Group    string `json:"group,omitempty"`
	What     string `json:"what"`
	Affects  string `json:"affects,omitempty"`
	Do       string `json:"do,omitempty"`
	Output   string `json:"output,omitempty"` // last lines of a failed task
}

// Severities of a Trouble.
const (
	Critical = "critical"
	Warning  = "warning"
	Notice   = "notice"
)

const (
	// laggingRevisions is from when on a copy's lag is worth a word: under load a
	// second's worth.
	laggingRevisions = 20_000
	// scarceDisk is the share of free disk below which a word is due: writes stop
	// when it is full.
	scarceDisk = 0.10
	// ClockOff is from when on a clock's difference is worth a word.
	ClockOff = time.Second
)

// Diagnose finds what is wrong with a cluster by its status, the worst first.
func Diagnose(s *ClusterStatus) []Trouble {
	var out []Trouble
	if s.Catalog.Status == HealthNoQuorum { // first, for no group can be recovered before
		out = append(out, Trouble{
			Severity: Critical, What: "the cluster's catalog has no majority: " + s.Catalog.Reason,
			Affects: "nodes, groups, settings, policies and tasks can't be changed (503 no_quorum), and no group can be recovered; groups that have their majority go on with their transactions",
			Do:      Silence(s.Catalog.Away, "lockstep group recover system --plan shows what else is lost then, and it comes before the recovery of any other group"),
		})
	}
	for i := range s.Groups {
		out = append(out, groupTroubles(&s.Groups[i])...)
	}
	for i := range s.Nodes {
		out = append(out, nodeTroubles(&s.Nodes[i], s)...)
	}
	out = append(out, clockTroubles(s)...)
	if s.Open {
		out = append(out, Trouble{Severity: Warning, What: "other machines reach the cluster, and authentication is off", Affects: "whoever reaches it may do everything",
			Do: "lockstep auth enable makes the first admin's token, and turns it on"})
	}
	if f := s.Format; f.Newest > f.Version {
		out = append(out, Trouble{
			Severity: Notice, What: fmt.Sprintf("the cluster writes format %d, and all nodes know format %d", f.Version, f.Newest),
			Affects: "what needs the later format behaves as before the upgrade; an earlier version can take over again",
			Do:      fmt.Sprintf("lockstep cluster format %d, once you are sure that you stay with this version", f.Newest),
		})
	}
	rank := []string{Critical, Warning, Notice}
	slices.SortStableFunc(out, func(a, b Trouble) int {
		return slices.Index(rank, a.Severity) - slices.Index(rank, b.Severity)
	})
	return out
}

func groupTroubles(g *GroupStatus) (out []Trouble) {
	add := func(severity, what, affects, do string) {
		out = append(out, Trouble{Severity: severity, Group: g.Name, What: what, Affects: affects, Do: do})
	}
	var away []string // of those that count: starting another again gives no majority
	for _, p := range g.Partitions {
		if p.Votes && (p.Status == "unavailable" || p.Status == "suspect") {
			away = append(away, p.Node)
		}
		if p.Status == "available" && p.Role != "joining" && p.Lag > laggingRevisions {
			add(Warning, fmt.Sprintf("the copy of %s on %s is %d revisions behind", g.Name, p.Node, p.Lag),
				"reads there are old or wait, and it can't become primary", "look at that node's load and disk; it catches up by itself")
		}
	}
	switch g.Status {
	case HealthNoQuorum:
		add(Critical, fmt.Sprintf("the group %s has no majority: %s", g.Name, g.Reason),
			"updates are refused (503 no_primary) and linearizable reads (503 no_quorum); reads with consistency=local go on at the copies that are left",
			Silence(away, fmt.Sprintf("lockstep group recover %s --plan shows what else is lost then", g.Name)))
	case HealthNoPrimary:
		add(Critical, fmt.Sprintf("the group %s has no primary: %s", g.Name, g.Reason), "updates wait, or are refused (503 no_primary)",
			"wait a moment: the copies elect one; if there is none after half a minute, look at the links between its nodes, and at their load")
	case HealthHeld:
		code := "diverged"
		if g.Fault != nil {
			code = "held"
		}
		add(Critical, fmt.Sprintf("the group %s takes no changes", g.Name), "updates are refused (503 "+code+")", g.Held)
	}
	if away := deadVotes(g); len(away) > 0 {
		add(Warning, fmt.Sprintf("the group %s still counts the votes of its copies on %s, which are away", g.Name, strings.Join(away, ", ")),
			"the group tolerates fewer failures than it would without them",
			fmt.Sprintf("start them; if they are not to come back: lockstep partition remove %s %s", g.Name, away[0]))
	}
	if what, do := scarceCopies(g); what != "" {
		add(Notice, what, "what is acknowledged now is lost if these are lost", do)
	}
	if g.Wanted != "" {
		add(Notice, fmt.Sprintf("the policies want %s as primary of %s, and it is %s: %s", g.Wanted, g.Name, orNobody(g.Primary), g.WantedWhy), "", "")
	}
	return append(out, vacantTasks(g)...)
}

// vacantTasks are the tasks of a group that nobody can be given, and those that have
// fewer holders than they should: one trouble for all places of a task.
func vacantTasks(g *GroupStatus) (out []Trouble) {
	type places struct {
		held, all int
		why       string
	}
	found := map[string]*places{}
	var names []string
	for _, t := range g.Tasks {
		name, _, _ := strings.Cut(t.Task, "#")
		p := found[name]
		if p == nil {
			p = &places{}
			found[name], names = p, append(names, name)
		}
		p.all++
		if t.Holder != "" {
			p.held++
		} else if t.Reason != "shutdown" && p.why == "" { // the log of a group may still have what was deleted
			p.why = t.Why
		}
	}
	for _, name := range names {
		p := found[name]
		if p.why == "" {
			continue
		}
		x := Trouble{Severity: Warning, Group: g.Name, What: fmt.Sprintf("nobody holds the task %s of %s: %s", name, g.Name, p.why), Affects: "what it does is not done",
			Do: fmt.Sprintf("lockstep policy explain %s --group %s tells of each node why it can't", name, g.Name)}
		if p.held > 0 {
			x.What = fmt.Sprintf("the task %s of %s has %d holders, and its policy wants %d: %s", name, g.Name, p.held, p.all, p.why)
			x.Severity, x.Affects = Notice, "those that hold it do all of it"
		}
		out = append(out, x)
	}
	return out
}

// kindWitness is the kind of a member that votes and has no data: it is no copy.
const kindWitness = "witness"

// scarceCopies says that a group has fewer copies than it was made with, and no node
// comes back with one by itself: witnesses have their places, or nothing has. Empty:
// it is not so; a copy that is only away is told of with its node.
func scarceCopies(g *GroupStatus) (what, do string) {
	copies, witnesses := 0, 0
	var away []string
	for _, p := range g.Partitions {
		switch {
		case p.Kind == kindWitness:
			witnesses++
		case !p.Leaving:
			if copies++; p.Status != "available" {
				away = append(away, p.Node)
			}
		}
	}
	if g.Durability == "" || witnesses == 0 && copies >= g.Made {
		return "", ""
	}
	what = fmt.Sprintf("the group %s has %s", g.Name, g.Durability)
	if g.Made > 0 {
		what += fmt.Sprintf(", and was made with %d", g.Made)
	}
	do = fmt.Sprintf("lockstep partition add %s NODE gives it a copy on another node", g.Name)
	if len(away) > 0 && witnesses == 0 { // beside it, one more would be a vote more to miss
		do = fmt.Sprintf("lockstep partition move %s --from %s --to NODE has another node take its place", g.Name, away[0])
	}
	if len(away) > 0 {
		do = fmt.Sprintf("start %s again; or %s", strings.Join(away, ", "), do)
	}
	if witnesses > 0 {
		what += "; witnesses vote in the place of the others"
	}
	return what, do
}

func orNobody(name string) string {
	if name == "" {
		return "nobody"
	}
	return name
}

func nodeTroubles(n *NodeStatus, s *ClusterStatus) (out []Trouble) {
	add := func(severity, what, affects, do string) {
		out = append(out, Trouble{Severity: severity, Node: n.Name, What: what, Affects: affects, Do: do})
	}
	why := n.Name + " is " + n.Status
	if n.Reason != "" {
		why += ": " + n.Reason
	}
	switch n.Status {
	case "unavailable":
		add(Warning, why, affected(n.Name, s),
			silentNode(n.Name, slices.ContainsFunc(s.Groups, func(g GroupStatus) bool {
				return slices.ContainsFunc(g.Partitions, func(p PartitionStatus) bool { return p.Node == n.Name })
			})))
	case "suspect":
		add(Warning, why, affected(n.Name, s), "wait: it comes back, or is found unavailable")
	case "draining":
		add(Notice, why, "its tasks go elsewhere", "lockstep node undrain "+n.Name+" takes it back")
	case "drained":
		add(Notice, why, "it is given no tasks", "stop it, remove it, or take it back with lockstep node undrain "+n.Name)
	}
	out = append(out, failedTaskTroubles(n)...)
	if c := n.Certificate; c != nil && c.Rejected != "" {
		add(Warning, fmt.Sprintf("%s rejects its certificate files: %s", n.Name, c.Rejected), "it keeps using the previous certificates and revocation lists, and can't start again if it stops",
			"correct the files, or put the previous ones back; the node reads them every second")
	}
	if c := n.Certificate; c != nil && c.Soon {
		add(Warning, fmt.Sprintf("the certificate of %s ends at %s", n.Name, c.Ends.Format(time.RFC3339)), "no other node talks to it then, and no client",
			fmt.Sprintf("lockstep cert node %s --overwrite, with its hosts, makes another: put it in the place of the one before, and the node takes it in without a restart", n.Name))
	}
	switch {
	case n.DiskLow && len(crowdedBy(n.Name, s)) > 0:
		add(Critical, fmt.Sprintf("the disk of %s is nearly full", n.Name), "too few copies have room, so that groups take no writes (507 disk_full): "+strings.Join(crowdedBy(n.Name, s), ", "),
			"make room, or move copies elsewhere; writes go on by themselves")
	case n.DiskLow:
		add(Critical, fmt.Sprintf("the disk of %s is nearly full", n.Name), "when it is full the node stops, and the others go on", "make room, or move copies elsewhere")
	case n.DiskFree != nil && *n.DiskFree < scarceDisk:
		add(Warning, fmt.Sprintf("the disk of %s has %.0f%% free", n.Name, *n.DiskFree*100), "when it is full, writes stop (507 disk_full)", "make room, or move copies elsewhere")
	}
	return out
}

// crowdedBy are the groups that take no writes for want of room on a node.
func crowdedBy(node string, s *ClusterStatus) (names []string) {
	for i := range s.Groups {
		g := &s.Groups[i]
		if slices.Contains(g.Full, node) {
			names = append(names, g.Name)
		}
	}
	return names
}

// affected tells what a node's absence means.
func affected(name string, s *ClusterStatus) string {
	var parts []string
	for i := range s.Groups {
		g := &s.Groups[i]
		has, there, all := false, 0, 0
		for _, p := range g.Partitions {
			has = has || p.Node == name
			if p.Kind == kindWitness || p.Role == "joining" {
				continue
			}
			if all++; p.Status == "available" {
				there++
			}
		}
		if has {
			parts = append(parts, fmt.Sprintf("%s (%d of %d copies are there)", g.Name, there, all))
		}
	}
	if slices.Contains(s.Catalog.Voters, name) {
		parts = append(parts, fmt.Sprintf("the catalog (%d of %d votes are there)", len(s.Catalog.Voters)-len(s.Catalog.Away), len(s.Catalog.Voters)))
	}
	if len(parts) == 0 {
		return "no group has a copy there"
	}
	const shown = 5
	if len(parts) > shown {
		parts = append(parts[:shown:shown], fmt.Sprintf("%d groups more", len(parts)-shown))
	}
	return strings.Join(parts, ", ")
}
