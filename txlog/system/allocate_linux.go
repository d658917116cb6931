package system

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// Allocate extends a file from one size to another, and takes the disk space for that at once.
func Allocate(f *os.File, from, to int64) error {
	err := unix.Fallocate(int(f.Fd()), 0, from, to-from)
	if errors.Is(err, errors.ErrUnsupported) {
		return writeNoise(f, from, to)
	}
	return os.NewSyscallError("fallocate", err)
}
