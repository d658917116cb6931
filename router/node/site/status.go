package site

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/router/node/plan"
	"lockstep/router/node/timing"
)

// SiteStatus describes the sites, and how far the standby is behind.
func (k *Keeper) SiteStatus() api.SiteStatus {
	cat := k.Catalog.Current()
	s := api.SiteStatus{
		Active: cat.Sites.Active, Standby: cat.Sites.Standby, Failovers: cat.Sites.Era, Fenced: k.Fenced(),
		Pending: []string{}, Sites: []api.Site{}, Groups: []api.StandbyGroup{},
	}
	for _, row := range cat.Nodes {
		if !slices.ContainsFunc(s.Sites, func(site api.Site) bool { return site.Name == row.Site() }) {
			nodes := cat.NodesIn(row.Site())
			s.Sites = append(s.Sites, api.Site{Name: row.Site(), Nodes: names(nodes), Away: k.away(nodes)})
		}
	}
	if f := k.LastFailover(); f.Era > cat.Sites.Era {
		k.mu.Lock()
		defer k.mu.Unlock()
		if s.Pending = append(s.Pending, "site "+f.Site+" is taking over"); k.stuck != nil {
			s.Pending = append(s.Pending, k.stuck.Error())
		}
		return s
	}
	if !cat.Sites.On() {
		return s
	}
	if s.Fenced != "" {
		s.Pending = append(s.Pending, "this node is fenced")
		return s
	}
	s.Pending = append(s.Pending, k.pendingInCatalog(cat)...)
	c, fenced := k.Placer.Cluster(cat), k.fencedStandby(cat)
	for _, g := range cat.Groups {
		status, a := k.Monitor.GroupStatus(cat, g), c.Arrange(g.Name, 0)
		standby := standbyOf(cat, &status, fenced)
		if standby.Node == "" && standby.Reason == "" && a.Changes == nil {
			standby.Reason = "no node of the site can take it: they are away, drained or dedicated" + a.Refused
		}
		s.Groups = append(s.Groups, standby)
		if step := k.pendingIn(cat, &status, a); step != "" {
			s.Pending = append(s.Pending, g.Name+": "+step)
		}
	}
	return s
}

// standbyOf finds the standby site's best replica of a group. One that is away counts with its last
// known revision if there is no other. So does one on a fenced node.
func standbyOf(cat *catalog.Catalog, g *api.GroupStatus, fenced []string) api.StandbyGroup {
	s := api.StandbyGroup{Group: g.Name, Revision: g.Revision}
	var copies []api.PartitionStatus
	follows := func(p api.PartitionStatus) bool {
		return monitor.Works(p) && p.Role != monitor.RoleJoining && !slices.Contains(fenced, p.Node)
	}
	for _, p := range g.Partitions {
		if row, _ := cat.NodeNamed(p.Node); row.Site() == cat.Sites.Standby && p.Kind != api.KindWitness {
			if copies = append(copies, p); follows(p) {
				s.Copies++
			}
		}
	}
	if s.Copies > 0 {
		copies = slices.DeleteFunc(copies, func(p api.PartitionStatus) bool { return !follows(p) })
	}
	if copies != nil {
		best := slices.MinFunc(copies, func(a, b api.PartitionStatus) int { return cmp.Compare(a.Lag, b.Lag) })
		if best.Revision == 0 && best.Status == "unavailable" {
			s.Reason = "its copies are away, and have not said how far they are"
			return s
		}
		if best.Lag >= catalog.EraGap && best.Status == "unavailable" {
			s.Reason = "its copies have been away since the failover"
			return s
		}
		if s.Node, s.Lag, s.LagMillis = best.Node, best.Lag, best.LagMillis; best.Status == "unavailable" {
			s.Reason = "its copies are away, and this is how far they were"
		} else if slices.Contains(fenced, best.Node) {
			s.Reason = "its best copy is on a fenced node: see lockstep status"
		}
	}
	return s
}

