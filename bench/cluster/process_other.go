//go:build !linux

package cluster

import "errors"

// LimitMemory needs Linux.
func LimitMemory(int) (func() error, error) {
	return nil, errors.New("limiting a process's memory needs Linux")
}
