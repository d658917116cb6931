package importer

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"

	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/router/outline"
)

type object = map[string]any

// mark is a procedure that holds the postponed references of a table. It comes and goes in the same
// change of the schema as they do. So a later run adds them, wherever this one stops.
type mark struct {
	Steps [1]struct {
		Let map[string]string `json:"let"` // parts of the table's JSON, as literals
	} `json:"steps"`
}

const markPrefix = "unfinished_references_"

// MarkOf returns the name of the procedure that holds a table's postponed references.
func MarkOf(table string) string {
	const longest = 40 // leaves room for the prefix
	if len(table) > longest {
		table = fmt.Sprintf("%s%08x", table[:longest-8], crc32.ChecksumIEEE([]byte(table)))
	}
	return markPrefix + table
}

// Postpone takes references out of a table, so that its rows may come in any order.
func (p Parts) Postpone(table string, references []string) error {
	var m mark
	m.Steps[0].Let = map[string]string{}
	err := p.edit(table, func(t object) error {
		for i, name := range references {
			var taken object
			var columns any = []string{name}
			if declared := member(t, "references"); declared[name] != nil {
				columns = member(declared, name)["columns"]
				taken = object{"references": take(declared, name)}
			} else {
				taken = object{"columns": object{name: take(member(member(t, "columns"), name), "references", "on_delete")}}
			}
			if p.redirectScans(table, "_by_"+name, standInIndex(name)) {
				merge(t, object{"indexes": object{standInIndex(name): object{"columns": columns}}})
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

// standInIndex names the index that procedures scan while a reference and its own index are gone.
func standInIndex(reference string) string { return MarkOf(reference) }

// redirectScans lets the procedures scan another index of a table, and reports whether any does.
func (p Parts) redirectScans(table, from, to string) (found bool) {
	var redirect func(v any) bool
	redirect = func(v any) (changed bool) {
		parts, _ := v.([]any)
		if o, ok := v.(object); ok {
			if scan := member(o, "scan"); scan["table"] == table && scan["index"] == from {
				scan["index"], changed = to, true
			}
			parts = slices.Collect(maps.Values(o))
		}
		for _, part := range parts {
			changed = redirect(part) || changed
		}
		return changed
	}
	for name, text := range p["procedures"] {
		if procedure, err := decode(text); err == nil && redirect(procedure) {
			p["procedures"][name], _ = json.Marshal(procedure) // it came from JSON
			found = true
		}
	}
	return found
}

// Postponed is a reference that a mark holds.
type Postponed struct {
	Table string // the present name; empty if no table has or had the mark's name
	Name  string

	mark, variable string
	taken          object // a part of the table's JSON
}

// Postponed lists the references that are not in force. It follows the renames of tables.
func (p Parts) Postponed() (list []Postponed) {
	tables := map[string]string{} // by mark
	for name, text := range p["tables"] {
		var t outline.Table
		if json.Unmarshal(text, &t) == nil {
			tables[MarkOf(name)], tables[MarkOf(t.RenamedFrom)] = name, name
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p["procedures"])) {
		var m mark
		if !strings.HasPrefix(name, markPrefix) || json.Unmarshal(p["procedures"][name], &m) != nil {
			continue
		}
		for _, variable := range slices.Sorted(maps.Keys(m.Steps[0].Let)) {
			r := Postponed{Table: tables[name], mark: name, variable: variable}
			_ = json.Unmarshal([]byte(strings.Trim(m.Steps[0].Let[variable], "'")), &r.taken) // otherwise it is no mark
			for _, section := range []string{"columns", "references"} {
				for r.Name = range member(r.taken, section) {
					list = append(list, r)
				}
			}
		}
	}
	return list
}

// IsPostponed reports whether a table waits for references.
func (p Parts) IsPostponed(table string) bool {
	return slices.ContainsFunc(p.Postponed(), func(r Postponed) bool { return r.Table == table })
}

// Warnings has a sentence for each table whose references are not in force.
func (p Parts) Warnings() (texts []string) {
	list := p.Postponed()
	for len(list) > 0 {
		first := list[0]
		var names []string
		for ; len(list) > 0 && list[0].mark == first.mark; list = list[1:] {
			names = append(names, list[0].Name)
		}
		format := "the references of %[1]s (%[2]s) are not in force, and the procedure %[3]s holds them: finish the import with --all or --sqlite, or apply a schema that has them"
		if first.Table == "" {
			format = "the procedure %[3]s holds references (%[2]s) that are not in force, but no table has that name now: declare them in the schema, and remove the procedure"
		}
		texts = append(texts, fmt.Sprintf(format, first.Table, strings.Join(names, ", "), first.mark))
	}
	return texts
}

// Restore undoes Postpone for references that have a table.
func (p Parts) Restore(references ...Postponed) error {
	document, err := json.Marshal(p)
	if err != nil {
		return err
	}
	doc, err := outline.Read(document)
	if err != nil {
		return err
	}
	for _, r := range references {
		var m mark
		if r.Table == "" || json.Unmarshal(p["procedures"][r.mark], &m) != nil {
			continue
		}
		if err := p.edit(r.Table, func(t object) error { return r.declare(p, t, doc) }); err != nil {
			return err
		}
		var rest []byte
		if delete(m.Steps[0].Let, r.variable); len(m.Steps[0].Let) > 0 {
			if rest, err = json.Marshal(m); err != nil {
				return err
			}
		}
		p.Set("procedures", r.mark, rest)
	}
	return nil
}

// RestoreAll undoes Postpone for every table.
func (p Parts) RestoreAll() error { return p.Restore(p.Postponed()...) }

// declare adds the reference to a table, with the present names of its columns and its target.
func (r Postponed) declare(p Parts, t object, doc *outline.Schema) error {
	present := func(column any) string {
		for name := range member(t, "columns") {
			if member(member(t, "columns"), name)["renamed_from"] == column {
				return name
			}
		}
		return fmt.Sprint(column)
	}
	if len(take(member(t, "indexes"), standInIndex(r.Name))) > 0 {
		if p.redirectScans(r.Table, standInIndex(r.Name), "_by_"+present(r.Name)); len(member(t, "indexes")) == 0 {
			delete(t, "indexes")
		}
	}
	if declared := maps.Clone(member(member(r.taken, "references"), r.Name)); declared != nil {
		was, _ := declared["columns"].([]any)
		var columns []string
		for _, column := range was {
			columns = append(columns, present(column))
		}
		declared["columns"], declared["table"] = columns, doc.Name(fmt.Sprint(declared["table"]))
		merge(t, object{"references": object{r.Name: declared}})
		return nil
	}
	column, declared := member(member(t, "columns"), present(r.Name)), maps.Clone(member(member(r.taken, "columns"), r.Name))
	if column == nil || declared == nil {
		return fmt.Errorf("%s has no column %s for the reference that the procedure %s holds: declare it in the schema, and remove the procedure", r.Table, r.Name, r.mark)
	}
	declared["references"] = doc.Name(fmt.Sprint(declared["references"]))
	merge(column, declared)
	return nil
}

func decode(part []byte) (o object, err error) {
	d := json.NewDecoder(bytes.NewReader(part))
	d.UseNumber() // a default may be a decimal
	err = d.Decode(&o)
	return o, err
}

func (p Parts) edit(table string, change func(object) error) error {
	t, err := decode(p["tables"][table])
	if err != nil {
		return err
	}
	if err := change(t); err != nil {
		return err
	}
	changed, err := json.Marshal(t)
	if err != nil {
		return err
	}
	p["tables"][table], err = inOrderOf(p["tables"][table], changed)
	return err
}

// inOrderOf gives a changed part the order of the original, because SQL's * follows that of the columns.
func inOrderOf(original, changed []byte) ([]byte, error) {
	was, problems := tree.ParseJSON(original, schema.DocumentLimits())
	is, more := tree.ParseJSON(changed, schema.DocumentLimits())
	if problems = append(problems, more...); len(problems) > 0 {
		return nil, fmt.Errorf("reading the schema: %s", problems[0])
	}
	return tree.OutlineOf(was, false).AppendJSON(nil, is), nil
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