// pendingInCatalog lists what the nodes that answer must still do with their replicas of the catalog.
func (k *Keeper) pendingInCatalog(cat *catalog.Catalog) (steps []string) {
	voters := k.Monitor.CatalogVoters()
	if voters == nil {
		return []string{"the catalog has no leader"}
	}
	var members []plan.Member
	for _, row := range cat.Nodes {
		r, answers := k.Monitor.ReportOf(row.ID)
		own, votes := r.Groups[catalog.SystemGroup], slices.Contains(voters, row.Replica)
		switch {
		case votes && cat.Passive(row):
			steps = append(steps, "the catalog: "+row.Name+" still votes")
		case answers && (!own.Follows(catalog.Replica{ID: row.Replica}) || own.Revision < cat.Sites.Revision || own.Leader == ""):
			steps = append(steps, "the catalog: "+row.Name+" is catching up")
		}
		members = append(members, plan.Member{Replica: row.Replica, Votes: votes, Available: answers, CaughtUp: true, Draining: row.State != "", Passive: cat.Passive(row)})
	}
	if steps == nil && plan.NextMember(members, plan.MaxVoters).Kind == plan.Promote {
		steps = append(steps, "the catalog: more nodes get a vote")
	}
	return steps
}

// pendingIn returns the next thing that a group must do to match the sites, or "". It doesn't wait for
// nodes that are away, unless votes depend on them.
func (k *Keeper) pendingIn(cat *catalog.Catalog, g *api.GroupStatus, a plan.Arrangement) string {
	replicas := cat.Replicas(g.Name)
	if !slices.ContainsFunc(replicas, func(p catalog.Replica) bool { return p.Node == k.Self.ID || k.Monitor.Reachable(p.Node) }) {
		return "" // a failover has left it in the lost site
	}
	if a.Changes != nil || a.Witness != 0 {
		return "its copies are being placed"
	}
	if row, _ := cat.Group(g.Name); g.Primary == "" || g.Incarnation < row.Incarnation {
		if !slices.ContainsFunc(g.Partitions, func(p api.PartitionStatus) bool { return monitor.Works(p) && p.Revision > 0 }) && row.Origin == nil && cat.Sites.Era > 0 {
			return "" // likewise, before its copies here got any data
		}
		return "it has no primary"
	}
	var absent string
	var steps [3]string // in the order in which they happen
	for i, p := range replicas {
		row, _ := cat.Node(p.Node)
		answers := p.Node == k.Self.ID || k.Monitor.Reachable(p.Node)
		switch s := g.Partitions[i]; {
		case p.Kind == catalog.KindData && !s.Votes && !p.Leaving && !p.Away && answers:
			steps[0] = "the copy on " + s.Node + " has no vote yet" + progress(&s)
		case p.Kind == catalog.KindData && !s.Votes && !p.Leaving && !p.Away:
			absent = s.Node
		case s.Votes && cat.Passive(row):
			steps[1] = "the copy on " + s.Node + " still votes"
		case p.Kind == catalog.KindStandby && cat.Passive(row) && !p.Leaving && answers && !k.Monitor.StandsBy(cat, p):
			steps[2] = "the copy on " + s.Node + " is catching up" + progress(&s)
		}
	}
	if steps[1] != "" && absent != "" {
		steps[1] += fmt.Sprintf(" until %s is back, or until lockstep partition remove %s %[1]s", absent, g.Name)
	}
	return cmp.Or(steps[:]...)
}

func progress(p *api.PartitionStatus) string {
	if p.Progress == nil || p.Progress.Revision == 0 {
		return ""
	}
	return fmt.Sprintf(" (revision %d of %d)", p.Progress.Revision, p.Progress.Of)
}

func names(nodes []catalog.Node) (out []string) {
	for _, row := range nodes {
		out = append(out, row.Name)
	}
	return out
}

// away returns the names of those nodes that don't answer.
func (k *Keeper) away(nodes []catalog.Node) []string {
	return names(slices.DeleteFunc(slices.Clone(nodes), func(row catalog.Node) bool { return row.ID == k.Self.ID || k.Monitor.Reachable(row.ID) }))
}

const (
	// laggingMillis is how far the standby may be behind before status warns.
	laggingMillis = 10_000
	// shownGroups limits the groups that a trouble names.
	shownGroups = 5
)

