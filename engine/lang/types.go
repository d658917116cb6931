package lang

import (
	"strconv"
	"strings"

	"lockstep/engine/value"
)

// Version is the first language version, with which new groups of the first format start.
// A version fixes the functions, their cost and the texts of faults; changing any of
// these needs a new version. The log records a group's version and switches it.
const Version uint32 = 1

// CallerVersion adds the name `caller` for transactions and queries, which package
// program provides.
const CallerVersion uint32 = 2

// TypedVersion guarantees that values have the type of their expression (typed.go), and
// that scans count all rows (package program).
const TypedVersion uint32 = 3

// EvolutionVersion adds renamed_from and from to schemas, and names the row in the messages
// of aborts (packages schema and program).
const EvolutionVersion uint32 = 4

// ServicesVersion adds topics to schemas, with their steps (packages schema and program).
const ServicesVersion uint32 = 5

// TimersVersion adds tx.due. It also adds schedules, delayed calls and expiring rows (packages
// schema and program).
const TimersVersion uint32 = 6

// ApplicationsVersion adds decimals, dates and a schema's own functions. It also adds calls,
// references and sequences (packages schema and program).
const ApplicationsVersion uint32 = 7

// UpkeepVersion keeps the types of values between the parts of a transaction. It also lets steps
// say what they intend where earlier versions had to guess (packages schema and program).
const UpkeepVersion uint32 = 8

// TenantsVersion closes ways around the conditions of roles (package access). It also changes or
// refuses text that earlier versions read differently from its author.
const TenantsVersion uint32 = 9

// SafetyVersion refuses text that can give a wrong result, a loss or a leak, unless its author
// states the intent. Values keep their types in SQL.
const SafetyVersion uint32 = 10

// NewestVersion is the version of new groups.
const NewestVersion = SafetyVersion

// Kind is the outermost part of a static type.
type Kind uint8

// The kinds of types. KJSON is any value whose type is only known at run time.
const (
	KNull Kind = iota
	KBool
	KInt
	KUint
	KDouble
	KString
	KBytes
	KTimestamp
	KDuration
	KDecimal
	KDate
	KJSON
	KList
	KMap
	KObject
)

// Type is a static type. Compare types with Equal.
type Type struct {
	Kind     Kind
	Nullable bool        // null is also a value of the type; KJSON and KNull always include null
	Elem     *Type       // KList: type of the elements; KMap: type of the values; nil means KJSON
	Key      *Type       // KMap: type of the keys; nil means KString
	Object   *ObjectType // KObject

	// Missing is the value of missing keys of a KMap; nil: reading one is a fault. It
	// belongs to a variable or field and does not affect equality. Transactions don't use
	// it.
	Missing *value.Value

	// known has the fields of a literal map. It does not affect equality, but Reshaped checks
	// it, so the language version fixes it. Descriptions use shown instead.
	known *fields

	// listed has the types of a literal list's elements, whose common type loses keys that
	// differ. Only StrayKey uses it.
	listed *[]Type

	// anyValue marks the json in a variable's type, which may be a decimal or a date.
	anyValue bool

	// These only affect descriptions (alternatives.go).
	mixed  bool // some values of the map don't have the known fields
	absent bool // the type of the elements of an empty literal, so no value has it
}

// ObjectType has the names and types of an object's fields: of a row, the params of a
// procedure, or an element of a list param. Two object types are equal only if they have
// the same pointer.
type ObjectType struct {
	Name   string       // for messages
	Shape  *value.Shape // names of the fields
	Fields []Type       // parallel to Shape.Fields

	// MayLack names an optional field that can't be read while it is null. So it never equals another null.
	MayLack string
}

// Field finds a field by name.
func (o *ObjectType) Field(name string) (index int, t Type, ok bool) {
	i, ok := o.Shape.Index(name)
	if !ok {
		return 0, Type{}, false
	}
	return i, o.Fields[i], true
}

// takesNull reports whether null is a value of the type.
func (t Type) takesNull() bool { return t.Nullable || t.Kind == KJSON || t.Kind == KNull }

// elem returns the type of a list's elements or a map's values.
func (t Type) elem() Type {
	if t.Elem == nil {
		return Type{Kind: KJSON}
	}
	return *t.Elem
}

// key returns the type of a map's keys.
func (t Type) key() Type {
	if t.Key == nil {
		return Type{Kind: KString}
	}
	return *t.Key
}

// size returns the number of types in a type: [[int]] has three. It stops counting just
// above the limit.
func (t Type) size(limit int) int {
	n := 1
	switch {
	case t.Kind != KList && t.Kind != KMap:
	case limit <= 1:
		n++
	default:
		n += t.elem().size(limit - 1)
		if t.Kind == KMap && n <= limit {
			n += t.key().size(limit - n)
		}
	}
	return n
}

// Equal reports whether two types are equal, including their nullability.
func (t Type) Equal(u Type) bool {
	if t.Kind != u.Kind || t.takesNull() != u.takesNull() {
		return false
	}
	switch t.Kind {
	case KList:
		return t.elem().Equal(u.elem())
	case KMap:
		return t.key().Equal(u.key()) && t.elem().Equal(u.elem())
	case KObject:
		return t.Object == u.Object
	}
	return true
}

// String returns the type as in messages: `int`, `string?`, `[int]`, `{string: int}`, or
// the name of an object.
func (t Type) String() string {
	s := t.bare()
	if t.Nullable && t.Kind != KJSON && t.Kind != KNull {
		return s + "?"
	}
	return s
}

func (t Type) bare() string {
	switch t.Kind {
	case KList:
		return "[" + t.elem().String() + "]"
	case KMap:
		return "{" + t.key().String() + ": " + t.elem().String() + "}"
	case KObject:
		if t.Object != nil && t.Object.Name != "" {
			return t.Object.Name
		}
		return "object"
	}
	return t.Kind.String()
}

// String returns the name of the kind.
func (k Kind) String() string {
	names := [...]string{"null", "bool", "int", "uint", "double", "string", "bytes",
		"timestamp", "duration", "decimal", "date", "json", "list", "map", "object"}
	if int(k) < len(names) {
		return names[k]
	}
	return "kind(" + strconv.Itoa(int(k)) + ")"
}

// KindOf finds a scalar type that all versions have, by its name in schemas.
func KindOf(name string) (Kind, bool) { return KindAt(name, Version) }

// KindAt finds a scalar type of a language version by its name in schemas.
func KindAt(name string, version uint32) (Kind, bool) {
	for k := KBool; k <= KJSON; k++ {
		if k.String() == name && (version >= ApplicationsVersion || k != KDecimal && k != KDate) {
			return k, true
		}
	}
	return 0, false
}

// IsName reports whether a name may be bound. It must be a valid column name other than
// tx, params and row.
func IsName(s string) bool {
	return IsColumnName(s) && s != "tx" && s != "params" && s != "row"
}

// IsColumnName reports whether a table, a column or a param may have the name. It must
// match [a-z][a-z0-9_]* and must not be a keyword or reserved word of CEL.
func IsColumnName(s string) bool {
	if s == "" || len(s) > MaxNameBytes || s[0] < 'a' || s[0] > 'z' {
		return false
	}
	for i := 1; i < len(s); i++ {
		c := s[i]
		if !(c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '_') {
			return false
		}
	}
	return !strings.Contains(reservedWords, " "+s+" ")
}

// reservedWords are CEL's keywords and reserved identifiers.
const reservedWords = " as break const continue else false for function if import in let loop" +
	" package namespace null return true var void while "
