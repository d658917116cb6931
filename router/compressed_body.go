package router

import (
	"bytes"
	"errors"
	"io"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
	"lockstep/router/compress"
)

var headerContentEncoding = []byte(fasthttp.HeaderContentEncoding)

// checkEncoding finds the encoding of the body, and refuses an unknown one (RFC 7694).
func (rq *Request) checkEncoding() *api.Problem {
	h := &rq.HTTP.Request.Header
	if h.PeekCanonical(headerContentEncoding) == nil {
		return nil
	}
	encoding, ok := compress.Parse(string(bytes.Join(h.PeekAll(fasthttp.HeaderContentEncoding), []byte{','})))
	if !ok {
		rq.HTTP.Response.Header.Set(fasthttp.HeaderAcceptEncoding, compress.Supported)
		return &api.Problem{Code: "unsupported_encoding", Detail: "Content-Encoding: compress the body once, with gzip or zstd, or send it plain without this header"}
	}
	if length := h.ContentLength(); length > 0 || length == -1 { // some clients set the header without a body
		rq.encoding = encoding
	}
	return nil
}

// readCompressed is readBody for a compressed body. The limit applies to the plain data.
func (s *Server) readCompressed(rq *Request, all int) *api.Problem {
	from := rq.bodyStream()
	if from == nil { // a node of an earlier version forwards a body as it came
		from = bytes.NewReader(rq.HTTP.Request.Body())
	} else if rq.longBody() {
		_ = rq.HTTP.SetReadDeadline(earlier(rq.Deadline, rq.Start.Add(s.cfg.ReadTimeout)))
	}
	plain := s.coders.NewReader(rq.encoding, from)
	defer plain.Release()
	var err error
	switch rq.body.b, err = readUpTo(plain, rq.body.b, rq.sizeLimit(all), -1); {
	case err == nil:
		return nil
	case errors.Is(err, errOverLimit):
		rq.HTTP.SetConnectionClose()
		return s.tooLarge(rq, "the decompressed body", all)
	}
	return brokenBody(rq, err)
}

// decompress returns the plain lines of a compressed stream. The checksum comes last, so a body of
// known length is read ahead, and refused as a whole if it is corrupt. Lines beyond checkedAheadBytes,
// and those of a sender that may wait for answers, can't wait for the checksum.
func (st *stream) decompress(body io.Reader) (io.Reader, *api.Problem) {
	rq := st.rq
	st.decoder = st.srv.coders.NewReader(rq.encoding, body)
	if rq.HTTP.Request.Header.ContentLength() < 0 {
		return st.decoder, nil
	}
	from := &idleTimeoutReader{body: st.decoder, conn: st.conn, idle: st.srv.cfg.StreamIdle}
	ahead, err := readUpTo(from, nil, rq.sizeLimit(checkedAheadBytes), -1)
	if err != nil && !errors.Is(err, errOverLimit) {
		st.decoder.Release()
		return nil, brokenBody(rq, err)
	}
	return io.MultiReader(bytes.NewReader(ahead), st.decoder), nil
}

// isCorrupt reports whether an error is about the compression of a body.
func isCorrupt(err error) bool {
	var corrupt *compress.CorruptError
	return errors.As(err, &corrupt)
}