// SiteTroubles returns what an operator should know of the sites. stopped names the groups for which
// these troubles are why they have no primary or majority.
func (k *Keeper) SiteTroubles(s *api.ClusterStatus) (out []api.Trouble, stopped []string) {
	cat := k.Catalog.Current()
	sites, all := cat.Sites, []string{catalog.SystemGroup}
	for _, g := range s.Groups {
		all = append(all, g.Name)
	}
	add := func(severity, what, affects, do string) {
		out = append(out, api.Trouble{Severity: severity, What: what, Affects: affects, Do: do})
	}
	if why := k.whyFenced(); why.what != "" {
		add(api.Critical, why.what, "it serves no writes, linearizable reads, timers, push or tasks", why.do)
		return out, all
	}
	if !sites.On() {
		return nil, nil
	}
	if len(k.answering(cat.NodesIn(sites.Active))) == 0 {
		add(api.Critical, "no node of the active site "+sites.Active+" answers", "the standby serves only reads with consistency=local",
			fmt.Sprintf("start that site, or repair the network; only if it is lost: lockstep site failover %s", sites.Standby))
		return out, all
	}
	if waiting := k.unconfirmed(cat.NodesIn(sites.Active)); len(waiting) > 0 { // so less than half of the site serves
		add(api.Critical, "these nodes are fenced since their start: "+some(names(waiting)), "they take no part in their groups",
			fmt.Sprintf("start site %s; if it is down and did not take over: lockstep site override %s", sites.Standby, sites.Active))
		stopped = all
	}
	if groups := k.exhaustedGroups(); groups != nil {
		what, do, _ := strings.Cut(k.explainExhausted(groups), ": ")
		add(api.Critical, what, "these groups serve only reads with consistency=local", do)
		stopped = append(stopped, groups...)
	}
	fenced := k.fencedStandby(cat)
	if fenced != nil {
		add(api.Warning, "these nodes of the standby are fenced since their start: "+some(fenced), "their copies receive nothing",
			fmt.Sprintf("start most nodes of site %s; or at one of the fenced nodes: lockstep site override %s", sites.Active, sites.Standby))
	}
	var unprotected, lagging []string
	for i := range s.Groups {
		switch g := standbyOf(cat, &s.Groups[i], fenced); {
		case g.Copies == 0:
			unprotected = append(unprotected, g.Group)
		case g.LagMillis > laggingMillis:
			lagging = append(lagging, g.Group)
		}
	}
	if unprotected != nil {
		add(api.Warning, fmt.Sprintf("the standby site %s has no working copy of %s", sites.Standby, some(unprotected)),
			"a failover would lose what that site lacks; if most of its nodes are away, the active site can't start again without lockstep site override", "see lockstep site status")
	}
	if lagging != nil {
		add(api.Warning, fmt.Sprintf("the standby site %s is more than %d seconds behind in %s", sites.Standby, laggingMillis/1000, some(lagging)),
			"a failover would lose that much", "see lockstep site status, and look at the link between the sites and at the standby's disks")
	}
	if strays := slices.DeleteFunc(slices.Clone(cat.Nodes), func(row catalog.Node) bool { return checkSite(cat, row.Site()) == nil }); len(strays) > 0 {
		add(api.Warning, fmt.Sprintf("the cluster has nodes outside the sites %s and %s: %s", sites.Active, sites.Standby, some(names(strays))),
			"they get no votes, and a failover doesn't use their copies", fmt.Sprintf("lockstep node set %s --label site=NAME", strays[0].Name))
	}
	return out, stopped
}

// unconfirmed returns those nodes that have been fenced since their start, for longer than usual.
func (k *Keeper) unconfirmed(nodes []catalog.Node) []catalog.Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(row catalog.Node) bool {
		r, ok := k.Monitor.PeerReport(row.ID)
		return !ok || !r.Unconfirmed || time.Duration(r.UptimeSeconds)*time.Second < timing.StaleAfter
	})
}

// fencedStandby names the standby's unconfirmed nodes.
func (k *Keeper) fencedStandby(cat *catalog.Catalog) []string {
	return names(k.unconfirmed(cat.NodesIn(cat.Sites.Standby)))
}

// some joins the first few names.
func some(names []string) string {
	if more := len(names) - shownGroups; more > 0 {
		names = append(names[:shownGroups:shownGroups], fmt.Sprintf("%d more", more))
	}
	return api.JoinNames(names, "and")
}
