package store

import (
	"encoding/binary"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"lockstep/txlog/testkit/wait"
)

// The flushes don't overlap, so Pebble itself would never compact them.
func TestManyDeletionsArePurged(t *testing.T) {
	s, err := Open(Options{Dir: "copy", FS: vfs.NewMem(), MemTableBytes: 8 << 20})
	check(t, err)
	defer s.Close()
	flush := func(change func(*Batch)) {
		b := s.NewBatch()
		change(b)
		check(t, errors.Join(b.Commit(), b.Close(), s.Flush()))
	}
	const each = purgeDeletions / 2
	key := func(n int) []byte { return binary.BigEndian.AppendUint64([]byte("queue"), uint64(n)) }
	for _, deleting := range []bool{false, true} {
		for from := 0; from < purgeDeletions; from += each {
			flush(func(b *Batch) {
				for n := from; n < from+each; n++ {
					if deleting {
						b.Delete(key(n))
					} else {
						b.Set(key(n), nil)
					}
				}
			})
		}
	}
	others := 0
	wait.Until(t, "the deleted keys to be gone", func() (int, bool) {
		others++
		flush(func(b *Batch) { b.Set(binary.BigEndian.AppendUint64([]byte("other"), uint64(others)), nil) })
		it := s.NewIter([]byte("queue"), []byte("r"))
		defer it.Close()
		return it.Skipped(), !it.First() && it.Skipped() == 0
	})
	if others > 100 {
		t.Errorf("the deleted keys stayed for %d flushes", others)
	}
}
