package router

import (
	"bytes"
	"errors"
	"io"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router/compress"
)

const (
	// minCompressedBytes is the smallest answer that is compressed. A smaller one fits in a packet.
	minCompressedBytes = 1400
	// maxCompressedFeeds and maxCompressedStreams limit the encoders that streams hold, each of up to
	// 1 MiB. Further streams are plain. Feeds count separately, because they stay open while idle.
	maxCompressedFeeds   = 64
	maxCompressedStreams = 32
)

// compressAnswer compresses a finished answer if that is worthwhile and the client accepts it.
// Only the node that has the client's connection does so.
//
// ETags stay as they are. A document's ETag names its version for If-Match in any form, and no cache
// may store it. The console's files, which are cached, have weak ones.
func (s *Server) compressAnswer(rq *Request) {
	answer := &rq.HTTP.Response
	if answer.IsBodyStream() {
		if stream, ok := answer.BodyStream().(*answerStream); ok {
			stream.negotiate()
		}
		return
	}
	if len(answer.Body()) < minCompressedBytes || rq.Forwarded || !rq.has(Compress) {
		return
	}
	encoding := rq.acceptedEncoding()
	if encoding == compress.Identity {
		return
	}
	out := s.getBuffer()
	defer s.putBuffer(out)
	var err error
	if out.b, err = s.coders.Append(out.b, encoding, answer.Body()); err == nil && len(out.b) < len(answer.Body()) {
		answer.SetBody(out.b)
		answer.Header.SetContentEncoding(encoding.String())
	}
}

// acceptedEncoding returns the client's choice, and notes that the answer depends on it.
func (rq *Request) acceptedEncoding() compress.Encoding {
	rq.HTTP.Response.Header.Add(fasthttp.HeaderVary, fasthttp.HeaderAcceptEncoding)
	return compress.Negotiate(string(bytes.Join(rq.HTTP.Request.Header.PeekAll(fasthttp.HeaderAcceptEncoding), []byte{','})))
}

// streamedBody is an answer that is written after its handler has returned. Each write is sent at
// once. After an error the server omits the final chunk.
type streamedBody interface {
	io.ReadCloser
	fasthttp.BodyWriterTo
}

// streamAnswer makes body the answer. follows means that it may be idle for long.
func (s *Server) streamAnswer(rq *Request, body streamedBody, follows bool) {
	rq.stream = true
	if !follows {
		if end := rq.promiseEnd(); end != "" {
			body = &endedBody{body, rq, end}
		}
	}
	if !rq.Forwarded && rq.has(Compress) {
		slots := s.compressedStreams
		if follows {
			slots = s.compressedFeeds
		}
		body = &answerStream{streamedBody: body, srv: s, rq: rq, slots: slots}
	}
	rq.HTTP.SetBodyStream(body, -1)
}

// answerStream is a streamed answer that may be compressed.
type answerStream struct {
	streamedBody
	srv      *Server
	rq       *Request
	slots    chan struct{}     // has an element for each compressed stream
	encoding compress.Encoding // Identity unless it holds a slot
}

// negotiate chooses the encoding. The stream stays plain if too many others are compressed.
func (a *answerStream) negotiate() {
	encoding := a.rq.acceptedEncoding()
	if encoding == compress.Identity {
		return
	}
	select {
	case a.slots <- struct{}{}:
		a.encoding = encoding
		a.rq.HTTP.Response.Header.SetContentEncoding(encoding.String())
	default:
	}
}

// WriteTo writes the answer. One that fails also lacks the end of its encoding, so that a client
// behind a proxy still sees that it broke off.
func (a *answerStream) WriteTo(w io.Writer) (int64, error) {
	if a.encoding == compress.Identity {
		return a.streamedBody.WriteTo(w)
	}
	sent := &counter{w: w}
	out := a.srv.coders.NewWriter(a.encoding, sent)
	defer out.Release()
	if _, err := a.streamedBody.WriteTo(out); err != nil {
		return sent.n, err
	}
	// The deadline of the last write may have passed long ago.
	err := errors.Join(a.rq.HTTP.Conn().SetWriteDeadline(time.Now().Add(a.srv.cfg.WriteTimeout)), out.Finish())
	return sent.n, err
}

// Close frees the slot, even if nothing was written.
func (a *answerStream) Close() error {
	if a.encoding != compress.Identity {
		a.encoding = compress.Identity
		<-a.slots
	}
	return a.streamedBody.Close()
}
