package exporter

import (
	"compress/gzip"
	"io"

	"github.com/klauspost/compress/zstd"
)

// Compress compresses if extension is .gz or .zst. Closing the result doesn't close w.
func Compress(w io.Writer, extension string) (io.WriteCloser, error) {
	switch extension {
	case ".gz":
		return gzip.NewWriter(w), nil
	case ".zst":
		return zstd.NewWriter(w, zstd.WithEncoderConcurrency(1), zstd.WithZeroFrames(true))
	}
	return uncompressed{w}, nil
}

type uncompressed struct{ io.Writer }

func (uncompressed) Close() error { return nil }
