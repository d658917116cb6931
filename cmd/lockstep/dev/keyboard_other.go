//go:build unix && !linux

package dev

import (
	"os"

	"golang.org/x/sys/unix"
)

func discardTyped(in *os.File) error {
	return unix.IoctlSetPointerInt(int(in.Fd()), unix.TIOCFLUSH, unix.TCIFLUSH)
}
