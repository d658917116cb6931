package erasure

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"lockstep/router/node/datadir"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
)

const (
	// notesFile has the erasures that this node has done its part of.
	notesFile = "erased.json"
	// catchUpWait limits the wait for a copy that is behind, because other groups wait meanwhile.
	catchUpWait = time.Minute
	// dropWait allows for a follower that still needs the log.
	dropWait = 10 * time.Minute
	// retryPause follows a failure, so that a large store isn't rewritten all the time.
	retryPause = time.Minute
)

// note says that this node's files have nothing that a shard has deleted up to a mark.
type note struct {
	Mark uint64 `json:"mark"`
	// Replica is the copy that the node had, or 0. Another one may have been sent the old log.
	Replica uint64 `json:"replica"`
	// AsideLogs were spared, because they belong to set-aside data. If one is removed later, the log's files still have its bytes.
	AsideLogs []datadir.ReplicaID `json:"aside_logs,omitempty"`
	// IsLost means that the shard's note was in a damaged file. It may have had AsideLogs.
	IsLost bool `json:"is_lost,omitempty"`
	// DeletedGroup names the shard's group if that is deleted. Such a note has only AsideLogs.
	DeletedGroup string `json:"deleted_group,omitempty"`
}

// job is this node's part in one erasure.
type job struct {
	question
	isQueued  bool
	detail    string
	failedAt  time.Time
	rewritten *replica.Replica // a retry spares its store
}

// jobKey names the group of a job. A deleted one has no shard.
type jobKey struct {
	group string
	shard uint64
}

func (q question) key() jobKey { return jobKey{q.Group, q.Shard} }

// cleaner does one job at a time, because each needs room for a second store.
type cleaner struct {
	Deps
	wake chan struct{}

	mu    sync.Mutex
	notes map[uint64]note // by shard
	jobs  map[jobKey]*job
	queue []*job
	// ofDeleted has the last mark that this node has cleaned for each deleted group. After a restart, it cleans again if it is asked.
	ofDeleted map[string]uint64
	// isDamaged means that notesFile can't be read, and hasn't been replaced yet.
	isDamaged bool
}

func newCleaner(d Deps) *cleaner {
	k := &cleaner{Deps: d, wake: make(chan struct{}, 1), notes: map[uint64]note{}, jobs: map[jobKey]*job{}, ofDeleted: map[string]uint64{}}
	var stored map[uint64]note
	if err := d.Dir.ReadJSON(notesFile, &stored); err != nil {
		d.Self.Log.Warn("this node has lost its notes of erasures: run lockstep group erase for each group that was erased", "reason", err)
		k.isDamaged = true
		return k
	}
	maps.Copy(k.notes, stored)
	return k
}

// replicaOf returns this node's running copy of a shard with its id, or nil and 0.
func (k *cleaner) replicaOf(q question) (*replica.Replica, uint64) {
	c := k.Replicas.Get(q.Group)
	if c == nil || c.Shard != q.Shard || !process.Closed(c.Started) || c.Log == nil {
		return nil, 0
	}
	return c, c.Log.Replica()
}

// progress reports whether this node has done its part, or else what it does.
func (k *cleaner) progress(q question) (isDone bool, detail string) {
	_, id := k.replicaOf(q)
	stopped := k.checkStoppedCopies(q, id)
	k.mu.Lock()
	defer k.mu.Unlock()
	n, j := k.notes[q.Shard], k.jobs[q.key()]
	switch {
	case stopped != nil:
		return false, stopped.Error()
	case q.IsDeleted && k.ofDeleted[q.Group] == q.Erasure.Mark:
		return true, ""
	case !q.IsDeleted && q.Erasure.ReadyRevision == 0:
		return false, ""
	case n.Mark >= q.Erasure.Mark && (id == 0 || id == n.Replica) && !k.hasRemovedAny(n.AsideLogs):
		return true, ""
	case j != nil:
		return false, j.detail
	}
	return false, "it hasn't begun"
}

func (k *cleaner) hasRemovedAny(logs []datadir.ReplicaID) bool {
	return slices.ContainsFunc(logs, func(r datadir.ReplicaID) bool { return !k.Replicas.Logs().HasData(r.Shard, r.Replica) })
}

