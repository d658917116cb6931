package client

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// batch is one request with the calls of several members.
type batch struct {
	lane    *lane
	members []*member // by index; the sender sets those with an answer to nil
	open    int       // how many are not nil
	body    []byte
	header  http.Header
	due     time.Time // of the last member
	ctx     context.Context
	cancel  context.CancelFunc

	// The batcher's lock guards these.
	waiting  int
	deserted bool // a member has left without its answer
}

// newBatch runs under the batcher's lock, because a member's document is the caller's again once it has left.
func newBatch(l *lane, members []*member) *batch {
	b := &batch{lane: l, members: members, open: len(members), waiting: len(members), header: sharedPart(members[0].added)}
	now, size := time.Now(), 0
	for _, m := range members {
		size += m.lineBytes()
	}
	b.body = make([]byte, 0, size)
	for _, m := range members {
		m.state, m.batch = batched, b
		b.body = m.appendLine(b.body, now)
		if m.due.After(b.due) {
			b.due = m.due
		}
	}
	// The members end before that. It only limits the wait for the end of a complete answer.
	b.ctx, b.cancel = context.WithDeadline(context.Background(), b.due.Add(2*answerGrace))
	return b
}

// release notes that a member waits no longer. After the last one, the request only goes on if it is
// about to end, so that its connection can be used again.
func (b *batch) release(answered bool) {
	b.deserted = b.deserted || !answered
	if b.waiting--; b.waiting == 0 && b.deserted {
		b.cancel()
	}
}

// oneLine returns a document without line breaks. Only valid JSON is certain to stay within its member of a line.
func oneLine(doc []byte) (line []byte, ok bool) {
	if bytes.IndexByte(doc, '\n') < 0 {
		return doc, json.Valid(doc)
	}
	var compact bytes.Buffer
	err := json.Compact(&compact, doc)
	return compact.Bytes(), err == nil
}

// fitsLine reports whether m's own headers mean the same in a line. A header loses its outer spaces and
// quotes, and a retry under another key would be executed again.
func fitsLine(m *member) bool {
	for _, own := range lineHeaders {
		if values := m.added[own.header]; len(values) > 1 || len(values) == 1 && !isPlain(values[0]) {
			return false
		}
	}
	return isPlain(m.key)
}

// isPlain reports whether text is the same in a header and between the quotes of JSON.
func isPlain(text string) bool {
	return strings.TrimSpace(text) == text && !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' || r == '"' || r == '\\' })
}

// lineBytes returns at least the length of m's line.
func (m *member) lineBytes() int {
	n := len(m.document) + len(m.key) + len(`{"timeout":9223372036.854,"key":"","transaction":}`) + 1
	for _, own := range lineHeaders {
		for _, value := range m.added[own.header] {
			n += len(own.member) + len(value) + len(`,"":""`)
		}
	}
	return n
}

func (m *member) appendLine(dst []byte, now time.Time) []byte {
	text := func(name, value string) {
		if value != "" {
			dst = append(append(append(append(append(dst, `,"`...), name...), `":"`...), value...), '"')
		}
	}
	if dst = append(dst, '{'); !m.batch.lane.key.reads {
		dst = append(dst, `"transaction":`...)
	}
	dst = append(append(append(dst, m.document...), `,"timeout":`...), seconds(m.due.Sub(now))...)
	text("key", m.key)
	for _, own := range lineHeaders {
		for _, value := range m.added[own.header] {
			text(own.member, value)
		}
	}
	return append(dst, "}\n"...)
}

// sendBatch sends a batch, and gives each member its result.
func (c *Client) sendBatch(b *batch) {
	defer b.cancel()
	key := b.lane.key
	r := &call{method: http.MethodPost, path: groupPath(key.group, "batch"), body: b.body, contentType: typeNDJSON, added: b.header, write: !key.reads}
	if r.added == nil {
		r.added = http.Header{}
	}
	sent := time.Now()
	rest, works := c.exchangeBatch(b, r)
	if rest.err != nil {
		rest.err = fmt.Errorf("POST %s: %w", key.server+r.path, rest.err)
	}
	// If the callers have left early, that says nothing about the server.
	if works || b.ctx.Err() == nil {
		c.batcher.tried(key.service, works)
	} else if time.Now().After(b.due) {
		c.batcher.timedOut(key.service, sent)
	}
	var all []delivery
	for _, m := range b.members {
		if m != nil {
			all = append(all, delivery{m, rest})
		}
	}
	c.batcher.deliver(b.lane, all)
}

