package system

import (
	"crypto/rand"
	"io"
	"os"
)

// writeNoise fills a part of a file. Zeros would take no space on a file system that compresses.
func writeNoise(f *os.File, from, to int64) error {
	if _, err := io.CopyN(io.NewOffsetWriter(f, from), rand.Reader, to-from); err != nil {
		return err
	}
	return f.Sync()
}
