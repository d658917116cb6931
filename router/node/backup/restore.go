package backup

import (
	"bufio"
	"cmp"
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

	"lockstep/engine/prose"
	"lockstep/engine/recording"
	"lockstep/engine/replay"
	"lockstep/engine/store"
	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/node/admin"
	"lockstep/router/node/catalog"
	"lockstep/router/node/clusterbackup"
	"lockstep/router/node/datadir"
	"lockstep/router/node/process"
	"lockstep/router/push"
	"lockstep/txlog"
	"lockstep/txlog/system"
)

// restoredCopies is the default number of replicas of a restored group, if there are enough
// nodes.
const restoredCopies = 3

// Restore creates a group from a recording. An allowed node builds the state and then adds the
// group in one catalog transaction. A failure before that transaction leaves only a folder, which
// is removed. After it, package reconcile finishes the work.
func (bk *Manager) Restore(ctx context.Context, spec api.RestoreSpec, file io.Reader) (api.Restored, error) {
	return bk.restore(ctx, spec, file, "")
}

// restore is Restore. settings replaces those of the recording, unless it is empty.
func (bk *Manager) restore(ctx context.Context, spec api.RestoreSpec, file io.Reader, settings string) (api.Restored, error) {
	err := bk.MayRestore(ctx, spec)
	if err != nil {
		return api.Restored{}, err
	}
	var begin recording.Begin
	if file, err = checkMagic(file); err == nil {
		begin, file, err = recording.Peek(file)
	}
	if err != nil {
		return api.Restored{}, bk.restoreProblem(ctx, spec.Name, err)
	}
	return bk.stage(ctx, order{Spec: spec, Original: begin.Group, Settings: cmp.Or(settings, begin.Settings)}, file)
}

// build makes the state on this node's disk, and adds the group.
func (bk *Manager) build(ctx context.Context, s *staging, file io.Reader) (api.Restored, error) {
	spec, basis, share := s.spec, s.basis, s.share
	select {
	case bk.restores <- struct{}{}:
		defer func() { <-bk.restores }()
	default:
		return api.Restored{}, &api.Problem{Code: "overloaded", Group: spec.Name, Detail: fmt.Sprintf("this node is already restoring %d groups: wait for one to finish, or ask another node", cap(bk.restores))}
	}
	defer bk.releaseRoom(s) // by then the replicas report their size, or there are none
	shard, err := bk.reserve(ctx, s)
	if err != nil {
		return api.Restored{}, err
	}
	bk.noteRestoring(shard, true)
	defer bk.noteRestoring(shard, false) // by then the catalog has the group, or the folder can be swept
	done, err := bk.makeState(ctx, shard, &spec, share, file)
	if err != nil {
		return api.Restored{}, bk.restoreProblem(ctx, spec.Name, err)
	}
	if bk.Self.Halted("restore " + spec.Name) {
		return api.Restored{}, errors.New("halted")
	}
	doc, err := restoredGroup(&spec, s.nodes, bk.Self.ID, shard, share.FirstShard, done, bk.Self.Clock.Now())
	if err != nil {
		return api.Restored{}, err
	}
	if _, err := bk.Catalog.Execute(ctx, basis, doc); err != nil {
		return api.Restored{}, err
	}
	bk.Catalog.Refresh()
	bk.Self.Log.Info("restored a group from a recording", "group", spec.Name, "recording_of", done.Group, "revision", done.To.Revision, "by", spec.By)
	if spec.OverrulePolicy {
		if err := bk.Admin.KeepOverruled(ctx, spec.Name, s.nodes...); err != nil {
			return api.Restored{}, err
		}
	}
	r, err := bk.awaitRestored(ctx, &spec, done)
	was, _, _ := parseRecorded(s.order.Settings)
	r.LeftOut, r.SettingsUnknown = s.leftOut, s.order.Settings == "" || was.SettingsUnknown
	return r, err
}

