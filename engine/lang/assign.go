package lang

import (
	"regexp"

	"lockstep/engine/value"
)

// assignability is what static types say about an assignment.
type assignability uint8

const (
	never     assignability = iota
	atRunTime               // depends on the value
	always
)

// assignable reports whether a value of type t can be used as one of type want.
func assignable(t, want Type) assignability {
	if want.Kind == KJSON {
		if plainJSON(t) {
			return always
		}
		return atRunTime // it must be converted to the form of json values
	}
	if t.Kind == KJSON {
		return atRunTime
	}
	if t.Kind == KNull {
		if want.takesNull() {
			return always
		}
		return never
	}
	v := assignableKind(t, want)
	if v == always && t.takesNull() && !want.takesNull() {
		return atRunTime
	}
	return v
}

func assignableKind(t, want Type) assignability {
	if t.Kind == KMap && want.Kind == KObject || t.Kind == KInt && want.Kind == KDecimal {
		return atRunTime
	}
	if t.Kind != want.Kind {
		return never
	}
	switch t.Kind {
	case KList:
		return assignable(t.elem(), want.elem())
	case KMap:
		return min(assignable(t.key(), want.key()), assignable(t.elem(), want.elem()))
	case KObject:
		if t.Object != want.Object {
			return never
		}
	}
	return always
}

// plainJSON reports whether values of the type are JSON values without conversion.
func plainJSON(t Type) bool {
	switch t.Kind {
	case KNull, KBool, KDouble, KString:
		return true
	}
	return false
}

// mismatch returns the problem of an expression with the wrong type.
func mismatch(src string, t, want Type) *Problem {
	return problemAt(src, 1, 1, "the expression is "+article(t.String())+"; "+article(want.String())+" is wanted", castHint(t, want))
}

var castOfDecimal = regexp.MustCompile(`(is an? [\w ]*decimal[^;]*; [^;]* is wanted[:;] write uint)\(\.\.\.\)`)

// CorrectAdvice replaces a hint that doesn't work in the text of a problem. It is only for answers to
// users: outcomes of log entries must keep their text.
func CorrectAdvice(text string) string { return castOfDecimal.ReplaceAllString(text, "${1}(int(...))") }

// castHint suggests how to convert a value to another type.
func castHint(t, want Type) string {
	numeric := func(k Kind) bool { return k == KInt || k == KUint || k == KDouble || k == KDecimal }
	switch {
	case t.Kind == KNull:
		return "only what is optional can be null"
	case t.Kind == KDouble && want.Kind == KDecimal:
		return hintNoDouble
	case t.Kind == KInt && want.Kind == KDate:
		return hintBareDate
	case t.Kind == KTimestamp && want.Kind == KDate, t.Kind == KDate && want.Kind == KTimestamp:
		return hintDateAndTime
	case numeric(t.Kind) && numeric(want.Kind), want.Kind == KString && t.Kind < KJSON,
		t.Kind == KString && want.Kind < KJSON, t.Kind == KInt && want.Kind == KTimestamp,
		t.Kind == KTimestamp && want.Kind == KInt:
		return "write " + want.Kind.String() + "(...) around it"
	}
	return ""
}

// Conform converts a value to a declared type: null if the type allows it, a map with the
// right fields to an object, an int to a decimal, any value to json.
// It never rounds or parses.
func Conform(v value.Value, t Type) (value.Value, *Fault) {
	f := Frame{Meter: &Meter{Limit: ^uint64(0)}}
	return f.conform(v, t)
}

func (f *Frame) conform(v value.Value, t Type) (value.Value, *Fault) {
	if t.Kind == KJSON {
		return f.toJSON(v)
	}
	if v.IsNull() {
		if t.takesNull() {
			return v, nil
		}
		return v, fault2(FaultNullValue, "", t.String())
	}
	switch t.Kind {
	case KList:
		if v.Kind() == value.List {
			return f.conformList(v, t.elem())
		}
	case KMap:
		if v.Kind() == value.Map {
			return f.conformMap(v, t)
		}
	case KObject:
		if v.Kind() == value.Object && v.Shape() == t.Object.Shape {
			return v, nil
		}
		if v.Kind() == value.Map {
			return f.conformObject(v, t.Object, f.conform)
		}
	default:
		switch {
		case v.Kind() != scalarKind(t.Kind):
			if t.Kind == KDecimal && v.Kind() == value.Int {
				return value.AsDecimal(v), nil
			}
		case t.Kind == KInt:
			return value.OfInt(v.Int()), nil // the mark of a number in a json value has no meaning here
		default:
			return v, nil
		}
	}
	return value.Value{}, unfitting(v, t)
}

