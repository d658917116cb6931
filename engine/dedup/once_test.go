package dedup_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"lockstep/engine"
	"lockstep/engine/dedup"
	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/schema"
	"lockstep/engine/store"
)

// formatPacked is the first format that packs outcomes.
const formatPacked = 3

// packedReplica is a machine whose transactions return a text.
type packedReplica struct {
	*engine.Machine
	env  *lang.Env
	t    *testing.T
	disk *vfs.MemFS
	db   *store.Store
	log  [][]byte
}

func newPackedReplica(t *testing.T) *packedReplica {
	r := &packedReplica{t: t, disk: vfs.NewCrashableMem()}
	r.openStore()
	t.Cleanup(func() { _ = r.db.Close() })
	r.restart()
	doc, problems := schema.Parse([]byte(`{"tables": {"t": {"columns": {"id": {"type": "int"}}, "key": ["id"]}}, "procedures": {"echo": {"params": {"text": "string"}, "steps": [{"require": {"expr": "true", "code": "never"}}], "return": "params.text"}}}`))
	if problems != nil {
		t.Fatal(problems)
	}
	r.apply(entry.Encode(&entry.Schema{Document: doc.Canonical(), TimeMillis: 1}))
	r.commit()
	return r
}

func (r *packedReplica) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *packedReplica) openStore() {
	var err error
	r.db, err = store.Open(store.Options{Dir: "copy", FS: r.disk, MemTableBytes: 1 << 20, TableEnd: engine.TableEnd, AppendOnly: engine.AppendOnly()})
	r.must(err)
}

// restart opens a new machine and executes the entries that the store lacks.
func (r *packedReplica) restart() {
	env, err := lang.NewEnv()
	r.must(err)
	r.env = env
	r.Machine, err = engine.Open(dedup.Stored{Store: r.db}, engine.Options{Everyone: true, Env: env, Cores: engine.Cores{Many: 2}})
	r.must(err)
	for _, cmd := range r.log[r.Position().Index:] {
		r.must(r.Apply(entry.Raw{Index: r.Position().Index + 1, Cmd: cmd}))
		r.commit()
	}
}

func (r *packedReplica) apply(cmd []byte) []engine.Applied {
	r.log = append(r.log, cmd)
	r.must(r.Apply(entry.Raw{Index: r.Position().Index + 1, Cmd: cmd}))
	return r.Answers()
}

func (r *packedReplica) commit() {
	_, err := r.Commit()
	r.must(err)
}

func (r *packedReplica) item(id entry.ID, text string) entry.Item {
	typed, refusal := program.ParseTransaction(fmt.Appendf(nil, `{"procedure": "echo", "params": {"text": %q}}`, text), r.Compiled())
	if refusal != nil {
		r.t.Fatal(refusal)
	}
	return entry.Item{ID: id, Params: typed.Params}
}

// disturb does something that must not affect the state.
func (r *packedReplica) disturb(rng *rand.Rand) {
	switch n := rng.IntN(80); {
	case n < 6:
		r.commit()
	case n < 12:
		_, err := r.CommitAsync()
		r.must(err)
	case n < 14:
		r.must(r.db.Flush())
	case n == 14:
		r.must(r.Wait())
		r.disk = r.disk.CrashClone(vfs.CrashCloneCfg{})
		r.must(r.db.Close())
		r.openStore()
		r.restart()
	case n == 15:
		r.must(r.Wait())
		var stream bytes.Buffer
		snap := r.db.StreamSnapshot()
		r.must(errors.Join(r.db.SaveTo(snap, &stream, nil), snap.Close(), r.db.RecoverFrom(&stream, nil)))
		r.restart()
	default:
		for range rng.IntN(12) {
			r.must(r.Warm())
		}
	}
}

type packedSnapshot struct{ *store.Snapshot }

func (s packedSnapshot) NewIter(lo, hi []byte) keyspace.Iterator { return s.Snapshot.NewIter(lo, hi) }

// retainedOutcomes is the model of what a replica must find.
type retainedOutcomes map[entry.ID]retainedOutcome

type retainedOutcome struct {
	bucket  uint32
	encoded string
}

func (want retainedOutcomes) checkReply(r *packedReplica, id entry.ID, v outcome.Reply, seen bool, bucket uint32) {
	kind, encoded := outcome.Executed, string(v.Outcome.Append(nil))
	old, retained := want[id]
	switch {
	case retained:
		kind = outcome.Duplicate
	case seen && id.Key == "":
		kind = outcome.Expired
	default:
		want[id] = retainedOutcome{bucket, encoded}
	}
	if v.Kind != kind || retained && encoded != old.encoded {
		r.t.Fatalf("entry %d: id %s has the reply %+v, want %v with %q", r.Position().Index, id, v, kind, old.encoded)
	}
}

