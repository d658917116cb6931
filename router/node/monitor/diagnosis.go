package monitor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
)

const (
	// laggingRevisions is the lag that gets reported: about a second under load.
	laggingRevisions = 20_000
	// clockOff is the clock skew that gets reported.
	clockOff = time.Second
)

// diagnose derives a cluster's troubles from its status, worst first.
func diagnose(s *api.ClusterStatus) []api.Trouble {
	var out []api.Trouble
	if s.Catalog.Status == api.HealthNoQuorum { // first, because recovering any group needs the catalog
		out = append(out, api.Trouble{
			Severity: api.Critical, What: "the cluster's catalog has no majority: " + s.Catalog.Reason,
			Affects: "nodes, groups, settings, policies and tasks can't be changed (503 no_quorum), and no group can be recovered; groups with a majority keep processing transactions",
			Do:      catalog.Silence(s.Catalog.Away, "lockstep group recover system --plan shows what else would be lost; recover it before any other group"),
		})
	}
	for i := range s.Groups {
		out = append(out, groupTroubles(&s.Groups[i])...)
	}
	out = append(out, unfinishedRestart(s.Nodes)...)
	for i := range s.Nodes {
		out = append(out, nodeTroubles(&s.Nodes[i], s)...)
	}
	out = append(out, clockTroubles(s)...)
	if s.Open {
		out = append(out, api.Trouble{Severity: api.Warning, What: "other machines reach the cluster, and authentication is off", Affects: "anyone who can reach it has full access",
			Do: "lockstep auth enable creates the first admin token and turns authentication on"})
	}
	if f := s.Format; f.Newest > f.Version {
		out = append(out, api.Trouble{
			Severity: api.Notice, What: fmt.Sprintf("the cluster writes format %d, and all nodes know format %d", f.Version, f.Newest),
			Affects: "features that need the newer format behave as before the upgrade; you can still downgrade, unless a group was switched to a newer language",
			Do:      fmt.Sprintf("lockstep cluster format %d, once you are sure that you won't downgrade", f.Newest),
		})
	}
	out = append(out, languageTroubles(&s.Format)...)
	api.SortTroubles(out)
	return out
}

func groupTroubles(g *api.GroupStatus) (out []api.Trouble) {
	add := func(severity, what, affects, do string) {
		out = append(out, api.Trouble{Severity: severity, Group: g.Name, What: what, Affects: affects, Do: do})
	}
	var away []string // only voters, because starting others restores no majority
	for _, p := range g.Partitions {
		if p.Votes && (p.Status == "unavailable" || p.Status == "suspect") {
			away = append(away, p.Node)
		}
		if p.Status == "available" && p.Role != "joining" && p.Lag > laggingRevisions {
			affects := "its reads are stale or delayed"
			if p.Kind != api.KindStandby {
				affects += ", and it can't become primary"
			}
			add(api.Warning, fmt.Sprintf("the copy of %s on %s is %d revisions behind", g.Name, p.Node, p.Lag), affects, "look at that node's load and disk; it catches up by itself, unless the node is fenced")
		}
	}
	switch g.Status {
	case api.HealthNoQuorum:
		add(api.Critical, fmt.Sprintf("the group %s has no majority: %s", g.Name, g.Reason),
			"updates and linearizable reads are refused (503 no_quorum); the remaining copies still serve reads with consistency=local",
			catalog.Silence(away, fmt.Sprintf("lockstep group recover %s --plan shows what else would be lost", g.Name)))
	case api.HealthNoPrimary:
		add(api.Critical, fmt.Sprintf("the group %s has no primary: %s", g.Name, g.Reason), "updates wait, or are refused (503 no_primary)",
			"wait a moment: the copies elect one; if there is none after half a minute, look at the links between its nodes, and at their load")
	case api.HealthHeld:
		code := "diverged"
		if g.Fault != nil {
			code = "held"
		}
		add(api.Critical, fmt.Sprintf("the group %s takes no changes", g.Name), "updates are refused (503 "+code+")", g.Held)
	}
	if away := deadVotes(g); len(away) > 0 {
		add(api.Warning, fmt.Sprintf("the group %s still counts the votes of its copies on %s, which are away", g.Name, strings.Join(away, ", ")),
			"the group tolerates fewer failures than it would without them",
			fmt.Sprintf("start them; if they won't come back: lockstep partition remove %s %s", g.Name, away[0]))
	}
	if what, do := missingReplicas(g); what != "" {
		add(api.Notice, what, "newly acknowledged transactions are lost if the remaining copies are lost", do)
	}
	if g.Wanted != "" {
		add(api.Notice, fmt.Sprintf("the policies want %s as primary of %s, and it is %s: %s", g.Wanted, g.Name, orNobody(g.Primary), g.WantedWhy), "", "")
	}
	for i := range g.FailedRuns {
		out = append(out, failedRunTrouble(&g.FailedRuns[i]))
	}
	return slices.Concat(out, vacantTasks(g), g.TopicTroubles, g.TimerTroubles, doubtTroubles(g))
}

// missingReplicas describes a group that has fewer data replicas than it was created with and won't
// regain them by itself. Otherwise it returns empty strings. A replica that is only unavailable is
// reported with its node.
func missingReplicas(g *api.GroupStatus) (what, do string) {
	copies, witnesses := 0, 0
	var away []string
	for _, p := range g.Partitions {
		switch {
		case p.Kind == api.KindWitness:
			witnesses++
		case !p.Leaving && p.Kind != api.KindStandby:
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
	if slices.ContainsFunc(g.Partitions, func(p api.PartitionStatus) bool { return p.Kind == api.KindStandby }) {
		what += "; standbys don't count"
		do += fmt.Sprintf(", and lockstep partition promote %s NODE gives a standby a vote, unless it is in a standby site", g.Name)
	}
	if len(away) > 0 && witnesses == 0 { // adding a replica would keep the dead vote
		do = fmt.Sprintf("lockstep partition move %s --from %s --to NODE moves its copy to another node", g.Name, away[0])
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

// deadVotes returns the nodes whose replicas seem gone for good, if the group would tolerate more
// failures without their votes. That happens after scaling down, or after adding a replica next to
// a dead one.
func deadVotes(g *api.GroupStatus) (away []string) {
	voters, live := 0, 0
	for _, p := range g.Partitions {
		if !p.Votes {
			continue
		}
		voters++
		switch {
		case p.Status != "unavailable":
			live++
		case p.Kind != api.KindWitness: // witnesses are replaced automatically
			away = append(away, p.Node)
		}
	}
	if 2*live <= voters || live/2 == voters/2 {
		return nil
	}
	return away
}

// languageTroubles names the groups in an old language. They work as they always did, so it is only a notice.
func languageTroubles(f *api.FormatStatus) []api.Trouble {
	const shown = 5
	if len(f.OldLanguages) == 0 {
		return nil
	}
	var names []string
	for _, g := range f.OldLanguages[:min(len(f.OldLanguages), shown)] {
		names = append(names, fmt.Sprintf("%s (%d)", g.Group, g.Language))
	}
	if more := len(f.OldLanguages) - shown; more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	return []api.Trouble{{
		Severity: api.Notice, What: fmt.Sprintf("new groups get language version %d, and these have an earlier one: %s", f.Language, api.JoinNames(names, "and")),
		Affects: "their schemas and roles can't use what later versions add",
		Do:      "lockstep schema upgrade GROUP switches a group with its current schema, and --all switches all of them",
	}}
}
