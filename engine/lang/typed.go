package lang

import (
	"slices"

	"lockstep/engine/value"
)

// From TypedVersion on, a value always has the type of its expression. In earlier
// versions, parts of json values keep their own form: a large int is written as a number,
// and a text may get into an int column.

// keepsTypes reports whether the compiler's version guarantees types.
func (c *compiler) keepsTypes() bool { return c.env.version >= TypedVersion && !c.scope.untyped }

// open reports whether part of a type is only known at run time.
func (t Type) open() bool {
	switch t.Kind {
	case KJSON:
		return true
	case KList:
		return t.elem().open()
	case KMap:
		return t.key().open() || t.elem().open()
	}
	return false
}

// typed converts a node's value to the node's type, if that is known but the type of an
// operand is not.
func (c *compiler) typed(n node, operands ...node) node {
	unknown := func(o node) bool { return o.typ.open() }
	if !c.keepsTypes() || n.typ.open() || !slices.ContainsFunc(operands, unknown) {
		return n
	}
	eval, want := n.eval, n.typ
	n.eval = func(f *Frame) (value.Value, *Fault) {
		v, ft := eval(f)
		if ft != nil {
			return v, ft
		}
		return f.conform(v, want)
	}
	return n
}

// computed makes the results of functions that select a number look like those of
// arithmetic, even if the number comes from a json value.
func (c *compiler) computed(n node) node {
	if !c.keepsTypes() {
		return n
	}
	eval := n.eval
	n.eval = func(f *Frame) (value.Value, *Fault) {
		v, ft := eval(f)
		if ft == nil && v.Kind() == value.Int {
			return value.OfInt(v.Int()), nil
		}
		return v, ft
	}
	return n
}

// either returns the type of a value that has one of two types. found is the checker's
// result, which accepts json for any type and ignores nested nulls.
func (c *compiler) either(a, b, found Type) Type {
	if c.keepsTypes() {
		return commonType(a, b)
	}
	return either(a, b, found)
}

// commonType returns the narrowest type that includes the values of both types.
func commonType(a, b Type) Type {
	t := either(a, b, Type{Kind: KJSON})
	if t.Kind != KJSON || a.Kind != b.Kind {
		return t
	}
	switch a.Kind {
	case KList:
		elem := commonType(a.elem(), b.elem())
		return Type{Kind: KList, Elem: &elem, Nullable: t.Nullable}
	case KMap:
		key, elem := commonType(a.key(), b.key()), commonType(a.elem(), b.elem())
		return Type{Kind: KMap, Key: &key, Elem: &elem, Nullable: t.Nullable}
	}
	return t
}
