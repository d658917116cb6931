package overlay

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"lockstep/engine/keyspace"
	"lockstep/engine/store"
)

// lateStore commits a batch as late as it may: before a scan, but not before a look-up.
type lateStore struct {
	*testing.T
	db      *store.Store
	running *store.Batch
	lookups int
	seeks   int
	isFrank bool // it admits a running commit
}

func (s *lateStore) IsCommitting() bool { return s.isFrank && s.running != nil }

func (s *lateStore) Get(key, dst []byte) ([]byte, bool, error) {
	s.lookups++
	return s.db.Get(key, dst)
}

func (s *lateStore) NewIter(low, high []byte) keyspace.Iterator {
	s.finish()
	s.seeks++
	return s.db.NewIter(low, high)
}

func (s *lateStore) finish() {
	if s.running == nil {
		return
	}
	if err := s.running.Commit(); err != nil {
		s.Fatal(err)
	}
	s.running = nil
}

// earlyRows reads without the running commit.
type earlyRows struct{ *lateStore }

func (s earlyRows) NewIter(low, high []byte) keyspace.Iterator { return s.db.NewIter(low, high) }

type tailTrial struct {
	*lateStore
	Overlay
	want map[string][]byte
}

func newTailTrial(t *testing.T, limit int) *tailTrial {
	cache := store.NewCache(1 << 20)
	db, err := store.Open(store.Options{Dir: "db", FS: vfs.NewMem(), MemTableBytes: 1 << 20, Cache: cache})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := db.Close(); err != nil {
			t.Error(err)
		}
		cache.Close()
	})
	x := &tailTrial{lateStore: &lateStore{T: t, db: db}, want: map[string][]byte{}}
	x.Init(x.lateStore, earlyRows{x.lateStore}, func() int { return limit })
	return x
}

func orderKey(customer, order int) []byte {
	return fmt.Appendf(keyspace.Prefix(keyspace.Rows, uint32(1+customer%2)), "%06d/%06d", customer, order)
}

func (x *tailTrial) read(key []byte) {
	row, cached := x.Peek(key)
	if !cached {
		var err error
		if row, _, err = x.readStored(key); err != nil {
			x.Fatal(err)
		}
	}
	if want := x.want[string(key)]; !bytes.Equal(row, want) {
		x.Fatalf("%q has %q, but should have %q", key, row, want)
	}
}

func (x *tailTrial) write(key, row []byte) {
	x.read(key)
	x.update(x.locate(key), key, row)
	x.want[string(key)] = row
}

// commit ends the running commit, empties the cache, and begins the next one.
func (x *tailTrial) commit() {
	x.finish()
	x.shrink(0)
	x.running = x.db.NewBatch()
	x.Flush(x.running)
	x.Settle()
}

func TestTailsNeverHideARow(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 83))
			x := newTailTrial(t, cacheToTailsRatio*(100+rng.IntN(3000)))
			last := make([]int, 1+rng.IntN(8))
			for range 5000 {
				customer := rng.IntN(len(last))
				near := orderKey(customer, max(0, last[customer]+3-rng.IntN(12)))
				switch n := rng.IntN(100); {
				case n < 25:
					last[customer] += 1 + rng.IntN(3)
					x.write(orderKey(customer, last[customer]), []byte("new"))
				case n < 30:
					x.write(near, []byte("late"))
				case n < 50:
					x.write(near, nil)
				case n < 51: // the row that ends a tail goes, so that the next tail overlaps it
					for ; last[customer] >= 0; last[customer]-- {
						x.write(orderKey(customer, last[customer]), nil)
					}
					last[customer] = 0
				case n < 60:
					x.commit()
				default:
					x.read(near)
				}
			}
			x.finish()
			if x.seeks == 0 {
				t.Error("no tail was found")
			}
		})
	}
}

func TestAppendedRowsNeedFewLookups(t *testing.T) {
	const inserts, customers = 20_000, 20
	x := newTailTrial(t, 64<<20)
	for i := range inserts {
		if x.write(orderKey(i%customers, i), []byte("row")); i%100 == 0 {
			x.commit()
		}
	}
	x.finish()
	if x.lookups+x.seeks > inserts/20 {
		t.Errorf("%d inserts need %d look-ups and %d searches", inserts, x.lookups, x.seeks)
	}
}

func TestRandomKeysRarelySearchForATail(t *testing.T) {
	const inserts = 20_000
	rng, x := rand.New(rand.NewPCG(1, 2)), newTailTrial(t, 64<<20)
	for i := range inserts {
		if x.write(orderKey(rng.IntN(1e6), 0), []byte("row")); i%100 == 0 {
			x.commit()
		}
	}
	x.finish()
	if x.seeks > inserts/20 {
		t.Errorf("%d inserts search for %d tails", inserts, x.seeks)
	}
}

func TestNoSearchWaitsForACommitOrPassesManyDeletedKeys(t *testing.T) {
	const rows = 1000
	x := newTailTrial(t, 64<<20)
	x.isFrank = true
	x.commit()
	for i := range rows {
		x.write(orderKey(0, i), []byte("row"))
	}
	if x.seeks > 0 {
		t.Fatal("a search has waited for the commit")
	}
	x.commit()
	for i := range 10 * rows {
		x.update(x.locate(orderKey(0, i)), orderKey(0, i), nil)
	}
	clear(x.want)
	x.commit()
	x.finish()
	x.shrink(0)
	for i := range rows {
		x.write(orderKey(0, i), []byte("again"))
	}
	if x.seeks > 0 {
		t.Error("a search has passed the deleted keys")
	}
}
