package replay

import (
	"bytes"
	"context"
	"errors"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/partition"
	"lockstep/engine/store"
)

// A recording has revisions of the catalog, nodes and replicas of its cluster. They have
// no meaning in a group that is restored from it, which uses the catalog of its new
// cluster. Its revisions continue after those of earlier groups with its name.
func TestARestoredGroupIsOfItsNewCluster(t *testing.T) {
	n := newNode(t)
	n.schema(bank)
	first := n.open("alice", 100)
	n.batch(first, n.open("bob", 100))
	closed := access.Table{On: true}
	n.apply(entry.Encode(&entry.Access{TimeMillis: n.now, Version: 9_000_000, Table: closed.Append(nil)}))
	n.apply(entry.Encode(&entry.Settings{TimeMillis: n.now, Version: 9_000_001, KeyRetentionMillis: 7 * 86_400_000}))
	n.apply(entry.Encode(&entry.Assign{TimeMillis: n.now, Task: "primary", Holder: 4711, Epoch: 1, Reason: entry.ReasonNormal, Text: "x"}))
	n.apply(entry.Encode(&entry.Verdict{TimeMillis: n.now, Checkpoint: 5, Differed: []uint64{1, 2}}))
	n.record(true)
	raw := n.done()

	mine := access.Table{On: true, Callers: []access.Caller{{ID: "t1", Name: "carol", Roles: []string{"write"}}}}
	for name, home := range map[string]engine.Home{
		"one that asks nobody":                {Catalog: 12, KeyRetentionMillis: 3_600_000},
		"one that knows its callers":          {Catalog: 12, KeyRetentionMillis: 3_600_000, Access: mine.Append(nil)},
		"one whose group of that name was on": {Catalog: 12, KeyRetentionMillis: 3_600_000, Revision: 5_000_000_000_000, Epoch: 7_000_000},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			done, err := Restore(context.Background(), bytes.NewReader(raw), Restoration{
				Store: store.Options{Dir: dir, MemTableBytes: store.MinMemTableBytes}, Env: n.env, Incarnation: 1, BegunMillis: n.now, Home: home,
			})
			must(t, err)
			part := partition.New(partition.Config{
				Group: "bank", Env: n.env, Store: store.Options{Dir: dir, MemTableBytes: store.MinMemTableBytes},
				Everyone: true, Applied: func([]engine.Applied) {}, Fatal: func(err error) { t.Error(err) },
			})
			_, err = part.Open(nil)
			must(t, err)
			defer part.Close()
			pos, was := part.Position(), n.part.Position().Revision
			if want := max(was+1_000_000, home.Revision); pos.Revision != want || done.Revision != want {
				t.Errorf("it continues after revision %d, and reports %d; want %d", pos.Revision, done.Revision, want)
			}
			if pos.Settings != 12 || pos.KeyRetentionMillis != 3_600_000 {
				t.Errorf("its settings are %d of version %d", pos.KeyRetentionMillis, pos.Settings)
			}
			if home.Access == nil && pos.Access != 0 || home.Access != nil && (pos.Access != 12 || pos.AccessPrint != engine.AccessPrint(home.Access)) {
				t.Errorf("who may do what is of version %d, print %x", pos.Access, pos.AccessPrint)
			}
			if j := part.Judged(); j != (engine.Judged{}) {
				t.Errorf("it has verdicts of other replicas: %+v", j)
			}
			tasks := part.Tasks()
			if len(tasks.List) != 0 || tasks.Epoch < max(1_000_001, home.Epoch) {
				t.Errorf("tasks %+v, epoch %d", tasks.List, tasks.Epoch)
			}
			// Earlier outcomes are still found, however many revisions were skipped.
			v, err := part.View()
			must(t, err)
			defer v.Close()
			if o, known, err := v.Outcome(first.ID); err != nil || !known || !o.Committed {
				t.Errorf("the outcome of what was done before: %+v %t %v", o, known, err)
			}
		})
	}
}

