package store

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// appendTables flushes tables of one key each, until the store begins to sink them.
func appendTables(t *testing.T, tableBytes int) *Store {
	s, err := Open(Options{Dir: "copy", FS: vfs.NewMem(), MemTableBytes: 4 << 20, AppendOnly: [][]byte{{'a'}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	value := make([]byte, tableBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value)
	for i := range byte(sinkFlushes) {
		b := s.NewBatch()
		b.Set([]byte{'a', i}, value)
		if err := errors.Join(b.Commit(), b.Close(), s.Flush()); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func TestSinkMovesLargeTablesAndMergesSmallOnes(t *testing.T) {
	for _, merged := range []int{1, 5} {
		s := appendTables(t, sinkBytes/merged)
		c := s.cur.Load()
		<-c.write.sinking
		m, left := s.Metrics(), c.db.Metrics().Levels[0].TablesCount
		if s.Err() != nil || left > 1 || m.Tables != int64(1+(sinkFlushes-1)/merged) || (m.CompactedBytes == 0) != (merged == 1) {
			t.Errorf("tables of 1/%d of the size: %d are left in level 0: %+v, %v", merged, left, m, s.Err())
		}
	}
}

func TestSinkEndsAtClose(t *testing.T) {
	s := appendTables(t, sinkBytes/2)
	if err := errors.Join(s.Close(), s.Err()); err != nil {
		t.Fatal(err)
	}
	<-s.cur.Load().write.sinking
}
