package backup

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"lockstep/engine/recording"
	"lockstep/engine/replay"
	"lockstep/policy"
	"lockstep/router"
	"lockstep/router/backups"
	"lockstep/router/jobs"
	"lockstep/router/node/catalog"
	"lockstep/router/node/export"
	"lockstep/router/node/replica"
	"lockstep/router/version"
	"lockstep/txlog"
)

// backupResult is what a run of backup has made.
type backupResult struct {
	File  string `json:"file,omitempty"` // empty: the log is enough for now
	Bytes int64  `json:"bytes"`          // of both
	// Revision and Digest (the running one) are at the end of what was made.
	Revision uint64   `json:"revision"`
	Digest   string   `json:"digest"`
	Removed  []string `json:"removed,omitempty"`
	// Unknown is how many backups of a group of this name do not tell of which cluster they
	// are. They are never removed.
	Unknown int `json:"unknown,omitempty"`
	// Log has what happened since the run before, so that a group can be restored as it
	// was at any time between them. The next one goes on after Next, of Shard's log.
	Log   string       `json:"log,omitempty"`
	Next  replay.Point `json:"next"`
	Shard uint64       `json:"shard"`
}

// Run writes what this node's copy has to where backups are kept: the log since the
// last run, as far as the copy still has it, and unless that is enough a whole recording.
// What a run before it had made, and not sent, is sent first, and gone on from.
func (bk *Manager) Run(ctx context.Context, run jobs.Run, far func(string)) (any, error) {
	if bk.backups == nil {
		return nil, bk.NotConfiguredError()
	}
	c := bk.Replicas.Get(run.Group)
	if c == nil {
		return nil, errors.New("this node has no copy of the group any more")
	}
	out, last := backupResult{Shard: c.Shard}, backupResult{}
	sent, err := bk.backups.Resume(ctx, run.Group, &last, sending(far))
	if err != nil {
		return nil, err
	}
	g, ok := bk.Catalog.Current().Group(run.Group)
	if !ok || g.Shard != c.Shard {
		return nil, errors.New("there is no such group any more")
	}
	own, err := bk.ownFiles(g)
	if err != nil {
		return nil, err
	}
	goesOn := sent && last.Shard == c.Shard
	if goesOn {
		own.add(&last)
	}
	list, _, err := bk.backupsOf(ctx, own, run.Group)
	if err != nil {
		return nil, err
	}
	// Once names tell whose backups are, the others are left to themselves.
	list = slices.DeleteFunc(list, func(b backups.Backup) bool { return bk.tellsOwners() && backups.OwnerOf(b.Name).Cluster == "" })
	if !goesOn {
		last, goesOn = bk.lastBackup(c, list)
	}
	if goesOn {
		err := bk.backupLog(ctx, c, run, last.Next, &out, far)
		if err != nil && !errors.Is(err, txlog.ErrCompacted) {
			return nil, err
		}
	}
	whole := slices.IndexFunc(list, func(b backups.Backup) bool { return !b.Log })
	fresh := whole >= 0 && (time.Since(list[whole].Time) < bk.Self.Config.BackupWhole || sent && last.File == list[whole].Name)
	if out.Log == "" || !fresh {
		if err := bk.backupWhole(ctx, c, run, &out, far); err != nil {
			return nil, err
		}
	}
	own.add(&out)
	err = bk.pruneBackups(ctx, g, own, &out)
	return out, err
}

// pruneBackups removes those of the group's backups that need not be kept.
func (bk *Manager) pruneBackups(ctx context.Context, g catalog.Group, own *ownFiles, out *backupResult) (err error) {
	if out.Removed, err = bk.backups.Prune(ctx, g.Name, own.series, bk.Self.Clock.Now()); err != nil {
		return err
	}
	mine, unknown, err := bk.backupsOf(ctx, own, g.Name)
	if err != nil {
		return err
	}
	if out.Unknown = unknown; unknown > 0 {
		bk.Self.Log.Warn("some backups do not tell of which cluster they are, and are never removed: remove those that nobody needs", "group", g.Name, "place", bk.backups.Place(), "files", unknown)
	}
	return bk.noteFiles(ctx, g, mine)
}

func sending(far func(string)) func(sent, all int64) {
	return func(sent, all int64) {
		far(fmt.Sprintf("%.1f MB of %.1f sent", float64(sent)/1e6, float64(all)/1e6))
	}
}

// lastBackup is the last run of which this node has what it made, of this very group: one
// that was rebuilt or restored since has another shard.
func (bk *Manager) lastBackup(c *replica.Replica, list []backups.Backup) (last backupResult, ok bool) {
	runs, err := bk.Catalog.Runs(c.Group, policy.TaskBackup)
	if err != nil {
		return last, false
	}
	for _, r := range runs {
		last = backupResult{}
		if r.Status != jobs.Done || json.Unmarshal(r.Result, &last) != nil || last.Shard != c.Shard || last.Next.Index == 0 {
			continue
		}
		name := last.Log
		if name == "" {
			name = last.File
		}
		return last, slices.ContainsFunc(list, func(b backups.Backup) bool { return b.Name == name })
	}
	return last, false
}

