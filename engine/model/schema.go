package model

import (
	"cmp"
	"strings"
	"time"
)

// Type is a declared type: of a column or a param, or composed of such types.
type Type struct {
	Kind      string // bool, int, uint, double, string, bytes, timestamp, duration, decimal, date, json, list, map, object
	Optional  bool
	Elem, Key *Type
	Name      string // of an object
	Fields    map[string]*Type
}

// String returns the type as in messages.
func (t *Type) String() string {
	if t.Optional {
		return t.base() + "?"
	}
	return t.base()
}

func (t *Type) base() string {
	switch t.Kind {
	case "list":
		return "[" + t.Elem.String() + "]"
	case "object":
		return t.Name
	}
	return t.Kind
}

// typeOfParam reads int, [int] and {name: int, "other?": int}.
func typeOfParam(v any, name string) *Type {
	switch v := v.(type) {
	case string:
		return &Type{Kind: v}
	case []any:
		return &Type{Kind: "list", Elem: typeOfParam(v[0], name)}
	}
	return objectType(v.(map[string]any), name)
}

func objectType(fields map[string]any, name string) *Type {
	t := &Type{Kind: "object", Name: name, Fields: map[string]*Type{}}
	for field, v := range fields {
		base, optional := strings.CutSuffix(field, "?")
		ft := typeOfParam(v, name+"."+base)
		ft.Optional = optional
		t.Fields[base] = ft
	}
	return t
}

// schema has what a document declares, apart from tables and schedules.
type schema struct {
	doc        map[string]any
	text       string                // canonical
	procedures map[string]*procedure // also by their old names
	functions  map[string]*function
	topics     map[string]*Type // nil: any value
	zones      map[string]*time.Location
}

func (g *Group) readSchema(doc []byte) *schema {
	d := object(parseJSON(doc))
	s := &schema{doc: d, text: JSON(canonical(d)), procedures: map[string]*procedure{}, functions: readFunctions(doc),
		topics: map[string]*Type{}, zones: map[string]*time.Location{"UTC": time.UTC}}
	for name, v := range object(d["procedures"]) {
		p := object(v)
		s.procedures[name] = &procedure{name, truth(p["private"]), objectType(object(p["params"]), "params"), list(p["steps"]), p["return"]}
		s.procedures[cmp.Or(str(p["renamed_from"]), name)] = s.procedures[name]
	}
	for name, v := range object(d["topics"]) {
		s.topics[name] = nil
		if t := object(v)["value"]; t != nil {
			s.topics[name] = typeOfParam(t, name)
		}
	}
	for _, name := range words(d["time_zones"]) {
		s.zones[name] = g.zones[name]
	}
	return s
}

func object(v any) map[string]any {
	m, _ := v.(map[string]any)
	return m
}

func list(v any) []any {
	l, _ := v.([]any)
	return l
}

func words(v any) []string {
	var out []string
	for _, w := range list(v) {
		out = append(out, w.(string))
	}
	return out
}

func truth(v any) bool {
	b, _ := v.(bool)
	return b
}

func str(v any) string {
	s, _ := v.(string)
	return s
}
