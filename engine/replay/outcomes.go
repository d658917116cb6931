package replay

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"

	"lockstep/engine"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/entry"
	"lockstep/engine/feed"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

const (
	// maxKinds limits the kinds of differences that are listed. Others are counted
	// together.
	maxKinds = 500
	// maxShownBytes limits the length of a shown value: a result, params, or a row.
	maxShownBytes = 16 << 10
)

// Rehearsal lists the differences that another schema would have made.
type Rehearsal struct {
	From         uint64 `json:"from_revision"` // the last revision before the new schema was active
	Transactions uint64 `json:"transactions"`  // executed with both schemas
	Different    uint64 `json:"different"`     // outcomes
	Untyped      uint64 `json:"untyped"`       // transactions that can't be typed against the new schema
	Equal        bool   `json:"equal"`         // there are no differences

	Outcomes []OutcomeDiff `json:"outcomes"` // the most frequent first
	Tables   []TableDiff   `json:"tables"`
	Others   []OtherDiff   `json:"others"` // only those that differ
}

// OutcomeDiff is one kind of difference in the outcomes of one procedure.
type OutcomeDiff struct {
	Procedure string    `json:"procedure"` // or an operation of timers; empty: inline steps
	Kind      string    `json:"kind"`
	Count     uint64    `json:"count"`
	Examples  []Example `json:"examples"`
}

// Example is a transaction with different outcomes.
type Example struct {
	ID       string          `json:"id"`
	Revision uint64          `json:"revision"`
	Time     string          `json:"time"`
	Params   json.RawMessage `json:"params"`
	Before   Result          `json:"before"`
	After    Result          `json:"after"`
}

// Result shows an outcome.
type Result struct {
	Status  string          `json:"status"` // committed, aborted, or untyped
	Code    string          `json:"code,omitempty"`
	Message string          `json:"message,omitempty"`
	Step    string          `json:"step,omitempty"`
	Result  json.RawMessage `json:"result,omitempty"`
	Emitted json.RawMessage `json:"emitted,omitempty"` // only if both committed, with other messages
}

// pair is a transaction with its outcomes under both schemas.
type pair struct {
	item     *entry.Item
	compiled *program.Compiled // for which it was typed when it was recorded
	before   *outcome.Outcome
	after    *outcome.Outcome // unless there is a refusal
	refusal  *program.Refusal // why it can't be typed against the new schema

	emittedBefore, emittedAfter []feed.Message
}

// unwrap replaces the outcomes of a conclude by those of its part. A conclude commits even if that aborts.
func (p *pair) unwrap() error {
	if p.item.Proc >= 0 || !program.IsOperation(p.item.Source) {
		return nil
	}
	if prog, _ := engine.CompileSource(p.compiled, p.item.Source); prog == nil || prog.Operation == nil || prog.Operation.Name != coordinator.OpConclude {
		return nil
	}
	for _, o := range []**outcome.Outcome{&p.before, &p.after} {
		if part := **o; part.Committed {
			end, err := coordinator.ParseConcluded(part.Result)
			if err != nil {
				return err
			}
			part.Committed, part.Result, part.Code, part.Step, part.Message = end.Result != nil, end.Result, end.Code, end.Step, end.Message
			*o = &part
		}
	}
	return nil
}

// kind describes how the outcomes differ; empty if they are equal.
func (p *pair) kind() string {
	a, b := p.before, p.after
	switch {
	case p.refusal != nil && program.IsSQL(p.item.Source):
		return status(a) + " → can't be rehearsed, because the log has no SQL"
	case p.refusal != nil:
		return status(a) + " → can't be typed: " + p.refusal.Code
	case a.Committed && b.Committed:
		if !bytes.Equal(a.Result, b.Result) {
			return "another result"
		}
		if !sameMessages(p.emittedBefore, p.emittedAfter) {
			return "other messages"
		}
	case a.Committed != b.Committed || a.Code != b.Code:
		return status(a) + " → " + status(b)
	case a.Message != b.Message:
		return status(a) + ", another message"
	}
	return ""
}

