package model

import (
	"cmp"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A value of the language is nil, bool, int64, uint64, float64, string, Bytes, time.Time
// (in UTC), time.Duration, Decimal, Date, List, *Map, *Object, or bigInJSON.
type (
	// Bytes is binary data.
	Bytes string
	List  []any
	// Map is a map with its entries in key order.
	Map struct{ Keys, Vals []any }
	// Object has named fields: a row, or a param of a declared object type.
	Object struct {
		Type    string
		Fields  map[string]any
		renamed map[string]string // the present names of fields by their old ones
	}
	// bigInJSON is an int in a json value that a double can't represent exactly. It is
	// written as a number.
	bigInJSON int64
)

func (o *Object) field(name string) (any, bool) {
	v, ok := o.Fields[cmp.Or(o.renamed[name], name)]
	return v, ok
}

func (o *Object) values(names []string) (vals []any) {
	for _, name := range names {
		vals = append(vals, o.Fields[name])
	}
	return vals
}

func (o *Object) clone() *Object { return &Object{o.Type, maps.Clone(o.Fields), o.renamed} }

// safeInt is the largest int that is written as a JSON number.
const safeInt = 1<<53 - 1

// plain removes the mark of an int from a json value.
func plain(v any) any {
	if b, ok := v.(bigInJSON); ok {
		return int64(b)
	}
	return v
}

// kindName returns the type of a value for messages.
func kindName(v any) string {
	switch plain(v).(type) {
	case nil:
		return "null"
	case bool:
		return "bool"
	case int64:
		return "int"
	case uint64:
		return "uint"
	case float64:
		return "double"
	case string:
		return "string"
	case Bytes:
		return "bytes"
	case time.Time:
		return "timestamp"
	case time.Duration:
		return "duration"
	case Decimal:
		return "decimal"
	case Date:
		return "date"
	case List:
		return "list"
	case *Map:
		return "map"
	case *Object:
		return "object"
	}
	panic("no value of the language")
}

// show formats a value for messages.
func show(v any) string {
	switch v := plain(v).(type) {
	case nil:
		return "null"
	case bool:
		return strconv.FormatBool(v)
	case int64:
		return strconv.FormatInt(v, 10)
	case uint64:
		return strconv.FormatUint(v, 10) + "u"
	case float64:
		return strconv.FormatFloat(v, 'g', -1, 64)
	case string:
		return operand(strconv.QuoteToASCII(operand(v)))
	case Decimal, Date:
		return text(v)
	}
	return kindName(v)
}

// rat returns the exact value of a number.
func rat(v any) (*big.Rat, bool) {
	switch v := v.(type) {
	case int64:
		return new(big.Rat).SetInt64(v), true
	case uint64:
		return new(big.Rat).SetUint64(v), true
	case float64:
		return new(big.Rat).SetFloat64(v), true
	case Decimal:
		return v.rat, true
	}
	return nil, false
}

// compareNumbers compares numbers of any types by value, but no decimal with a double.
func compareNumbers(a, b any) (order int, ok bool) {
	x, isX := a.(int64)
	y, isY := b.(int64)
	if isX && isY {
		switch {
		case x < y:
			return -1, true
		case x > y:
			return 1, true
		}
		return 0, true
	}
	r, isA := rat(a)
	s, isB := rat(b)
	if !isA || !isB || isDecimal(a) && kindName(b) == "double" || isDecimal(b) && kindName(a) == "double" {
		return 0, false
	}
	return r.Cmp(s), true
}

// compare orders two values of the same type, or two numbers.
func compare(a, b any) (order int, ok bool) {
	a, b = plain(a), plain(b)
	if order, ok := compareNumbers(a, b); ok {
		return order, true
	}
	switch a := a.(type) {
	case bool:
		if b, ok := b.(bool); ok {
			return rank(a) - rank(b), true
		}
	case string:
		if b, ok := b.(string); ok {
			return strings.Compare(a, b), true
		}
	case Bytes:
		if b, ok := b.(Bytes); ok {
			return strings.Compare(string(a), string(b)), true
		}
	case time.Time:
		if b, ok := b.(time.Time); ok {
			return a.Compare(b), true
		}
	case Date:
		if b, ok := b.(Date); ok {
			return a.Compare(b.Time), true
		}
	case time.Duration:
		if b, ok := b.(time.Duration); ok {
			return compareNumbersOnly(int64(a), int64(b)), true
		}
	}
	return 0, false
}

func compareNumbersOnly(a, b int64) int {
	o, _ := compareNumbers(a, b)
	return o
}

func rank(b bool) int {
	if b {
		return 1
	}
	return 0
}

// equal compares numbers by value regardless of their types, and lists and maps by their
// contents. Other values of different types are never equal.
func equal(a, b any) bool {
	a, b = plain(a), plain(b)
	if a == nil || b == nil {
		return a == nil && b == nil
	}
	if o, ok := compare(a, b); ok {
		return o == 0
	}
	switch a := a.(type) {
	case List:
		b, ok := b.(List)
		return ok && slices.EqualFunc(a, b, equal)
	case *Map:
		b, ok := b.(*Map)
		return ok && slices.EqualFunc(a.Keys, b.Keys, equal) && slices.EqualFunc(a.Vals, b.Vals, equal)
	case *Object:
		b, ok := b.(*Object)
		if !ok || a.Type != b.Type || len(a.Fields) != len(b.Fields) {
			return false
		}
		for name, v := range a.Fields {
			if w, ok := b.Fields[name]; !ok || !equal(v, w) {
				return false
			}
		}
		return true
	}
	return false
}

// compareKeys is the order of a map's keys: false before true, then numbers by value,
// then strings by bytes.
func compareKeys(a, b any) int {
	if o, ok := compare(a, b); ok {
		return o
	}
	return keyRank(a) - keyRank(b)
}

func keyRank(k any) int {
	switch k.(type) {
	case bool:
		return 0
	case string:
		return 2
	}
	return 1
}

// get finds the value of a key.
func (m *Map) get(key any) (any, bool) {
	for i, k := range m.Keys {
		if equal(k, key) && !isDecimal(key) {
			return m.Vals[i], true
		}
	}
	return nil, false
}

// put adds an entry. It returns false if the key exists.
func (m *Map) put(key, val any) bool {
	i, there := slices.BinarySearchFunc(m.Keys, key, compareKeys)
	if there {
		return false
	}
	m.Keys = slices.Insert(m.Keys, i, key)
	m.Vals = slices.Insert(m.Vals, i, val)
	return true
}
