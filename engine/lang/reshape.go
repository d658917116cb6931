package lang

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"lockstep/engine/prose"
	"lockstep/engine/value"
)

// Reshaped returns the expression with its values converted to a declared type. Unlike Compile,
// it compares objects by their fields, so rows and params fit too, and it checks the fields of
// literal maps before they are evaluated. The error is meant for the user.
func (x *Expr) Reshaped(want Type) (*Expr, error) {
	return x.reshaped(want, false)
}

// AsArgument is like Reshaped, but takes objects as a schema's functions do.
func (x *Expr) AsArgument(want Type) (*Expr, error) { return x.reshaped(want, true) }

// AsStrictArgument is like AsArgument, but also refuses a StrayKey.
func (x *Expr) AsStrictArgument(want Type) (*Expr, error) {
	y, err := x.AsArgument(want)
	if err = cmp.Or(err, x.StrayKey(want)); err != nil {
		return nil, err
	}
	return y, nil
}

func (x *Expr) reshaped(want Type, argument bool) (*Expr, error) {
	if err := fitsByFields("value", x.typ, want, argument); err != nil {
		return nil, err
	}
	y := *x
	y.typ, y.ref, y.lit = want, refNone, false
	y.eval = func(f *Frame) (value.Value, *Fault) {
		v, ft := x.eval(f)
		if ft == nil {
			ft = f.Meter.Charge(uint64(v.Size().Nodes) * keyUnits)
		}
		if ft != nil {
			return v, ft
		}
		if argument {
			return f.argument(v, want)
		}
		return f.conform(objectsToMaps(v, want), want)
	}
	return &y, nil
}

// systemField reports whether the system adds a field to objects, like a row's _revision.
func systemField(name string) bool { return strings.HasPrefix(name, "_") }

// fitsByFields returns an error if values of type t can't be converted to want. In an argument,
// an object may have additional fields, and the old names of its fields count too.
func fitsByFields(place string, t, want Type, argument bool) error {
	switch {
	case want.Kind == KObject && (t.Kind == KObject || t.known != nil):
		return fieldsFit(place, t, want.Object, argument)
	case want.Kind == KList && t.Kind == KList:
		elem := t.elem()
		elem.known = nil // the maps in a list may differ; see StrayKey
		return fitsByFields(place+"[]", elem, want.elem(), argument)
	case assignable(t, want) != never:
		return nil
	}
	return &Problem{Message: place + " is " + article(t.checkedStructure()) + "; " + article(want.Structure()) + " is wanted", Hint: castHint(t, want)}
}

func fieldsFit(place string, t Type, want *ObjectType, argument bool) error {
	given := t.known
	if t.Kind == KObject {
		given = t.Object.fields()
	}
	if t.Kind == KObject && argument {
		given = &fields{}
		for _, name := range want.Shape.Fields {
			if _, field, ok := t.Object.Field(name); ok {
				given.names, given.types = append(given.names, name), append(given.types, field)
			}
		}
	}
	for i, name := range given.names {
		if _, field, ok := want.Field(name); ok {
			if err := fitsByFields(place+"."+name, given.types[i], field, argument); err != nil {
				return err
			}
		} else if t.Kind != KObject || !systemField(name) {
			return unknownField(place, name, want)
		}
	}
	for i, name := range want.Shape.Fields {
		if !want.Fields[i].takesNull() && !slices.Contains(given.names, name) {
			return fmt.Errorf("%s.%s is missing; it is %s", place, name, article(want.Fields[i].Structure()))
		}
	}
	return nil
}

func unknownField(place, name string, want *ObjectType) error {
	return fmt.Errorf("%s has the unknown field %s%s", place, prose.Quote(name), suggestion(name, want.Shape.Fields))
}

// Portable returns a value of type t without objects. So it can be stored without its type, and
// Conform can convert it to a later version of that type.
func Portable(v value.Value, t Type) value.Value { return objectsToMaps(v, t) }

// objectsToMaps replaces objects by maps wherever the type wants an object, because conform
// converts only maps.
func objectsToMaps(v value.Value, want Type) value.Value {
	var keys, elems []value.Value
	switch {
	case want.Kind == KList && v.Kind() == value.List:
		for _, e := range v.Elems() {
			elems = append(elems, objectsToMaps(e, want.elem()))
		}
		return value.OfList(elems)
	case want.Kind == KObject && v.Kind() == value.Map:
		keys, elems = slices.Clone(v.Keys()), slices.Clone(v.Elems())
	case want.Kind == KObject && v.Kind() == value.Object:
		for i, name := range v.Shape().Fields {
			if !systemField(name) {
				keys, elems = append(keys, value.OfString(name)), append(elems, v.Field(i))
			}
		}
	default:
		return v
	}
	for i, key := range keys {
		if _, field, ok := want.Object.Field(key.Str()); ok {
			elems[i] = objectsToMaps(elems[i], field)
		}
	}
	m, _ := value.OfMap(keys, elems) // the keys were distinct before
	return m
}
