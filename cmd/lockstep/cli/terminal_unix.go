//go:build unix

package cli

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// PrepareConsole has nothing to do: terminals understand escape sequences.
func PrepareConsole() {}

// inForeground reports whether this process may read from a terminal without being stopped.
func inForeground(in *os.File) bool {
	foreground, err := unix.IoctlGetInt(int(in.Fd()), unix.TIOCGPGRP)
	return err == nil && foreground == syscall.Getpgrp()
}
