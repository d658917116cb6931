package txlog

import (
	"errors"
	"os"
	"path/filepath"

	"lockstep/txlog/system"
)

// lockDir locks the directory for this host. The library locks it too, but its lock doesn't stop a
// second host in the same process, and it fails late, on files in use.
func lockDir(dir string) (release func(), err error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	f, err := system.Lock(filepath.Join(dir, "IN-USE"), 0o644)
	if errors.Is(err, system.ErrLocked) {
		return nil, ErrInUse
	}
	if err != nil {
		return nil, err
	}
	return func() { _ = system.Unlock(f) }, nil
}
