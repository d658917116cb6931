//go:build !linux

package system

import "os"

// Allocate extends a file from one size to another, and takes the disk space for that at once.
func Allocate(f *os.File, from, to int64) error { return writeNoise(f, from, to) }
