package lang

import (
	"slices"
	"strings"

	"lockstep/engine/prose"
	"lockstep/engine/value"
)

// maxKnownFields limits the known fields of literal maps, including nested ones.
// Otherwise a short program with let steps could create a type of any size.
const maxKnownFields = 200

// MaxStructureBytes limits the output of Structure to about a screen. Deeper types are
// shown as json.
const MaxStructureBytes = 4 << 10

// Structure returns the type in full, with the fields of objects and of literal maps:
// `int`, `string?` (nullable), `[int]`, `{from: int, to: int}`. It is `map(string, int)`
// if the keys are only known at run time. It is json for json values and for the part
// that exceeds MaxStructureBytes.
func (t Type) Structure() string { return string(t.appendStructure(nil, Type.shown)) }

// checkedStructure is like Structure, with the fields that Reshaped checks. The language
// version fixes the messages that contain it.
func (t Type) checkedStructure() string {
	return string(t.appendStructure(nil, func(t Type) *fields { return t.known }))
}

func (t Type) appendStructure(dst []byte, fieldsOf func(Type) *fields) []byte {
	composite := t.Kind == KList || t.Kind == KMap || t.Kind == KObject
	switch {
	case composite && len(dst) > MaxStructureBytes:
		return append(dst, KJSON.String()...)
	case t.Kind == KList:
		dst = append(dst, '[')
		dst = append(t.elem().appendStructure(dst, fieldsOf), ']')
	case t.Kind == KObject:
		dst = t.Object.fields().appendStructure(dst, fieldsOf)
	case t.Kind == KMap && fieldsOf(t) != nil:
		dst = fieldsOf(t).appendStructure(dst, fieldsOf)
	case t.Kind == KMap:
		dst = append(dst, "map("...)
		dst = append(t.key().appendStructure(dst, fieldsOf), ", "...)
		dst = append(t.elem().appendStructure(dst, fieldsOf), ')')
	default:
		dst = append(dst, t.Kind.String()...)
	}
	if t.Nullable && t.Kind != KJSON && t.Kind != KNull {
		dst = append(dst, '?')
	}
	return dst
}

// fields are the fields of an object or of a literal map.
type fields struct {
	names []string
	types []Type // parallel to names
}

func (o *ObjectType) fields() *fields { return &fields{o.Shape.Fields, o.Fields} }

func (s *fields) appendStructure(dst []byte, fieldsOf func(Type) *fields) []byte {
	dst = append(dst, '{')
	for i, name := range s.names {
		if i > 0 {
			dst = append(dst, ", "...)
		}
		if !plainName(name) {
			name = prose.Quote(name)
		}
		dst = append(append(dst, name...), ": "...)
		dst = s.types[i].appendStructure(dst, fieldsOf)
	}
	return append(dst, '}')
}

// plainName reports whether a name needs no quotes.
func plainName(s string) bool { return IsColumnName(strings.TrimPrefix(s, "_")) }

// knownMap returns the fields of a literal map; nil if a key is not a literal text, or if
// there are too many.
func knownMap(keys, vals []node) *fields {
	order := make([]int, len(keys))
	for i := range keys {
		if !keys[i].lit || keys[i].val.Kind() != value.String {
			return nil
		}
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return strings.Compare(keys[a].val.Str(), keys[b].val.Str()) })
	s := &fields{}
	for _, i := range order {
		s.names, s.types = append(s.names, keys[i].val.Str()), append(s.types, vals[i].typ)
	}
	if s.count(maxKnownFields) < 0 {
		return nil
	}
	return s
}

// count subtracts the number of fields, including nested ones, from a budget. The result
// is negative if there are too many.
func (s *fields) count(budget int) int {
	budget -= len(s.types)
	for i := 0; i < len(s.types) && budget >= 0; i++ {
		budget = s.types[i].count(budget)
	}
	return budget
}

func (t Type) count(budget int) int {
	switch {
	case t.known != nil:
		return t.known.count(budget)
	case t.Kind == KObject:
		return t.Object.fields().count(budget)
	case t.Kind == KList, t.Kind == KMap:
		return t.elem().count(budget)
	}
	return budget
}

// eitherKnown returns what is known of a value that has one of two equal types.
func eitherKnown(a, b Type) *fields {
	switch {
	case a.known == b.known:
		return a.known
	case a.known == nil, b.known == nil, !slices.Equal(a.known.names, b.known.names):
		return nil
	}
	s := &fields{names: a.known.names}
	for i := range s.names {
		s.types = append(s.types, either(a.known.types[i], b.known.types[i], Type{Kind: KJSON}))
	}
	return s
}
