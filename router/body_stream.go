package router

import (
	"io"
	"reflect"
)

// bodyStream returns the request's body as it arrives, or nil if it is not streamed. It fails with
// io.ErrUnexpectedEOF if the client closes the connection before the end.
func (rq *Request) bodyStream() io.Reader {
	stream := rq.HTTP.RequestBodyStream()
	if stream == nil || !rq.longBody() {
		return stream
	}
	return &wholeBody{stream: stream, length: int64(rq.HTTP.Request.Header.ContentLength())}
}

// wholeBody tells the end of a body from the end of its connection. fasthttp returns io.EOF for
// both, and the first half of a schema or a file would look like a whole one.
type wholeBody struct {
	stream       io.Reader
	length, read int64 // length is -1 for a body in chunks
}

func (b *wholeBody) Read(p []byte) (int, error) {
	n, err := b.stream.Read(p)
	if b.read += int64(n); err == io.EOF && !b.complete() {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

func (b *wholeBody) complete() bool {
	if b.length >= 0 {
		return b.read == b.length
	}
	// Only a private field says whether the last chunk has arrived.
	ended := reflect.Indirect(reflect.ValueOf(b.stream)).FieldByName("eof")
	return ended.Kind() == reflect.Bool && ended.Bool()
}
