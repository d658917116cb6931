package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/callers"
	"lockstep/router/node/admin"
	"lockstep/router/node/catalog"
	"lockstep/router/node/clusterbackup"
	"lockstep/router/node/measure"
)

// diskCheckBytes is how much of a recording is read between two looks at the disk.
const diskCheckBytes = 64 << 10

// order asks for a restore whose recording has begun to arrive. It travels to the node that stages it.
type order struct {
	Spec     api.RestoreSpec
	Original string // the recorded group
	Settings string // its catalog.Recorded, or "" if that is unknown
}

// staging is an order that has passed its checks.
type staging struct {
	order   order
	basis   *catalog.Catalog // the nodes and the first revision fit only its era
	spec    api.RestoreSpec  // with the settings and labels that the group gets
	leftOut []string
	share   clusterbackup.Group // zero unless the group continues
	nodes   []catalog.Node      // get the replicas
	seen    uint64              // the catalog's revision at which they were chosen
	room    []catalog.Reservation
}

// prepare checks an order, and chooses the nodes for the replicas.
func (bk *Manager) prepare(ctx context.Context, o order) (s *staging, err error) {
	s = &staging{order: o, basis: bk.Catalog.Current(), spec: o.Spec}
	if err := bk.MayRestore(ctx, s.spec); err != nil {
		return nil, err
	}
	cat := bk.Catalog.Current()
	if s.leftOut, err = takeSettings(&s.spec, o.Settings, cat); err != nil {
		return nil, err
	}
	if hasCatalogRows(o.Original, o.Settings) {
		s.spec.Labels = callers.ReservedLabels(s.spec.Labels)
	}
	if s.spec.OfCluster {
		if s.share, err = shareOf(cat, s.spec.Name); err != nil {
			return nil, err
		}
	}
	s.spec.Copies = bk.copiesFor(cat, &s.spec)
	if err := admin.CheckSpec(s.spec.GroupSpec); err != nil {
		return nil, err
	}
	if err := bk.checkEscape(cat, s); err != nil {
		return nil, err
	}
	return s, bk.chooseNodes(cat, s)
}

func (bk *Manager) chooseNodes(cat *catalog.Catalog, s *staging) (err error) {
	s.seen = cat.Revision
	s.nodes, err = bk.Admin.ChooseNodes(cat, s.spec.GroupSpec, max(s.spec.Bytes, 0))
	if err != nil || s.spec.OfCluster { // no format may block that rescue
		return err
	}
	return bk.Admin.CheckOverruling(cat, s.spec.GroupSpec, s.nodes)
}

// copiesFor lowers a number of copies that nobody insists on to that of the nodes that may have them.
func (bk *Manager) copiesFor(cat *catalog.Catalog, spec *api.RestoreSpec) int {
	most := spec.Copies
	switch {
	case len(spec.Nodes) > 0, most > 0 && !spec.FewerCopies:
		return most
	case most == 0:
		most = restoredCopies
	}
	var active, allowed int
	for _, row := range cat.Nodes {
		if cat.Passive(row) {
			continue
		}
		active++
		if bk.Placer.MayStore(cat, spec.Name, spec.Labels, row.ID) == nil {
			allowed++
		}
	}
	if allowed == 0 {
		return min(most, active) // ChooseNodes says why, or is overruled
	}
	return min(most, allowed)
}

// originals returns the recorded group as its recording knows it, and as the catalog does now. The catalog itself is exempt.
func (s *staging) originals(cat *catalog.Catalog) (list []policy.Group) {
	name := s.order.Original
	if name == catalog.SystemGroup {
		return nil
	}
	was, _, _ := parseRecorded(s.order.Settings) // takeSettings refuses what it needs and can't read
	live, exists := cat.Group(name)
	exists = exists && !was.Gone
	if exists {
		list = append(list, policy.Group{Name: name, Labels: live.Labels})
	}
	if !exists || s.order.Settings != "" {
		list = append(list, policy.Group{Name: name, Labels: was.Labels})
	}
	return list
}

// checkEscape refuses a group that the original's require wouldn't bind. It is not enough to choose its first
// nodes well, because healing and drains would move it anywhere.
func (bk *Manager) checkEscape(cat *catalog.Catalog, s *staging) error {
	if s.spec.OverrulePolicy {
		return nil
	}
	_, exists := cat.Group(s.order.Original)
	was, _, _ := parseRecorded(s.order.Settings)
	isGone := !exists || was.Gone
	labelsUnknown := isGone && (s.order.Settings == "" || was.LabelsUnknown) && s.order.Original != catalog.SystemGroup
	if ban := bk.Placer.PolicySet().BindsByLabel(); labelsUnknown && ban != nil {
		return &api.Problem{Code: "policy_forbids", Group: s.spec.Name, Detail: fmt.Sprintf("the labels of %s are unknown, and for groups with some labels, %s: "+
			"give --overrule-policy, and then use lockstep group label; nothing was made", s.order.Original, ban)}
	}
	for _, original := range s.originals(cat) {
		if ban := bk.Placer.Escapes(cat, original, policy.Group{Name: s.spec.Name, Labels: s.spec.Labels}); ban != nil {
			return &api.Problem{Code: "policy_forbids", Group: s.spec.Name, Detail: fmt.Sprintf("for the data of %s, %s, but that would not bind %s: "+
				"let the policy's groups match the new group too, or give --overrule-policy; nothing was made", original.Name, ban, s.spec.Name)}
		}
	}
	return nil
}

