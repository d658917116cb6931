package engine

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/schema"
	"lockstep/engine/store"
)

// packedReplica is a machine whose transactions return a text.
type packedReplica struct {
	*Machine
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
	r.apply(entry.AppendSchema(nil, &entry.Schema{Document: doc.Canonical(), TimeMillis: 1}))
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
	r.db, err = store.Open(store.Options{Dir: "copy", FS: r.disk, MemTableBytes: 1 << 20, TableEnd: TableEnd, AppendOnly: AppendOnly()})
	r.must(err)
}

// restart opens a new machine and executes the entries that the store lacks.
func (r *packedReplica) restart() {
	env, err := lang.NewEnv()
	r.must(err)
	r.Machine, err = Open(benchStore{r.db}, Options{Everyone: true, Env: env, Cores: Cores{Many: 2}})
	r.must(err)
	for _, cmd := range r.log[r.index:] {
		r.must(r.Apply(entry.Raw{Index: r.index + 1, Cmd: cmd}))
		r.commit()
	}
}

func (r *packedReplica) apply(cmd []byte) []Applied {
	r.log = append(r.log, cmd)
	r.must(r.Apply(entry.Raw{Index: r.index + 1, Cmd: cmd}))
	return r.Answers()
}

func (r *packedReplica) commit() {
	_, err := r.Commit()
	r.must(err)
}