func status(o *outcome.Outcome) string {
	if o.Committed {
		return "committed"
	}
	return "aborted: " + o.Code
}

type diffKey struct{ procedure, kind string }

// outcomeDiffs collects differences by procedure and kind.
type outcomeDiffs struct {
	examples           int
	different, untyped uint64
	byKey              map[diffKey]*OutcomeDiff
}

const otherKinds = "other kinds of difference"

func (d *outcomeDiffs) compare(p pair) {
	kind := p.kind()
	if kind == "" {
		return
	}
	if p.refusal != nil {
		d.untyped++
	} else {
		d.different++
	}
	key := diffKey{kind: kind}
	if p.item.Proc >= 0 {
		key.procedure = p.compiled.Procs[p.item.Proc].Name
	} else if prog := timerOperation(p.compiled, p.item); prog != nil {
		key.procedure = timerName(prog.Operation)
	}
	if d.byKey == nil {
		d.byKey = map[diffKey]*OutcomeDiff{}
	}
	found := d.byKey[key]
	if found == nil && len(d.byKey) >= maxKinds {
		key = diffKey{kind: otherKinds}
		found = d.byKey[key]
	}
	if found == nil {
		found = &OutcomeDiff{Procedure: key.procedure, Kind: key.kind, Examples: []Example{}}
		d.byKey[key] = found
	}
	if found.Count++; len(found.Examples) < d.examples {
		found.Examples = append(found.Examples, p.example())
	}
}

// addTo adds the differences to the rehearsal, the most frequent first.
func (d *outcomeDiffs) addTo(r *Rehearsal) {
	r.Different, r.Untyped = d.different, d.untyped
	r.Outcomes = []OutcomeDiff{}
	for _, o := range d.byKey {
		r.Outcomes = append(r.Outcomes, *o)
	}
	slices.SortFunc(r.Outcomes, func(a, b OutcomeDiff) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Procedure, b.Procedure), cmp.Compare(a.Kind, b.Kind))
	})
}

func (p *pair) example() Example {
	e := Example{
		ID: p.item.ID.String(), Revision: p.before.Revision,
		Time: string(outcome.AppendTime(nil, p.before.TimeMillis)), Params: p.params(), Before: shown(p.before),
	}
	if p.refusal != nil {
		e.After = Result{Status: "untyped", Code: p.refusal.Code, Message: p.refusal.Detail}
	} else {
		e.After = shown(p.after)
	}
	if p.before.Committed && p.after.Committed && !sameMessages(p.emittedBefore, p.emittedAfter) {
		e.Before.Emitted, e.After.Emitted = shownMessages(p.emittedBefore), shownMessages(p.emittedAfter)
	}
	return e
}

// params returns the transaction's params as a client would have written them.
func (p *pair) params() json.RawMessage {
	var prog *program.Program
	if p.item.Proc >= 0 {
		prog = p.compiled.Procs[p.item.Proc]
	} else if prog, _ = engine.CompileSource(p.compiled, p.item.Source); prog == nil {
		return nil
	}
	v, err := prog.DecodeParams(p.item.Params)
	if err != nil {
		return nil // can't happen, because it was executed
	}
	return clip(value.AppendJSON(nil, v))
}

func shown(o *outcome.Outcome) Result {
	if o.Committed {
		return Result{Status: "committed", Result: clip(bytes.Clone(o.Result))}
	}
	return Result{Status: "aborted", Code: o.Code, Message: o.Message, Step: o.Step}
}

// clip shortens a long value, which then becomes text.
func clip(doc []byte) json.RawMessage {
	if len(doc) <= maxShownBytes {
		return doc
	}
	return value.AppendJSONString(nil, string(doc[:maxShownBytes])+"…")
}
