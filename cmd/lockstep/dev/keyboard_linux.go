package dev

import (
	"os"

	"golang.org/x/sys/unix"
)

func discardTyped(in *os.File) error {
	return unix.IoctlSetInt(int(in.Fd()), unix.TCFLSH, unix.TCIFLUSH)
}
