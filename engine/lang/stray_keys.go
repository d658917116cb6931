package lang

import "slices"

// maxKeySteps limits one search for a stray key. With let steps, a short program can describe a
// value of any size.
const maxKeySteps = 10_000

// StrayKey returns an error if a literal map within the value has a key that its object in want
// lacks. Unlike Reshaped, whose refusals are released, it also looks into lists.
func (x *Expr) StrayKey(want Type) error { return strayKey("value", x.typ, want, new(int)) }

func strayKey(place string, t, want Type, steps *int) error {
	switch *steps++; {
	case *steps > maxKeySteps:
	case want.Kind == KList && t.Kind == KList:
		for _, elem := range t.elemTypes() {
			if err := strayKey(place+"[]", elem, want.elem(), steps); err != nil {
				return err
			}
		}
	case want.Kind == KObject && t.shown() != nil:
		for i, name := range t.shown().names {
			_, field, ok := want.Object.Field(name)
			if !ok {
				return unknownField(place, name, want.Object)
			}
			if err := strayKey(place+"."+name, t.shown().types[i], field, steps); err != nil {
				return err
			}
		}
	}
	return nil
}

// elemTypes returns types of which a list has elements, unless it is empty.
func (t Type) elemTypes() []Type {
	if t.listed != nil {
		return *t.listed
	}
	return []Type{t.elem()}
}

// listing returns the type of a list with the types of its single elements, as far as they can
// contain literal maps.
func (t Type) listing(elems []Type) Type {
	elems = slices.DeleteFunc(elems, func(e Type) bool { return !e.nests() })
	if len(elems) > 0 {
		t.listed = new(slices.Clone(elems[:min(len(elems), maxKnownFields)]))
	}
	return t
}

func (t Type) nests() bool { return t.Kind == KMap || t.Kind == KList }
