package typegen

import (
	"fmt"

	"lockstep/engine/lang"
)

// derivedType reads a type as the field "derived" writes it.
func derivedType(structure string) (*valueType, error) {
	t, err := lang.ParseStructure(structure)
	if err != nil {
		return nil, fmt.Errorf("%w; upgrade this program to the version of the cluster", err)
	}
	return valueTypeOf(t), nil
}

func valueTypeOf(t lang.Type) *valueType {
	v := &valueType{kind: kind(t.Kind.String()), nullable: t.Nullable}
	if t.Elem != nil {
		v.elem = valueTypeOf(*t.Elem)
	}
	if t.Object != nil {
		v.object = &object{}
		for i, name := range t.Object.Shape.Fields {
			v.object.fields = append(v.object.fields, field{name: name, of: valueTypeOf(t.Object.Fields[i])})
		}
	}
	return v
}
