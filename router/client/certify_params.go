package client

import (
	"encoding"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Param adds a value as a parameter and returns the expression for it. So a value is never
// interpreted as an expression. Integers (including uint64), strings, bools, float64, []byte,
// time.Time, time.Duration, Decimal, Date and pointers to the last two get the corresponding type of
// the language. nil is null. Anything else is json. A decimal column also takes an int, but no string.
func (a *Attempt) Param(v any) string {
	name := "p" + strconv.Itoa(len(a.params))
	kind, plain, err := paramOf(v)
	if err != nil {
		a.fail(err)
	}
	if kind != "" {
		a.types[name] = kind
	}
	a.params[name] = plain
	return "params." + name
}

// paramOf returns the type to declare for a value, empty if none is needed, and its JSON form.
func paramOf(v any) (kind string, plain any, err error) {
	switch v := v.(type) {
	case nil, bool, string:
		return "", v, nil
	case float64:
		if math.IsNaN(v) || math.IsInf(v, 0) {
			return "", nil, fmt.Errorf("client: %v is no value of the language", v)
		}
		return "double", v, nil
	case []byte:
		return "bytes", base64.StdEncoding.EncodeToString(v), nil
	case time.Time:
		return "timestamp", v.UTC().Format(time.RFC3339Nano), nil
	case time.Duration:
		return "duration", durationText(v), nil
	case Decimal:
		return "decimal", v, nil
	case Date:
		return "date", v, nil
	case *Decimal:
		return optionalParam(v)
	case *Date:
		return optionalParam(v)
	}
	if text, ok := integer(v); ok {
		kind = "int"
		if _, ok := v.(uint64); ok {
			kind = "uint"
		}
		return kind, text, nil
	}
	doc, err := Marshal(v)
	if err != nil {
		return "", nil, fmt.Errorf("client: writing a param: %w", err)
	}
	return "json", json.RawMessage(doc), nil
}

// optionalParam keeps the type of an optional column's value. As json, it would be a string.
func optionalParam[T any](v *T) (kind string, plain any, err error) {
	if v == nil {
		return paramOf(nil)
	}
	return paramOf(*v)
}

// durationText formats seconds followed by s, with up to nine decimals.
func durationText(d time.Duration) string {
	text := strconv.FormatFloat(math.Abs(float64(d/time.Second)), 'f', 0, 64)
	if nanos := d % time.Second; nanos != 0 {
		text += strings.TrimRight(fmt.Sprintf(".%09d", max(nanos, -nanos)), "0")
	}
	if d < 0 {
		text = "-" + text
	}
	return text + "s"
}

// integer formats any of Go's integer types as text. The language accepts that for an int or uint
// of any size.
func integer(v any) (string, bool) {
	switch v := v.(type) {
	case int:
		return strconv.FormatInt(int64(v), 10), true
	case int64:
		return strconv.FormatInt(v, 10), true
	case int32:
		return strconv.FormatInt(int64(v), 10), true
	case uint32:
		return strconv.FormatUint(uint64(v), 10), true
	case uint64:
		return strconv.FormatUint(v, 10), true
	case json.Number:
		_, err := strconv.ParseInt(v.String(), 10, 64)
		return v.String(), err == nil
	}
	return "", false
}

// exprs makes parameters of the values of a key.
func (a *Attempt) exprs(values []any) []string {
	exprs := make([]string, len(values))
	for i, v := range values {
		exprs[i] = a.Param(v)
	}
	return exprs
}

// named makes parameters of the values of columns, sorted by column. So all attempts have the same
// text, which servers have already compiled.
func (a *Attempt) named(values map[string]any) map[string]string {
	exprs := make(map[string]string, len(values))
	for _, name := range slices.Sorted(maps.Keys(values)) {
		exprs[name] = a.Param(values[name])
	}
	return exprs
}

// keyTexts formats the values of a key for a URL: text unchanged, numbers in decimal, bytes in
// base64url.
func keyTexts(key []any) ([]string, error) {
	texts := make([]string, len(key))
	for i, v := range key {
		if p := reflect.ValueOf(v); p.Kind() == reflect.Pointer {
			return nil, fmt.Errorf("client: a key column can't be a %T: give the value itself", v)
		}
		switch v := v.(type) {
		case string:
			texts[i] = v
		case Date:
			texts[i] = string(v)
		case bool:
			texts[i] = strconv.FormatBool(v)
		case []byte:
			texts[i] = base64.RawURLEncoding.EncodeToString(v)
		case time.Time:
			texts[i] = v.UTC().Format(time.RFC3339Nano)
		case encoding.TextMarshaler: // a Decimal, or a generated value of one_of
			text, err := v.MarshalText()
			if err != nil {
				return nil, fmt.Errorf("client: writing a key: %w", err)
			}
			texts[i] = string(text)
		default:
			text, ok := integer(v)
			if !ok {
				return nil, fmt.Errorf("client: a key column can't be a %T: use a string, an integer, a bool, []byte, time.Time, Decimal or Date", v)
			}
			texts[i] = text
		}
	}
	return texts, nil
}

// document returns the transaction: first the expect steps, then the writes.
func (a *Attempt) document() ([]byte, error) {
	doc := struct {
		Steps  []json.RawMessage `json:"steps"`
		Params map[string]any    `json:"params,omitempty"`
		Types  map[string]string `json:"types,omitempty"`
		Return string            `json:"return,omitempty"`
	}{slices.Concat(a.expects, a.steps), a.params, a.types, a.result}
	if doc.Steps == nil {
		doc.Steps = []json.RawMessage{}
	}
	text, err := Marshal(doc)
	if err != nil {
		return nil, fmt.Errorf("client: writing the transaction: %w", err)
	}
	return text, nil
}
