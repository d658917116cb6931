package salvage

import (
	"context"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"lockstep/engine/partition"
	"lockstep/engine/recording"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/export"
	"lockstep/router/node/process"
	"lockstep/router/node/timing"
	"lockstep/router/version"
)

// forkCopies is as many as a restore makes.
const forkCopies = 3

// catalogForkRule explains mayFork to operators.
const catalogForkRule = "a fork of the catalog has the audit log and the hashes of tokens, so it is made only while authentication is off"

// forkJob is a fork that outlives the request for it, because a large state takes longer than that.
type forkJob struct {
	of   *heldCopy
	name string
	done chan struct{}
	err  error // it may be read once done is closed
}

func mayFork(cat *catalog.Catalog, group string) bool {
	return group != catalog.SystemGroup || !cat.Directory().On
}

func (s *Salvager) checkFork(h *heldCopy) error {
	if h.awaitsComparison() { // the comparison may turn authentication on
		return s.stillComparing()
	}
	if !mayFork(s.Catalog.Current(), h.Group) {
		return problem("invalid", "%s: lockstep group salvage system lists the actions that were lost", catalogForkRule)
	}
	return nil
}

// awaitFork starts a fork, unless it exists or is being made, and waits for it.
func (s *Salvager) awaitFork(ctx context.Context, h *heldCopy, spec api.SalvageSpec) error {
	job, err := s.startFork(h, spec)
	if err != nil {
		return err
	}
	node := s.Self.Config.Name
	if job.of != h || job.name != spec.As {
		return problem("overloaded", "node %s is making the fork %s: try again when that is done", node, job.name)
	}
	select {
	case <-job.done:
		return job.err
	case <-ctx.Done():
		return problem("outcome_unknown", "node %s is still making the fork %s: repeat the command to wait for it", node, spec.As)
	}
}

// startFork returns the job that is running, or starts one. The result of a job that has ended is never
// used again, because an operator may have deleted its fork.
func (s *Salvager) startFork(h *heldCopy, spec api.SalvageSpec) (*forkJob, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.forking != nil && !process.Closed(s.forking.done) {
		return s.forking, nil
	}
	job := &forkJob{of: h, name: spec.As, done: make(chan struct{})}
	started := s.Self.GoUnlessStopping(func() {
		defer close(job.done)
		job.err = s.fork(s.Self.Ctx, h, spec)
		if job.err != nil {
			s.Self.Log.Warn("set-aside data was not forked", "group", h.Group, "fork", spec.As, "error", job.err)
		}
	})
	if !started {
		return nil, problem("unavailable", "node %s is stopping: try again", s.Self.Config.Name)
	}
	s.forking = job
	return job, nil
}

// fork restores a copy as a new group, unless that was done before.
func (s *Salvager) fork(ctx context.Context, h *heldCopy, spec api.SalvageSpec) error {
	soon, cancel := context.WithTimeout(ctx, timing.CatalogWait)
	defer cancel()
	if err := s.Catalog.CatchUp(soon); err != nil {
		return err
	}
	cat := s.Catalog.Current()
	if g, exists := cat.Group(spec.As); exists {
		if s.isForkOf(cat, g, h) {
			return nil
		}
		return groupProblem("already_exists", spec.As, "there is a group %s: give the fork a new name, such as %[1]s-lost", spec.As)
	}
	group := api.GroupSpec{Name: spec.As, Copies: min(s.freeNodes(cat), forkCopies), OverrulePolicy: spec.OverrulePolicy}
	from, err := s.originOf(cat, h)
	if err != nil {
		return err
	}
	return s.read(ctx, h, func(part *partition.Partition) error {
		out, in := io.Pipe()
		var writing sync.WaitGroup
		writing.Go(func() {
			err := record(ctx, part, from, in)
			in.CloseWithError(err)
		})
		defer writing.Wait()
		defer out.Close() // unblocks the writer
		restore := api.RestoreSpec{GroupSpec: group, FewerCopies: true, Bytes: int64(part.DiskBytes()), By: spec.By, Wait: timing.DefaultWait}
		_, err := s.Backup.Restore(ctx, restore, out)
		return err
	})
}

// isForkOf reports whether a group was restored from a copy's data.
func (s *Salvager) isForkOf(cat *catalog.Catalog, g catalog.Group, h *heldCopy) bool {
	return slices.ContainsFunc(cat.RecoveriesOf(g), func(r api.Recovered) bool {
		sameGroup := strings.HasSuffix(r.Backup, " "+h.Group)
		sameRevision := r.Revision == h.found.Load().last
		// A single copy may have other data than another node has at that revision.
		sameData := !h.Single || r.Node == s.Self.Config.Name
		return sameGroup && sameRevision && sameData
	})
}

// freeNodes counts the nodes that can take a copy of a fork now. After a recovery, some are often away.
func (s *Salvager) freeNodes(cat *catalog.Catalog) (free int) {
	for _, row := range cat.Nodes {
		takesCopies := !cat.Passive(row) && row.State == "" && row.Dedicated == ""
		if takesCopies && s.isReachable(row.ID) {
			free++
		}
	}
	return free
}

// origin is what a recording says of its source.
type origin struct {
	group, node string
	taken       time.Time
	// reserved means that a catalog is known to reserve the group for the cluster's admins.
	reserved bool
	// labels is nil if they are unknown.
	labels map[string]string
	// gone means that the catalog is known to lack the group.
	gone bool
}

// record writes a state as a recording without entries.
func record(ctx context.Context, part *partition.Partition, from origin, w io.Writer) error {
	settings, err := recordedSettings(part, from)
	if err != nil {
		return err
	}
	state, err := part.Freeze()
	if err != nil {
		return err
	}
	defer state.Close()
	p := state.Position()
	now := from.taken.UnixMilli()
	out, err := recording.NewWriter(w, recording.Begin{
		Group:       from.group,
		Node:        from.node,
		Program:     version.String(),
		TakenMillis: now,
		Snapshot:    true,
		Settings:    settings,
		Language:    uint64(p.Language),
		From: recording.Position{
			Index: p.Index, Revision: p.Revision, TimeMillis: p.StampMillis, Schema: p.Schema, Running: p.Digest,
		},
	})
	if err != nil {
		return err
	}
	if err := state.Save(out, ctx.Done()); err != nil {
		return err
	}
	if err := out.Digest(export.DigestOf(p)); err != nil {
		return err
	}
	return out.Close(now)
}
