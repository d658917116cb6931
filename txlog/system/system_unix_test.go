//go:build unix

package system

import (
	"errors"
	"path/filepath"
	"syscall"
	"testing"
)

func TestAChildThatIsBeingStartedKeepsNoLock(t *testing.T) {
	name := filepath.Join(t.TempDir(), "lock")
	held, err := Lock(name, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	ofChild, err := syscall.Dup(int(held.Fd())) // as between fork and exec
	if err = errors.Join(err, Unlock(held)); err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(ofChild)
	if held, err = Lock(name, 0o600); err != nil {
		t.Fatal(err)
	}
	held.Close()
}
