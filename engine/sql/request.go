package sql

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// Request is a statement with its parameters.
type Request struct {
	Text string
	// A request has either Positional or Named parameters.
	Positional []value.Value
	Named      map[string]value.Value
	// Explain returns the statement's plan instead of its rows.
	Explain bool
	// SchemaOrder makes * list the columns after the key as the schema's files do, not by name.
	// From lang.SafetyVersion on, * always has the order of those files.
	SchemaOrder bool

	written *Request // has the text of each parameter that is a double, and true for a decimal; may be nil
	types   string   // lists the decimals, because a statement is adapted to them
	derived *derived // nil unless it is a part of a statement that writes
}

// ParseRequest reads {"sql": …, "params": …, "text_types": …}. Its error is a *program.Refusal.
func ParseRequest(raw []byte) (*Request, error) {
	const form = `send {"sql": "select …", "params": […]}`
	var doc struct {
		SQL    string         `json:"sql"`
		Params jsontext.Value `json:"params"`
		Types  jsontext.Value `json:"text_types"`
	}
	if err := decodeBody(raw, &doc, form); err != nil {
		return nil, err
	}
	return newRequest(doc.SQL, doc.Params, doc.Types)
}

// decodeBody reads a request. form says how to write it.
func decodeBody(raw []byte, doc any, form string) error {
	err := json.Unmarshal(raw, doc, json.RejectUnknownMembers(true))
	if tooLarge, ok := errors.AsType[*program.Refusal](err); ok {
		return tooLarge
	}
	if wrong, ok := errors.AsType[*json.SemanticError](err); ok {
		return malformed("%s is unknown or has the wrong type: %s", cmp.Or(string(wrong.JSONPointer), "the body"), form)
	}
	if err != nil {
		return malformed("the body is not valid JSON (%s): %s", strings.TrimPrefix(err.Error(), "jsontext: "), form)
	}
	return nil
}

func newRequest(text string, params, types jsontext.Value) (r *Request, err error) {
	if countItems(params) > maxParams {
		return nil, malformed("/params has too many values, because %s", tooManyParams)
	}
	if len(types) > maxTextTypesBytes {
		return nil, malformed("/text_types is longer than %d KiB: give one type for each of params, or leave out those that are no decimals", maxTextTypesBytes>>10)
	}
	r = &Request{Text: text, written: &Request{Named: map[string]value.Value{}}}
	switch params.Kind() {
	case 0, 'n':
	case '[':
		var list []parameter
		err = json.Unmarshal(params, &list)
		for _, p := range list {
			r.Positional = append(r.Positional, p.value)
			r.written.Positional = append(r.written.Positional, p.written)
		}
	case '{':
		var named map[string]parameter
		err = json.Unmarshal(params, &named)
		r.Named = make(map[string]value.Value, len(named))
		for name, p := range named {
			r.Named[name], r.written.Named[name] = p.value, p.written
		}
	default:
		return nil, malformed("/params must be a list for ? and $1, or an object for :name")
	}
	if wrong, ok := errors.AsType[*json.SemanticError](err); ok {
		return nil, malformed("/params%s: %v", wrong.JSONPointer, wrong.Err)
	}
	return r, cmp.Or(err, r.markDecimals(types))
}

// markDecimals reads text_types. SQL reads the other types from their text, and lists stay JSON.
func (r *Request) markDecimals(raw jsontext.Value) error {
	if raw == nil {
		return nil
	}
	var types any
	_, err := lang.ParseTextTypes(raw)
	err = cmp.Or(err, json.Unmarshal(raw, &types))
	list, _ := types.([]any)
	named, _ := types.(map[string]any)
	if len(list) == 1 && len(r.Positional) > 0 {
		list = slices.Repeat(list, len(r.Positional))
	}
	fits := err == nil && raw.Kind() != '"' && (len(list) == 0 || len(list) == len(r.Positional))
	var key []byte
	mark := func(name string, typ any, v, written value.Value) value.Value {
		if _, err := value.ParseDecimal(v.Str()); typ != "decimal" || v.Kind() != value.String || err != nil {
			return written // such as Infinity, which has no exact form
		}
		key = strconv.AppendQuote(key, name)
		return value.OfBool(true)
	}
	for i := 0; fits && i < len(list); i++ {
		r.written.Positional[i] = mark("#"+strconv.Itoa(i), list[i], r.Positional[i], r.written.Positional[i])
	}
	for _, name := range slices.Sorted(maps.Keys(named)) {
		v, given := r.Named[name]
		fits, r.written.Named[name] = fits && given, mark(":"+name, named[name], v, r.written.Named[name])
	}
	if r.types = string(key); !fits {
		return malformed(`/text_types doesn't match params: write it like ["decimal", null] for a list, or {"price": "decimal"} for an object`)
	}
	return nil
}

// parameter keeps numbers as they are written: 2.0 is not an integer to SQL. Lists and objects
// become JSON text.
type parameter struct{ value, written value.Value }

func (p *parameter) UnmarshalJSON(raw []byte) (err error) {
	switch kind := jsontext.Value(raw).Kind(); {
	case kind == '[' || kind == '{':
		p.value = value.OfString(string(raw))
	case kind != '0':
		p.value, err = value.FromJSON(raw)
	case bytes.ContainsAny(raw, ".eE"):
		p.written = value.OfString(string(raw))
		p.value, err = value.ParseDouble(raw)
	case raw[0] == '-':
		p.value, err = value.ParseInt(raw)
	default:
		p.value, err = value.ParseUint(raw)
	}
	return err
}

// arguments returns a value for each of a statement's parameters. A name is empty for a plain ?.
func (r *Request) arguments(names []string) ([]value.Value, error) {
	if r.derived != nil { // it may leave out the last ones
		return r.Positional[:len(names)], nil
	}
	if len(r.Named) > 0 {
		return r.namedArguments(names)
	}
	args, wanted := make([]value.Value, len(names)), 0
	for i, name := range names {
		if strings.Contains(name, "::") {
			return nil, invalid("SQLite has no :: in %s: write cast(x as integer)", name)
		}
		number := i + 1
		if name != "" {
			// SQLite takes $2 for a name and numbers it by its first use.
			var err error
			if number, err = strconv.Atoi(name[1:]); err != nil || number < 1 {
				return nil, invalid("the parameter %s has no value: give it by name, as in {%q: 1}", name, name[1:])
			}
		}
		if wanted = max(wanted, number); number <= len(r.Positional) {
			args[i] = r.Positional[number-1]
		}
	}
	if wanted != len(r.Positional) {
		return nil, invalid("the number of parameters is %d in the statement and %d in params: give one value for each", wanted, len(r.Positional))
	}
	return args, nil
}

func (r *Request) namedArguments(names []string) ([]value.Value, error) {
	args, unused := make([]value.Value, len(names)), maps.Clone(r.Named)
	for i, name := range names {
		if name == "" {
			return nil, invalid("the statement has a ?, but params is an object: send a list, or write :name")
		}
		key := name
		if _, prefixed := r.Named[key]; !prefixed {
			key = name[1:]
		}
		v, ok := r.Named[key]
		if !ok {
			return nil, invalid("the parameter %s has no value: add %q to params", name, key)
		}
		args[i] = v
		delete(unused, key)
	}
	if len(unused) > 0 {
		name := slices.Min(slices.Collect(maps.Keys(unused)))
		return nil, invalid("params has %q, which the statement doesn't use: remove it, or write :%s", name, name)
	}
	return args, nil
}