// checkMagic checks that file starts like a recording, and returns a reader for all of it.
func checkMagic(file io.Reader) (io.Reader, error) {
	in := bufio.NewReader(file)
	head, err := in.Peek(recording.MagicBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if len(head) == recording.MagicBytes && !recording.Recognize(head) {
		what := "the body is not a recording"
		if more, _ := in.Peek(backups.MagicBytes); backups.Encrypted(more) {
			what = "the recording is encrypted, and nodes don't have the key: lockstep restore FILE --identity KEY decrypts and sends it"
		}
		return nil, &api.Problem{Code: "invalid", Detail: what + "; nothing was made"}
	}
	return in, nil
}

// MayRestore runs the checks that don't need the recording, so a client needn't send that in vain.
func (bk *Manager) MayRestore(ctx context.Context, spec api.RestoreSpec) error {
	if err := bk.Catalog.CatchUp(ctx); err != nil {
		return err
	}
	cat := bk.Catalog.Current()
	if len(cat.Nodes) == 0 {
		return &api.Problem{Code: "starting", Group: spec.Name, Detail: "the new cluster has not registered its first node yet: try again in a moment"}
	}
	// The policies may choose by labels that only the recording has, so they are asked later.
	spec.OverrulePolicy = true
	if len(spec.Nodes) == 0 && (spec.Copies == 0 || spec.FewerCopies) {
		spec.Copies = 1
	}
	if err := admin.CheckSpec(spec.GroupSpec); err != nil {
		return err
	}
	if _, ok := cat.Group(spec.Name); ok {
		return &api.Problem{Code: "already_exists", Group: spec.Name, Detail: fmt.Sprintf("there is a group %s, and restoring never changes one: "+
			"choose another name, or delete it first (lockstep group delete %s)", spec.Name, spec.Name)}
	}
	if cat.Version < catalog.LifecycleVersion {
		return &api.Problem{Code: "unavailable", Group: spec.Name, Detail: "some nodes run a version that can't restore: wait until all are upgraded"}
	}
	bk.Monitor.AskSilent(cat)
	_, err := bk.Admin.ChooseNodes(cat, spec.GroupSpec, max(spec.Bytes, 0))
	return err
}

// mismatch is the problem of a recording that leads to other data than the group had.
type mismatch struct{ *api.Problem }

func (m mismatch) Unwrap() error { return m.Problem }

// restoreProblem translates a failed restore into an API error.
func (bk *Manager) restoreProblem(ctx context.Context, group string, err error) error {
	var p *api.Problem
	switch {
	case errors.As(err, &p):
		return p
	case errors.Is(err, replay.ErrOutOfReach), errors.Is(err, replay.ErrLaterFormat), errors.Is(err, recording.ErrDamaged), errors.Is(err, recording.ErrGivenUp),
		errors.Is(err, recording.ErrGap), errors.Is(err, store.ErrBadStream):
		p = &api.Problem{Code: "invalid", Group: group, Detail: err.Error() + "; nothing was made"}
		if errors.Is(err, replay.ErrDiffers) {
			return mismatch{p}
		}
		return p
	case ctx.Err() != nil || bk.Self.Ctx.Err() != nil:
		return &api.Problem{Code: "unavailable", Group: group, Detail: "the restore was interrupted, and nothing was made: try again"}
	}
	return err
}

func (bk *Manager) noteRestoring(shard uint64, is bool) {
	bk.mu.Lock()
	defer bk.mu.Unlock()
	if delete(bk.restoring, shard); is {
		bk.restoring[shard] = true
	}
}

// makeState replays the recording into a new folder.
func (bk *Manager) makeState(ctx context.Context, shard uint64, spec *api.RestoreSpec, share clusterbackup.Group, file io.Reader) (done *replay.Restored, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(bk.Self.Ctx, cancel)()
	dir := filepath.Join(bk.Dir.Path, datadir.RestoresDir, datadir.ReplicaName(shard, 1))
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, fmt.Errorf("make a folder for the restored state: %w", err)
	}
	defer func() {
		if err != nil {
			_ = system.RemoveAll(dir) // SweepRestores retries
		}
	}()
	cat := bk.Catalog.Current()
	given, err := json.Marshal(spec.Settings)
	if err != nil {
		return nil, err
	}
	home := catalog.HomeOf(cat, catalog.Group{Name: spec.Name, Labels: spec.Labels, RawSettings: given})
	home.NoHistory = spec.NoHistory
	if spec.OfCluster {
		home.Revision = max(home.Revision, share.Saved.Revision+lostRevisions)
	}
	guard := func(r io.Reader) io.Reader {
		return &diskCheckReader{contextReader: contextReader{ctx, r}, manager: bk, group: spec.Name}
	}
	done, err = replay.Restore(ctx, guard(file), replay.Restoration{
		Store:    store.Options{Dir: dir, Cache: bk.Replicas.BlockCache(), Log: bk.Self.Log.With("restoring", spec.Name), MemTableBytes: restoreMemTable},
		Env:      bk.Self.Env,
		Revision: spec.AtRevision, TimeMillis: spec.AtMillis,
		Incarnation: cat.LastIncarnation(spec.Name) + 1, BegunMillis: bk.Self.Clock.Now().UnixMilli(),
		Home: home, Format: bk.Catalog.ClusterFormat(), Continues: spec.OfCluster, GuardRewrite: guard,
		SkipsNumbers: !spec.KeepSequences,
	})
	if err != nil {
		return nil, err
	}
	if spec.OfCluster && (done.Group != share.Name || done.To.Index > share.Index) {
		return nil, &api.Problem{Code: "invalid", Group: spec.Name, Detail: "the recording doesn't lead to the point that the cluster is being restored to; nothing was made"}
	}
	if err := checkSecrets(spec, done); err != nil {
		return nil, err
	}
	return done, errors.Join(system.SyncDir(dir), system.SyncDir(filepath.Dir(dir)), system.SyncDir(bk.Dir.Path))
}

