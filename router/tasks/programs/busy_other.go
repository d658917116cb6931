//go:build !linux

package programs

import "os"

func closeExecutable(_ *os.Root, _ string, f *os.File) error { return f.Close() }
