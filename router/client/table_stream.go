package client

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"strings"
	"time"

	"lockstep/txlog/sleep"
)

var errRowsDiffer = errors.New("the stream broke off, and the next one has other rows: the group or the caller's rights changed, so start again")

// TableOptions select the rows of StreamTable.
type TableOptions struct {
	ReadOptions
	Index  string   // order of the rows; empty: by key
	Prefix []string // values of the leading columns
}

// TableRows iterates over a table of any size. It is not safe for concurrent use.
type TableRows struct {
	Revision uint64

	client  *Client
	ctx     context.Context
	path    string
	request *call // of the present stream
	options TableOptions

	body     *watchedBody
	lines    *bufio.Scanner
	received rowTally // from body
	returned rowTally // by Next
	failures int      // since the last new row
	closed   bool
	err      error
}

// rowTally identifies the first rows of a stream.
type rowTally struct {
	count    int64
	checksum uint32
}

// StreamTable returns all rows of a table at one revision. Call Next until it returns false, then
// check Err. Call Close if you stop earlier.
//
// If the stream breaks off or is silent for Config.Timeout, it continues on the next server at the
// same revision. That reads the earlier rows again, but Next returns each row once. Only ctx limits
// the total time.
func (c *Client) StreamTable(ctx context.Context, group, table string, o TableOptions) (*TableRows, error) {
	ctx = c.withCaller(ctx)
	r := &TableRows{client: c, ctx: ctx, path: groupPath(group, "tables", table, "rows"), options: o}
	if err := r.open(); err != nil {
		return nil, err
	}
	r.options.AtRevision = r.Revision
	return r, nil
}

// open starts a stream. It passes over servers that are silent.
func (r *TableRows) open() (err error) {
	request := &call{method: http.MethodGet, path: r.path, query: r.options.values(), header: http.Header{"Accept": {typeNDJSON}}}
	request.query["prefix"] = r.options.Prefix
	setText(request.query, "index", r.options.Index)
	r.request = request
	for range r.client.servers {
		ctx, cancel := context.WithCancelCause(r.ctx)
		patience := r.client.cfg.Timeout
		timer := cancelAfter(patience, cancel)
		var response *http.Response
		response, err = r.client.beginResponse(ctx, request)
		silent := !timer.Stop()
		if err == nil {
			r.body = &watchedBody{response.Body, patience, cancel}
			return r.accept(response.Header)
		}
		if cancel(nil); !silent {
			break
		}
		r.client.passOver(r.ctx, request, errStalled)
	}
	return err
}

func (r *TableRows) accept(h http.Header) error {
	if !strings.HasPrefix(h.Get("Content-Type"), typeNDJSON) {
		_ = r.body.Close() // it was only read
		return errors.New("the server runs an earlier version that can't stream tables: upgrade it, or ask another node")
	}
	r.Revision, r.received, r.lines = revision(h), rowTally{}, bufio.NewScanner(r.body)
	r.lines.Buffer(make([]byte, chunkBytes), maxAnswerBytes)
	r.lines.Split(wholeLines)
	return nil
}

// wholeLines is like bufio.ScanLines, but never returns a line that was cut.
func wholeLines(data []byte, atEOF bool) (advance int, line []byte, err error) {
	if end := bytes.IndexByte(data, '\n'); end >= 0 {
		return end + 1, data[:end], nil
	}
	if atEOF && len(data) > 0 {
		err = io.ErrUnexpectedEOF
	}
	return 0, nil, err
}

// Next moves to the next row. It returns false at the end and after an error.
func (r *TableRows) Next() bool {
	for !r.closed {
		switch err := r.receive(); {
		case err == io.EOF && r.received == r.returned:
			r.Close()
		case err == io.EOF, r.received.count == r.returned.count && r.received != r.returned:
			r.fail(errRowsDiffer)
		case err != nil:
			r.resume(err)
		case r.received.count > r.returned.count:
			r.returned, r.failures = r.received, 0
			return true
		}
	}
	return false
}

func (r *TableRows) receive() error {
	if !r.lines.Scan() {
		return cmp.Or(r.lines.Err(), io.EOF)
	}
	line := r.lines.Bytes()
	if !bytes.HasPrefix(line, []byte(`{"_revision":`)) {
		return problemOf("", 0, nil, line)
	}
	r.received = rowTally{r.received.count + 1, crc32.Update(r.received.checksum, crc32.IEEETable, line)}
	return nil
}

func (r *TableRows) resume(cause error) {
	_ = r.body.Close() // it was only read
	r.failures++
	p, reported := errors.AsType[*Problem](cause)
	switch {
	case reported && !p.Retryable && !r.client.renews(r.ctx, r.request.authorization, p), r.ctx.Err() != nil:
		r.fail(cause)
	case r.failures > exportRounds*len(r.client.servers):
		r.fail(&Unavailable{Servers: r.client.Servers(), Attempts: r.failures, Outcome: NotApplied, Last: cause})
	default:
		r.client.passOver(r.ctx, r.request, cause)
		began, err := time.Now(), r.open()
		for isOutage(err) && time.Since(began) < r.client.cfg.Timeout && sleep.For(r.ctx, firstPause) {
			err = r.open()
		}
		if err != nil {
			r.fail(fmt.Errorf("%v; continuing at revision %d: %w", cause, r.Revision, err))
		}
	}
}

func (r *TableRows) fail(cause error) {
	r.err = fmt.Errorf("%w after %d rows: %w", ErrIncomplete, r.returned.count, cause)
	r.Close()
}

// Row returns the current row as a JSON object. It is valid until the next call of Next.
func (r *TableRows) Row() json.RawMessage { return r.lines.Bytes() }

// Err returns an ErrIncomplete if the stream failed.
func (r *TableRows) Err() error { return r.err }

// Close ends the stream. It may be called more than once.
func (r *TableRows) Close() {
	r.closed = true
	_ = r.body.Close() // it was only read
}
