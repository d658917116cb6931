package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"lockstep/engine"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/config"
	"lockstep/router/node/monitor"
	"lockstep/router/node/plan"
	"lockstep/router/node/timing"
	"lockstep/router/settings"
	"lockstep/txlog"
	"lockstep/txlog/loglimit"
)

// maxReplicas limits the replicas of a group. All of them execute every transaction, and a
// majority must write it to disk.
const maxReplicas = 16

// CreateGroup creates a group and waits until it takes updates. It reports whether the group is new.
func (adm *Admin) CreateGroup(ctx context.Context, spec api.GroupSpec) (api.GroupStatus, bool, error) {

	// Another node may have just created the group.
	if err := adm.Catalog.CatchUp(ctx); err != nil {
		return api.GroupStatus{}, false, err
	}
	cat := adm.Catalog.Current()
	if err := CheckSpec(spec); err != nil {
		return api.GroupStatus{}, false, err
	}
	if _, ok := cat.Group(spec.Name); ok {
		return adm.existing(ctx, cat, spec)
	}
	if err := policy.CheckLabels(spec.Labels, nil); err != nil { // not in CheckSpec, because a restore keeps the labels that were stored
		return api.GroupStatus{}, false, api.Invalid("/labels", err.Error())
	}
	if miss := adm.Placer.NearMiss(cat, policy.Group{Name: spec.Name, Labels: spec.Labels}, nil); miss != "" && !spec.OverrulePolicy {
		return api.GroupStatus{}, false, &api.Problem{Code: "policy_forbids", Group: spec.Name, Detail: miss + ": correct the label, or give --overrule-policy"}
	}
	adm.Monitor.AskSilent(cat)
	created := spec
	created.Settings = SettingsOfNewGroup(cat, spec)
	nodes, err := adm.ChooseNodes(cat, created, 0)
	if err != nil {
		return api.GroupStatus{}, false, err
	}
	if err := adm.CheckOverruling(cat, created, nodes); err != nil {
		return api.GroupStatus{}, false, err
	}
	doc, err := createGroup(cat.Version, spec.Name, nodes, spec.Labels, created.Settings)
	if err != nil {
		return api.GroupStatus{}, false, err
	}
	if _, err := adm.Catalog.Execute(ctx, cat, doc); err != nil {
		if p, ok := errors.AsType[*api.Problem](err); ok && p.Code == "already_exists" {
			adm.Catalog.Refresh()
			return adm.existing(ctx, adm.Catalog.Current(), spec)
		}
		return api.GroupStatus{}, false, err
	}
	adm.Catalog.Refresh()
	status, err := adm.awaitCreated(ctx, spec)
	return status, true, err
}

// CheckSpec rejects a spec that is invalid in any cluster. It normalizes the settings in place.
func CheckSpec(spec api.GroupSpec) error {
	invalid := func(format string, args ...any) error {
		return &api.Problem{Code: "invalid", Group: spec.Name, Detail: fmt.Sprintf(format, args...)}
	}
	switch {
	case !config.ValidName(spec.Name) || spec.Name == catalog.SystemGroup:
		return invalid("%q can't be the name of a group: start with a letter and use lower-case letters, digits, '-' and '_'; %s is reserved", spec.Name, catalog.SystemGroup)
	case len(spec.Nodes) > 0 && spec.Copies != 0 && spec.Copies != len(spec.Nodes):
		return invalid("the request has %d nodes and %d copies: leave out copies", len(spec.Nodes), spec.Copies)
	case len(spec.Nodes) == 0 && spec.Copies == 0:
		return invalid("give the names of nodes, or a number of copies")
	case max(len(spec.Nodes), spec.Copies) > maxReplicas || spec.Copies < 0:
		return invalid("a group has 1 to %d copies", maxReplicas)
	}
	if len(spec.Settings) > 0 {
		settings.Normalize(spec.Settings)
		raw, err := json.Marshal(spec.Settings)
		if err != nil {
			return err
		}
		if _, problems := settings.Parse(raw); problems != nil {
			return prefixPointers(settingsProblem(spec.Name, problems), "/settings")
		}
	}
	for i, name := range spec.Nodes {
		if slices.Contains(spec.Nodes[:i], name) {
			return invalid("the node %s is named twice", name)
		}
	}
	return nil
}

