package backup

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/engine/recording"
	"lockstep/engine/replay"
	"lockstep/engine/store"
	"lockstep/router"
	"lockstep/router/backups"
	"lockstep/router/node/admin"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/process"
	"lockstep/txlog"
)

// Restore makes a group of a recording. Its state is made on this node first, beside
// everything else; then one transaction of the catalog makes the group, which begins with
// that state as one that is rebuilt from a copy does (beginanew.go). What breaks off before
// that transaction leaves nothing but a folder, which is removed; what comes after it is
// found missing, and taken.
func (bk *Manager) Restore(ctx context.Context, spec router.RestoreSpec, file io.Reader) (router.Restored, error) {
	nodes, err := bk.mayRestore(ctx, &spec)
	if err != nil {
		return router.Restored{}, err
	}
	if file, err = recognized(file); err != nil {
		return router.Restored{}, bk.restoreProblem(ctx, spec.Name, err)
	}
	select {
	case bk.restores <- struct{}{}:
		defer func() { <-bk.restores }()
	default:
		return router.Restored{}, &router.Problem{Code: "overloaded", Group: spec.Name, Detail: fmt.Sprintf("this node restores %d groups already: wait for one to end, or ask another node", cap(bk.restores))}
	}
	shard, err := bk.takeShard(ctx)
	if err != nil {
		return router.Restored{}, err
	}
	bk.noteRestoring(shard, true)
	defer bk.noteRestoring(shard, false) // the group is known by then, or what is left is swept
	done, err := bk.makeState(ctx, shard, &spec, file)
	if err != nil {
		return router.Restored{}, bk.restoreProblem(ctx, spec.Name, err)
	}
	if bk.Self.Halted("restore " + spec.Name) {
		return router.Restored{}, errors.New("halted")
	}
	doc, err := restoredGroup(&spec, nodes, bk.Self.ID, shard, done, bk.Self.Clock.Now())
	if err != nil {
		return router.Restored{}, err
	}
	if _, err := bk.Catalog.Execute(ctx, doc); err != nil {
		return router.Restored{}, err
	}
	bk.Catalog.Refresh()
	bk.Self.Log.Info("a group was made of a recording", "group", spec.Name, "recording_of", done.Group, "revision", done.To.Revision, "by", spec.By)
	return bk.awaitRestored(ctx, &spec, done)
}

// MayRestore refuses what would be refused once the recording is sent.
func (bk *Manager) MayRestore(ctx context.Context, spec router.RestoreSpec) error {
	_, err := bk.mayRestore(ctx, &spec)
	return err
}

