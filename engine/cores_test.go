package engine_test

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/store"
)

// spoiledStore fails to read one row.
type spoiledStore struct {
	testStore
	key  []byte // part of the row's key
	read func() error
}

func (s spoiledStore) Get(key, dst []byte) ([]byte, bool, error) {
	if bytes.Contains(key, s.key) {
		return nil, false, s.read()
	}
	return s.testStore.Get(key, dst)
}

// failingBatch can't be committed.
type failingBatch struct {
	keyspace.Batch
	err error
}

func (b failingBatch) Commit() error { return b.err }

type failingStore struct {
	testStore
	err error
}

func (s failingStore) NewBatch() keyspace.Batch { return failingBatch{s.testStore.NewBatch(), s.err} }

// coresCopy is a replica on four cores, with a table of counters.
type coresCopy struct {
	*engine.Machine
	t       *testing.T
	counter uint64
	last    []byte // last entry
}

func openCores(t *testing.T, wrap func(testStore) keyspace.Store) *coresCopy {
	env := orFail(lang.NewEnv())
	st, err := store.Open(store.Options{Dir: "copy", FS: vfs.NewMem()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = st.Close() })
	m, err := engine.Open(wrap(testStore{st}), engine.Options{Env: env, Cores: engine.Cores{Many: 4}})
	if err != nil {
		t.Fatal(err)
	}
	doc, problems := schema.Parse([]byte(`{"tables": {"t": {"columns": {"id": {"type": "string"}, "n": {"type": "int"}}, "key": ["id"]}}}`))
	if problems != nil {
		t.Fatal(problems)
	}
	c := &coresCopy{Machine: m, t: t, last: entry.Encode(&entry.Schema{Document: doc.Canonical(), TimeMillis: 1})}
	if err := c.again(); err != nil {
		t.Fatal(err)
	}
	return c
}

// again applies the last entry once more.
func (c *coresCopy) again() error {
	return c.Apply(entry.Raw{Index: c.Position().Index + 1, Cmd: c.last})
}

// count applies an entry with a transaction for each row.
func (c *coresCopy) count(ids ...string) error {
	b := entry.Batch{TimeMillis: 2, SchemaVersion: c.Compiled().Version}
	for _, id := range ids {
		typed, refusal := program.ParseTransaction(fmt.Appendf(nil, `{"steps": [{"upsert": {"table": "t", "key": ["params.id"], "set": {"n": "row == null ? 1 : row.n + 1"}}}], "params": {"id": %q}}`, id), c.Compiled())
		if refusal != nil {
			c.t.Fatal(refusal)
		}
		c.counter++
		b.Items = append(b.Items, entry.Item{ID: entry.ID{Session: session, Counter: c.counter}, Proc: -1, Params: typed.Params, Source: typed.Source})
	}
	c.last = entry.AppendBatch(nil, &b)
	return c.again()
}

func numbered(n int) (ids []string) {
	for i := range n {
		ids = append(ids, fmt.Sprintf("row%d", i))
	}
	return ids
}

// Transactions without conflicts are executed once, speculatively. If all of them change
// one row, only the guess of the first one is right, and the others are executed again in
// order.
func TestItemsApartAreExecutedOnce(t *testing.T) {
	m := openCores(t, func(s testStore) keyspace.Store { return s })
	if err := m.count(numbered(100)...); err != nil {
		t.Fatal(err)
	}
	if tried, taken := m.Speculated(); tried != 100 || taken != 100 {
		t.Errorf("of 100 transactions without conflicts, %d were speculated and %d of the guesses adopted", tried, taken)
	}
	same := make([]string, 100)
	for i := range same {
		same[i] = "row7"
	}
	if err := m.count(same...); err != nil {
		t.Fatal(err)
	}
	if tried, taken := m.Speculated(); tried != 200 || taken != 101 {
		t.Errorf("of 100 transactions on one row, %d were speculated and %d of the guesses adopted", tried-100, taken-100)
	}
}

// An I/O error is never an outcome, and a panic stops the replica, not the process. That
// is the same on every core.
func TestWhatGoesWrongOnAnotherCoreIsTold(t *testing.T) {
	broken := errors.New("the disk is broken")
	for name, c := range map[string]struct {
		read func() error
		want error
	}{
		"error": {func() error { return broken }, broken},
		"panic": {func() error { panic("a defect") }, engine.ErrInternal},
	} {
		t.Run(name, func(t *testing.T) {
			m := openCores(t, func(s testStore) keyspace.Store { return spoiledStore{s, []byte("row77"), c.read} })
			if err := m.count(numbered(77)...); err != nil {
				t.Fatal(err)
			}
			if err := m.count(numbered(100)...); !errors.Is(err, c.want) {
				t.Errorf("the entry that reads the row: %v, want %v", err, c.want)
			}
			if tried, _ := m.Speculated(); tried < 77+77 {
				t.Errorf("%d transactions were speculated", tried)
			}
		})
	}
}

// If a commit in the background fails, the next read of its data returns the error, and
// so does the next commit.
func TestCommitBehindThatFailsIsTold(t *testing.T) {
	broken := errors.New("the disk is broken")
	for name, next := range map[string]func(*coresCopy) error{
		"by a commit":    func(c *coresCopy) error { _, err := c.Commit(); return err },
		"by one behind":  func(c *coresCopy) error { _, err := c.CommitAsync(); return err },
		"by an id known": (*coresCopy).again,
	} {
		t.Run(name, func(t *testing.T) {
			c := openCores(t, func(s testStore) keyspace.Store { return failingStore{s, broken} })
			if err := c.count(numbered(20)...); err != nil {
				t.Fatal(err)
			}
			if behind, err := c.CommitAsync(); !behind || err != nil {
				t.Fatal(behind, err)
			}
			if err := next(c); !errors.Is(err, broken) {
				t.Errorf("%v, want %v", err, broken)
			}
		})
	}
}
