package reconcile

import (
	"fmt"
	"io"
	"testing"

	"lockstep/engine/store"
	"lockstep/txlog"
)

func TestOnlyDamageGivesUpALogWithLostTransactions(t *testing.T) {
	for cause, want := range map[error]bool{
		store.ErrCorrupt:    true,
		txlog.ErrCompacted:  true,
		txlog.ErrDamaged:    true,
		store.ErrDiskFull:   false,
		store.ErrClosed:     false, // after a flush in the background found the disk full
		store.ErrFormat:     false, // another version may read it
		io.ErrUnexpectedEOF: false,
	} {
		if got := isUnreadable(fmt.Errorf("apply: %w", cause)); got != want {
			t.Errorf("%v: unreadable is %v, want %v", cause, got, want)
		}
	}
}
