//go:build !linux

package txlog

import "github.com/lni/vfs"

func syncData(f vfs.File) error { return f.Sync() }
