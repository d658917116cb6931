package engine

import (
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/store"
)

// gatedStore lets each commit wait until its gate is closed, if there is one.
type gatedStore struct {
	machineStore
	gate chan struct{}
}

type gatedBatch struct {
	keyspace.Batch
	of *gatedStore
}

func (s *gatedStore) NewBatch() keyspace.Batch { return gatedBatch{s.machineStore.NewBatch(), s} }

func (b gatedBatch) Commit() error {
	if b.of.gate != nil {
		<-b.of.gate
	}
	return b.Batch.Commit()
}

// The feed reads old rows from the store without waiting. A converted row would get there sooner on some copies.
func TestOnlyABackfillOverlapsTheCommitOfABackfill(t *testing.T) {
	env := newEnv(t)
	before, _ := schema.Parse([]byte(shelfBefore))
	after, _ := schema.Parse([]byte(shelfAfter))
	synctest.Test(t, func(t *testing.T) {
		must := func(err error) {
			if t.Helper(); err != nil {
				t.Error(err)
			}
		}
		st, err := store.Open(store.Options{Dir: "copy", FS: vfs.NewMem()})
		must(err)
		defer st.Close()
		gated := &gatedStore{machineStore: machineStore{st}}
		m, err := Open(gated, Options{Local: 1, Env: env})
		must(err)
		apply := func(cmd []byte) { must(m.Apply(entry.Raw{Index: m.index + 1, Cmd: cmd})) }
		commit := func(cmd []byte) {
			apply(cmd)
			_, err := m.Commit()
			must(err)
		}
		write := func(counter uint64, id string) []byte {
			typed, _ := program.ParseTransaction([]byte(`{"steps": [{"upsert": {"table": "shelf", "row": {"id": `+id+`}}}]}`), m.Compiled())
			item := entry.Item{ID: entry.ID{Session: 5, Counter: counter}, Proc: -1, Source: typed.Source, Params: typed.Params}
			return entry.AppendBatch(nil, &entry.Batch{SchemaVersion: m.Compiled().Version, Items: []entry.Item{item}})
		}
		step := func() []byte {
			return entry.Encode(&entry.Backfill{Change: m.Change().ID, Step: m.Change().Step, Rows: 1})
		}
		commit(entry.Encode(&entry.Schema{Document: before.Canonical()}))
		commit(write(1, "1"))
		commit(write(2, "2"))
		commit(entry.Encode(&entry.Schema{Document: after.Canonical()}))

		gated.gate = make(chan struct{})
		apply(step())
		if behind, err := m.CommitAsync(); !behind || err != nil || !m.ReadyToBackfill() {
			t.Errorf("the commit doesn't go on behind: %v", err)
		}
		apply(step()) // if it waits, the bubble reports a deadlock

		applied := make(chan struct{})
		go func() {
			defer close(applied)
			apply(write(3, "1"))
		}()
		synctest.Wait()
		select {
		case <-applied:
			t.Error("a transaction has run beside the commit")
		default:
		}
		close(gated.gate)
		<-applied
		must(m.Wait())
	})
}
