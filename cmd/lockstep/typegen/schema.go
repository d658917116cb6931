package typegen

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/router/outline"
)

// revisionField is the last field of every row.
const revisionField = "_revision"

// Schema is what generated code needs to know of a schema. All lists are sorted by name.
type Schema struct {
	// Warnings name the types that are less exact than the schema.
	Warnings []string

	procedures []procedure
	tables     []table
	topics     []topic
	objects    []*object // each after those that it contains
	choices    []*choice
	codes      *choice // of all aborts; nil without procedures
}

type procedure struct {
	name      string
	params    *object
	result    *valueType
	readsOnly bool
	codes     *choice
}

type table struct {
	name     string
	row, key *object // the fields of key are in the order of the key
	indexes  *choice // nil if it has none
	outline  outline.Table
}

type topic struct {
	name  string
	value *valueType
}

// document has the parts of a schema document that determine types, and that its outline lacks.
type document struct {
	Topics  map[string]struct{ Value any }
	Derived struct {
		Procedures map[string]struct {
			Result    string
			ReadsOnly bool `json:"reads_only"`
		}
	}
}

// Read reads a valid schema document in JSON, which must include the field "derived".
func Read(src []byte) (*Schema, error) {
	var doc document
	if err := json.Unmarshal(src, &doc); err != nil {
		return nil, fmt.Errorf("reading the schema: %w", err)
	}
	parts, err := outline.Read(src)
	if err != nil {
		return nil, err
	}
	s := &Schema{}
	for _, name := range sortedKeys(parts.Tables) {
		if err := s.addTable(name, parts.Tables[name]); err != nil {
			return nil, fmt.Errorf("tables.%s: %w", name, err)
		}
	}
	for _, name := range sortedKeys(parts.Procedures) {
		if parts.Procedures[name].Private {
			continue
		}
		derived, ok := doc.Derived.Procedures[name]
		if !ok {
			return nil, fmt.Errorf("procedures.%s: the schema has no derived types for it", name)
		}
		if err := s.addProcedure(name, parts.Procedures[name].Params, derived.Result, derived.ReadsOnly); err != nil {
			return nil, fmt.Errorf("procedures.%s: %w", name, err)
		}
	}
	for _, name := range sortedKeys(doc.Topics) {
		if err := s.addTopic(name, doc.Topics[name].Value); err != nil {
			return nil, fmt.Errorf("topics.%s: %w", name, err)
		}
	}
	s.addCodes(parts)
	return s, nil
}

func (s *Schema) addTable(name string, doc outline.Table) error {
	row := &object{}
	for _, column := range sortedKeys(doc.Columns) {
		t, err := scalar(doc.Columns[column].Type)
		if err != nil {
			return err
		}
		t.nullable = doc.Columns[column].Optional
		t.choice = s.oneOf(name, column, doc.Columns[column])
		row.fields = append(row.fields, field{name: column, of: t})
	}
	row.fields = append(row.fields, field{name: revisionField, of: &valueType{kind: kindInt}})
	key := &object{onlySent: true}
	for _, column := range doc.Key {
		i := slices.IndexFunc(row.fields, func(f field) bool { return f.name == column })
		if i < 0 {
			return fmt.Errorf("the key has the unknown column %q", column)
		}
		key.fields = append(key.fields, row.fields[i])
	}
	s.declare(row.asType(), name+"_row", "a row of the table "+name)
	s.declare(key.asType(), name+"_key", "the key of a row of the table "+name)
	s.tables = append(s.tables, table{name, row, key, s.indexes(name, doc), doc})
	return nil
}

func (s *Schema) addProcedure(name string, declared map[string]any, structure string, readsOnly bool) error {
	params, err := declaredType(declared)
	if err != nil {
		return err
	}
	result, err := derivedType(structure)
	if err != nil {
		return err
	}
	if len(structure) > lang.MaxStructureBytes && strings.Contains(structure[lang.MaxStructureBytes:], string(kindJSON)) {
		s.Warnings = append(s.Warnings, fmt.Sprintf("procedures.%s: the type of the result is longer than %d bytes; "+
			"lists and objects beyond that are typed as json and aren't decoded", name, lang.MaxStructureBytes))
	}
	if len(declared) > 0 {
		first := len(s.objects)
		s.declare(params, name+"_params", "the input of the procedure "+name)
		for _, o := range s.objects[first:] {
			o.onlySent = true
		}
	}
	s.findRows(result)
	s.declare(result, name+"_result", "the result of the procedure "+name)
	s.procedures = append(s.procedures, procedure{name: name, params: params.object, result: result, readsOnly: readsOnly})
	return nil
}

func (s *Schema) addTopic(name string, declared any) error {
	if declared == nil {
		declared = string(kindJSON)
	}
	value, err := declaredType(declared)
	if err != nil {
		return err
	}
	s.declare(value, name+"_value", "the value of a message in the topic "+name)
	s.topics = append(s.topics, topic{name, value})
	return nil
}

// findRows gives the rows in a result the type of their table. The derived types don't name the
// table, so a row that fits several tables keeps a type of its own.
func (s *Schema) findRows(t *valueType) {
	if t.elem != nil {
		s.findRows(t.elem)
	}
	if t.object == nil {
		return
	}
	var fitting []*object
	for _, table := range s.tables {
		if slices.EqualFunc(table.row.fields, t.object.fields, sameColumn) {
			fitting = append(fitting, table.row)
		}
	}
	if len(fitting) == 1 {
		t.object = fitting[0]
		return
	}
	for _, f := range t.object.fields {
		s.findRows(f.of)
	}
}

func sameColumn(a, b field) bool {
	return a.name == b.name && a.of.kind == b.of.kind && a.of.addsNull() == b.of.addsNull()
}

// declare names the objects in a type after their place.
func (s *Schema) declare(t *valueType, name, about string) {
	const part = "a part of "
	within := part + strings.TrimPrefix(about, part)
	switch {
	case t.elem != nil:
		s.declare(t.elem, name+"_item", within)
	case t.object != nil && t.object.name == "":
		t.object.name, t.object.about = name, about
		for _, f := range t.object.fields {
			s.declare(f.of, name+"_"+f.name, within)
		}
		s.objects = append(s.objects, t.object)
	}
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
