package lang

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/engine/value"
)

// TextTypes says which strings of a JSON value stand for another type, such as decimals. It has the
// structure of the value, and is immutable. nil means that nothing is known.
//
// In JSON it is a type's name, null, an object, or a list with an entry for each element. A list of
// one entry describes all elements. The result of a prepare has that form, so logs depend on it.
type TextTypes struct {
	name   string // one of textNames, or null, number, string, list, map or mixed
	null   bool   // the value may also be null
	amount bool   // a plain string that looks like 9.50, as a decimal in a json column does
	whole  bool   // a plain string that looks like 10, which may also be a code
	vague  bool   // mixed, and even its value doesn't show whether it is the decimal
	fields map[string]*TextTypes
	items  []*TextTypes
	static *Type // instead of fields and items

	within bool // a field or an item has Any
	size   int  // of the fields and items
}

// textNames are the types that JSON writes as strings, integers only if they are large. It is read-only.
var textNames = []string{"decimal", "date", "timestamp", "duration", "bytes", "int", "uint"}

// maxPositions is the length up to which a list may be a tuple, whose elements keep their own types.
const maxPositions = 32

// mixed is the name for a decimal or something else, as in a choice between a word and a price.
const mixed = ""

func named(name string) *TextTypes { return &TextTypes{name: name} }

func plainText(text string) *TextTypes {
	whole, fraction, _ := strings.Cut(strings.TrimPrefix(text, "-"), ".")
	return &TextTypes{name: "string", amount: onlyDigits(whole) && onlyDigits(fraction), whole: fraction == "" && isDecimalText(value.OfString(text))}
}

// looksDecimal reports whether a value may be the text of a decimal.
func (t *TextTypes) looksDecimal() bool {
	return t.is("decimal", mixed) || t.is("string") && (t.amount || t.whole)
}

func onlyDigits(text string) bool { return text != "" && strings.TrimLeft(text, "0123456789") == "" }

func (t *TextTypes) is(names ...string) bool { return t != nil && slices.Contains(names, t.name) }

// Any reports whether any string stands for another type.
func (t *TextTypes) Any() bool { return t != nil && (t.within || t.is(textNames...)) }

func (t *TextTypes) count(part *TextTypes) {
	if t.size++; part != nil {
		t.within, t.size = t.within || part.Any(), min(t.size+part.size, maxConvertWork)
	}
}

// TextList describes a list.
func TextList(items ...*TextTypes) *TextTypes {
	t := &TextTypes{name: "list", items: items}
	for _, item := range items {
		t.count(item)
	}
	return t
}

// TextMap describes an object.
func TextMap(fields map[string]*TextTypes) *TextTypes {
	t := &TextTypes{name: "map", fields: fields}
	for _, name := range t.names() {
		t.count(fields[name])
	}
	return t
}

func (t *TextTypes) names() []string { return slices.Sorted(maps.Keys(t.fields)) }

// TextTypes returns what a static type reveals, for TextTypesOf.
func (t Type) TextTypes() *TextTypes { return &TextTypes{name: t.Kind.String(), static: &t} }

// Field describes a field of an object.
func (t *TextTypes) Field(name string) *TextTypes {
	switch {
	case t == nil:
		return nil
	case t.static != nil:
		return t.static.Member(name).TextTypes()
	}
	return t.fields[name]
}

func (t *TextTypes) item(i int) *TextTypes {
	switch {
	case t == nil || t.static != nil:
		return t.Field("")
	case len(t.items) == 1:
		return t.items[0]
	case i >= 0 && i < len(t.items):
		return t.items[i]
	}
	return nil
}

// TextTypesOf describes the JSON of a value. Its strings have the first type that is given for them.
func TextTypesOf(v value.Value, given ...*TextTypes) *TextTypes {
	switch v.Kind() {
	case value.String:
		if i := slices.IndexFunc(given, func(t *TextTypes) bool { return t.is(textNames...) }); i >= 0 {
			return named(given[i].name)
		}
		if isDecimalText(v) && slices.ContainsFunc(given, func(t *TextTypes) bool { return t.is(mixed) && !t.vague }) {
			return named("decimal")
		}
		return plainText(v.Str())
	case value.Int, value.Uint, value.Double:
		if value.AppendJSON(make([]byte, 0, 32), v)[0] != '"' {
			return named("number")
		}
	case value.List:
		items, inner := make([]*TextTypes, v.Len()), slices.Clone(given)
		for i, e := range v.Elems() {
			for j, t := range given {
				inner[j] = t.item(i)
			}
			items[i] = TextTypesOf(e, inner...)
		}
		if len(items) > maxPositions {
			return TextList(commonText(items))
		}
		return TextList(items...)
	case value.Map, value.Object:
		fields, inner := map[string]*TextTypes{}, slices.Clone(given)
		for i, e := range v.Elems() {
			name := memberText(v, i)
			for j, t := range given {
				inner[j] = t.Field(name)
			}
			fields[name] = TextTypesOf(e, inner...)
		}
		if v.Kind() == value.Object {
			for _, old := range v.Shape().Aliases {
				fields[old.Name] = fields[memberText(v, old.Field)]
			}
		}
		return TextMap(fields)
	}
	return named(v.Kind().String())
}

