package placer

import (
	"slices"
	"strings"

	"lockstep/policy"
	"lockstep/router/node/catalog"
	"lockstep/router/node/placement"
	"lockstep/router/tasks/programs"
)

// TaskToPlace returns an application's task with what the nodes report about it. in and held describe its
// group, as for placement.Make.
func (pl *Placer) TaskToPlace(cat *catalog.Catalog, t catalog.Task, in policy.Input, held []placement.Held) placement.Task {
	goal, former := versionsToPlace(t)
	failures := pl.failuresOf(cat, t.Group, t.Name, append(numbersOf(former), goal.Version)...)
	if goal.Definition.NeedsReport() {
		in.Task, in.Holders = policy.Task{Name: t.Name, Labels: t.Definition.Labels}, placement.Holders(in.Now, t.Name, held)
		addReadiness(failures, pl.PolicySet(), in, pl.programReports(cat, t.Group), t)
	}
	return placement.Task{Name: t.Name, Labels: t.Definition.Labels, Failures: failures}
}

// versionsToPlace returns the version that all slots are to get, and those that some may still need. A
// version that has failed doesn't count.
func versionsToPlace(t catalog.Task) (goal catalog.TaskVersion, former []catalog.TaskVersion) {
	if all := t.Versions(); all[len(all)-1].Version == t.Version {
		former = all[:len(all)-1]
	}
	return catalog.TaskVersion{Version: t.Version, Definition: t.Definition}, former
}

func numbersOf(versions []catalog.TaskVersion) (out []uint64) {
	for _, v := range versions {
		out = append(out, v.Version)
	}
	return out
}

// programReports returns the reports of a group's nodes by name.
func (pl *Placer) programReports(cat *catalog.Catalog, group string) map[string]programs.Report {
	out := map[string]programs.Report{}
	for _, p := range cat.DataReplicas(group) {
		if r, ok := pl.Monitor.CachedReport(p.Node); ok {
			out[cat.NodeName(p.Node)] = r.Programs
		}
	}
	return out
}

// addReadiness translates the nodes' reports for the policies. A node is barred only if it can run none
// of the versions. So a version that no node can run never takes the former one from its holders.
func addReadiness(into map[string]policy.Failures, set *policy.Set, in policy.Input, reports map[string]programs.Report, t catalog.Task) {
	goal, former := versionsToPlace(t)
	unable := func(r programs.Report) func(catalog.TaskVersion) bool {
		return func(v catalog.TaskVersion) bool {
			is, _ := readiness(r, v)
			return is == programs.Unable
		}
	}
	// If no node can run both, as after a change of processors, the task must get to those for the new one.
	// Only nodes count that the slot whose turn it is could get.
	bridged := len(former) > 0 && slices.ContainsFunc(allowedNodes(set, in), func(node string) bool {
		r, reported := reports[node]
		slot, turn := slotOf(in, node), t.Rollout.Slot
		return reported && (slot == "" || turn == "" || slot == turn) && !unable(r)(goal) && !slices.ContainsFunc(former, unable(r))
	})
	for node, r := range reports {
		// A holder needs only the version of its own slot. So it moves when that has its turn.
		if v, _ := t.VersionOf(slotOf(in, node)); slotOf(in, node) != "" && v.Definition != nil {
			if is, _ := readiness(r, v); is == programs.Ready {
				continue
			}
		}
		f := into[node]
		is, why := readiness(r, goal)
		switch {
		case is == programs.Unable && !slices.ContainsFunc(former, func(v catalog.TaskVersion) bool { return !unable(r)(v) }):
			f.Barred = "it can't run the task: " + why
		case is == programs.Unable:
			f.Hindered = "it can't run the new version: " + why
		case is == programs.Late && len(former) == 0: // otherwise the former version runs meanwhile
			f.Hindered = "it is not ready: " + why
		case is != programs.Ready:
			f.Unready = "it is not ready: " + why
		}
		for _, v := range former {
			switch is, why := readiness(r, v); {
			case !bridged || is == programs.Ready:
			case is == programs.Fetching:
				f.Unready = "it is not ready: " + why
			case f.Hindered == "":
				f.Hindered = "it can't run the former version: " + why
			}
		}
		into[node] = f
	}
}

// slotOf returns the slot that a node holds, or "".
func slotOf(in policy.Input, node string) string {
	if i := slices.IndexFunc(in.Holders, func(h policy.Holder) bool { return h.Node == node }); i >= 0 {
		return placement.SlotName(in.Task.Name, i)
	}
	return ""
}

func readiness(r programs.Report, v catalog.TaskVersion) (is programs.Readiness, why string) {
	if !v.Definition.NeedsReport() {
		return programs.Ready, ""
	}
	return r.Of(v.Version)
}

// Prospect says where a new version of a task may run.
type Prospect struct {
	// Impossible has the reason of each node if all that the policy allows have refused the version.
	Impossible string
	// Leaving lists the holders that don't have the version ready, while a free node has or may get it.
	// If such a holder refuses the version, its slot will move, and the version has not failed.
	Leaving []string
}

// ProspectOf returns the prospect of a version. in is the task's input, from TaskInput.
func (pl *Placer) ProspectOf(cat *catalog.Catalog, in policy.Input, version uint64) Prospect {
	t, _ := cat.Task(in.Task.Name)
	return prospectOf(pl.PolicySet(), in, pl.programReports(cat, in.Group.Name), version, len(t.Versions()) > 1)
}

func prospectOf(set *policy.Set, in policy.Input, reports map[string]programs.Report, version uint64, upgrade bool) (p Prospect) {
	// If the nodes that run the task are away, the refusals of the others are not about the new version.
	if upgrade && slices.ContainsFunc(in.Candidates, isAway) && len(set.Decide(&in).Best) == 0 {
		return p
	}
	allowed := allowedNodes(set, in)
	var reasons []string
	refusers, refusals, free := map[string][]string{}, 0, false
	for _, node := range allowed {
		if is, why := reports[node].Of(version); is == programs.Unable {
			if refusers[why] == nil {
				reasons = append(reasons, why)
			}
			refusers[why], refusals = append(refusers[why], node), refusals+1
		} else if !slices.ContainsFunc(in.Holders, func(h policy.Holder) bool { return h.Node == node }) {
			free = true
		}
	}
	if len(allowed) > 0 && refusals == len(allowed) {
		for i, why := range reasons {
			reasons[i] = strings.Join(refusers[why], ", ") + ": " + why
		}
		p.Impossible = "no node can run it (" + strings.Join(reasons, "; ") + ")"
	}
	for _, h := range in.Holders {
		if is, _ := reports[h.Node].Of(version); free && h.Node != "" && is != programs.Ready {
			p.Leaving = append(p.Leaving, h.Node)
		}
	}
	return p
}

// allowedNodes returns the nodes that the policy would let hold a task if they could run it, by name.
func allowedNodes(set *policy.Set, in policy.Input) []string {
	in.Candidates = slices.Clone(in.Candidates)
	for i := range in.Candidates {
		in.Candidates[i].Node.Failures = policy.Failures{}
	}
	return slices.Sorted(slices.Values(set.Decide(&in).Best))
}

func isAway(c policy.Candidate) bool {
	return c.Node.Status != policy.Available || c.Partition != nil && c.Partition.Status == policy.Unavailable
}
