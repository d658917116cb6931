package client

import (
	"fmt"
	"io"
	"net/http"

	"lockstep/router/compress"
)

// Values of Config.Compression.
const (
	Gzip = "gzip"
	Zstd = "zstd"
)

// compressor compresses a client's requests and decompresses its answers.
type compressor struct {
	encoding compress.Encoding // of requests
	coders   compress.Coders
}

// choose sets the encoding from Config.Compression.
func (c *compressor) choose(name string) error {
	if name != "" && name != Gzip && name != Zstd {
		return fmt.Errorf("client: compression %q is not supported: use gzip or zstd, or leave it empty", name)
	}
	c.encoding, _ = compress.Parse(name) // it knows all three
	return nil
}

// compress returns the body to send and its Content-Encoding, which is empty if the body is
// unchanged.
func (c *compressor) compress(body []byte) (sent []byte, encoding string, err error) {
	if c.encoding == compress.Identity || len(body) < leastCompressedBytes {
		return body, "", nil
	}
	if sent, err = c.coders.Append(nil, c.encoding, body); err != nil {
		return nil, "", fmt.Errorf("client: compressing the request: %w", err)
	}
	return sent, c.encoding.String(), nil
}

// stream compresses what write writes. Each write reaches w at once, so no line waits for later
// ones.
func (c *compressor) stream(w io.Writer, write func(io.Writer) error) error {
	if c.encoding == compress.Identity {
		return write(w)
	}
	packed := c.coders.NewWriter(c.encoding, w)
	defer packed.Release()
	if err := write(packed); err != nil {
		return err
	}
	return packed.Finish()
}

// decompress returns the body of a response without its Content-Encoding.
func (c *compressor) decompress(resp *http.Response) io.ReadCloser {
	name := resp.Header.Get("Content-Encoding")
	switch encoding, ok := compress.Parse(name); {
	case !ok:
		return &plainBody{Closer: resp.Body, err: &Problem{Status: resp.StatusCode, Code: codeUnexpected, Outcome: Unknown,
			Detail: fmt.Sprintf("the answer has the Content-Encoding %q, but this client reads only gzip and zstd", name)}}
	case encoding == compress.Identity || resp.ContentLength == 0:
		return resp.Body
	default:
		return &plainBody{Closer: resp.Body, reader: c.coders.NewReader(encoding, resp.Body)}
	}
}

// plainBody is a decompressed body. The last Read releases its reader, because Close may be called
// during a Read.
type plainBody struct {
	io.Closer
	reader *compress.Reader
	err    error
}

func (b *plainBody) Read(p []byte) (n int, err error) {
	if b.err == nil {
		if n, b.err = b.reader.Read(p); b.err != nil {
			b.reader.Release()
		}
	}
	return n, b.err
}
