package importer

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"strings"
)

type object = map[string]any

// mark is a procedure that holds the postponed references of a table. It comes and goes in the same
// change of the schema as they do. So a later run adds them, wherever this one stops.
type mark struct {
	Steps [1]struct {
		Let map[string]string `json:"let"` // parts of the table's JSON, as literals
	} `json:"steps"`
}

// MarkOf returns the name of the procedure that holds a table's postponed references.
func MarkOf(table string) string {
	const longest = 40 // leaves room for the prefix
	if len(table) > longest {
		table = fmt.Sprintf("%s%08x", table[:longest-8], crc32.ChecksumIEEE([]byte(table)))
	}
	return "unfinished_references_" + table
}

// Postpone takes references out of a table, so that its rows may come in any order.
func (p Parts) Postpone(table string, references []string) error {
	var m mark
	m.Steps[0].Let = map[string]string{}
	err := p.edit(table, func(t object) error {
		for i, name := range references {
			var taken object
			if declared := member(t, "references"); declared[name] != nil {
				taken = object{"references": take(declared, name)}
			} else {
				taken = object{"columns": object{name: take(member(member(t, "columns"), name), "references", "on_delete")}}
			}
			text, err := json.Marshal(taken)
			if err != nil {
				return err
			}
			m.Steps[0].Let[fmt.Sprint("r", i)] = "'" + string(text) + "'" // it has only names, which need no escapes
		}
		return nil
	})
	if err != nil {
		return err
	}
	text, err := json.Marshal(m)
	p.Set("procedures", MarkOf(table), text)
	return err
}

// IsPostponed reports whether a table waits for references.
func (p Parts) IsPostponed(table string) bool { return p["procedures"][MarkOf(table)] != nil }

// Restore undoes Postpone.
func (p Parts) Restore(table string) error {
	var m mark
	if err := json.Unmarshal(p["procedures"][MarkOf(table)], &m); err != nil {
		return err
	}
	p.Set("procedures", MarkOf(table), nil)
	return p.edit(table, func(t object) error {
		for _, literal := range m.Steps[0].Let {
			var taken object
			if err := json.Unmarshal([]byte(strings.Trim(literal, "'")), &taken); err != nil {
				return err
			}
			merge(t, taken)
		}
		return nil
	})
}

// RestoreAll undoes Postpone for every table.
func (p Parts) RestoreAll() (err error) {
	for table := range p["tables"] {
		if err == nil && p.IsPostponed(table) {
			err = p.Restore(table)
		}
	}
	return err
}

func (p Parts) edit(table string, change func(object) error) (err error) {
	var t object
	d := json.NewDecoder(bytes.NewReader(p["tables"][table]))
	d.UseNumber() // a default may be a decimal
	if err := d.Decode(&t); err != nil {
		return err
	}
	if err := change(t); err != nil {
		return err
	}
	p["tables"][table], err = json.Marshal(t)
	return err
}

func member(o object, name string) object {
	m, _ := o[name].(object)
	return m
}

func take(from object, names ...string) object {
	taken := object{}
	for _, name := range names {
		if v, ok := from[name]; ok {
			taken[name] = v
			delete(from, name)
		}
	}
	return taken
}

// merge keeps what others have declared meanwhile.
func merge(into, from object) {
	for name, v := range from {
		if inner := member(into, name); inner != nil {
			merge(inner, member(from, name))
		} else if into[name] == nil {
			into[name] = v
		}
	}
}