// scalarKind returns the kind of a scalar type's values.
func scalarKind(k Kind) value.Kind {
	return [...]value.Kind{value.Null, value.Bool, value.Int, value.Uint, value.Double, value.String,
		value.Bytes, value.Timestamp, value.Duration, value.Decimal, value.Date, value.Null, value.List, value.Map, value.Object}[k]
}

// conformList converts the elements, and copies the list only if one changes.
func (f *Frame) conformList(v value.Value, t Type) (value.Value, *Fault) {
	out, changed, ft := f.conformAll(v.Elems(), func(e value.Value) (value.Value, *Fault) { return f.conform(e, t) })
	if ft != nil || !changed {
		return v, ft
	}
	return bounded(value.OfList(out))
}

// conformAll converts values, and copies them only if one changes.
func (f *Frame) conformAll(vals []value.Value, convert func(value.Value) (value.Value, *Fault)) ([]value.Value, bool, *Fault) {
	if ft := f.Meter.Charge(uint64(len(vals))); ft != nil {
		return nil, false, ft
	}
	var out []value.Value
	for i, e := range vals {
		c, ft := convert(e)
		if ft != nil {
			return nil, false, ft
		}
		if out == nil && !value.Same(c, e) {
			out = append(make([]value.Value, 0, len(vals)), vals[:i]...)
		}
		if out != nil {
			out = append(out, c)
		}
	}
	return out, out != nil, nil
}

func (f *Frame) conformMap(v value.Value, t Type) (value.Value, *Fault) {
	for _, k := range v.Keys() {
		if t.key().Kind != KJSON && k.Kind() != scalarKind(t.key().Kind) {
			return value.Value{}, fault2(FaultWrongType, kindName(k), t.key().String())
		}
	}
	out, changed, ft := f.conformAll(v.Elems(), func(e value.Value) (value.Value, *Fault) { return f.conform(e, t.elem()) })
	if ft != nil || !changed {
		return v, ft
	}
	m, _ := value.OfMap(append([]value.Value(nil), v.Keys()...), out)
	return bounded(m)
}

// conformObject converts a map to an object. The map must have exactly the fields of the
// object.
func (f *Frame) conformObject(v value.Value, o *ObjectType, convert func(value.Value, Type) (value.Value, *Fault)) (value.Value, *Fault) {
	if ft := f.Meter.Charge(uint64(len(o.Fields))); ft != nil {
		return value.Value{}, ft
	}
	fields, found := make([]value.Value, len(o.Fields)), 0
	for i, name := range o.Shape.Fields {
		e, ok := v.MapGet(value.OfString(name))
		if ok {
			found++
		} else if !o.Fields[i].takesNull() {
			return value.Value{}, fault2(FaultNoField, name, "map")
		}
		c, ft := convert(e, o.Fields[i])
		if ft != nil {
			return value.Value{}, ft
		}
		fields[i] = c
	}
	if found < v.Len() {
		for _, k := range v.Keys() {
			if _, ok := o.Shape.Index(k.Str()); !ok || k.Kind() != value.String {
				return value.Value{}, fault2(FaultNoField, keyText(k), o.Name)
			}
		}
	}
	return bounded(value.OfObject(o.Shape, fields))
}

// toJSON converts a value to the form of json columns.
func (f *Frame) toJSON(v value.Value) (value.Value, *Fault) {
	if ft := f.Meter.Charge(sizeCost(v.Size())); ft != nil {
		return value.Value{}, ft
	}
	j, ok := value.AsJSON(v)
	if !ok {
		return value.Value{}, fault2(FaultConversion, "json", show(v))
	}
	return bounded(j)
}

// sizeCost returns the cost of visiting all parts of a value.
func sizeCost(s value.Size) uint64 { return uint64(s.Nodes-1) + uint64(s.Bytes)/bytesPerUnit }