// backupLog writes what the copy's log has after a point.
func (bk *Manager) backupLog(ctx context.Context, c *replica.Replica, run jobs.Run, after replay.Point, out *backupResult, far func(string)) error {
	pos := c.State.Position()
	begin := recording.Begin{
		Group: c.Group, Node: bk.Self.Config.Name, Program: version.String(), TakenMillis: bk.Self.Clock.Now().UnixMilli(),
		GoesOn: true, From: recording.Position{Index: after.Index, Revision: after.Revision, TimeMillis: after.TimeMillis},
	}
	made := *out
	err := bk.writeBackup(ctx, run.Group, backups.LogName(bk.ownerToName(c), run.Group, run.Started, run.Epoch, run.ID), far, func(w io.Writer) error {
		rec, err := recording.NewWriter(w, begin)
		if err != nil {
			return err
		}
		if err := export.RecordLog(ctx, c, rec, after.Index, pos); err != nil {
			return err
		}
		return errors.Join(rec.Digest(export.DigestOf(pos)), rec.Close(bk.Self.Clock.Now().UnixMilli()))
	}, func(name string, bytes int64, sum *recording.Summary) any {
		made.Log, made.Next, made.Bytes = name, pointOf(&sum.To), bytes
		made.ends(sum)
		return made
	})
	if err == nil {
		*out = made
	}
	return err
}

// backupWhole writes a recording of the copy's whole state.
func (bk *Manager) backupWhole(ctx context.Context, c *replica.Replica, run jobs.Run, out *backupResult, far func(string)) error {
	e, err := bk.Exporter.ExportLocal(ctx, c, router.ExportOptions{From: "now"})
	if err != nil {
		return err
	}
	defer e.Close()
	made := *out
	err = bk.writeBackup(ctx, run.Group, backups.FileName(bk.ownerToName(c), run.Group, run.Started, run.Epoch, run.ID), far,
		func(w io.Writer) error {
			defer e.Close() // its way to a bucket may be long
			return e.Write(ctx, w)
		},
		func(name string, bytes int64, sum *recording.Summary) any {
			made.File, made.Bytes = name, made.Bytes+bytes
			if made.ends(sum); made.Log == "" {
				made.Next = pointOf(&sum.From)
			}
			return made
		})
	if err == nil {
		*out = made
	}
	return err
}

func (r *backupResult) ends(sum *recording.Summary) {
	r.Revision, r.Digest = sum.To.Revision, hex.EncodeToString(sum.To.Running[:])
}

// writeBackup makes a file of a recording that is written, and has made told what it is.
func (bk *Manager) writeBackup(ctx context.Context, group, name string, far func(string), write func(io.Writer) error, made func(name string, bytes int64, sum *recording.Summary) any) error {
	var sum recording.Summary
	_, err := bk.backups.Write(ctx, backups.Writing{
		Group: group, Name: name, Far: sending(far),
		Write: func(w io.Writer) error { return write(&roomyWriter{meter{w: w, far: far}, bk}) },
		Check: func(r io.Reader) (err error) {
			sum, err = recording.Summarize(r)
			return err
		},
		Note: func(bytes int64) any { return made(name, bytes, &sum) },
	})
	return err
}

// roomyWriter writes while there is room on the disk, where a backup for a bucket is put
// together beside the node's data.
type roomyWriter struct {
	meter
	node *Manager
}

func (w *roomyWriter) Write(b []byte) (int, error) {
	if w.node.backups.Shared() && w.node.Self.Meter.Sample().DiskLow {
		return 0, &router.Problem{Code: "disk_full", Detail: "this node's disk has no room to put the backup together: make room, or have a policy choose another node"}
	}
	return w.meter.Write(b)
}

func pointOf(p *recording.Position) replay.Point {
	return replay.Point{Index: p.Index, Revision: p.Revision, TimeMillis: p.TimeMillis}
}

// Configured reports whether this node has a place for backups.
func (bk *Manager) Configured() bool { return bk.backups != nil }

func (bk *Manager) NotConfiguredError() error {
	return &router.Problem{Code: "invalid", Detail: fmt.Sprintf("the node %s has no place for backups: name one in its configuration (backup.dir) and restart it, or have a policy choose nodes that have one", bk.Self.Config.Name)}
}

// meter tells how much was written.
type meter struct {
	w     io.Writer
	far   func(string)
	bytes atomic.Int64
}

func (m *meter) Write(b []byte) (int, error) {
	k, err := m.w.Write(b)
	m.far(fmt.Sprintf("%.1f MB written", float64(m.bytes.Add(int64(k)))/1e6))
	return k, err
}

// stoppable reads until its context ends.
type stoppable struct {
	ctx context.Context
	r   io.Reader
}

func (s *stoppable) Read(b []byte) (int, error) {
	if s.ctx.Err() != nil {
		return 0, context.Cause(s.ctx)
	}
	return s.r.Read(b)
}