// hasRemovedSparedLog reports whether the log of the group's set-aside data has gone since this node last cleaned its files.
func (k *cleaner) hasRemovedSparedLog(q question) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	for shard, n := range k.notes {
		isOfGroup := n.DeletedGroup == q.Group || slices.Contains(k.shardsOf(q), shard)
		if isOfGroup && k.hasRemovedAny(n.AsideLogs) {
			return true
		}
	}
	return false
}

// hasLostNote reports whether this node can't tell which logs its last cleaning for the group has spared.
func (k *cleaner) hasLostNote(q question) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.isDamaged || slices.ContainsFunc(k.shardsOf(q), func(shard uint64) bool { return k.notes[shard].IsLost })
}

// shardsOf returns the group's shard, and those from before its recoveries. A deleted group has none.
func (k *cleaner) shardsOf(q question) []uint64 {
	if q.IsDeleted {
		return nil
	}
	shards := []uint64{q.Shard}
	if g, ok := k.Catalog.Current().Group(q.Group); ok && g.Origin != nil {
		shards = append(shards, g.Origin.Formers...)
	}
	return shards
}

// shardsWithForks adds the shards of the group's deleted forks, and those that are set aside under its name.
func (k *cleaner) shardsWithForks(q question) []uint64 {
	shards := k.shardsOf(q)
	for _, shard := range k.Former.ShardsSetAside(q.Group) {
		if k.Catalog.Current().Lacks(shard) {
			shards = append(shards, shard)
		}
	}
	for _, fork := range q.DeletedForks {
		shards = append(shards, fork.Shard)
	}
	return shards
}

// order queues a job, unless it is under way or has just failed.
func (k *cleaner) order(q question) {
	k.mu.Lock()
	defer k.mu.Unlock()
	j := k.jobs[q.key()]
	if j != nil && (j.isQueued || time.Since(j.failedAt) < sooner(k.Self, q.Group, retryPause)) {
		return
	}
	if j == nil || j.Erasure.Mark != q.Erasure.Mark {
		j = &job{question: q, detail: "it waits for the erasure of another group"}
	}
	j.isQueued = true
	k.jobs[q.key()], k.queue = j, append(k.queue, j)
	select {
	case k.wake <- struct{}{}:
	default:
	}
}

func (k *cleaner) run() {
	for k.Self.Ctx.Err() == nil {
		if j := k.next(); j != nil {
			k.end(j, k.clean(k.Self.Ctx, j))
			continue
		}
		select {
		case <-k.wake:
		case <-k.Self.Ctx.Done():
		}
	}
}

func (k *cleaner) next() (j *job) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.queue) > 0 {
		j, k.queue = k.queue[0], k.queue[1:]
	}
	return j
}

func (k *cleaner) end(j *job, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err == nil {
		delete(k.jobs, j.key())
		if j.IsDeleted {
			k.Self.Log.Info("this node has erased a deleted group", "group", j.Group)
			return
		}
		k.Self.Log.Info("this node has erased what the group had deleted", "group", j.Group, "revision", j.Erasure.Mark)
		return
	}
	detail := strings.ReplaceAll(err.Error(), k.Dir.Path+string(filepath.Separator), "")
	j.isQueued, j.failedAt, j.detail = false, time.Now(), detail
	if k.Self.Ctx.Err() == nil {
		k.Self.Log.Warn("this node can't finish an erasure yet", "group", j.Group, "reason", err)
	}
}

func (k *cleaner) tell(j *job, detail string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	j.detail = detail
}

// begin announces a step, before which a test may halt the job.
func (k *cleaner) begin(j *job, step string) error {
	if k.tell(j, step); k.Self.Halted("erase " + j.Group + ": " + step) {
		return errors.New("it is halted before: " + step)
	}
	return nil
}

