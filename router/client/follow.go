package client

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"lockstep/txlog/sleep"
)

// headerEnd asks a node to end a finite answer with endLine. The node confirms with the same header.
const (
	headerEnd = "Lockstep-End"
	endLine   = `{"complete":true}` + "\n"
)

var errNoEnd = fmt.Errorf("the answer broke off before its last line: %w", io.ErrUnexpectedEOF)

// endedBody removes the promised end of an answer, and fails without it. A proxy may make the death
// of a node look like a regular end.
type endedBody struct {
	io.Closer
	lines  *bufio.Reader
	rest   []byte // of the piece being returned
	within bool   // the last piece ended within a line
	err    error
}

func demandEnd(body io.ReadCloser) io.ReadCloser {
	return &endedBody{Closer: body, lines: bufio.NewReaderSize(body, chunkBytes)}
}

func (b *endedBody) Read(p []byte) (n int, _ error) {
	for n < len(p) && (len(b.rest) > 0 || b.err == nil && (n == 0 || b.lines.Buffered() > 0)) {
		if len(b.rest) == 0 {
			b.next()
		}
		copied := copy(p[n:], b.rest)
		b.rest, n = b.rest[copied:], n+copied
	}
	if n > 0 {
		return n, nil
	}
	return 0, b.err
}

func (b *endedBody) next() {
	piece, err := b.lines.ReadSlice('\n')
	switch {
	case !b.within && string(piece) == endLine:
		_, _ = b.lines.Peek(1) // reading to the end lets the connection be reused
		b.err = io.EOF
	case err == nil, err == bufio.ErrBufferFull:
		b.rest, b.within = piece, err != nil
	case err == io.EOF:
		b.err = errNoEnd
	default:
		b.err = err
	}
}

// feedSource is a change feed or a topic.
type feedSource struct {
	// call returns the request for the rest.
	call func() *call
	// read passes on one server's answer. It returns nil if the iteration is over.
	read func(body io.ReadCloser) error
	// endless means that it waits through an outage of any length.
	endless bool
	// impatient means that it waits through none.
	impatient bool
	// silence is how long an answer may be silent, unless it is zero.
	silence time.Duration
}

// follow reads a feed from one server after another. It returns nil if the iteration is over. It gives
// up soon if the feed never began, because the addresses may be wrong.
func (c *Client) follow(ctx context.Context, f feedSource) error {
	var moved time.Time // zero until the feed has begun
	pause, silence := firstPause, feedSilence
	for r := f.call(); ctx.Err() == nil; pause = min(2*pause, longestPause) {
		asked := time.Now()
		if !moved.IsZero() {
			r.patience = silence
		}
		body, err := c.beginWatched(ctx, r, cmp.Or(f.silence, silence))
		if err == nil {
			err = f.read(body)
			_ = body.Close() // it was only read
			p, refused := errors.AsType[*Problem](err)
			final := refused && !p.Retryable && !c.renews(ctx, r.authorization, err)
			if err == nil || final {
				return err
			}
			if ctx.Err() == nil {
				c.reportRetry(r.server, err)
			}
			c.passOver(ctx, r, err)
		} else if moved.IsZero() || f.impatient || !isOutage(err) {
			return err
		}
		before := r.query.Encode()
		switch r = f.call(); {
		case moved.IsZero() || r.query.Encode() != before:
			moved, pause, silence = time.Now(), firstPause, feedSilence
		case !f.endless && time.Since(moved) > c.cfg.Timeout:
			return err
		case time.Since(asked) > silence: // a search for the next event may take that long
			silence = min(2*silence, longestFeedSilence)
		}
		sleep.For(ctx, jitter(pause))
	}
	return ctx.Err()
}
