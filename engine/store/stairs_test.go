package store

import (
	"fmt"
	"log/slog"
	"testing"

	"lockstep/txlog/testkit/wait"
)

// Concurrent clients insert nearly ascending keys. Each table then overlaps only the one before, and
// gets a new sublevel. Pebble sees no need to compact them, so a commit must not wait for that.
func TestCommitsDoNotWaitForACompactionThatNeverComes(t *testing.T) {
	s, err := Open(Options{Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler), MemTableBytes: MinMemTableBytes})
	check(t, err)
	defer s.Close()
	done := make(chan error, 1)
	go func() {
		var err error
		for i := 0; i < 2*l0StopSublevels && err == nil; i++ {
			b := s.NewBatch()
			for _, key := range []int{2 * i, 2*i + 3} {
				b.Set(fmt.Appendf(nil, "k%04d", key), make([]byte, MinMemTableBytes/3))
			}
			err = b.Commit()
			b.Close()
		}
		done <- err
	}()
	check(t, wait.For(t, "the commits end", done))
}