// checkSecrets lets only an admin of the cluster decide where the nodes' secrets go. Any operator could resume the consumer.
func checkSecrets(spec *api.RestoreSpec, done *replay.Restored) error {
	for _, c := range done.Pushed {
		if spec.NoSecrets && push.Target(*c.Push).UsesSecrets() {
			return &api.Problem{Code: "forbidden", Group: spec.Name, Detail: fmt.Sprintf("the push consumer %s/%s names a secret of the nodes, so only "+
				"an admin of the whole cluster may restore this recording: use a token with the role admin, or lockstep group fork; nothing was made", c.Topic, c.Name)}
		}
	}
	return nil
}

// restoredGroup builds the transaction that creates a group from a state on the node at. If that
// node was not chosen, its replica leaves once the first chosen replica votes. firstShard is the
// identity of the group that it continues, or 0.
func restoredGroup(spec *api.RestoreSpec, nodes []catalog.Node, at txlog.NodeID, shard, firstShard uint64, done *replay.Restored, now time.Time) ([]byte, error) {
	token, formers := "restored-"+strconv.FormatUint(shard, 10), []uint64{shard}
	if firstShard != 0 {
		formers = []uint64{firstShard, shard}
	}
	params := map[string]any{
		"name": spec.Name, "labels": spec.Labels, "settings": spec.Settings, "copies": len(nodes),
		"node": at.String(), "first": map[string]string{"1": at.String()}, "incarnation": done.Incarnation, "by": spec.By,
		"origin": catalog.Origin{Shard: shard, Replica: 1, Node: at.String(), Token: token, Formers: formers},
		"time":   now.UTC().Format(time.RFC3339Nano),
		"plan": map[string]any{
			"token": token, "incarnation": done.Incarnation, "node": done.Node, "revision": done.To.Revision,
			"backup": prose.RecordingOf + done.Group, "continues": firstShard != 0, "no_history": spec.NoHistory,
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

// awaitRestored waits until the group accepts updates. Its other replicas may still be joining.
func (bk *Manager) awaitRestored(ctx context.Context, spec *api.RestoreSpec, done *replay.Restored) (api.Restored, error) {
	ctx, cancel := context.WithTimeout(ctx, spec.Wait)
	defer cancel()
	r := api.Restored{
		Recording: done.Group, Restored: done.To.Revision, Time: time.UnixMilli(done.To.TimeMillis).UTC(),
		Transactions: done.Transactions, Digests: done.Compared.Equal, Incarnation: done.Incarnation,
	}
	if !spec.OfCluster {
		r.History, r.NoHistory = router.HistoryOf(done.History), spec.NoHistory
	}
	var err error
	r.GroupStatus, err = process.Await(ctx, bk.Self, func() (s api.GroupStatus, is bool) {
		cat := bk.Catalog.Current()
		g, ok := cat.Group(spec.Name)
		if !ok {
			return s, false
		}
		s = bk.Monitor.GroupStatus(cat, g)
		return s, s.Primary != "" && s.Incarnation == g.Incarnation
	})
	if err != nil {
		return r, &api.Problem{Code: "outcome_unknown", Group: spec.Name, Detail: fmt.Sprintf("the group was created but does not accept updates yet: see lockstep group get %s", spec.Name)}
	}
	return r, nil
}

// SweepRestores removes the folders and reservations of interrupted restores, and staged backups that a policy has come to forbid.
func (bk *Manager) SweepRestores(ctx context.Context) error {
	return errors.Join(bk.sweepFolders(ctx), bk.sweepReservations(ctx), bk.discardForbidden())
}

// sweepFolders first checks against an up-to-date catalog that no group starts from a folder.
func (bk *Manager) sweepFolders(ctx context.Context) error {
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
		err = errors.Join(err, system.RemoveAll(filepath.Join(dir, name)))
	}
	return err
}
