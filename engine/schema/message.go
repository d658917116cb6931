package schema

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"sync"

	"lockstep/engine/lang"
	"lockstep/engine/value"
)

// Normalize checks that JSON is a value of the topic's type, and appends the form in which it is
// stored. The error may have a library's text, so it must not become part of an outcome.
func (t *Topic) Normalize(dst, raw []byte) ([]byte, *lang.JSONError) {
	v, problem := t.decode(raw)
	switch {
	case problem != nil:
		return dst, problem
	case v.TooLarge():
		return dst, &lang.JSONError{Reason: fmt.Sprintf("is larger than %d bytes or %d values", value.MaxBytes, value.MaxNodes)}
	}
	return value.AppendJSON(dst, v), nil
}

type valueDecoder struct {
	in  bytes.Buffer
	dec jsontext.Decoder
}

var valueDecoders = sync.Pool{New: func() any { return new(valueDecoder) }}

func (t *Topic) decode(raw []byte) (value.Value, *lang.JSONError) {
	d := valueDecoders.Get().(*valueDecoder)
	defer valueDecoders.Put(d)
	d.in.Reset()
	d.in.Write(raw)                                        // the decoder changes the bytes that it has read
	d.dec.Reset(&d.in, jsontext.AllowDuplicateNames(true)) // DecodeJSON finds those faster
	v, problem := lang.DecodeJSON(&d.dec, t.Value)
	if problem == nil && len(bytes.TrimSpace(raw[d.dec.InputOffset():])) > 0 {
		problem = &lang.JSONError{Reason: "is followed by more text", Malformed: true}
	}
	return v, problem
}

// Filter is a condition on the key and the value of a topic's messages. It is safe for concurrent use.
type Filter struct {
	topic *Topic
	expr  *lang.Expr
}

// filterBytesPerUnit is how much JSON a filter decodes for one unit of cost. The largest message
// costs less than a transaction may.
const filterBytesPerUnit = 8

// CompileFilter compiles a consumer's filter. It is stored outside of the schema, so it can't use
// its functions and zones. The error is meant for the user.
func (t *Topic) CompileFilter(env *lang.Env, src string) (*Filter, error) {
	scope := lang.NewScope(lang.TxNone).With(
		lang.Var{Name: "key", Type: lang.Type{Kind: lang.KString}, Slot: 0},
		lang.Var{Name: "value", Type: t.Value, Slot: 1})
	x, problem := env.Plain().Compile(src, scope.ForMessages(), &lang.Type{Kind: lang.KBool})
	if problem != nil {
		return nil, errors.New(describe(problem))
	}
	return &Filter{topic: t, expr: x}, nil
}

// Mistake says why the filter may skip messages that it is meant for. It is empty if it doesn't.
func (f *Filter) Mistake() string {
	if !f.expr.MissesDecimals() {
		return ""
	}
	return "the filter compares json with a number, which matches ints and doubles, but no decimal, because json holds that as text; " +
		"write decimal(…) around the number, with quotes if it has a point, and it matches all three"
}

// Matches evaluates the filter on a stored message. As in SQL, a message doesn't match if the
// filter needs a field that is null or missing. Other faults are returned.
func (f *Filter) Matches(key string, valueJSON []byte, meter *lang.Meter) (bool, *lang.Fault) {
	if fault := meter.Charge(uint64(len(valueJSON) / filterBytesPerUnit)); fault != nil {
		return false, fault
	}
	v, problem := f.topic.decode(valueJSON)
	if problem != nil {
		return false, &lang.Fault{Kind: lang.FaultConversion, A: "value of " + f.topic.Name, B: "the message"}
	}
	matches, fault := f.expr.Eval(&lang.Frame{Slots: []value.Value{value.OfString(key), v}, Meter: meter})
	switch {
	case fault == nil:
		return matches.Bool(), nil
	case fault.FromNull(), fault.Kind == lang.FaultNoKey, fault.Kind == lang.FaultNoField:
		return false, nil
	}
	return false, fault
}