// checkView looks up ids with and without the index, and closes the snapshot.
func (want retainedOutcomes) checkView(r *packedReplica, snap *store.Snapshot, items []entry.Item) {
	v, err := engine.OpenView(packedSnapshot{snap}, r.Compiled(), r.env)
	r.must(err)
	for _, index := range []*dedup.Index{nil, r.OutcomeIndex()} {
		v.UseIndex(index)
		for _, it := range items {
			o, found, err := v.Outcome(it.ID)
			if old, retained := want[it.ID]; err != nil || found != retained || found && string(o.Append(nil)) != old.encoded {
				r.t.Fatalf("entry %d: a view has %+v, %v for id %s, want %q", r.Position().Index, o, err, it.ID, old.encoded)
			}
		}
	}
	r.must(snap.Close())
}

// An id is executed exactly once while its outcome is retained. Crashes, snapshots and the
// timing of commits affect neither that nor the stored bytes.
func TestSlowPackedOutcomesAgreeWithAMap(t *testing.T) {
	for seed, c := range []struct {
		name           string
		slice, raiseAt int
		mask           uint64
	}{
		{"large slices", dedup.LargestSlice, 100, dedup.AllHashBits},
		{"small slices", 17, 0, dedup.AllHashBits},
		{"collisions", 40, 150, dedup.FewHashBits},
	} {
		t.Run(c.name, func(t *testing.T) {
			dedup.SetPacking(t, c.slice, c.mask)
			runPackedHistory(t, rand.New(rand.NewPCG(uint64(seed), 1)), c.raiseAt)
		})
	}
}

func runPackedHistory(t *testing.T, rng *rand.Rand, raiseAt int) {
	steady, shaken := newPackedReplica(t), newPackedReplica(t)
	both := func(cmd []byte) []engine.Applied {
		steady.apply(cmd)
		steady.commit()
		return shaken.apply(cmd)
	}
	now := int64(1)
	idle := func(millis int64) {
		for end := now + millis; now < end; {
			now += dedup.MaxClockStepMillis
			both(entry.Encode(&entry.Settings{TimeMillis: now, Version: 1, KeyRetentionMillis: entry.MinKeyRetentionMillis}))
		}
	}
	both(entry.Encode(&entry.Format{Version: formatPacked - 1, TimeMillis: now}))
	want, seen := retainedOutcomes{}, map[entry.ID]bool{}
	for step := range 600 {
		idle(dedup.MaxClockStepMillis)
		switch {
		case step == raiseAt:
			both(entry.Encode(&entry.Format{Version: formatPacked, TimeMillis: now}))
		case step%49 == 1:
			both(entry.Encode(&entry.Incarnation{Number: uint64(step), TimeMillis: now}))
		case step == 400:
			idle(2 * entry.MinKeyRetentionMillis)
			it := steady.db.NewIter([]byte{keyspace.Packed}, nil)
			if it.First() {
				t.Fatalf("key %x remains after all outcomes have expired", it.Key())
			}
			steady.must(it.Close())
		}
		buckets := steady.buckets()
		maps.DeleteFunc(want, func(_ entry.ID, o retainedOutcome) bool { return o.bucket < buckets[len(buckets)-1] })
		b := entry.Batch{TimeMillis: now, SchemaVersion: steady.Position().Schema, Items: steady.randomItems(rng, step)}
		before, snap := maps.Clone(want), steady.db.Snapshot()
		for i, v := range both(entry.AppendBatch(nil, &b))[0].Replies {
			id := b.Items[i].ID
			want.checkReply(shaken, id, v, seen[id], steady.buckets()[0])
			seen[id] = true
		}
		before.checkView(steady, snap, b.Items) // the index is ahead of this view
		want.checkView(steady, steady.db.Snapshot(), b.Items)
		shaken.disturb(rng)
		if step%50 == 49 && steady.contentDigest() != shaken.contentDigest() {
			t.Fatalf("step %d: the replicas store different bytes", step)
		}
	}
}

// randomItems often repeats ids, of the same entry and of much earlier ones.
func (r *packedReplica) randomItems(rng *rand.Rand, step int) (items []entry.Item) {
	for range 1 + rng.IntN(20) {
		n := 2000 + 5*step - rng.IntN(1<<rng.IntN(11))
		id := entry.ID{Key: fmt.Sprint("key", n)}
		if n%3 == 0 {
			id = entry.ID{Session: 7, Counter: uint64(n)}
		}
		items = append(items, r.item(id, strings.Repeat("x", rng.IntN(1<<rng.IntN(15)))))
	}
	return items
}

// buckets returns the committed buckets, newest first. They follow the counters and the digest in the
// state record.
func (r *packedReplica) buckets() []uint32 {
	raw, _, err := r.db.Get(keyspace.StateKey(), nil)
	r.must(err)
	digest := r.Position().Digest
	_, rest, _ := bytes.Cut(raw, digest[:])
	d := record.NewDecoder(rest)
	kept := dedup.DecodeRetention(&d)
	return slices.Collect(kept.Buckets())
}

func (r *packedReplica) contentDigest() [32]byte {
	r.commit()
	d, err := engine.ContentDigest(nil, dedup.Stored{Store: r.db})
	r.must(err)
	return d
}