// A cluster stays in an earlier format so that an older program can still be used. That
// could not open a state in a later format, and would stop with all its groups.
func TestALaterFormatIsNotRestored(t *testing.T) {
	for _, whole := range []bool{true, false} { // the state has the format, or an entry sets it
		n := newNode(t)
		n.schema(bank)
		n.batch(n.open("alice", 100))
		if !whole {
			n.record(true)
		}
		n.apply(entry.Encode(&entry.Format{TimeMillis: n.now, Version: 2}))
		if whole {
			n.record(true)
		}
		raw := n.done()
		for format, refused := range map[uint32]bool{0: false, 1: true, 2: false} {
			_, err := Restore(context.Background(), bytes.NewReader(raw), Restoration{
				Store: store.Options{Dir: t.TempDir(), MemTableBytes: store.MinMemTableBytes}, Env: n.env, Incarnation: 1, BegunMillis: n.now, Format: format,
			})
			if errors.Is(err, ErrLaterFormat) != refused || !refused && err != nil {
				t.Errorf("into a cluster of format %d, the format in the state: %t: %v", format, whole, err)
			}
		}
	}
}

// A verdict that decides between replicas counts from its revision on, although it is later in the log.
func TestRejectedDataIsNotRestored(t *testing.T) {
	for name, c := range map[string]struct {
		verdict           entry.Verdict
		otherData, refuse bool
	}{
		"a choice":               {entry.Verdict{Chosen: true}, true, true},
		"a majority":             {entry.Verdict{Differed: []uint64{3}}, true, true},
		"the log's data wins":    {entry.Verdict{Chosen: true}, false, false},
		"the log has a majority": {entry.Verdict{Differed: []uint64{3}}, false, false},
		"nothing was decided":    {entry.Verdict{}, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.record(false)
			n.schema(bank)
			n.batch(n.open("alice", 100))
			n.batch(n.open("bob", 100))
			n.now += 1000
			if !c.verdict.Chosen { // this changes the content, but not the revision
				n.apply(entry.Encode(&entry.Settings{Version: 7, KeyRetentionMillis: 3_600_000, TimeMillis: n.now}))
			}
			n.apply(entry.Encode(&entry.Checkpoint{ID: 1, TimeMillis: n.now, Contents: entry.ContentsScrubbed}))
			d, err := n.part.Digests(t.Context(), 1)
			must(t, err)
			checked := n.now
			n.now += 1000
			n.batch(n.open("carol", 100)) // while the scrub runs
			for id := range uint64(checkpointsKept) {
				n.apply(entry.Encode(&entry.Checkpoint{ID: 2 + id, TimeMillis: n.now}))
			}
			v := c.verdict
			v.TimeMillis, v.Checkpoint, v.Agreed = n.now, 1, []uint64{1, 2}
			v.Revision, v.Running, v.HasContent, v.Content = d.Revision, d.Running, true, d.Content
			if c.otherData {
				v.Content[0]++
			}
			n.index++
			must(t, n.recorder.Entry(n.index, entry.Encode(&v))) // the replica would stop at it
			n.batch(n.open("dave", 100))
			raw := n.done()
			for _, at := range []Restoration{{Revision: d.Revision - 1}, {Revision: d.Revision}, {Revision: d.Revision + 1}, {Revision: d.Revision + 2}, {TimeMillis: checked}} {
				at.Store, at.Env = store.Options{Dir: t.TempDir(), MemTableBytes: store.MinMemTableBytes}, n.env
				_, err := Restore(t.Context(), bytes.NewReader(raw), at)
				before := at.Revision == d.Revision-1 || at.Revision == d.Revision && !v.Chosen // the checkpoint
				executed := at.Revision == d.Revision+2                                         // any verdict up to the point counts
				if refuse := c.refuse && !before || c.otherData && executed; errors.Is(err, ErrDiffers) != refuse || !refuse && err != nil {
					t.Errorf("at revision %d or time %d, after a verdict on revision %d: %v", at.Revision, at.TimeMillis, d.Revision, err)
				}
			}
		})
	}
}

// The losing replica may have made a backup between the checkpoint of a choice and its verdict.
func TestAChoiceRejectsARecordingThatBeginsAfterItsCheckpoint(t *testing.T) {
	n := newNode(t)
	n.schema(bank)
	n.batch(n.open("alice", 100))
	n.record(true)
	at := n.part.Position()
	v := entry.Verdict{TimeMillis: n.now, Checkpoint: 1, Agreed: []uint64{2}, Chosen: true, Revision: at.Revision, Running: at.Digest, HasContent: true}
	n.index++
	must(t, n.recorder.Entry(n.index, entry.Encode(&v)))
	n.batch(n.open("bob", 100))
	_, err := Restore(t.Context(), bytes.NewReader(n.done()), Restoration{Store: store.Options{Dir: t.TempDir(), MemTableBytes: store.MinMemTableBytes}, Env: n.env})
	if !errors.Is(err, ErrDiffers) {
		t.Error(err)
	}
}
