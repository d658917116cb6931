package router

import (
	"bytes"
	"io"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

// lineOptions is a line of a batch: the body of a single request, and those of its headers that
// differ from call to call.
type lineOptions struct {
	transaction []byte // part of the batch's body
	key         string
	keyed       bool
	timeout     time.Duration

	requestID, traceparent, tracestate string
}

var lineMembers = []string{"transaction", "key", "timeout", "request_id", "traceparent", "tracestate"}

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
			return malformedJSON(err, reflect.TypeOf(l))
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
			return malformedJSON(err, reflect.TypeOf(l))
		}
		end := int(d.InputOffset())
		if wrong := lp.set(l, lineMembers[n], line[end-len(value):end]); wrong != "" {
			return badMember(lineMembers[n], wrong)
		}
	}
	if _, err := d.ReadToken(); err != nil {
		return malformedJSON(err, reflect.TypeOf(l))
	}
	if _, err := d.ReadToken(); err != io.EOF {
		return &api.Problem{Code: "malformed", Detail: "something follows the object: put each on a line of its own (curl -d joins the lines of a file; use --data-binary)"}
	}
	if l.transaction == nil {
		return badMember("transaction", "it is missing; "+form)
	}
	return nil
}

// set stores the value of a member, or returns what is wrong with it.
func (lp *lineParser) set(l *lineOptions, name string, value jsontext.Value) (wrong string) {
	switch name {
	case "transaction":
		l.transaction = value
		return ""
	case "timeout":
		var ok bool
		if l.timeout, ok = parseTimeout(string(value), maxTimeout); !ok {
			return "write a positive number of seconds, such as 2.5"
		}
		return ""
	}
	var err error
	if lp.text, err = jsontext.AppendUnquote(lp.text[:0], value); err != nil {
		return "write a string"
	}
	if slices.ContainsFunc(lp.text, func(c byte) bool { return c < ' ' && c != '\t' }) {
		return "it stands for a header, so it can't have control characters"
	}
	switch text := string(lp.text); name {
	case "key":
		l.key, l.keyed = text, true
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
