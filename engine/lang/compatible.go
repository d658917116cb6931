package lang

import "slices"

// Accepts reports whether a param of type t takes every document that one of type old took.
func (t Type) Accepts(old Type) bool {
	switch {
	case t.Kind == KJSON:
		return t.Nullable || !old.Nullable
	case t.Kind != old.Kind, old.Nullable && !t.Nullable:
		return false
	case t.Kind == KList, t.Kind == KMap:
		return t.elem().Accepts(old.elem())
	case t.Kind != KObject:
		return true
	}
	kept := 0
	for i, name := range t.Object.Shape.Fields {
		is := t.Object.Fields[i]
		if _, was, ok := old.Object.Field(name); ok && is.Accepts(was) {
			kept++
		} else if !is.Nullable {
			return false
		}
	}
	return kept == len(old.Object.Fields)
}

// Provides reports whether a client that expects a result of type old can read one of type t.
// Additional fields do no harm.
func (t Type) Provides(old Type) bool {
	switch {
	case old.Kind == KJSON, old.Kind == KNull:
		return true
	case t.takesNull() && !old.takesNull():
		return false
	}
	was := old.shown()
	if old.Kind == KObject {
		was = old.Object.fields()
	}
	if was == nil {
		return t.Kind == old.Kind && t.elem().Provides(old.elem())
	}
	for i, name := range was.names {
		if is, ok := t.knownField(name); !ok || !is.Provides(was.types[i]) {
			return false
		}
	}
	return true
}

// knownField returns the type of a field of an object or a literal map.
func (t Type) knownField(name string) (Type, bool) {
	if t.Kind == KObject {
		_, field, ok := t.Object.Field(name)
		return field, ok
	}
	if s := t.shown(); s != nil {
		if i := slices.Index(s.names, name); i >= 0 {
			return s.types[i], true
		}
	}
	return Type{}, false
}
