package lang

import "slices"

// Equal types may have literal maps with different fields. Where such types meet, the
// compiler continues with the first. A description must fit the values of both.

// Or returns t as the type of a value that may also come from the equal type u. Only the
// description changes: it omits the fields of the maps, at any depth, that don't fit u.
func (t Type) Or(u Type) Type {
	if u.absent {
		return t
	}
	t.absent = false
	if t.listed != u.listed {
		t.listed = nil
	}
	if t.shown() != nil && !t.describes(u) {
		t.mixed = true
	}
	if t.Elem != nil && t.Elem != u.Elem {
		t.Elem = new(t.Elem.Or(u.elem()))
	}
	return t
}

// shown returns the fields that every value of a map has; nil if they aren't known.
func (t Type) shown() *fields {
	if t.mixed {
		return nil
	}
	return t.known
}

// describes reports whether the description of t fits all values of u.
func (t Type) describes(u Type) bool {
	switch {
	case u.absent:
		return true
	case t.absent, u.takesNull() && !t.takesNull():
		return false
	case t.Kind == KJSON:
		return true
	case t.Kind != u.Kind:
		return u.Kind == KNull
	case t.shown() != nil:
		a, b := t.shown(), u.shown()
		return a == b || b != nil && slices.Equal(a.names, b.names) && slices.EqualFunc(a.types, b.types, Type.describes)
	case t.Kind == KList, t.Kind == KMap:
		return t.key().describes(u.key()) && t.elem().describes(u.elem())
	}
	return t.Object == u.Object
}

// emptied returns the type of a literal list or map without elements.
func (t Type) emptied() Type {
	if t.Elem != nil {
		t.Elem = new(*t.Elem)
		t.Elem.absent = true
	}
	return t
}
