package lang

import (
	"strconv"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"lockstep/engine/value"
)

// registry provides the object types of one scope to the type checker, on demand: a scope
// may have thousands, of which an expression uses a few. The checker's names for them
// begin with a character that no source can use for a name, so expressions can't refer to
// the types or construct objects.
type registry struct {
	names  map[*ObjectType]string
	byName map[string]*ObjectType
}

func newRegistry() *registry {
	return &registry{names: map[*ObjectType]string{}, byName: map[string]*ObjectType{}}
}

// name returns the checker's name for an object type.
func (r *registry) name(o *ObjectType) string {
	name, ok := r.names[o]
	if !ok {
		name = "#" + strconv.Itoa(len(r.names)) + " " + o.Name
		r.names[o], r.byName[name] = name, o
	}
	return name
}

// celType converts a type for the checker.
func (r *registry) celType(t Type) *types.Type {
	switch t.Kind {
	case KNull:
		return types.NullType
	case KTimestamp:
		return types.TimestampType // the checker always accepts null for it
	case KDuration:
		return types.DurationType
	case KDecimal, KDate:
		return types.NewOpaqueType(t.Kind.String())
	case KList, KMap:
		if t.Nullable {
			return types.DynType // the checker has no nullable lists; the compiler is more precise
		}
		if t.Kind == KList {
			return types.NewListType(r.celType(t.elem()))
		}
		return types.NewMapType(r.celType(t.key()), r.celType(t.elem()))
	case KObject:
		return types.NewObjectType(r.name(t.Object))
	}
	scalar, ok := scalarType(t.Kind)
	if !ok {
		return types.DynType
	}
	if t.Nullable {
		return types.NewNullableType(scalar)
	}
	return scalar
}

func scalarType(k Kind) (*types.Type, bool) {
	switch k {
	case KBool:
		return types.BoolType, true
	case KInt:
		return types.IntType, true
	case KUint:
		return types.UintType, true
	case KDouble:
		return types.DoubleType, true
	case KString:
		return types.StringType, true
	case KBytes:
		return types.BytesType, true
	}
	return nil, false
}

// langType converts a type of the checker.
func (r *registry) langType(t *types.Type) Type {
	nullable := t.IsAssignableType(types.NullType)
	switch t.Kind() {
	case types.NullTypeKind:
		return Type{Kind: KNull}
	case types.BoolKind:
		return Type{Kind: KBool, Nullable: nullable}
	case types.IntKind:
		return Type{Kind: KInt, Nullable: nullable}
	case types.UintKind:
		return Type{Kind: KUint, Nullable: nullable}
	case types.DoubleKind:
		return Type{Kind: KDouble, Nullable: nullable}
	case types.StringKind:
		return Type{Kind: KString, Nullable: nullable}
	case types.BytesKind:
		return Type{Kind: KBytes, Nullable: nullable}
	case types.TimestampKind:
		return Type{Kind: KTimestamp}
	case types.DurationKind:
		return Type{Kind: KDuration}
	case types.OpaqueKind:
		if kind, ok := KindAt(t.TypeName(), ApplicationsVersion); ok {
			return Type{Kind: kind}
		}
	case types.ListKind:
		elem := r.langType(t.Parameters()[0])
		return Type{Kind: KList, Elem: &elem}
	case types.MapKind:
		key, elem := r.langType(t.Parameters()[0]), r.langType(t.Parameters()[1])
		return Type{Kind: KMap, Key: &key, Elem: &elem}
	case types.StructKind:
		if o := r.byName[t.TypeName()]; o != nil {
			return Type{Kind: KObject, Object: o}
		}
	}
	return Type{Kind: KJSON}
}

// The methods below implement the checker's interface for type providers.

// FindStructType finds an object type.
func (r *registry) FindStructType(name string) (*types.Type, bool) {
	if _, ok := r.byName[name]; !ok {
		return nil, false
	}
	return types.NewTypeTypeWithParam(types.NewObjectType(name)), true
}

// FindStructFieldNames lists the fields of an object type.
func (r *registry) FindStructFieldNames(name string) ([]string, bool) {
	o, ok := r.byName[name]
	if !ok {
		return nil, false
	}
	return o.Shape.Fields, true
}

// FindStructFieldType finds the type of a field.
func (r *registry) FindStructFieldType(name, field string) (*types.FieldType, bool) {
	o, ok := r.byName[name]
	if !ok {
		return nil, false
	}
	_, t, ok := o.Field(field)
	if !ok {
		return nil, false
	}
	return &types.FieldType{Type: r.celType(t)}, true
}

// FindIdent finds nothing: variables are declared in the scope.
func (r *registry) FindIdent(string) (ref.Val, bool) { return nil, false }

// EnumValue finds nothing: there are no enumerations.
func (r *registry) EnumValue(string) ref.Val { return types.NewErr("no enumerations") }

// NewValue always fails: expressions can't construct objects.
func (r *registry) NewValue(string, map[string]ref.Val) ref.Val {
	return types.NewErr("objects can't be constructed")
}

// txType returns the object type of `tx` in a scope.
func (e *Env) txType(s TxScope) Type {
	switch {
	case s == TxQuery:
		return Type{Kind: KObject, Object: queryTx}
	case e.version >= TimersVersion:
		return Type{Kind: KObject, Object: timedTx}
	}
	return Type{Kind: KObject, Object: fullTx}
}

// The forms of tx. txField depends on the names of the fields.
var (
	fullTx = &ObjectType{Name: "tx", Shape: value.NewShape("tx", []string{"revision", "now", "id"}),
		Fields: []Type{{Kind: KInt}, {Kind: KTimestamp}, {Kind: KString}}}
	timedTx = &ObjectType{Name: "tx", Shape: value.NewShape("tx", []string{"revision", "now", "id", "due"}),
		Fields: []Type{{Kind: KInt}, {Kind: KTimestamp}, {Kind: KString}, {Kind: KTimestamp}}}
	queryTx = &ObjectType{Name: "tx", Shape: value.NewShape("tx", []string{"revision", "now"}),
		Fields: []Type{{Kind: KInt}, {Kind: KTimestamp}}}
)