// clean does a job. Each step can be repeated.
func (k *cleaner) clean(ctx context.Context, j *job) error {
	c, id := k.replicaOf(j.question)
	// A copy that is wiped after the scrub would leave its log behind.
	if err := k.checkStoppedCopies(j.question, id); err != nil {
		return err
	}
	if err := k.checkDeletedGroups(ctx); err != nil {
		return err
	}
	if c != nil {
		if err := k.cleanCopy(ctx, j, c); err != nil {
			return err
		}
	}
	if err := k.discardStaged(j.question); err != nil {
		return err
	}
	if err := k.begin(j, "it cleans the files of its logs"); err != nil {
		return err
	}
	if err := k.clearBareLogs(ctx, j.question); err != nil {
		return err
	}
	asideLogs, err := k.asideLogs(j.question)
	if err != nil {
		return err
	}
	if err := k.Replicas.Logs().Scrub(ctx, k.shardsOf(j.question)...); err != nil {
		return fmt.Errorf("cleaning the files of its logs: %w", err)
	}
	if err := k.begin(j, "it notes that it is done"); err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if now, _ := k.replicaOf(j.question); now != c {
		return errors.New("its copy has changed meanwhile, so it begins again")
	}
	err = k.changeNotes(func(notes map[uint64]note) {
		maps.DeleteFunc(notes, func(shard uint64, n note) bool {
			return n.DeletedGroup == j.Group || slices.Contains(k.shardsOf(j.question), shard)
		})
		if !j.IsDeleted {
			notes[j.Shard] = note{Mark: j.Erasure.Mark, Replica: id, AsideLogs: asideLogs}
		} else if len(asideLogs) > 0 {
			notes[asideLogs[0].Shard] = note{DeletedGroup: j.Group, AsideLogs: asideLogs}
		}
	})
	if err == nil && j.IsDeleted {
		k.ofDeleted[j.Group] = j.Erasure.Mark
	}
	return err
}

func (k *cleaner) cleanCopy(ctx context.Context, j *job, c *replica.Replica) error {
	if j.rewritten != c {
		if err := k.rewrite(ctx, j, c); err != nil {
			return err
		}
		j.rewritten = c
	}
	c.Calls().ForgetRecent()
	if c.State.Position().Incarnation != j.Erasure.Incarnation { // its log began after the mark
		return nil
	}
	if err := k.begin(j, "it shortens the group's log"); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, dropWait)
	defer cancel()
	if err := c.Log.DropThrough(ctx, j.Erasure.Index); err != nil {
		return fmt.Errorf("shortening the group's log: %w", err)
	}
	return nil
}

func (k *cleaner) rewrite(ctx context.Context, j *job, c *replica.Replica) error {
	k.tell(j, "its copy catches up")
	waiting, cancel := context.WithTimeout(ctx, catchUpWait)
	defer cancel()
	if c.State.WaitRevision(waiting, j.Erasure.ReadyRevision) != nil {
		return fmt.Errorf("its copy hasn't reached revision %d yet", j.Erasure.ReadyRevision)
	}
	if size := int64(c.State.DiskBytes()); !k.Self.Meter.Spares(ctx, size) {
		return fmt.Errorf("its disk needs %d MiB above its reserve to rewrite the copy: free some space", size>>20+1)
	}
	if err := k.begin(j, "it rewrites its copy"); err != nil {
		return err
	}
	err := c.State.Rewrite(ctx.Done(), func(done, all int64) {
		k.tell(j, fmt.Sprintf("it rewrites its copy: %d%%", min(100*done/max(all, 1), 99)))
	})
	if err != nil {
		return fmt.Errorf("rewriting its copy: %w", err)
	}
	return nil
}

// noteReplica forgets a shard's mark when the node gets another copy. That may be gone again before anyone asks.
func (k *cleaner) noteReplica(c *replica.Replica) {
	k.mu.Lock()
	defer k.mu.Unlock()
	n := k.notes[c.Shard]
	if n.Mark == 0 || c.Log == nil || n.Replica == c.Log.Replica() {
		return
	}
	unmarked := note{AsideLogs: n.AsideLogs}
	if err := k.changeNotes(func(notes map[uint64]note) { notes[c.Shard] = unmarked }); err != nil {
		k.notes[c.Shard] = unmarked
		k.Self.Log.Warn("this node can't update its note of an erasure", "group", c.Group, "reason", err)
	}
}

// changeNotes stores a change before anyone sees it. The caller holds k.mu.
func (k *cleaner) changeNotes(change func(map[uint64]note)) error {
	notes, cat := maps.Clone(k.notes), k.Catalog.Current()
	maps.DeleteFunc(notes, func(shard uint64, n note) bool {
		_, exists := cat.Continuing(shard)
		return !exists && n.DeletedGroup == ""
	})
	if k.isDamaged {
		for _, g := range cat.Groups {
			notes[g.Shard] = note{IsLost: true}
		}
	}
	change(notes)
	if err := k.Dir.WriteJSON(filepath.Join(k.Dir.Path, notesFile), notes, true); err != nil {
		return fmt.Errorf("writing %s: %w", notesFile, err)
	}
	k.notes, k.isDamaged = notes, false
	return nil
}
