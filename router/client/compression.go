package client

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// Values of Config.Compression.
const (
	Gzip = "gzip"
	Zstd = "zstd"
)

// encoder is a writer of gzip or zstd.
type encoder interface {
	io.WriteCloser
	Flush() error
	Reset(io.Writer)
}

// compressor compresses a client's request bodies. It reuses encoders, because each has about a
// megabyte of tables.
type compressor struct {
	encoding string
	idle     sync.Pool
}

// encoder returns an encoder that writes to w. The caller puts it into idle afterwards.
func (c *compressor) encoder(w io.Writer) (encoder, error) {
	if e, ok := c.idle.Get().(encoder); ok {
		e.Reset(w)
		return e, nil
	}
	if c.encoding == Gzip {
		return gzip.NewWriterLevel(w, gzip.BestSpeed)
	}
	return zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(sentWindowBytes))
}

// compress returns the body to send and its Content-Encoding, which is empty if the body is
// unchanged.
func (c *compressor) compress(body []byte) (sent []byte, encoding string, err error) {
	if c.encoding == "" || len(body) < leastCompressedBytes {
		return body, "", nil
	}
	var packed bytes.Buffer
	err = c.stream(&packed, func(w io.Writer) error {
		_, err := w.Write(body)
		return err
	})
	if err != nil {
		return nil, "", fmt.Errorf("client: compressing the request: %w", err)
	}
	return packed.Bytes(), c.encoding, nil
}

// stream compresses what write writes. Each write reaches w at once, so no line waits for later
// ones.
func (c *compressor) stream(w io.Writer, write func(io.Writer) error) error {
	if c.encoding == "" {
		return write(w)
	}
	e, err := c.encoder(w)
	if err != nil {
		return err
	}
	defer c.idle.Put(e)
	if err := write(flushing{e}); err != nil {
		return err
	}
	return e.Close()
}

type flushing struct{ encoder }

func (f flushing) Write(p []byte) (int, error) {
	n, err := f.encoder.Write(p)
	if err != nil {
		return n, err
	}
	return n, f.Flush()
}

// decompressed returns the body of a response without its Content-Encoding.
func decompressed(resp *http.Response) io.ReadCloser {
	encoding := strings.ToLower(resp.Header.Get("Content-Encoding"))
	if encoding == "" || encoding == "identity" {
		return resp.Body
	}
	source := &packedBody{Reader: resp.Body}
	return &unpackedBody{Closer: resp.Body, source: source,
		decoder: sync.OnceValues(func() (io.Reader, error) { return newDecoder(encoding, source) })}
}

// newDecoder returns a decoder that starts no goroutines, so it needn't be closed.
func newDecoder(encoding string, source io.Reader) (io.Reader, error) {
	switch encoding {
	case Gzip:
		return gzip.NewReader(source)
	case Zstd:
		return zstd.NewReader(source, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindowBytes))
	}
	return nil, &Problem{Code: codeUnexpected, Outcome: Unknown,
		Detail: fmt.Sprintf("the answer has the Content-Encoding %q, but this client reads only gzip and zstd", encoding)}
}

// unpackedBody makes its decoder at the first read. Making one waits for data, and a stream may
// have none yet.
type unpackedBody struct {
	io.Closer
	source  *packedBody
	decoder func() (io.Reader, error)
}

func (b *unpackedBody) Read(p []byte) (n int, err error) {
	decoder, err := b.decoder()
	if err == nil {
		n, err = decoder.Read(p)
	}
	if err == io.EOF && b.source.err != nil {
		err = b.source.err // between frames, zstd takes a broken connection for the end
	}
	return n, err
}

// packedBody remembers the error of its last read.
type packedBody struct {
	io.Reader
	err error
}

func (b *packedBody) Read(p []byte) (n int, err error) {
	n, b.err = b.Reader.Read(p)
	return n, b.err
}
