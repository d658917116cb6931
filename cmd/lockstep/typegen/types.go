package typegen

import (
	"fmt"
	"slices"
	"strings"

	"lockstep/router/columntype"
)

// kind is the outermost part of a type. Scalars have their names in schemas and in shapes.
type kind string

// These kinds need code of their own. For the others, their row is enough.
const (
	kindNull      kind = "null"
	kindInt       kind = "int"
	kindUint      kind = "uint"
	kindDouble    kind = "double"
	kindString    kind = "string"
	kindBytes     kind = "bytes"
	kindTimestamp kind = "timestamp"
	kindJSON      kind = "json"
	kindList      kind = "list"
	kindMap       kind = "map" // its keys are text in JSON, whatever their type in the schema
	kindObject    kind = "object"
)

// nullRow names the type of a result that is always null. No column has it.
var nullRow = &columntype.Type{Name: "null", Go: "struct{}", TypeScript: "null", Python: "None"}

// row is empty unless k is a scalar.
func (k kind) row() *columntype.Type {
	if k == kindNull {
		return nullRow
	}
	return columntype.Of(string(k))
}

type valueType struct {
	kind     kind
	nullable bool
	elem     *valueType // of a list or map
	object   *object
	choice   *choice // of a column with one_of
}

// object is a type with fields. Each is declared under a name.
type object struct {
	name   string // before the change of case
	about  string // completes the sentence "NAME is …"
	fields []field
	// onlySent objects never occur in answers, so they need no shape.
	onlySent bool
}

type field struct {
	name string
	of   *valueType
	// optional fields may be missing: callers can omit them, and older messages lack them.
	optional bool
}

func (o *object) asType() *valueType { return &valueType{kind: kindObject, object: o} }

// needsValues reports whether a caller must give any field.
func (o *object) needsValues() bool {
	return slices.ContainsFunc(o.fields, func(f field) bool { return !f.optional })
}

// addsNull reports whether the type must be written with "or null".
func (t *valueType) addsNull() bool { return t.nullable && t.kind != kindJSON && t.kind != kindNull }

func scalar(name string) (*valueType, error) {
	if k := kind(name); k.row().Name != "" {
		return &valueType{kind: k}, nil
	}
	return nil, fmt.Errorf("unknown type %q; upgrade this program to the version of the cluster", name)
}

// declaredType reads a type as schemas write it: a scalar's name, [T], or {name: T, "other?": T}.
func declaredType(declared any) (*valueType, error) {
	switch declared := declared.(type) {
	case string:
		return scalar(declared)
	case []any:
		if len(declared) == 1 {
			elem, err := declaredType(declared[0])
			return &valueType{kind: kindList, elem: elem}, err
		}
	case map[string]any:
		o := &object{}
		for _, key := range sortedKeys(declared) {
			t, err := declaredType(declared[key])
			if err != nil {
				return nil, err
			}
			name, optional := strings.CutSuffix(key, "?")
			t.nullable = optional
			o.fields = append(o.fields, field{name, t, optional})
		}
		return o.asType(), nil
	}
	return nil, fmt.Errorf("%v is not a type", declared)
}