// exchangeBatch returns the result for the members that get no answer, and whether the server can take batches.
func (c *Client) exchangeBatch(b *batch, r *call) (rest result, works bool) {
	server := b.lane.key.server
	req, err := c.request(b.ctx, server, r)
	if err != nil {
		return result{}, false // each call meets this error itself
	}
	if !r.write {
		req.Header["Idempotency-Key"] = nil // it isn't sent, but net/http then replaces a stale connection, as for a GET
	}
	resp, err := c.send(req)
	if err != nil {
		return result{err: err}, false
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK || !strings.HasPrefix(resp.Header.Get("Content-Type"), typeNDJSON) {
		_, err := c.readAnswer(server, req, resp)
		p, _ := errors.AsType[*Problem](err)
		return result{doubt: r.write && (p == nil || p.Outcome != NotApplied)}, false
	}
	// Nodes send no length. A proxy that adds one has kept all answers until the slowest was there.
	streamed := resp.ContentLength < 0
	if !streamed {
		c.batcher.tried(b.lane.key.service, false) // before its callers call again
	}
	if err := c.readBatch(b, resp); err != nil {
		return result{err: fmt.Errorf("reading the answer: %w", err)}, false
	}
	return result{}, streamed
}

// readBatch delivers the answers. Those that arrive together are delivered together, so that their callers
// can share the next batch.
func (c *Client) readBatch(b *batch, resp *http.Response) error {
	lines := c.batcher.readers.Get().(*bufio.Reader)
	lines.Reset(resp.Body)
	defer c.batcher.readers.Put(lines)
	defer lines.Reset(nil)
	arrived := make([]delivery, 0, b.open)
	defer func() { c.batcher.deliver(b.lane, arrived) }()
	for b.open > 0 {
		if held, _ := lines.Peek(lines.Buffered()); bytes.IndexByte(held, '\n') < 0 {
			c.batcher.deliver(b.lane, arrived)
			arrived = arrived[:0]
		}
		line, err := readLine(lines)
		if err == io.EOF {
			return io.ErrUnexpectedEOF
		}
		if p, ok := errors.AsType[*Problem](err); ok { // it isn't about the calls, whose outcomes are unknown
			return errors.New(p.Detail)
		}
		if err != nil {
			return err
		}
		got, ok := parseBatchAnswer(line)
		if !ok || got.Index < 0 || got.Index >= len(b.members) || b.members[got.Index] == nil {
			return fmt.Errorf("a line is no answer to an open call: %s", excerpt(line))
		}
		if len(arrived) == 0 {
			c.batcher.heard(b.lane.key.service)
		}
		d := delivery{b.members[got.Index], got.result(b.lane.key.server, resp.Header)}
		if b.lane.key.reads && lacksReads(d.err) {
			c.batcher.tried(b.lane.key.service, false)
			d.result = result{}
		}
		arrived = append(arrived, d)
		b.members[got.Index] = nil
		b.open--
	}
	c.batcher.deliver(b.lane, arrived)
	arrived = nil
	_, _ = lines.Peek(1) // the end, without which the connection would be closed
	return nil
}

// batchAnswer is a line of the answer to a batch.
type batchAnswer struct {
	Index      int             `json:"index"`
	Status     int             `json:"status"`
	RetryAfter json.Number     `json:"retry_after"`
	Revision   uint64          `json:"revision"`
	Body       json.RawMessage `json:"body"`
}

// parseBatchAnswer only looks at the ends of the usual line, because its caller parses the body anyway.
func parseBatchAnswer(line []byte) (a batchAnswer, ok bool) {
	rest, begins := bytes.CutPrefix(line, []byte(`{"index":`))
	index, rest, _ := bytes.Cut(rest, []byte(","))
	rest, succeeded := bytes.CutPrefix(rest, []byte(`"status":200,`))
	if after, has := bytes.CutPrefix(rest, []byte(`"revision":`)); has {
		digits, after, _ := bytes.Cut(after, []byte(","))
		if n, err := strconv.ParseUint(string(digits), 10, 64); err == nil {
			a.Revision, rest = n, after
		}
	}
	rest, hasBody := bytes.CutPrefix(rest, []byte(`"body":`))
	body, ends := bytes.CutSuffix(rest, []byte("}\n"))
	if begins && succeeded && hasBody && ends {
		n, err := strconv.Atoi(string(index))
		return batchAnswer{Index: n, Status: http.StatusOK, Revision: a.Revision, Body: body}, err == nil
	}
	other := &batchAnswer{Index: -1}
	err := json.Unmarshal(line, other)
	return *other, err == nil && other.Status != 0 && other.Body != nil
}

// result returns what the line's single request would have returned.
func (a batchAnswer) result(server string, header http.Header) result {
	if a.Status/100 == 2 {
		return result{answer: &answer{server: server, status: a.Status, header: header, body: a.Body, revision: a.Revision}}
	}
	return result{err: problemOf(server, a.Status, http.Header{"Retry-After": {a.RetryAfter.String()}}, a.Body)}
}
