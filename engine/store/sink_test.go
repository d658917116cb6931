package store

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// appendTables flushes tables of one key each, until the store begins to sink them. Their sizes take turns.
func appendTables(t *testing.T, tableBytes ...int) *Store {
	s, err := Open(Options{Dir: "copy", FS: vfs.NewMem(), MemTableBytes: 4 << 20, AppendOnly: [][]byte{{'a'}}})
	check(t, err)
	t.Cleanup(func() { _ = s.Close() })
	value := make([]byte, sinkBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value)
	for i := range byte(sinkFlushes) {
		b := s.NewBatch()
		b.Set([]byte{'a', i}, value[:tableBytes[int(i)%len(tableBytes)]])
		check(t, errors.Join(b.Commit(), b.Close(), s.Flush()))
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
	check(t, errors.Join(s.Close(), s.Err()))
	<-s.cur.Load().write.sinking
}

func TestSinkRewritesNoLargeTableWithASmallOne(t *testing.T) {
	s := appendTables(t, 100, sinkBytes)
	<-s.cur.Load().write.sinking
	if m := s.Metrics(); m.Compactions == 0 || m.CompactedBytes > 0 {
		t.Errorf("%+v", m)
	}
}

// rewriteRows commits the same thousand rows again.
func rewriteRows(t *testing.T, s *Store) {
	b := s.NewBatch()
	for i := range 1000 {
		b.Set([]byte{'r', byte(i >> 8), byte(i)}, make([]byte, 20))
	}
	check(t, errors.Join(b.Commit(), b.Close()))
}

func TestAFullWriteBufferIsFlushedOnce(t *testing.T) {
	s, err := Open(Options{Dir: "copy", FS: vfs.NewMem(), MemTableBytes: 2 * MinMemTableBytes})
	check(t, err)
	defer s.Close()
	c := s.cur.Load()
	for i := range 50 {
		rewriteRows(t, s)
		check(t, c.wait(c.write.flushing))
		// Pebble's first memtables are smaller.
		if m := c.db.Metrics(); i > 20 && m.MemTable.Count > 1 {
			t.Fatalf("Pebble began a memtable itself at commit %d", i)
		}
	}
}
