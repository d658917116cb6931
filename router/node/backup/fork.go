package backup

import (
	"context"
	"errors"
	"fmt"
	"io"

	"lockstep/engine/recording"
	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/node/clusterbackup"
	"lockstep/router/node/timing"
)

// forkAdvice ends the refusal of a point whose data was rejected, or may have been.
const forkAdvice = "This happens after copies have differed. Fork the present state, or make a backup and fork a point from then on."

// Fork creates a group from another group's current or past state. A past state comes from the log
// if that is complete and leads to it, and otherwise from this node's backups.
func (bk *Manager) Fork(ctx context.Context, spec api.RestoreSpec, group string) (api.Restored, error) {
	if err := bk.MayRestore(ctx, spec); err != nil {
		return api.Restored{}, err
	}
	if _, exists := bk.Catalog.Current().Group(group); !exists { // MayRestore has let the catalog catch up
		return api.Restored{}, api.UnknownGroup(group)
	}
	spec.Bytes = bk.sizeOf(bk.Catalog.Current(), group)
	begin, cancel := context.WithTimeout(ctx, timing.DefaultWait)
	defer cancel()
	from := "now"
	if spec.AtRevision != 0 || spec.AtMillis != 0 {
		from = "start"
	} else {
		spec.KeepSequences = true // the present state lacks no transaction
	}
	rec, err := bk.Exporter.Export(begin, group, api.ExportOptions{From: from})
	var p *api.Problem
	if errors.As(err, &p) && p.Code == "compacted" {
		return bk.forkBackup(ctx, spec, group)
	}
	if err != nil {
		return api.Restored{}, err
	}
	defer rec.Close()
	done, err := bk.restoreFrom(ctx, spec, group, func(w io.Writer) error { return rec.Write(ctx, w) })
	var differs mismatch
	if from == "now" || !errors.As(err, &differs) {
		return done, err
	}
	// The recording was just made, so the log doesn't lead to the replica's data.
	if done, err = bk.forkBackup(ctx, spec, group); !errors.As(err, &p) || p.Code != "compacted" && p.Code != "invalid" {
		return done, err
	}
	if errors.As(err, new(mismatch)) {
		return done, err // it has the advice
	}
	differs.Detail += ". The log doesn't lead to the group's data. " + forkAdvice
	if p.Code == "invalid" {
		differs.Detail += " From the backups: " + p.Detail
	}
	return done, differs
}

// restoreFrom forks a group from the recording that write produces. Its settings are the present ones.
func (bk *Manager) restoreFrom(ctx context.Context, spec api.RestoreSpec, group string, write func(io.Writer) error) (api.Restored, error) {
	g, _ := bk.Catalog.Current().Group(group)
	file, done := clusterbackup.Produce(write)
	defer done() // restore reports its error
	return bk.restore(ctx, spec, file, g.Recorded())
}

// forkBackup creates the group from the backups that lead to the requested point.
func (bk *Manager) forkBackup(ctx context.Context, spec api.RestoreSpec, group string) (api.Restored, error) {
	s, unknown, err := bk.selectOwn(ctx, &spec, group)
	if err != nil {
		return api.Restored{}, err
	}
	var names []string
	for _, f := range s.Files {
		names = append(names, f.Name())
	}
	for _, note := range s.Notes {
		bk.Self.Log.Warn("a fork leaves out some backups", "group", group, "note", note)
	}
	chosen := s.Lead
	if len(chosen) == 0 {
		detail := fmt.Sprintf("the log no longer reaches back to the beginning of group %s, and this node has no backup from before that point: "+
			"restore a recording that has it (lockstep restore FILE --at), ask the node that makes the backups, or fork the present state", group)
		if unknown > 0 {
			detail += fmt.Sprintf("; %d backups have no cluster id and were left out", unknown)
		}
		return api.Restored{}, &api.Problem{Code: "compacted", Group: group, Detail: detail}
	}
	if chosen, err = bk.checkLead(ctx, &spec, group, names, s.Sources, chosen); err != nil {
		return api.Restored{}, err
	}
	var lead []io.Reader
	for _, i := range chosen {
		f := bk.backups.File(ctx, names[i])
		defer f.Close()
		lead = append(lead, f)
	}
	done, err := bk.restoreFrom(ctx, spec, group, func(w io.Writer) error { return recording.Join(w, lead...) })
	if differs := (mismatch{}); errors.As(err, &differs) {
		differs.Detail += ". The backups don't lead to the group's data. " + forkAdvice
	}
	return done, err
}

// selectOwn selects among a group's backups on this node. unknown counts backups that may belong to
// another cluster.
func (bk *Manager) selectOwn(ctx context.Context, spec *api.RestoreSpec, group string) (s *Selection, unknown int, err error) {
	g, ok := bk.Catalog.Current().Group(group)
	if bk.backups == nil || !ok {
		return &Selection{}, 0, nil
	}
	own, err := bk.ownFiles(g)
	if err != nil {
		return nil, 0, err
	}
	list, unknown, err := bk.backupsOf(ctx, own, group)
	if err != nil {
		return nil, 0, err
	}
	var files []*backups.File
	owners := map[string]backups.Owner{}
	for _, b := range list {
		files = append(files, bk.backups.File(ctx, b.Name))
		owners[b.Name] = b.Owner
	}
	ownerOf := func(name string) backups.Owner { return owners[name] }
	files, damage, err := WithoutDamage(files, ownerOf, spec.AtRevision, spec.AtMillis)
	if len(damage) > 0 {
		bk.Self.Log.Warn("a fork goes around damaged backups: check the place's disks", "group", group, "error", errors.Join(damage...))
	}
	if err == nil {
		s, err = Select(files, ownerOf, spec.AtRevision, spec.AtMillis)
	}
	if err != nil {
		return nil, 0, &api.Problem{Code: "invalid", Group: group, Detail: fmt.Sprint("the backup ", err)}
	}
	return s, unknown, nil
}
