package store

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"lockstep/txlog/testkit/wait"
)

// A large table that nobody changes lies between two small ones that change all the time.
func TestCompactionsLeaveUnchangedDataAlone(t *testing.T) {
	const coldBytes, valueBytes = 64 << 20, 4 << 10
	open := func() *Store {
		s, err := Open(Options{Dir: "copy", FS: vfs.NewMem(), MemTableBytes: MinMemTableBytes * 4})
		check(t, err)
		t.Cleanup(func() { check(t, s.Close()) })
		return s
	}
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, valueBytes)
	write := func(s *Store, keys ...string) {
		b := s.NewBatch()
		defer b.Close()
		for _, key := range keys {
			_, _ = random.Read(value)
			b.Set([]byte(key), value)
		}
		check(t, b.Commit())
	}
	compacted := func(s *Store) uint64 {
		wait.Until(t, "compactions end", func() (int64, bool) {
			running := s.cur.Load().db.Metrics().Compact.NumInProgress
			return running, running == 0
		})
		return s.Metrics().CompactedBytes
	}

	// churn returns how much is rewritten after enough flushes for one compaction.
	churn := func(s *Store) uint64 {
		before := compacted(s)
		for range l0Sublevels {
			write(s, "a", "z")
			check(t, s.Flush())
		}
		return compacted(s) - before
	}

	loaded, recovered := open(), open()
	for i := range coldBytes / valueBytes {
		write(loaded, fmt.Sprintf("m%06d", i))
	}
	churn(loaded) // takes the unchanged data out of level 0
	var stream bytes.Buffer
	snap := loaded.Snapshot()
	check(t, loaded.SaveTo(snap, &stream, nil))
	check(t, snap.Close())
	check(t, recovered.RecoverFrom(&stream, nil))

	for name, s := range map[string]*Store{"loaded": loaded, "recovered": recovered} {
		if rewritten := churn(s); rewritten == 0 || rewritten > coldBytes/3 {
			t.Errorf("the %s store has rewritten %d KiB", name, rewritten>>10)
		}
	}
}