// ChooseNodes returns the nodes for a new group's replicas. It refuses a spec that this cluster can't meet.
// bytes is the expected size of a replica.
func (adm *Admin) ChooseNodes(cat *catalog.Catalog, spec api.GroupSpec, bytes int64) ([]catalog.Node, error) {
	if err := checkSettingsFormat(cat, spec.Name, spec.Settings); err != nil {
		return nil, prefixPointers(err, "/settings")
	}
	c := adm.Placer.Cluster(cat)
	c.Overrule = spec.OverrulePolicy
	g := plan.Group{Name: spec.Name, Labels: spec.Labels, Bytes: bytes}
	chosen, refusal := c.On(g, spec.Nodes)
	if len(spec.Nodes) == 0 {
		chosen, refusal = c.New(g, spec.Copies)
	}
	switch {
	case refusal != nil && (refusal.Code == plan.NotFound || spec.Copies > len(cat.Nodes)):
		return nil, &api.Problem{Code: "invalid", Group: spec.Name, Detail: refusal.Detail} // retrying won't help
	case refusal != nil:
		return nil, problemOf(refusal)
	}
	var nodes []catalog.Node
	for _, node := range chosen {
		row, _ := cat.Node(txlog.NodeID(node.ID))
		nodes = append(nodes, row)
	}
	return nodes, nil
}

// existing handles a request to create an existing group. It succeeds if the group matches the
// spec.
func (adm *Admin) existing(ctx context.Context, cat *catalog.Catalog, spec api.GroupSpec) (api.GroupStatus, bool, error) {
	g, _ := cat.Group(spec.Name)
	replicas := slices.DeleteFunc(cat.Members(spec.Name), func(p catalog.Replica) bool { return p.Kind == catalog.KindStandby })
	same := len(replicas) == len(spec.Nodes)
	for _, p := range replicas {
		same = same && slices.Contains(spec.Nodes, cat.NodeName(p.Node))
	}
	if !same && !beganOn(cat, &g, spec.Nodes) && (len(spec.Nodes) > 0 || g.Copies != spec.Copies) {
		return api.GroupStatus{}, false, &api.Problem{Code: "already_exists", Group: spec.Name, Detail: "the group exists with other copies"}
	}
	if err := checkSameSpec(&g, spec); err != nil {
		return api.GroupStatus{}, false, err
	}
	status, err := adm.awaitCreated(ctx, spec)
	return status, false, err
}

// beganOn reports whether a group whose copies move by themselves was created on these nodes.
func beganOn(cat *catalog.Catalog, g *catalog.Group, nodes []string) bool {
	if g.Settings().Moves == settings.MovesManual || len(g.FirstMembers) != len(nodes) {
		return false
	}
	for _, id := range g.FirstMembers {
		if !slices.Contains(nodes, cat.NodeName(id)) {
			return false
		}
	}
	return true
}

