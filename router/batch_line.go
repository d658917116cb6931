package router

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"io"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

// lineOptions is a line of a batch: the body of a single request, and those of its headers that
// differ from call to call.
type lineOptions struct {
	kind     string // the member that says what to do: transaction, query or row
	document []byte // of a transaction or query; part of the batch's body
	table    string // of a row
	rowKey   []string
	params   []byte // the options of a read, as in its URL, each followed by &
	relaxed  bool   // the read needs no read index of its own
	key      string
	keyed    bool
	timeout  time.Duration

	requestID, traceparent, tracestate string
}

var lineMembers = []string{
	"transaction", "row", "query", "key", "timeout", "consistency", "min_revision", "max_lag_ms", paramAtRevision, "request_id", "traceparent", "tracestate",
}

func (l *lineOptions) reads() bool { return l.kind == "row" || l.kind == "query" }

// lineParser reads the lines of batches. It is reused, because a decoder has large buffers.
type lineParser struct {
	from    bytes.Buffer
	decoder jsontext.Decoder
	text    []byte
}

// parse reads a line into l. It leaves duplicate names and wrong UTF-8 within the transaction to
// the parser of transactions, so that it is refused like a single request.
func (lp *lineParser) parse(line []byte, l *lineOptions) *api.Problem {
	lp.from = *bytes.NewBuffer(line)
	d := &lp.decoder
	d.Reset(&lp.from, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	const form = `a line of a batch is one JSON object, such as {"key": "t1", "transaction": {"procedure": "open"}}`
	if open, err := d.ReadToken(); err != nil || open.Kind() != '{' {
		return &api.Problem{Code: "malformed", Detail: form}
	}
	seen := 0
	for d.PeekKind() == '"' {
		name, err := d.ReadValue()
		if err != nil {
			return malformedJSON(line, err, reflect.TypeOf(l))
		}
		lp.text, _ = jsontext.AppendUnquote(lp.text[:0], name) // a damaged name is unknown
		n := slices.IndexFunc(lineMembers, func(member string) bool { return member == string(lp.text) })
		if n < 0 {
			return badMember(strings.ToValidUTF8(string(lp.text), "?"), "unknown field; the fields are "+strings.Join(lineMembers, ", "))
		}
		if seen&(1<<n) != 0 {
			return badMember(lineMembers[n], "the field appears twice")
		}
		seen |= 1 << n
		value, err := d.ReadValue()
		if err != nil {
			return malformedJSON(line, err, reflect.TypeOf(l))
		}
		end := int(d.InputOffset())
		if wrong := lp.set(l, lineMembers[n], line[end-len(value):end]); wrong != "" {
			return badMember(lineMembers[n], wrong)
		}
	}
	if _, err := d.ReadToken(); err != nil {
		return malformedJSON(line, err, reflect.TypeOf(l))
	}
	if _, err := d.ReadToken(); err != io.EOF {
		return &api.Problem{Code: "malformed", Detail: "something follows the object: put each on a line of its own (curl -d joins the lines of a file; use --data-binary)"}
	}
	switch {
	case l.kind == "":
		return badMember("transaction", "it is missing, and there is no row or query; "+form)
	case l.reads() && l.keyed:
		return badMember("key", "it is the id of a transaction, and a read has none; the key of a row belongs inside row")
	case !l.reads() && l.params != nil:
		name, _, _ := bytes.Cut(l.params, []byte("="))
		return badMember(string(name), "it is only for reads: leave it out")
	case l.kind == "row":
		return l.parseRow()
	}
	return nil
}

// parseRow replaces the document with the table and key in it.
func (l *lineOptions) parseRow() *api.Problem {
	if l.parsePlainRow() {
		return nil
	}
	var row struct {
		Table string    `json:"table"`
		Key   []*string `json:"key"`
	}
	err := json.Unmarshal(l.document, &row, json.RejectUnknownMembers(true))
	// These refusals have no pointer. Clients take /row for the refusal of a node that knows no reads in batches.
	if err != nil && !jsontext.Value(l.document).IsValid(jsontext.AllowDuplicateNames(true)) {
		return &api.Problem{Code: "malformed", Detail: "row: " + notUTF8} // the line's decoder has found all other mistakes
	}
	if err != nil || row.Table == "" || len(row.Key) == 0 || slices.Contains(row.Key, nil) {
		return &api.Problem{Code: "malformed", Detail: `row: write only the table and a string for each column of its key, such as {"table": "accounts", "key": ["7"]}`}
	}
	l.table, l.document = row.Table, nil
	for _, part := range row.Key {
		l.rowKey = append(l.rowKey, *part)
	}
	return nil
}

// parsePlainRow is a faster parseRow for what clients write: no spaces and no escapes.
func (l *lineOptions) parsePlainRow() bool {
	text, begins := strings.CutPrefix(string(l.document), `{"table":"`)
	table, rest, _ := strings.Cut(text, `","key":["`)
	rest, ends := strings.CutSuffix(rest, `"]}`)
	key := strings.Split(rest, `","`)
	special := func(s string) bool { return strings.ContainsAny(s, `"\`) }
	if !begins || !ends || table == "" || special(table) || slices.ContainsFunc(key, special) || !utf8.ValidString(text) {
		return false
	}
	l.table, l.rowKey, l.document = table, key, nil
	return true
}

func (l *lineOptions) addParam(name string, value []byte) {
	l.params = append(append(slices.Grow(l.params, len(name)+len(value)+2), name...), '=')
	l.params = append(fasthttp.AppendQuotedArg(l.params, value), '&')
}

// appendTarget appends the path and parameters of a read's single request.
func (l *lineOptions) appendTarget(dst []byte, group string) (verb string, target []byte) {
	dst = append(append(dst, "/v1/groups/"...), group...)
	if l.kind == "row" {
		verb, dst = fasthttp.MethodGet, append(append(append(dst, "/tables/"...), url.PathEscape(l.table)...), "/rows?"...)
	} else {
		verb, dst = fasthttp.MethodPost, append(dst, "/query?"...)
	}
	for _, part := range l.rowKey {
		dst = append(fasthttp.AppendQuotedArg(append(dst, "key="...), []byte(part)), '&')
	}
	dst = append(dst, l.params...)
	return verb, dst[:len(dst)-1]
}

// set stores the value of a member, or returns what is wrong with it.
func (lp *lineParser) set(l *lineOptions, name string, value jsontext.Value) (wrong string) {
	switch name {
	case "transaction", "row", "query":
		if l.kind != "" {
			return "the line has a " + l.kind + " already: put each on a line of its own"
		}
		l.kind, l.document = name, value
		return ""
	case "min_revision", "max_lag_ms", paramAtRevision: // they are checked as parameters
		l.addParam(name, value)
		l.relaxed = l.relaxed || name == paramAtRevision
		return ""
	case "timeout":
		var ok bool
		if l.timeout, ok = parseTimeout(string(value), maxTimeout); !ok {
			return "write a positive number of seconds, such as 2.5"
		}
		return ""
	}
	if value.Kind() != '"' {
		return "write a string"
	}
	var err error
	if lp.text, err = jsontext.AppendUnquote(lp.text[:0], value); err != nil {
		return notUTF8
	}
	if slices.ContainsFunc(lp.text, func(c byte) bool { return c < ' ' && c != '\t' }) {
		return "it stands for a header, so it can't have control characters"
	}
	switch text := string(lp.text); name {
	case "key":
		l.key, l.keyed = text, true
	case "consistency":
		l.addParam(name, lp.text)
		l.relaxed = l.relaxed || text != "linearizable"
	case "request_id":
		l.requestID = text
	case "traceparent":
		l.traceparent = text
	case "tracestate":
		l.tracestate = text
	}
	return ""
}

func badMember(name, detail string) *api.Problem {
	pointer := string(jsontext.Pointer("").AppendToken(name))
	return &api.Problem{Code: "malformed", Detail: pointer + ": " + detail, Errors: api.PointTo(pointer, detail)}
}

// setHeaders turns the options into the headers of a single request.
func (l *lineOptions) setHeaders(h *fasthttp.RequestHeader) {
	h.Set("Request-Timeout", l.timeout.String())
	key := l.key
	if strings.HasPrefix(key, `"`) || strings.TrimSpace(key) != key {
		key = strconv.Quote(key) // it is printable ASCII, which Go quotes like a structured field
	}
	for name, text := range map[string]string{"Idempotency-Key": key, headerRequestID: l.requestID, "Traceparent": l.traceparent, "Tracestate": l.tracestate} {
		if text != "" {
			h.Set(name, text)
		}
	}
}
