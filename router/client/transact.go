package client

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
)

const (
	typeJSON   = "application/json"
	typeYAML   = "application/yaml"
	typeNDJSON = "application/x-ndjson"
)

// groupPath returns /v1/groups/{group}/… with each element escaped.
func groupPath(group string, rest ...string) string {
	return joinPath("/v1/groups", group, rest)
}

// joinPath returns the path of a member of a collection, or of something below it.
func joinPath(collection, name string, rest []string) string {
	path := collection + "/" + url.PathEscape(name)
	for _, r := range rest {
		path += "/" + url.PathEscape(r)
	}
	return path
}

// Transact orders one transaction, a JSON document, and waits for its outcome. Its id is the
// document's own "id", or else id, or else a new one. All attempts use the same id. An abort is a
// *Problem with status 409. If an error says Unknown, call Transact again with the same document
// and the id in the error.
func (c *Client) Transact(ctx context.Context, group string, doc []byte, id string) (*Outcome, error) {
	own := documentID(doc)
	r := &call{
		method: http.MethodPost, path: groupPath(group, "transactions"),
		body: doc, contentType: typeJSON,
		group: group, id: own, write: true, transaction: true,
	}
	if own == "" {
		if id == "" {
			id = NewID()
		}
		r.id, r.key = id, id
	}
	o, a, err := c.doOutcome(ctx, r)
	if err != nil {
		return nil, err
	}
	c.learnPrimary(group, a)
	return o, nil
}

// Outcome returns a transaction's outcome by its id. While it is being ordered, the status is
// "pending". An unknown id is a *Problem with the code unknown_transaction and an unknown outcome.
// Only sending the document again under the same id settles it. An id belongs to its caller: from
// any other, that would be a second transaction.
func (c *Client) Outcome(ctx context.Context, group, id string) (*Outcome, error) {
	o, _, err := c.doOutcome(ctx, &call{method: http.MethodGet, path: groupPath(group, "transactions", id), id: id})
	return o, err
}

// OutcomeOf is like Outcome for an id of the caller owner. It needs an admin.
func (c *Client) OutcomeOf(ctx context.Context, group, owner, id string) (*Outcome, error) {
	o, _, err := c.doOutcome(ctx, &call{method: http.MethodGet, path: groupPath(group, "transactions", id, "owners", owner), id: id})
	return o, err
}

// doOutcome makes a call whose answer is an outcome. No other 2xx answer acknowledges a write.
func (c *Client) doOutcome(ctx context.Context, r *call) (o *Outcome, a *answer, err error) {
	r.read = func(a *answer) error {
		o = new(Outcome)
		var usual bool
		if *o, usual = decodeCommit(a.body); usual {
			return nil
		}
		*o = Outcome{Raw: a.body}
		if err := a.decode(o); err != nil {
			return err
		}
		if r.write && o.Status == "" {
			return fmt.Errorf("%s answered %d with what is no outcome: %s", a.server, a.status, excerpt(a.body))
		}
		return nil
	}
	if a, err = c.do(ctx, r); err != nil {
		return nil, nil, err
	}
	return o, a, nil
}

// documentID returns a document's own id, empty if it has none.
func documentID(doc []byte) string {
	id, _ := findID(doc)
	return id
}

// findID looks for the member "id" of a JSON object. It parses the document only if neither of the
// two usual cases applies: no such name anywhere, or a plain id at the start. The server refuses an
// id that is repeated or isn't a string.
func findID(doc []byte) (id string, present bool) {
	if rest, ok := bytes.CutPrefix(doc, []byte(`{"id":"`)); ok {
		if end := bytes.IndexAny(rest, `"\`); end >= 0 && rest[end] == '"' {
			return string(rest[:end]), true
		}
	}
	if !bytes.Contains(doc, []byte(`"id"`)) && !bytes.Contains(doc, []byte(`\u006`)) { // i and d may be escaped
		return "", false
	}
	var members map[string]json.RawMessage
	if json.Unmarshal(doc, &members) != nil {
		return "", false
	}
	var text string
	raw, present := members["id"]
	if !present || json.Unmarshal(raw, &text) != nil {
		return "", present
	}
	return text, true
}

// lineWithID makes a document one line and adds the id if it has none. Anything but a JSON object
// stays unchanged, and the server refuses it.
func lineWithID(doc []byte, id string) (line []byte, used string, err error) {
	var b bytes.Buffer
	b.Grow(len(doc) + len(id) + 10)
	if json.Compact(&b, doc) != nil {
		if bytes.ContainsAny(bytes.TrimSpace(doc), "\r\n") {
			return nil, "", fmt.Errorf("client: a line of a stream holds a line break and is no JSON document: %s", excerpt(doc))
		}
		return append(bytes.TrimSpace(doc), '\n'), "", nil
	}
	line = b.Bytes()
	if line[0] != '{' {
		return append(line, '\n'), "", nil
	}
	if used, ok := findID(line); ok {
		return append(line, '\n'), used, nil
	}
	quoted, err := Marshal(id)
	if err != nil {
		return nil, "", fmt.Errorf("client: writing an id: %w", err)
	}
	out := append(make([]byte, 0, len(line)+len(quoted)+8), `{"id":`...)
	out = append(out, quoted...)
	if len(line) > len("{}") {
		out = append(out, ',')
	}
	return append(append(out, line[1:]...), '\n'), id, nil
}
