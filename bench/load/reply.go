package load

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// replyKind is what an attempt's answer says about a transaction.
type replyKind int

const (
	committed replyKind = iota
	aborted             // ordered and aborted: a definite outcome
	later               // not executed; it may be sent again
	unknown             // it may have been executed; only sending the same id again settles it
	refused             // not executed, and sending it again would not help
)

// reply is the answer to one transaction.
type reply struct {
	kind     replyKind
	revision uint64
	id       string // of the answer, if it was fully parsed; empty: the expected one
	code     string // unless it committed
	detail   string
}

// definite reports whether the transaction has an outcome.
func (r reply) definite() bool { return r.kind == committed || r.kind == aborted }

// answerForm has the fields of an outcome and of a problem.
type answerForm struct {
	ID        string     `json:"id"`
	Revision  uint64     `json:"revision"`
	Type      string     `json:"type"`
	Code      string     `json:"code"`
	Detail    string     `json:"detail"`
	Outcome   string     `json:"outcome"`
	Status    any        `json:"status"` // text in an outcome, a number in a problem
	Retryable bool       `json:"retryable"`
	Parts     []partForm `json:"parts"` // of a transaction across groups
}

// partForm is the outcome of one part.
type partForm struct {
	Revision uint64          `json:"revision"`
	Result   json.RawMessage `json:"result"`
}

// readReply parses an answer. wantID is the id that was sent. A fast path recognizes commits and
// overload, nearly all answers, by their exact form; the rest is parsed as JSON.
func readReply(doc, wantID []byte) (reply, error) {
	if revision, ok := readCommit(doc, wantID); ok {
		return reply{kind: committed, revision: revision}, nil
	}
	if bytes.HasPrefix(doc, []byte(`{"type":"/problems/overloaded",`)) && bytes.Contains(doc, []byte(`,"outcome":"not_applied","retryable":true`)) {
		return reply{kind: later, code: "overloaded", detail: string(doc)}, nil
	}
	var f answerForm
	if err := json.Unmarshal(doc, &f); err != nil {
		return reply{}, fmt.Errorf("an answer is not valid JSON: %w: %.200q", err, doc)
	}
	if f.Revision == 0 && len(f.Parts) > 0 {
		f.Revision = f.Parts[0].Revision // the workers put the coordinating group first
	}
	r := reply{id: f.ID, revision: f.Revision, code: f.Code, detail: f.Detail}
	switch {
	case f.Status == "committed":
		r.kind = committed
	case f.Status == "aborted" || f.Type == "/problems/aborted":
		r.kind = aborted
	case f.Outcome == "unknown":
		r.kind = unknown
	case f.Retryable, f.Code == "contended", f.Code == "row_held":
		r.kind = later
	default:
		r.kind = refused
	}
	if r.definite() && (f.Revision == 0 || f.ID != string(wantID)) {
		return reply{}, fmt.Errorf("the answer to %s has the id %q and revision %d: %.200q", wantID, f.ID, f.Revision, doc)
	}
	return r, nil
}

// readCommit recognizes {"id":"…","group":"…","revision":N,"status":"committed",…}.
func readCommit(doc, wantID []byte) (uint64, bool) {
	rest, ok := bytes.CutPrefix(doc, []byte(`{"id":"`))
	if !ok {
		return 0, false
	}
	if rest, ok = bytes.CutPrefix(rest, wantID); !ok {
		return 0, false
	}
	if rest, ok = bytes.CutPrefix(rest, []byte(`","group":"`)); !ok {
		return 0, false
	}
	quote := bytes.IndexByte(rest, '"')
	if quote < 0 || bytes.IndexByte(rest[:quote], '\\') >= 0 {
		return 0, false
	}
	if rest, ok = bytes.CutPrefix(rest[quote:], []byte(`","revision":`)); !ok {
		return 0, false
	}
	var n uint64
	digits := 0
	for digits < len(rest) && rest[digits] >= '0' && rest[digits] <= '9' && digits < 18 {
		n = n*10 + uint64(rest[digits]-'0')
		digits++
	}
	rest, ok = bytes.CutPrefix(rest[digits:], []byte(`,"status":"committed",`))
	return n, ok && n > 0 && bytes.HasSuffix(rest, []byte(`}`))
}
