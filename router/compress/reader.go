package compress

import (
	"bufio"
	"errors"
	"io"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// maxWindow limits a zstd decoder's memory. RFC 9659 sets this size for HTTP.
const maxWindow = 8 << 20

// CorruptError means that the input is not what its encoding says.
type CorruptError struct {
	encoding Encoding
	reason   string
}

func (e *CorruptError) Error() string { return "the " + e.encoding.String() + " data " + e.reason }

// Reader decompresses a stream. It returns io.EOF only after the last checksum was right. Other
// errors are those of the source, or a *CorruptError.
type Reader struct {
	pool     *sync.Pool
	encoding Encoding
	source   source
	in       *bufio.Reader // of source
	gzip     gzip.Reader
	zstd     *zstd.Decoder
	begun    bool // the input isn't empty
	inMember bool // a gzip member is being read
	err      error
}

// source notes how its input ended, because decoders don't keep that apart from their own errors.
type source struct {
	from io.Reader
	err  error
}

func (s *source) Read(p []byte) (n int, err error) {
	if s.err != nil {
		return 0, s.err
	}
	n, s.err = s.from.Read(p)
	return n, s.err
}

// NewReader returns a decompressing reader. It reads nothing yet. The caller must release it.
func (c *Coders) NewReader(e Encoding, from io.Reader) *Reader {
	r, ok := c.readers[e].Get().(*Reader)
	if !ok {
		r = &Reader{pool: &c.readers[e], encoding: e, in: bufio.NewReader(nil)}
		if e == Zstd {
			// Only invalid options fail.
			r.zstd, _ = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(maxWindow))
		}
	}
	r.source, r.begun, r.inMember, r.err = source{from: from}, false, false, nil
	r.in.Reset(&r.source)
	return r
}

// Read returns plain data as soon as the sender has flushed it.
func (r *Reader) Read(p []byte) (n int, err error) {
	for n == 0 && len(p) > 0 && r.err == nil {
		switch {
		case !r.begun:
			err = r.begin()
		case r.encoding == Gzip:
			n, err = r.readGzip(p)
		default:
			n, err = r.zstd.Read(p)
		}
		r.err = r.explain(err)
	}
	return n, r.err
}

// begin refuses an empty input, which the decoders would take for a complete one.
func (r *Reader) begin() error {
	r.begun = true
	if _, err := r.in.Peek(1); err != nil {
		return io.ErrUnexpectedEOF
	}
	if r.encoding == Zstd {
		return r.zstd.Reset(r.in)
	}
	return nil
}

// readGzip reads member by member. The library would hold a member's end back until the next begins.
func (r *Reader) readGzip(p []byte) (int, error) {
	if !r.inMember {
		if _, err := r.in.Peek(1); err != nil {
			return 0, err
		}
		if err := r.gzip.Reset(r.in); err == io.EOF {
			return 0, io.ErrUnexpectedEOF
		} else if err != nil {
			return 0, err
		}
		r.gzip.Multistream(false)
	}
	n, err := r.gzip.Read(p)
	if r.inMember = err != io.EOF; !r.inMember {
		return n, nil
	}
	return n, err
}

// explain turns a decoder's error into one for the sender.
func (r *Reader) explain(err error) error {
	switch {
	case err == nil:
		return nil
	case r.source.err != nil && r.source.err != io.EOF:
		return r.source.err
	case err == io.EOF:
		return err
	case errors.Is(err, io.ErrUnexpectedEOF):
		return &CorruptError{r.encoding, "is truncated"}
	case errors.Is(err, zstd.ErrWindowSizeExceeded), errors.Is(err, zstd.ErrDecoderSizeExceeded):
		return &CorruptError{r.encoding, "is corrupt, or needs a window over 8 MiB: compress it at level 19 or lower, without --long"}
	}
	return &CorruptError{r.encoding, "is corrupt, or has another encoding"}
}

// Err returns the error that ended the stream, if any.
func (r *Reader) Err() error { return r.err }

// Release ends the use of the reader.
func (r *Reader) Release() {
	if r.zstd != nil {
		_ = r.zstd.Reset(nil) // only fails after Close
	}
	r.source = source{}
	r.pool.Put(r)
}
