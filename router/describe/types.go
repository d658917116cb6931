package describe

import (
	"maps"
	"slices"

	"lockstep/engine/lang"
	"lockstep/router/columntype"
)

// direction tells requests from answers. A request may omit a nullable field; an answer never does.
type direction bool

const (
	sent     direction = true
	received direction = false
)

func text() object             { return object{"type": "string"} }
func integer() object          { return object{"type": "integer", "format": "int64"} }
func timestamp() object        { return scalar(lang.KTimestamp) }
func duration() object         { return scalar(lang.KDuration) }
func list(items object) object { return object{"type": "array", "items": items} }

// scalar returns a copy, because callers add keywords.
func scalar(k lang.Kind) object { return maps.Clone(columntype.Of(k.String()).OpenAPI) }

// record returns an object with exactly these properties.
func record(properties object, optional ...string) object {
	schema := object{"type": "object", "additionalProperties": false, "properties": properties}
	required := slices.DeleteFunc(slices.Sorted(maps.Keys(properties)), func(name string) bool { return slices.Contains(optional, name) })
	if len(required) > 0 {
		schema["required"] = required
	}
	return schema
}

// with adds a keyword to a schema. OpenAPI 3.0 ignores those beside a reference.
func with(schema object, keyword string, value any) object {
	if schema["$ref"] != nil {
		schema = object{"allOf": []object{schema}}
	}
	schema[keyword] = value
	return schema
}

// schema describes the JSON form of a type.
func (b *builder) schema(t lang.Type, d direction) object {
	if t.Kind == lang.KMap {
		t = withKnownFields(t)
	}
	var schema object
	switch t.Kind {
	case lang.KList:
		schema = list(b.schema(elem(t), d))
	case lang.KMap:
		schema = object{"type": "object", "additionalProperties": b.schema(elem(t), d)}
	case lang.KObject:
		schema = b.fields(t.Object, d)
	case lang.KNull:
		return object{"nullable": true, "description": "Always null"}
	default:
		schema = scalar(t.Kind)
	}
	if t.Nullable {
		return with(schema, "nullable", true)
	}
	return schema
}

func elem(t lang.Type) lang.Type {
	if t.Elem == nil {
		return lang.Type{Kind: lang.KJSON}
	}
	return *t.Elem
}

// fields describes an object.
func (b *builder) fields(o *lang.ObjectType, d direction) object {
	if row, ok := b.rows[o]; ok {
		return ref(row)
	}
	properties, inGo := object{}, names{}
	var optional []string
	for i, name := range o.Shape.Fields {
		if !isPlain(name) {
			return object{"type": "object", "additionalProperties": true}
		}
		property := b.schema(o.Fields[i], d)
		// Go's generators would give a_b and a__b the same field.
		if field := inGo.unique(pascal(name), func(stem string) []string { return []string{stem} }); field != pascal(name) {
			property = with(property, "x-go-name", field)
		}
		properties[name] = property
		if d == sent && o.Fields[i].Nullable {
			optional = append(optional, name)
		}
	}
	return record(properties, optional...)
}