// recognized refuses what is no recording by its first bytes, and gives all of it back.
func recognized(file io.Reader) (io.Reader, error) {
	in := bufio.NewReader(file)
	head, err := in.Peek(recording.MagicBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if len(head) == recording.MagicBytes && !recording.Recognize(head) {
		what := "the body does not begin as a recording does"
		if more, _ := in.Peek(backups.MagicBytes); backups.Encrypted(more) {
			what = "the recording is encrypted, and nodes don't have the key: lockstep restore FILE --identity KEY decrypts and sends it"
		}
		return nil, &router.Problem{Code: "invalid", Detail: what + "; nothing was made"}
	}
	return in, nil
}

// mayRestore refuses what can be refused before anything is read, and finds the nodes that
// the group's copies go to.
func (bk *Manager) mayRestore(ctx context.Context, spec *router.RestoreSpec) ([]catalog.Node, error) {
	if err := bk.Catalog.CatchUp(ctx); err != nil {
		return nil, err
	}
	cat := bk.Catalog.Current()
	if len(spec.Nodes) == 0 && spec.Copies == 0 {
		spec.Copies = min(restoredCopies, len(cat.Nodes))
	}
	if err := admin.CheckSpec(spec.GroupSpec); err != nil {
		return nil, err
	}
	if _, ok := cat.Group(spec.Name); ok {
		return nil, &router.Problem{Code: "already_exists", Group: spec.Name, Detail: fmt.Sprintf("there is a group %s, and restoring never changes one: choose another name, or delete it first (lockstep group delete %s)", spec.Name, spec.Name)}
	}
	if cat.Version < catalog.LifecycleVersion {
		return nil, &router.Problem{Code: "unavailable", Group: spec.Name, Detail: "some nodes run a program that can't restore yet: wait until all are upgraded"}
	}
	if !bk.Self.Meter.Holds(ctx, spec.Bytes) {
		return nil, &router.Problem{Code: "disk_full", Group: spec.Name, Detail: fmt.Sprintf("the recording has %d bytes, and this node's disk has no room for them: make room, or ask another node", spec.Bytes)}
	}
	bk.Monitor.AskSilent(cat)
	return bk.Admin.ChooseNodes(cat, spec.GroupSpec)
}

// restoreProblem says what is wrong with a recording, or with reading it.
func (bk *Manager) restoreProblem(ctx context.Context, group string, err error) error {
	var p *router.Problem
	switch {
	case errors.As(err, &p):
		return p
	case errors.Is(err, replay.ErrOutOfReach), errors.Is(err, replay.ErrLaterFormat), errors.Is(err, recording.ErrDamaged), errors.Is(err, recording.ErrGivenUp), errors.Is(err, store.ErrBadStream):
		return &router.Problem{Code: "invalid", Group: group, Detail: err.Error() + "; nothing was made"}
	case ctx.Err() != nil || bk.Self.Ctx.Err() != nil:
		return &router.Problem{Code: "unavailable", Group: group, Detail: "the restore broke off, and nothing was made: ask again"}
	}
	return err
}

// takeShard takes a shard number that no group has, or will have.
func (bk *Manager) takeShard(ctx context.Context) (shard uint64, err error) {
	type step map[string]any
	doc, err := json.Marshal(map[string]any{
		"steps": []step{
			{"get": step{"table": "counters", "key": []string{"'shard'"}, "as": "counter", "optional": true}},
			{"let": step{"shard": fmt.Sprintf("counter == null ? %d : counter.next", catalog.SystemShard+1)}},
			{"upsert": step{"table": "counters", "row": step{"name": "'shard'", "next": "shard + 1"}}},
		},
		"return": "shard",
	})
	if err != nil {
		return 0, err
	}
	o, err := bk.Catalog.Execute(ctx, doc)
	if err != nil {
		return 0, err
	}
	return shard, json.Unmarshal(o.Result, &shard)
}

func (bk *Manager) noteRestoring(shard uint64, is bool) {
	bk.mu.Lock()
	defer bk.mu.Unlock()
	if delete(bk.restoring, shard); is {
		bk.restoring[shard] = true
	}
}

// makeState executes the recording into a folder of its own.
func (bk *Manager) makeState(ctx context.Context, shard uint64, spec *router.RestoreSpec, file io.Reader) (done *replay.Restored, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(bk.Self.Ctx, cancel)()
	dir := filepath.Join(bk.Dir.Path, datadir.RestoresDir, datadir.ReplicaName(shard, 1))
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, fmt.Errorf("make a folder for the restored state: %w", err)
	}
	defer func() {
		if err != nil {
			_ = os.RemoveAll(dir) // or it is swept
		}
	}()
	cat := bk.Catalog.Current()
	given, err := json.Marshal(spec.Settings)
	if err != nil {
		return nil, err
	}
	done, err = replay.Restore(ctx, &roomyReader{stoppable{ctx, file}, bk}, replay.Restoration{
		Store:    store.Options{Dir: dir, Cache: bk.Replicas.BlockCache(), Log: bk.Self.Log.With("restoring", spec.Name), MemTableBytes: restoreMemTable},
		Env:      bk.Self.Env,
		Revision: spec.AtRevision, TimeMillis: spec.AtMillis,
		Incarnation: cat.LastIncarnation(spec.Name) + 1, BegunMillis: bk.Self.Clock.Now().UnixMilli(),
		Home: catalog.HomeOf(cat, catalog.Group{Name: spec.Name, RawSettings: given}), Format: bk.Catalog.ClusterFormat(),
	})
	if err != nil {
		return nil, err
	}
	return done, errors.Join(datadir.SyncDir(dir), datadir.SyncDir(filepath.Dir(dir)), datadir.SyncDir(bk.Dir.Path))
}

// roomyReader reads while there is room on the disk: what is made of a recording must not
// have the node's groups stand still.
type roomyReader struct {
	stoppable
	node *Manager
}

func (r *roomyReader) Read(b []byte) (int, error) {
	if r.node.Self.Meter.Sample().DiskLow {
		return 0, &router.Problem{Code: "disk_full", Detail: "this node's disk has no room for the restored group, and nothing was made: make room, or ask another node"}
	}
	return r.stoppable.Read(b)
}