func (r *packedReplica) item(id entry.ID, text string) entry.Item {
	typed, refusal := program.ParseTransaction(fmt.Appendf(nil, `{"procedure": "echo", "params": {"text": %q}}`, text), r.compiled)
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

func (s packedSnapshot) NewIter(lo, hi []byte) Iterator { return s.Snapshot.NewIter(lo, hi) }

// retainedOutcomes is the model of what a replica must find.
type retainedOutcomes map[entry.ID]retainedOutcome

type retainedOutcome struct {
	bucket  uint32
	encoded string
}

func (want retainedOutcomes) checkVerdict(r *packedReplica, id entry.ID, v outcome.Verdict, seen bool) {
	kind, encoded := outcome.Executed, string(v.Outcome.Append(nil))
	old, retained := want[id]
	switch {
	case retained:
		kind = outcome.Duplicate
	case seen && id.Key == "":
		kind = outcome.Expired
	default:
		want[id] = retainedOutcome{r.retention.current().id, encoded}
	}
	if v.Kind != kind || retained && encoded != old.encoded {
		r.t.Fatalf("entry %d: id %s has the verdict %+v, want %v with %q", r.index, id, v, kind, old.encoded)
	}
}

// checkView looks up ids with and without the index, and closes the snapshot.
func (want retainedOutcomes) checkView(r *packedReplica, snap *store.Snapshot, items []entry.Item) {
	v, err := OpenView(packedSnapshot{snap}, r.compiled, r.env)
	r.must(err)
	for _, index := range []*OutcomeIndex{nil, r.OutcomeIndex()} {
		v.UseIndex(index)
		for _, it := range items {
			o, found, err := v.Outcome(it.ID)
			if old, retained := want[it.ID]; err != nil || found != retained || found && string(o.Append(nil)) != old.encoded {
				r.t.Fatalf("entry %d: a view has %+v, %v for id %s, want %q", r.index, o, err, it.ID, old.encoded)
			}
		}
	}
	r.must(snap.Close())
}

func setPacking(t *testing.T, sliceOutcomes int, hashMask idHash) {
	before := packing
	t.Cleanup(func() { packing = before })
	packing.sliceOutcomes, packing.hashMask = sliceOutcomes, hashMask
}

// An id is executed exactly once while its outcome is retained. Crashes, snapshots and the
// timing of commits affect neither that nor the stored bytes.
func TestPackedOutcomesAgreeWithAMap(t *testing.T) {
	for seed, c := range []struct {
		name           string
		slice, raiseAt int
		mask           idHash
	}{
		{"large slices", packing.sliceOutcomes, 100, packing.hashMask},
		{"small slices", 17, 0, packing.hashMask},
		{"collisions", 40, 150, 1<<tagBits | 6},
	} {
		t.Run(c.name, func(t *testing.T) {
			setPacking(t, c.slice, c.mask)
			runPackedHistory(t, rand.New(rand.NewPCG(uint64(seed), 1)), c.raiseAt)
		})
	}
}

func runPackedHistory(t *testing.T, rng *rand.Rand, raiseAt int) {
	steady, shaken := newPackedReplica(t), newPackedReplica(t)
	both := func(cmd []byte) []Applied {
		steady.apply(cmd)
		steady.commit()
		return shaken.apply(cmd)
	}
	now := int64(1)
	idle := func(millis int64) {
		for end := now + millis; now < end; {
			now += maxClockStepMillis
			both(entry.AppendSettings(nil, &entry.Settings{TimeMillis: now, Version: 1, KeyRetentionMillis: entry.MinKeyRetentionMillis}))
		}
	}
	both(entry.AppendFormat(nil, &entry.Format{Version: formatPacked - 1, TimeMillis: now}))
	want, seen := retainedOutcomes{}, map[entry.ID]bool{}
	for step := range 600 {
		idle(maxClockStepMillis)
		switch {
		case step == raiseAt:
			both(entry.AppendFormat(nil, &entry.Format{Version: formatPacked, TimeMillis: now}))
		case step%49 == 1:
			both(entry.AppendIncarnation(nil, &entry.Incarnation{Number: uint64(step), TimeMillis: now}))
		case step == 400:
			idle(2 * entry.MinKeyRetentionMillis)
			it := steady.db.NewIter([]byte{spacePacked}, nil)
			if it.First() {
				t.Fatalf("key %x remains after all outcomes have expired", it.Key())
			}
			steady.must(it.Close())
		}
		maps.DeleteFunc(want, func(_ entry.ID, o retainedOutcome) bool { return o.bucket < steady.retention.buckets[0].id })
		b := entry.Batch{TimeMillis: now, SchemaVersion: steady.schema, Items: steady.randomItems(rng, step)}
		before, snap := maps.Clone(want), steady.db.Snapshot()
		for i, v := range both(entry.AppendBatch(nil, &b))[0].Verdicts {
			id := b.Items[i].ID
			want.checkVerdict(shaken, id, v, seen[id])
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

func (r *packedReplica) contentDigest() [32]byte {
	r.commit()
	d, err := ContentDigest(nil, benchStore{r.db})
	r.must(err)
	return d
}

// The filter never hides a key, before, while or after it is warmed. In the end it spares
// nearly all reads for new keys.
func TestPackedFilterAfterARestart(t *testing.T) {
	setPacking(t, 3000, packing.hashMask)
	r := newPackedReplica(t)
	const keys = 2 * minLayerKeys
	id := func(i int) []byte { return appendID(nil, entry.ID{Key: fmt.Sprint(i / 2), Caller: fmt.Sprint(i % 2)}) }
	check := func(from, stride int) {
		for i := from; i < keys; i += stride {
			if got, err := r.outcomes.packed.find(id(i)); err != nil || !bytes.Equal(got, id(i)) {
				t.Fatalf("key %d has %q, %v", i, got, err)
			}
		}
	}
	r.outcomes.packed.begin(nil, 0)
	for i := range keys {
		r.outcomes.packed.add(r.batch, 1, id(i), id(i))
	}
	check(0, 3)
	r.apply(nil)
	r.commit()
	r.restart()
	for i := 0; r.outcomes.packed.filter.warmFrom > 1; i++ {
		check(i, 100)
		r.must(r.Warm())
	}
	check(0, 1)
	var reads []uint32
	for i := range keys {
		reads = r.outcomes.packed.filter.appendCandidates(reads, hashID(id(keys+i)), 1, r.outcomes.packed.open)
	}
	if len(reads) > keys/100 {
		t.Errorf("%d new keys read %d blocks", keys, len(reads))
	}
}

func TestPackedRecordThatIsCutShortIsAnError(t *testing.T) {
	whole := record.AppendTexts(nil, []byte("id"), make([]byte, 200))
	for n := range len(whole) {
		if err := unpack(whole[:n], func(_, _ []byte) {}); !errors.Is(err, errPacked) {
			t.Errorf("the first %d bytes give %v", n, err)
		}
	}
}
