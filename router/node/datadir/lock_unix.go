//go:build unix

package datadir

import (
	"os"
	"syscall"
)

// tryLock locks a file until this process ends, or fails at once.
func tryLock(f *os.File) error {
	return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
}
