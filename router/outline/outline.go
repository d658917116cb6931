package outline

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// Schema is a schema document.
type Schema struct {
	Tables     map[string]Table
	Procedures map[string]Procedure
}

// Table is a table of the document.
type Table struct {
	Key     []string
	Columns map[string]Column
	Indexes map[string]struct{ Columns []string }
	Unique  map[string]bool    `json:"-"` // by the name of the index; false for a partial one, which allows equal rows
	Partial map[string]Partial `json:"-"` // the indexes that have only some rows
	Checks  []struct {
		Expr json.RawMessage
		Code string
	}
	// References include those of single columns, under the column's name.
	References  map[string]Reference
	Expires     string // a column
	RenamedFrom string `json:"renamed_from"`
}

// Partial describes an index that has only the rows which pass a condition.
type Partial struct {
	Where  string
	Unique bool // among those rows
}

// Expression is the text of an expression, which a document may also give as a number or a boolean.
type Expression string

// UnmarshalJSON reads any of these forms.
func (e *Expression) UnmarshalJSON(text []byte) error {
	if text[0] == '"' {
		return json.Unmarshal(text, (*string)(e))
	}
	*e = Expression(text)
	return nil
}

// Column is a column of a table.
type Column struct {
	Type               string
	Scale              int
	Optional, Sequence bool
	Default            json.RawMessage
	OneOf              []json.RawMessage `json:"one_of"`
	References         string
	OnDelete           string     `json:"on_delete"`
	RenamedFrom        string     `json:"renamed_from"`
	Computed           Expression // empty for a column that can be written
}

// Required reports whether a new row must give a value.
func (c Column) Required() bool {
	return !c.Optional && !c.Sequence && c.Default == nil && c.Computed == ""
}

// Reference says that columns hold the key of a row of Table.
type Reference struct {
	Columns  []string
	Table    string
	OnDelete string `json:"on_delete"` // restrict, cascade or set_null
}

// Procedure is a procedure of the document.
type Procedure struct {
	Private bool
	Params  map[string]any
	Steps   []any
}

// Read reads a document.
func Read(document []byte) (*Schema, error) {
	s := &Schema{}
	var more struct { // another field in Table.Indexes would change a released type
		Tables map[string]struct {
			Indexes map[string]struct {
				Unique bool
				Where  Expression
			}
		}
	}
	if err := cmp.Or(json.Unmarshal(document, s), json.Unmarshal(document, &more)); err != nil {
		return nil, fmt.Errorf("reading the schema: %w", err)
	}
	for name, t := range s.Tables {
		all := map[string]Reference{}
		maps.Copy(all, t.References)
		for column, c := range t.Columns {
			if c.References != "" {
				all[column] = Reference{[]string{column}, c.References, c.OnDelete}
			}
		}
		for name, r := range all {
			all[name] = Reference{r.Columns, s.Name(r.Table), cmp.Or(r.OnDelete, "restrict")}
		}
		t.References, t.Unique, t.Partial = all, map[string]bool{}, map[string]Partial{}
		for index, x := range more.Tables[name].Indexes {
			if t.Unique[index] = x.Unique && x.Where == ""; x.Where != "" {
				t.Partial[index] = Partial{string(x.Where), x.Unique}
			}
		}
		s.Tables[name] = t
	}
	return s, nil
}

// Name returns the present name of a table that may have been renamed.
func (s *Schema) Name(table string) string {
	if _, ok := s.Tables[table]; !ok && table != "" {
		for name, t := range s.Tables {
			if t.RenamedFrom == table {
				return name
			}
		}
	}
	return table
}

// IsTarget reports whether a reference leads to a table.
func (s *Schema) IsTarget(table string) bool {
	for _, t := range s.Tables {
		for _, r := range t.References {
			if r.Table == table {
				return true
			}
		}
	}
	return false
}

// Numbered reports whether the key has a sequence.
func (t Table) Numbered() bool {
	return slices.ContainsFunc(t.Key, func(c string) bool { return t.Columns[c].Sequence })
}

// Optional returns the columns of a reference that may be null. A row with a null there needs no parent.
func (t Table) Optional(r Reference) []string {
	return slices.DeleteFunc(slices.Clone(r.Columns), func(c string) bool { return !t.Columns[c].Optional })
}

// IndexNames returns the declared indexes, and then those that references get by themselves.
func (t Table) IndexNames() []string {
	names, orders := sorted(t.Indexes), [][]string{t.Key}
	for name, x := range t.Indexes {
		if _, partial := t.Partial[name]; !partial {
			orders = append(orders, x.Columns)
		}
	}
	for _, name := range sorted(t.References) {
		columns := t.References[name].Columns
		serves := func(order []string) bool {
			start := order[:min(len(order), len(columns))]
			return !slices.ContainsFunc(columns, func(c string) bool { return !slices.Contains(start, c) })
		}
		if !slices.ContainsFunc(orders, serves) {
			names, orders = append(names, "_by_"+name), append(orders, columns)
		}
	}
	return names
}

func sorted[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
