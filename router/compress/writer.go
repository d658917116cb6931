package compress

import (
	"bytes"
	"io"
	"slices"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

const (
	// writeWindow is how far back zstd looks for repetitions. JSON repeats itself within much less.
	writeWindow = 64 << 10
	// pieceBytes is how much is compressed before the result is passed on. It bounds the buffer.
	pieceBytes = 64 << 10
)

// Coders makes readers and writers for Gzip and Zstd. Its zero value is ready, and it is safe for
// concurrent use.
type Coders struct {
	readers, writers [encodings]sync.Pool
}

// encoder is what the writers of both libraries offer.
type encoder interface {
	io.WriteCloser
	Flush() error
	Reset(io.Writer)
}

// Writer compresses a stream. It holds nothing back: the receiver can decode all that was written.
type Writer struct {
	pool    *sync.Pool
	encoder encoder
	pending bytes.Buffer // joins an encoder's small writes, each of which would be a packet
	to      io.Writer
}

// NewWriter returns a compressing writer. The caller must release it.
func (c *Coders) NewWriter(e Encoding, to io.Writer) *Writer {
	w, ok := c.writers[e].Get().(*Writer)
	if !ok {
		w = &Writer{pool: &c.writers[e], encoder: newEncoder(e)}
	}
	w.to = to
	w.pending.Reset()
	w.encoder.Reset(&w.pending)
	return w
}

func newEncoder(e Encoding) encoder {
	if e == Gzip {
		w, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // only an invalid level fails
		return w
	}
	w, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(writeWindow), // likewise
		zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true), zstd.WithZeroFrames(true))
	return w
}

// Write compresses p and sends it.
func (w *Writer) Write(p []byte) (n int, err error) {
	for piece := range slices.Chunk(p, pieceBytes) {
		if _, err := w.encoder.Write(piece); err != nil {
			return n, err
		}
		if err := w.send(w.encoder.Flush); err != nil {
			return n, err
		}
		n += len(piece)
	}
	return n, nil
}

// Finish marks the stream as complete. Without it, the receiver sees that the stream broke off.
func (w *Writer) Finish() error { return w.send(w.encoder.Close) }

// send passes on what the encoder has after flush.
func (w *Writer) send(flush func() error) error {
	if err := flush(); err != nil {
		return err
	}
	_, err := w.pending.WriteTo(w.to)
	return err
}

// Release ends the use of the writer.
func (w *Writer) Release() {
	w.to = nil
	w.pool.Put(w)
}

// Append appends the compressed form of plain to dst.
func (c *Coders) Append(dst []byte, e Encoding, plain []byte) ([]byte, error) {
	out := bytes.NewBuffer(dst)
	w := c.NewWriter(e, out)
	defer w.Release()
	if _, err := w.Write(plain); err != nil {
		return dst, err
	}
	err := w.Finish()
	return out.Bytes(), err
}
