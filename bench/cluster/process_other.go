//go:build !linux

package cluster

import (
	"errors"
	"syscall"
)

// nodeAttributes leaves nodes in bench's process group, so that Ctrl-C reaches them even if bench
// is killed before it can stop them.
func nodeAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{} }

// LimitMemory needs Linux.
func LimitMemory(int) (func() error, error) {
	return nil, errors.New("limiting a process's memory needs Linux")
}