func memberText(v value.Value, i int) string {
	if v.Kind() == value.Object {
		return v.Shape().Fields[i]
	}
	return keyText(v.Keys()[i])
}

// commonText describes a value that is one of several.
func commonText(all []*TextTypes) *TextTypes {
	var items []*TextTypes
	t, null, members := named("null"), false, map[string][]*TextTypes{}
	for _, one := range all {
		switch {
		case one == nil, len(all) == 1:
			return one
		case one.is("null", t.name), one.is("number") && numeric(t.name):
		case t.is("null"), t.is("number") && numeric(one.name):
			t.name = one.name
		default:
			return mixedText(all)
		}
		t.amount, t.whole, t.vague = t.amount || one.amount, t.whole || one.whole, t.vague || one.vague
		null, items = null || one.null || one.is("null"), append(items, one.items...)
		for _, name := range one.names() {
			members[name] = append(members[name], one.fields[name])
		}
	}
	if t.is("map") {
		fields := map[string]*TextTypes{}
		for _, name := range slices.Sorted(maps.Keys(members)) {
			fields[name] = commonText(members[name])
		}
		t = TextMap(fields)
	} else if len(items) > 0 {
		t = commonList(all, items)
	}
	t.null = null
	return t
}

// mixedText describes a value that is one of several with different types.
func mixedText(all []*TextTypes) *TextTypes {
	if !slices.ContainsFunc(all, func(t *TextTypes) bool { return t.is("decimal", mixed) }) {
		return nil
	}
	return &TextTypes{name: mixed, vague: slices.ContainsFunc(all, func(t *TextTypes) bool {
		return !t.is("decimal", mixed, "string", "date", "bool", "null") || t.whole || t.vague
	})}
}

// commonList keeps the positions of lists that have one length, such as pairs of a name and a price.
func commonList(lists, items []*TextTypes) *TextTypes {
	n := len(lists[0].items)
	if slices.ContainsFunc(lists, func(t *TextTypes) bool { return len(t.items) != n }) {
		n = 1
	}
	columns, common := make([][]*TextTypes, n), make([]*TextTypes, n)
	for i, item := range items {
		columns[i%n] = append(columns[i%n], item)
	}
	for i := range common {
		common[i] = commonText(columns[i])
	}
	return TextList(common...)
}

func numeric(name string) bool {
	return name == "number" || name == "decimal" || name == "int" || name == "uint" || name == "double"
}

// JSON returns the form for documents.
func (t *TextTypes) JSON() []byte { return t.append(nil, false) }

// Key returns a text that differs if a Converter could tell two of them apart.
func (t *TextTypes) Key() string { return string(t.append(nil, true)) }

func (t *TextTypes) append(dst []byte, all bool) []byte {
	if t == nil || !all && !t.Any() {
		return append(dst, "null"...)
	}
	if all && t.null {
		dst = append(dst, '?')
	}
	if all && t.amount {
		dst = append(dst, '.')
	}
	if all && (t.whole || t.vague) {
		dst = append(dst, '#')
	}
	var parts []string
	for _, item := range t.items {
		parts = append(parts, string(item.append(nil, all)))
	}
	for _, name := range t.names() {
		if field := t.fields[name]; all || field.Any() {
			parts = append(parts, string(field.append(append(value.AppendJSONString(nil, name), ':'), all)))
		}
	}
	switch t.name {
	case "list":
		if len(slices.Compact(slices.Clone(parts))) == 1 {
			parts = parts[:1]
		}
		return fmt.Appendf(dst, "[%s]", strings.Join(parts, ","))
	case "map":
		return fmt.Appendf(dst, "{%s}", strings.Join(parts, ","))
	}
	return value.AppendJSONString(dst, t.name)
}

// ParseTextTypes reads the form for documents. If it is absent, nothing is known.
func ParseTextTypes(raw []byte) (*TextTypes, error) {
	if raw == nil {
		return nil, nil
	}
	v, err := value.FromJSON(raw)
	if err != nil {
		return nil, err
	}
	return readTextTypes(v)
}

func readTextTypes(v value.Value) (_ *TextTypes, err error) {
	switch {
	case v.IsNull():
		return nil, nil
	case slices.Contains(textNames, v.Str()):
		return named(v.Str()), nil
	case v.Kind() != value.List && v.Kind() != value.Map:
		return nil, fmt.Errorf("%s is no type of text; write %s, a list or an object", show(v), strings.Join(textNames, ", "))
	}
	items, fields := make([]*TextTypes, v.Len()), map[string]*TextTypes{}
	for i, e := range v.Elems() {
		if items[i], err = readTextTypes(e); err != nil {
			return nil, err
		}
	}
	if v.Kind() == value.List {
		return TextList(items...), nil
	}
	for i, key := range v.Keys() {
		fields[key.Str()] = items[i]
	}
	return TextMap(fields), nil
}
