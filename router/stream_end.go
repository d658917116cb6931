package router

import (
	"bytes"
	"io"
	"time"

	"github.com/valyala/fasthttp"
)

// headerEnd asks for endLine, and confirms it. In HTTP/1.0, which nginx speaks by default, nothing
// else tells the end of an answer from the death of its node.
const (
	headerEnd = "Lockstep-End"
	endLine   = `{"complete":true}` + "\n"
)

func (rq *Request) asksForEnd() bool {
	asked, _ := parseBool(rq.HTTP.Request.Header.Peek(headerEnd))
	return asked
}

// promiseEnd confirms a request for the end of a finite answer, and returns that end. It returns ""
// if nobody asked, or the answer needs none: JSON, recordings and SQL's lines have their own, files
// have a hash, and each transaction has its answer.
func (rq *Request) promiseEnd() (end string) {
	answer := &rq.HTTP.Response.Header
	if !rq.reads() || rq.Forwarded || answer.StatusCode() != fasthttp.StatusOK || answer.Peek(headerReprDigest) != nil {
		return ""
	}
	if !rq.asksForEnd() {
		return ""
	}
	switch kind := answer.ContentType(); {
	case bytes.Equal(kind, typeLines) && !rq.HTTP.IsPost(), string(kind) == sqlContentTypes[sqlCSV]:
		end = endLine
	case bytes.Equal(kind, typeEvents):
		end = "event: end\ndata: " + endLine + "\n"
	default:
		return ""
	}
	answer.Set(headerEnd, "true")
	return end
}

// endedBody appends an end to a body that was written without an error.
type endedBody struct {
	streamedBody
	rq  *Request
	end string
}

func (b *endedBody) WriteTo(w io.Writer) (int64, error) {
	n, err := b.streamedBody.WriteTo(w)
	if err != nil {
		return n, err
	}
	_ = b.rq.HTTP.Conn().SetWriteDeadline(time.Now().Add(b.rq.srv.cfg.StreamIdle)) // that of the last write may have passed
	more, err := io.WriteString(w, b.end)
	return n + int64(more), err
}