// restoredGroup is the transaction that makes a group with a state that is on a node. If
// that node is none of those chosen, its copy leaves when the first of them votes.
func restoredGroup(spec *router.RestoreSpec, nodes []catalog.Node, at txlog.NodeID, shard uint64, done *replay.Restored, now time.Time) ([]byte, error) {
	type step map[string]any
	token := "restored-" + strconv.FormatUint(shard, 10)
	params := map[string]any{
		"name": spec.Name, "labels": spec.Labels, "settings": spec.Settings, "copies": len(nodes),
		"node": at.String(), "first": map[string]string{"1": at.String()}, "incarnation": done.Incarnation, "by": spec.By,
		"origin": catalog.Origin{Shard: shard, Replica: 1, Node: at.String(), Token: token, Formers: []uint64{shard}},
		"time":   now.UTC().Format(time.RFC3339Nano),
		"plan": map[string]any{
			"token": token, "incarnation": done.Incarnation, "node": done.Node, "revision": done.To.Revision,
			"backup": "a recording of " + done.Group,
		},
	}
	if spec.Labels == nil {
		params["labels"] = map[string]string{}
	}
	if spec.Settings == nil {
		params["settings"] = map[string]any{}
	}
	steps := []step{
		{"get": step{"table": "counters", "key": []string{"'shard'"}, "as": "counter"}},
		{"update": step{"table": "counters", "key": []string{"'shard'"}, "set": step{"next": "row.next + 1"}}},
		{"insert": step{"table": "groups", "row": step{
			"name": "params.name", "shard": "counter.next", "labels": "params.labels", "settings": "params.settings",
			"copies": "params.copies", "first": "params.first", "incarnation": "params.incarnation", "origin": "params.origin"}}},
		{"insert": step{"table": "recoveries", "row": step{
			"group": "params.name", "shard": "counter.next", "node": "params.node", "by": "params.by", "time": "timestamp(params.time)", "plan": "params.plan"}}},
		{"insert": step{"table": "partitions", "row": step{"group": "params.name", "node": "params.node", "replica": "1", "first": "1"}}},
	}
	replaces := "params.node"
	if slices.ContainsFunc(nodes, func(r catalog.Node) bool { return r.ID == at }) {
		replaces = "''"
	}
	next := 2
	for _, row := range nodes {
		if row.ID == at {
			continue
		}
		param := fmt.Sprintf("at%d", next)
		params[param] = row.ID.String()
		steps = append(steps,
			step{"get": step{"table": "nodes", "key": []string{"params." + param}, "as": "known_" + param}},
			step{"insert": step{"table": "partitions", "row": step{
				"group": "params.name", "node": "params." + param, "replica": strconv.Itoa(next), "first": "0", "replaces": replaces}}})
		next, replaces = next+1, "''"
	}
	steps = append(steps, step{"upsert": step{"table": "counters", "row": step{"name": "'replica/' + params.name", "next": strconv.Itoa(next)}}})
	return json.Marshal(map[string]any{"steps": steps, "params": params})
}

// awaitRestored waits until the group takes updates. Its other copies may still be on
// their way then.
func (bk *Manager) awaitRestored(ctx context.Context, spec *router.RestoreSpec, done *replay.Restored) (router.Restored, error) {
	ctx, cancel := context.WithTimeout(ctx, spec.Wait)
	defer cancel()
	r := router.Restored{
		Recording: done.Group, Restored: done.To.Revision, Time: time.UnixMilli(done.To.TimeMillis).UTC(),
		Transactions: done.Transactions, Digests: done.Compared.Equal, Incarnation: done.Incarnation,
	}
	var err error
	r.GroupStatus, err = process.Await(ctx, bk.Self, func() (s router.GroupStatus, is bool) {
		cat := bk.Catalog.Current()
		g, ok := cat.Group(spec.Name)
		if !ok {
			return s, false
		}
		s = bk.Monitor.GroupStatus(cat, g)
		return s, s.Primary != "" && s.Incarnation == g.Incarnation
	})
	if err != nil {
		return r, &router.Problem{Code: "outcome_unknown", Group: spec.Name, Detail: fmt.Sprintf("the group is made, and does not take updates yet: see lockstep group get %s", spec.Name)}
	}
	return r, nil
}

// SweepRestores removes what restores left that broke off: what no group begins with, by
// what the cluster's catalog says now.
func (bk *Manager) SweepRestores(ctx context.Context) error {
	dir := filepath.Join(bk.Dir.Path, datadir.RestoresDir)
	left := func() (found []string, err error) {
		entries, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return nil, err
		}
		bk.mu.Lock()
		defer bk.mu.Unlock()
		for _, e := range entries {
			text, _, _ := strings.Cut(e.Name(), "-")
			shard, err := strconv.ParseUint(text, 10, 64)
			if err == nil && !bk.restoring[shard] && !bk.Replicas.IsSeed(bk.Catalog.Current(), datadir.ReplicaID{Shard: shard, Replica: 1}) {
				found = append(found, e.Name())
			}
		}
		return found, nil
	}
	if found, err := left(); err != nil || len(found) == 0 {
		return err
	}
	if err := bk.Catalog.CatchUp(ctx); err != nil {
		return err
	}
	found, err := left()
	for _, name := range found {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, name)))
	}
	return err
}
