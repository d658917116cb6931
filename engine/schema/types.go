package schema

import (
	"fmt"
	"strconv"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/prose"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// typeNames lists the scalar types for messages.
func typeNames(language uint32) string {
	if language < lang.ApplicationsVersion {
		return "bool, int, uint, double, string, bytes, timestamp, duration, json"
	}
	return "bool, int, uint, double, decimal, string, bytes, date, timestamp, duration, json"
}

// keyTypes lists the allowed types of keys and indexes for messages.
func keyTypes(language uint32) string {
	if language < lang.ApplicationsVersion {
		return "bool, int, uint, string, bytes or timestamp"
	}
	return "bool, int, uint, decimal, string, bytes, date or timestamp"
}

// ScalarType returns the type with a name in the newest language.
func ScalarType(name string) (lang.Type, bool) { return scalarType(name, lang.ApplicationsVersion) }

func scalarType(name string, language uint32) (lang.Type, bool) {
	kind, ok := lang.KindAt(name, language)
	return lang.Type{Kind: kind}, ok
}

// paramType reads the type of a param: a scalar's name, [T], or {name: T, "other?": T}.
// Messages use name for an object of the type.
func paramType(c tree.Cursor, name string, language uint32, depth int) (lang.Type, bool) {
	switch {
	case !c.Here():
		return lang.Type{}, false
	case depth > MaxTypeDepth:
		c.Fail(tree.Invalid, "a type nests at most %d levels; use json for what is deeper", MaxTypeDepth)
		return lang.Type{}, false
	}
	switch c.Node.Kind {
	case tree.String:
		t, ok := scalarType(c.Node.Text, language)
		if !ok {
			failType(c, "types are "+typeNames(language)+", [T] for a list and {name: T} for an object")
		}
		return t, ok
	case tree.List:
		return listType(c, name, language, depth)
	case tree.Map:
		object, ok := objectType(c, name, language, depth)
		return lang.Type{Kind: lang.KObject, Object: object}, ok
	}
	c.Fail(tree.Malformed, "a type is wanted here, not %s; types are %s, [T] for a list and {name: T} for an object", c.Node.Kind, typeNames(language))
	return lang.Type{}, false
}

// TypeAt reads a type that is written like that of a param.
func TypeAt(c tree.Cursor, name string, language uint32) (lang.Type, bool) {
	return paramType(c, name, language, 0)
}

func listType(c tree.Cursor, name string, language uint32, depth int) (lang.Type, bool) {
	elements := c.Elements()
	if len(elements) != 1 {
		c.Fail(tree.Invalid, "a list's type names the type of its elements, once: [int]")
		return lang.Type{}, false
	}
	elem, ok := paramType(elements[0], name, language, depth+1)
	return lang.Type{Kind: lang.KList, Elem: &elem}, ok
}

// ObjectType reads {name: T, "other?": T}. A field with ? is optional and null if it is
// missing. Fields are kept in byte order of their names.
func ObjectType(c tree.Cursor, name string, language uint32) (*lang.ObjectType, bool) {
	return objectType(c, name, language, 0)
}

func objectType(c tree.Cursor, name string, language uint32, depth int) (*lang.ObjectType, bool) {
	ok := true
	var names []string
	var types []lang.Type
	for _, e := range c.Entries() {
		field, optional := strings.CutSuffix(e.Key, "?")
		if !ColumnName(e.Value, "field", field) {
			ok = false
			continue
		}
		t, good := paramType(e.Value, name+"."+field, language, depth+1)
		t.Nullable = optional
		ok = ok && good
		names, types = append(names, field), append(types, t)
	}
	if !ok {
		return nil, false
	}
	sortFields(names, types)
	for i := 1; i < len(names); i++ {
		if names[i] == names[i-1] {
			c.Fail(tree.Invalid, "the field %q stands here twice, with and without ?", names[i])
			return nil, false
		}
	}
	return &lang.ObjectType{Name: name, Shape: value.NewShape(name, names), Fields: types}, true
}

// literal converts a number, a boolean or null to a value. A number gets the wanted type
// if that represents it exactly.
func literal(n *tree.Node, want *lang.Type) (value.Value, lang.Type, string) {
	var v value.Value
	t := lang.Type{}
	switch n.Kind {
	case tree.Null:
		v, t = value.Value{}, lang.Type{Kind: lang.KNull}
	case tree.Bool:
		v, t = value.OfBool(n.Bool), lang.Type{Kind: lang.KBool}
	case tree.Int, tree.Float:
		var problem string
		if v, t, problem = numberLiteral(n, want); problem != "" {
			return v, t, problem
		}
	}
	if want != nil && want.Kind == lang.KJSON {
		v, _ = value.AsJSON(v) // always succeeds for a scalar
		return v, *want, ""
	}
	if want == nil || want.Kind == t.Kind || (t.Kind == lang.KNull && want.Nullable) {
		return v, t, ""
	}
	return v, t, fmt.Sprintf("%s is wanted here, not %s", want, t)
}

func numberLiteral(n *tree.Node, want *lang.Type) (value.Value, lang.Type, string) {
	kind := lang.KInt
	if n.Kind == tree.Float {
		kind = lang.KDouble
	}
	if want != nil {
		switch want.Kind {
		case lang.KInt, lang.KUint, lang.KDouble, lang.KDecimal:
			kind = want.Kind
		}
	}
	t := lang.Type{Kind: kind}
	f, ferr := value.ParseFloat(n.Text)
	switch kind {
	case lang.KInt:
		if i, err := strconv.ParseInt(n.Text, 10, 64); err == nil {
			return value.OfInt(i), t, ""
		}
		if i := int64(f); ferr == nil && n.Kind == tree.Float && float64(i) == f && f > -(1<<63) && f < 1<<63 {
			return value.OfInt(i), t, ""
		}
	case lang.KUint:
		if u, err := strconv.ParseUint(n.Text, 10, 64); err == nil {
			return value.OfUint(u), t, ""
		}
		if ferr == nil && n.Kind == tree.Float && f >= 0 && f < 1<<64 && float64(uint64(f)) == f {
			return value.OfUint(uint64(f)), t, ""
		}
	case lang.KDecimal:
		if v, err := value.ParseDecimal(n.Text); err == nil {
			return v, t, ""
		}
	case lang.KDouble:
		if ferr == nil && (n.Kind == tree.Float || strconv.FormatFloat(f, 'f', -1, 64) == n.Text) {
			return value.OfDouble(f), t, ""
		}
	}
	return value.Value{}, t, fmt.Sprintf("the number %s is not exactly of type %s", n.Text, t)
}

// sortFields sorts names and their types by name. They were sorted with the ? of optional
// fields, which may differ.
func sortFields(names []string, types []lang.Type) {
	for i := 1; i < len(names); i++ {
		for j := i; j > 0 && names[j-1] > names[j]; j-- {
			names[j-1], names[j] = names[j], names[j-1]
			types[j-1], types[j] = types[j], types[j-1]
		}
	}
}

// failType refuses the name of a type. known says which there are.
func failType(c tree.Cursor, known string) {
	p := Problem{Fault: tree.Invalid, Detail: prose.Sprintf("unknown type %q; %s", c.Node.Text, known)}
	if _, ok := scalarType(c.Node.Text, lang.ApplicationsVersion); ok {
		p.Since = lang.ApplicationsVersion
	}
	c.Report(p)
}