// waitForGroup waits until the group has a primary and all its replicas are open, except standbys.
func (adm *Admin) waitForGroup(ctx context.Context, name string) (api.GroupStatus, error) {
	tick := time.NewTicker(timing.Poll)
	defer tick.Stop()
	for {
		cat := adm.Catalog.Current()
		if g, ok := cat.Group(name); ok {
			for _, p := range cat.Replicas(name) {
				if p.Node != adm.Self.ID && p.Kind != catalog.KindStandby {
					adm.Monitor.AskStatus(p.Node)
				}
			}
			s := adm.Monitor.GroupStatus(cat, g)
			if s.Primary != "" && !slices.ContainsFunc(s.Partitions, func(p api.PartitionStatus) bool { return !monitor.Works(p) && p.Kind != api.KindStandby }) {
				return confirmed(ctx, adm.Self, func() (api.GroupStatus, bool) {
					s := adm.Monitor.GroupStatus(cat, g)
					return s, !slices.ContainsFunc(s.Partitions, func(p api.PartitionStatus) bool { return p.Status == "suspect" && p.Kind != api.KindStandby })
				}), nil
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return api.GroupStatus{}, &api.Problem{Code: "outcome_unknown", Group: name, Detail: "the group is being created; not all of its copies are open yet"}
		}
	}
}

// createGroup returns the transaction that creates a group and its replicas in a catalog of the
// given version.
func createGroup(version int64, name string, nodes []catalog.Node, labels map[string]string, settings map[string]any) ([]byte, error) {
	type step map[string]any
	params := map[string]any{"name": name, "labels": labels, "settings": settings}
	if labels == nil {
		params["labels"] = map[string]string{}
	}
	if settings == nil {
		params["settings"] = map[string]any{}
	}
	row := step{"name": "params.name", "shard": "shard", "labels": "params.labels", "settings": "params.settings"}
	if version > 1 {
		row["copies"], row["first"] = len(nodes), "params.first"
		first := map[string]string{}
		for i, n := range nodes {
			first[strconv.Itoa(i+1)] = n.ID.String()
		}
		params["first"] = first
	}
	steps := []step{
		{"get": step{"table": "counters", "key": []string{"'shard'"}, "as": "counter", "optional": true}},
		{"let": step{"shard": fmt.Sprintf("counter == null ? %d : counter.next", catalog.SystemShard+1)}},
		{"upsert": step{"table": "counters", "row": step{"name": "'shard'", "next": "shard + 1"}}},
		{"insert": step{"table": "groups", "row": row}},
	}
	steps = append(steps, step{"upsert": step{"table": "counters", "row": step{"name": "'replica/' + params.name", "next": len(nodes) + 1}}})
	for i, n := range nodes {
		param := fmt.Sprintf("node%d", i)
		params[param] = n.ID.String()
		steps = append(steps,
			step{"get": step{"table": "nodes", "key": []string{"params." + param}, "as": "known_" + param}},
			step{"insert": step{"table": "partitions", "row": step{"group": "params.name", "node": "params." + param, "replica": i + 1, "first": i + 1}}})
	}
	return json.Marshal(map[string]any{"steps": steps, "params": params, "return": "shard"})
}

// DeleteGroup deletes a group with all its replicas, unless another one has taken its place. The catalog keeps its traces.
func (adm *Admin) DeleteGroup(ctx context.Context, g catalog.Group, traces []catalog.Trace, wait bool) (api.Removal, error) {
	group, shard := g.Name, g.Shard
	var at []txlog.NodeID
	if err := adm.Catalog.CatchUp(ctx); err != nil {
		return api.Removal{}, err
	}
	adm.Monitor.AskSilent(adm.Catalog.Current())
	if err := adm.saveProgress(ctx, g, traces); err != nil {
		return api.Removal{}, err
	}
	_, err := adm.Change(ctx, func(cat *catalog.Catalog) (map[string]any, error) {
		if err := checkSameGroup(cat, g); err != nil {
			return nil, err
		}
		at = nil
		for _, p := range cat.Replicas(group) {
			at = append(at, p.Node)
		}
		return catalog.Call("delete_group", map[string]any{"group": group, "shard": shard}), nil
	})
	if err != nil {
		return api.Removal{}, err
	}
	adm.Self.Log.Info("a group was deleted", "group", group, "shard", shard)
	r := api.Removal{Group: group, Status: "removing"}
	if !wait {
		return r, nil
	}
	return adm.awaitRemoved(ctx, r, shard, at)
}

// checkSameGroup refuses a deletion whose checks and backup were those of another log.
func checkSameGroup(cat *catalog.Catalog, checked catalog.Group) error {
	g, exists := cat.Group(checked.Name)
	switch {
	case !exists:
		return api.UnknownGroup(checked.Name)
	case g.Shard != checked.Shard:
		return &api.Problem{Code: "changed", Group: g.Name, Detail: "nothing was deleted, because the group was rebuilt or created anew meanwhile: " +
			"look at it, and repeat the deletion if you still mean it"}
	}
	return nil
}

// progressOf returns the highest known revision and epoch of a group.
func (adm *Admin) progressOf(cat *catalog.Catalog, group string) (r catalog.Progress) {
	if c := adm.Replicas.Get(group); c != nil {
		r.Raise(c.State.Position().Revision, c.State.Tasks().Epoch)
	}
	silent := false
	last := adm.Monitor.LastReports()
	for _, p := range cat.DataReplicas(group) {
		h, ok := last[p.Node]
		silent = silent || !ok && p.Node != adm.Self.ID
		has := h.Report.Groups[group]
		r.Raise(has.Revision, 0)
		for _, t := range has.Tasks {
			r.Raise(0, t.Epoch)
		}
	}
	if r.Revision == 0 && silent {
		loglimit.Exempt(adm.Self.Log).Warn("no node knows the last revision of a deleted group; the next group with its name starts at a much higher one", "group", group, "after", uint64(catalog.UnknownRevision))
		r.Revision = catalog.UnknownRevision
	}
	return r
}

// saveProgress stores a group's revision and epoch before it is deleted, so that a new group with
// its name starts after them. It also stores the time, from which the group's backups expire, and its traces.
func (adm *Admin) saveProgress(ctx context.Context, g catalog.Group, traces []catalog.Trace) error {
	cat, group := adm.Catalog.Current(), g.Name
	if err := checkSameGroup(cat, g); err != nil {
		return err
	}
	r := adm.progressOf(cat, group)
	type step map[string]any
	raise := func(name, known string) []step {
		return []step{
			{"get": step{"table": "counters", "key": []string{"params." + name}, "as": known, "optional": true}},
			{"upsert": step{"table": "counters", "row": step{
				"name": "params." + name, "next": fmt.Sprintf("%s == null || %s.next < params.%s_at ? params.%s_at : %s.next", known, known, name, name, known)}}},
		}
	}
	steps := append(raise("revision", "revision_known"), raise("epoch", "epoch_known")...)
	params := map[string]any{"revision": catalog.RevisionCounter + group, "revision_at": r.Revision, "epoch": catalog.EpochCounter + group, "epoch_at": r.Epoch}
	// Nor may the new group inherit the pin of the primary.
	steps = append(steps, step{"delete": step{"table": "counters", "key": []string{"params.pin"}, "optional": true}})
	params["pin"] = catalog.PinCounter + group
	if cat.Format >= engine.FormatSafety {
		params["now"] = adm.Self.Clock.Now().UnixMilli()
		params["erasure"] = catalog.ErasureCounter + group // that of a namesake doesn't cover this group
		steps = append(steps, step{"delete": step{"table": "counters", "key": []string{"params.erasure"}, "optional": true}})
		noted := catalog.TraceCounters(group, traces)
		for _, shard := range g.Logs() {
			noted = append(noted, catalog.DeletedCounter(shard))
		}
		params["noted"] = noted
		note := step{"upsert": step{"table": "counters", "row": step{"name": "counter", "next": "params.now"}}}
		steps = append(steps, step{"each": step{"in": "params.noted", "as": "counter", "do": []step{note}}})
	}
	doc, err := json.Marshal(map[string]any{"steps": steps, "params": params})
	if err != nil {
		return err
	}
	if _, err := adm.Catalog.Execute(ctx, cat, doc); err != nil {
		return fmt.Errorf("save the last revision of group %s: %w", group, err)
	}
	return nil
}