// mayStage returns why this node must not build the group's state on its disk, or nil.
func (bk *Manager) mayStage(ctx context.Context, s *staging) error {
	if !bk.hasRoom(ctx, measure.RoomFactor*s.spec.Bytes) {
		return bk.noRoom(s.spec.Name)
	}
	if slices.ContainsFunc(s.nodes, func(n catalog.Node) bool { return n.ID == bk.Self.ID }) {
		return nil
	}
	cat := bk.Catalog.Current()
	for _, g := range append(s.originals(cat), policy.Group{Name: s.spec.Name, Labels: s.spec.Labels}) {
		if err := bk.Placer.MayStore(cat, g.Name, g.Labels, bk.Self.ID); err != nil {
			return err
		}
	}
	return nil
}

// stage builds the group's state on this node, or else on one that gets a replica.
func (bk *Manager) stage(ctx context.Context, o order, file io.Reader) (api.Restored, error) {
	s, err := bk.prepare(ctx, o)
	if err != nil {
		return api.Restored{}, err
	}
	refusal := bk.mayStage(ctx, s)
	if refusal == nil {
		return bk.build(ctx, s, file)
	}
	for _, n := range s.nodes {
		if n.ID == bk.Self.ID {
			continue
		}
		done, err := bk.relay(ctx, n, o, file)
		declined, ok := errors.AsType[notBegun](err)
		if !ok {
			return done, err
		}
		refusal = declined.error
	}
	return api.Restored{}, refusal
}

// mayStageBackup reports whether a group's backup may wait for its upload on this node's disk.
func (bk *Manager) mayStageBackup(group string) bool {
	cat := bk.Catalog.Current()
	if _, known := cat.Group(group); !known && group != catalog.SystemGroup {
		return false // its labels are unknown
	}
	allowed := group == catalog.SystemGroup || bk.Placer.MayStore(cat, group, nil, bk.Self.ID) == nil
	return allowed && bk.hasRoom(bk.Self.Ctx, bk.sizeOf(cat, group))
}

// discardForbidden removes the staged backups of groups that this node may no longer store.
func (bk *Manager) discardForbidden() (err error) {
	cat := bk.Catalog.Current()
	for _, dir := range bk.Dir.StagingFolders() {
		files, unread := backups.Staged(dir)
		err = errors.Join(err, unread)
		for _, f := range files {
			if _, known := cat.Group(f.Group); !known {
				continue
			}
			refusal, refused := errors.AsType[*api.Problem](bk.Placer.MayStore(cat, f.Group, nil, bk.Self.ID))
			if refused && refusal.Code != "unavailable" { // that is only doubt
				err = errors.Join(err, f.Discard())
			}
		}
	}
	return err
}

// sizeOf returns the largest size that a replica of a group has reported.
func (bk *Manager) sizeOf(cat *catalog.Catalog, group string) (bytes int64) {
	for _, r := range cat.DataReplicas(group) {
		if report, ok := bk.Monitor.ReportOf(r.Node); ok {
			bytes = max(bytes, report.Groups[group].SizeBytes)
		}
	}
	return bytes
}

func (bk *Manager) hasRoom(ctx context.Context, bytes int64) bool {
	return !bk.Self.Meter.Sample().DiskLow && bk.Self.Meter.Spares(ctx, max(bytes, 0))
}

func (bk *Manager) noRoom(group string) error {
	return &api.Problem{Code: "no_room", Group: group, Detail: fmt.Sprintf("the disk of %s has no room for the new group, and nothing was made: "+
		"make room, or choose other nodes", bk.Self.Config.Name)}
}

// diskCheckReader fails before a restore reaches the disk's reserve, so that it can't stall the node's groups.
// It asks the disk itself, because the meter's sample may be a second old.
type diskCheckReader struct {
	contextReader
	manager       *Manager
	group         string
	read, checked int64
}

func (r *diskCheckReader) Read(b []byte) (int, error) {
	if r.read == 0 || r.read-r.checked >= diskCheckBytes {
		r.checked = r.read
		unflushed := min(r.read, restoreMemTable)
		if !r.manager.hasRoom(r.ctx, measure.RoomFactor*unflushed) {
			return 0, r.manager.noRoom(r.group)
		}
	}
	n, err := r.contextReader.Read(b)
	r.read += int64(n)
	return n, err
}
