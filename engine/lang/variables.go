package lang

// General returns the type without what it knows about one literal, for a variable that may get other values.
func (t Type) General() Type {
	t.known, t.listed, t.mixed, t.absent = nil, nil, false, false
	t.anyValue = t.Kind == KJSON
	if t.Elem != nil {
		t.Elem = new(t.Elem.General())
	}
	return t
}

// Assigned returns the expression as a value for a variable. Unlike a column, a variable of type json
// keeps any value as it is. The error is meant for the user.
func (x *Expr) Assigned(want Type) (*Expr, error) {
	switch y := *x; {
	case want.holds(x.typ):
		return x, nil
	case want.Kind == KObject || want.Kind == KList:
		if x.typ.Kind != KNull && (x.typ.Kind != KObject || x.typ.Object != want.Object) {
			return x.AsStrictArgument(want)
		}
		fallthrough
	default:
		if p := y.conformTo(want); p != nil {
			return nil, p
		}
		return &y, nil
	}
}

// holds reports whether all values of u are values of t.
func (t Type) holds(u Type) bool {
	switch {
	case t.Kind == KJSON:
		return true
	case u.takesNull() && !t.takesNull():
		return false
	case t.Kind != u.Kind:
		return u.Kind == KNull
	case t.Kind == KList, t.Kind == KMap:
		return t.key().holds(u.key()) && t.elem().holds(u.elem())
	}
	return t.Object == u.Object
}

func (t Type) isEmptyList() bool {
	return t.Kind == KList && t.Elem != nil && t.Elem.absent && !t.Elem.Nullable
}

// Common returns the type of a value that has one of some types. Ints among decimals need Assigned.
func Common(types []Type) (common Type) {
	nullable := false
	for _, t := range types {
		nullable, t.Nullable = nullable || t.takesNull(), false
		switch {
		case t.Kind == KNull, t.Kind == common.Kind && t.isEmptyList():
		case common.Kind == KNull, t.Kind == common.Kind && common.isEmptyList():
			common = t
		case common.Equal(t):
			if common = common.Or(t); common.mixed {
				common = common.General()
			}
		case min(common.Kind, t.Kind) == KInt && max(common.Kind, t.Kind) == KDecimal:
			common = Type{Kind: KDecimal}
		default:
			return Type{Kind: KJSON}.General()
		}
	}
	common.Nullable = nullable && common.Kind != KNull && common.Kind != KJSON
	return common
}
