package schematest

import (
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"

	"lockstep/cmd/lockstep/testfile"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// wantedRow is an expected row, converted to the table's types.
type wantedRow struct {
	node    *yaml.Node
	columns map[string]value.Value
	key     []value.Value
}

// wantedTable holds the expected rows of a table. Only named columns are compared.
type wantedTable struct {
	table *schema.Table
	node  *yaml.Node  // the complete list of rows; nil if has and lacks are used
	has   *yaml.Node  // rows that must exist, or nil
	lacks *yaml.Node  // keys of rows that must not exist, or nil
	rows  []wantedRow // of node or has
	gone  []wantedRow // of lacks
}

// wantedTables reads the field rows.
func (r *reader) wantedTables(n *yaml.Node, c *program.Compiled) (list []wantedTable) {
	if n == nil || testfile.IsNull(testfile.Follow(n)) {
		return nil
	}
	r.Each(n, "rows", func(key, val *yaml.Node) {
		t := r.table(key, c)
		if t == nil {
			return
		}
		w := wantedTable{table: t}
		if m := testfile.Follow(val); m.Kind != yaml.MappingNode {
			w.node = m
			w.rows = r.wantedRows(val, t, "rows."+t.Name, true)
		} else {
			fields := r.Fields(val, "rows."+t.Name, "has", "lacks")
			w.has, w.lacks = testfile.Follow(fields["has"]), testfile.Follow(fields["lacks"])
			if w.has != nil {
				w.rows = r.wantedRows(w.has, t, "rows."+t.Name+".has", true)
			}
			if w.lacks != nil {
				w.gone = r.wantedRows(w.lacks, t, "rows."+t.Name+".lacks", false)
			}
		}
		list = append(list, w)
	})
	return list
}

func (r *reader) table(name *yaml.Node, c *program.Compiled) *schema.Table {
	t := c.Table(name.Value)
	if t == nil {
		var names []string
		for _, t := range c.Tables {
			names = append(names, t.Name)
		}
		r.Fail(name, "the schema has no table %q; it has %s", name.Value, strings.Join(names, ", "))
	}
	return t
}

func (r *reader) wantedRows(n *yaml.Node, t *schema.Table, what string, others bool) (rows []wantedRow) {
	for _, e := range r.List(n, what) {
		w := wantedRow{node: testfile.Follow(e), columns: map[string]value.Value{}}
		good := true
		r.Each(e, "a row of "+t.Name, func(key, val *yaml.Node) {
			v, ok := r.column(t, key, val, true)
			if i, _ := t.Column(key.Value); ok && !others && !t.IsKey(i) {
				r.Fail(key, "%s names rows by their keys; %s is not a key column", what, key.Value)
				ok = false
			}
			w.columns[key.Value] = v
			good = good && ok
		})
		for _, i := range t.Key {
			name := t.Columns[i].Name
			if _, ok := w.columns[name]; !ok && good {
				r.Fail(e, "the row lacks %s, a column of the key of %s", name, t.Name)
				good = false
			}
			w.key = append(w.key, w.columns[name])
		}
		if good {
			rows = append(rows, w)
		}
	}
	return rows
}

// column reads a column's value by its type.
func (r *reader) column(t *schema.Table, key, val *yaml.Node, expected bool) (value.Value, bool) {
	typ := lang.Type{Kind: lang.KInt}
	if i, ok := t.Column(key.Value); ok {
		typ = t.Columns[i].Type
	} else if key.Value != schema.RevisionField || !expected {
		fields := t.RowType.Shape.Fields
		r.Fail(key, "the table %s has no column %q; it has %s", t.Name, key.Value, strings.Join(fields[:len(t.Columns)], ", "))
		return value.Value{}, false
	}
	before := len(r.Problems)
	raw := r.AppendJSON(nil, val)
	if len(r.Problems) > before {
		return value.Value{}, false
	}
	v, problem := lang.DecodeJSON(jsontext.NewDecoder(strings.NewReader(string(raw))), typ)
	if problem != nil {
		r.Fail(val, "the column %s of %s: %s", key.Value, t.Name, problem.Reason)
		return value.Value{}, false
	}
	if i, ok := t.Column(key.Value); ok && expected {
		v = t.Columns[i].FromKey(v) // 1.5 stands for 1.50
	}
	return v, true
}

// fill inserts the given rows in the order of the file, and then checks their references. So they may form cycles.
func (r *reader) fill(g *replica, given []tableRows) error {
	// The compiled schema belongs to this replica alone. A change of the schema would shift the tests' revisions.
	tables, references := g.machine.Compiled().Tables, map[*schema.Table][]*schema.ForeignKey{}
	for _, t := range tables {
		references[t], t.References = t.References, nil
	}
	places := map[int64]*yaml.Node{}
	err := r.insertAll(g, given, places)
	for _, t := range tables {
		if t.References = references[t]; err == nil && len(t.References) > 0 {
			err = r.checkReferences(g, t, places)
		}
	}
	return err
}

func (r *reader) checkReferences(g *replica, t *schema.Table, places map[int64]*yaml.Node) error {
	v, err := g.view()
	if err != nil {
		return err
	}
	rows, err := g.rows(t.Name)
	for _, row := range rows {
		for _, f := range t.References {
			key := f.TargetKey(nil, row)
			if key == nil {
				continue
			}
			if target, err := v.Get(f.Target, key); err != nil {
				return err
			} else if target.IsNull() {
				r.Fail(places[row.Field(t.RevisionIndex()).Int()], "this row of %s can't be inserted: %s: %[1]s.%[3]s refers to a row that is not in %s",
					t.Name, program.CodeReferenceViolation, f.Name, f.Target.Name)
			}
		}
	}
	return err
}

// insertAll notes the place of each row under its revision.
func (r *reader) insertAll(g *replica, given []tableRows, places map[int64]*yaml.Node) error {
	for _, t := range given {
		table := r.table(t.table, g.machine.Compiled())
		if table == nil {
			continue
		}
		for _, n := range t.rows {
			row, columns := map[string]json.RawMessage{}, []string(nil)
			before := len(r.Problems)
			r.Each(n, "a row of "+table.Name, func(key, val *yaml.Node) {
				if _, ok := r.column(table, key, val, false); ok {
					row[key.Value] = r.AppendJSON(nil, val)
					columns = append(columns, key.Value)
				}
			})
			if len(r.Problems) > before {
				continue
			}
			got, err := g.insert(table, columns, row)
			if err != nil {
				return err
			}
			if got.Status != committed {
				r.Fail(n, "this row of %s can't be inserted: %s: %s", table.Name, got.Code, got.Message)
			} else {
				places[int64(g.machine.Position().Revision)] = n
			}
		}
	}
	return nil
}

// check compares a table's expected and actual rows.
func (w *wantedTable) check(d *testfile.Differ, g *replica) error {
	actual, err := g.rows(w.table.Name)
	if err != nil {
		return err
	}
	place := "rows." + w.table.Name
	byKey, found := map[string]int{}, map[int]bool{}
	for i, row := range actual {
		byKey[keyText(w.table.KeyOf(nil, row))] = i
	}
	for _, row := range w.rows {
		at := place + " " + program.KeyText(row.key)
		i, ok := byKey[keyText(row.key)]
		if !ok {
			d.Add(row.node, at, testfile.ShownNode(row.node), "no such row")
			continue
		}
		found[i] = true
		w.columns(d, row, actual[i], at)
	}
	for _, row := range w.gone {
		if i, ok := byKey[keyText(row.key)]; ok {
			d.Add(row.node, place+" "+program.KeyText(row.key), "no such row", string(value.AppendJSON(nil, actual[i])))
		}
	}
	if w.node == nil {
		return nil
	}
	for i, row := range actual {
		if !found[i] {
			d.Add(w.node, place+" "+program.KeyText(w.table.KeyOf(nil, row)), "no such row", string(value.AppendJSON(nil, row)))
		}
	}
	return nil
}

// columns compares the columns that a row of the file names.
func (w *wantedTable) columns(d *testfile.Differ, row wantedRow, actual value.Value, at string) {
	for i := 0; i+1 < len(row.node.Content); i += 2 {
		key, val := row.node.Content[i], row.node.Content[i+1]
		c, ok := w.table.RowType.Shape.Index(key.Value)
		if !ok {
			continue
		}
		want, got := value.AppendJSON(nil, row.columns[key.Value]), value.AppendJSON(nil, actual.Field(c))
		if string(want) != string(got) {
			d.Add(val, fmt.Sprintf("%s %s", at, key.Value), string(want), string(got))
		}
	}
}

// keyText returns a unique text for a key.
func keyText(key []value.Value) string {
	var text []byte
	for _, v := range key {
		text = append(value.AppendJSON(text, v), ' ')
	}
	return string(text)
}
