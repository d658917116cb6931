package exporter

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/engine/value"
	"lockstep/router/columntype"
)

// restrict is SQL's default, NO ACTION, which also looks only at the rows that survive the cascades.
var sqlActions = map[string]string{"cascade": " ON DELETE CASCADE", "set_null": " ON DELETE SET NULL"}

func (f *sqlFile) refineType(t *Table, c column, kind string) string {
	switch rules := t.rules.Columns[c.Name]; {
	case columntype.Of(c.Type).Scaled:
		return fmt.Sprintf("%s(%d, %d)", kind, value.MaxDigits, rules.Scale)
	case !rules.Sequence:
	case f.postgres == nil && slices.Equal(t.key, []string{c.Name}):
		return "INTEGER" // SQLite numbers a key of exactly this type
	case f.postgres == nil:
		f.lose(fmt.Sprintf("table %s, column %s: SQLite numbers only a table's whole key, so the dump has the values without the sequence", t.Name, c.Name))
	case c.Optional:
		f.lose(fmt.Sprintf("table %s, column %s: an identity column can't be null, so the dump has the values without the sequence", t.Name, c.Name))
	}
	return kind
}

// findLostRules names the rules of a table that decide which rows and values it has, but that SQL can't express.
func (f *sqlFile) findLostRules(t *Table) {
	for _, name := range slices.Sorted(maps.Keys(t.rules.Partial)) {
		text := fmt.Sprintf("table %s, index %s: the dump lacks its where, so there it has all rows", t.Name, name)
		if t.rules.Partial[name].Unique {
			text += " and is not unique"
		}
		f.lose(text)
	}
	for _, check := range t.rules.Checks {
		f.lose(fmt.Sprintf("table %s: the dump lacks the check %s", t.Name, check.Code))
	}
	for _, c := range t.columns {
		if t.rules.Columns[c.Name].Default != nil {
			f.lose(fmt.Sprintf("table %s, column %s: the dump lacks its default", t.Name, c.Name))
		}
		if f.postgres == nil && columntype.Of(c.Type).Scaled {
			f.lose(fmt.Sprintf("table %s, column %s: SQLite gets its decimals as text, so it sorts 10 before 9, and rounds sums", t.Name, c.Name))
		}
		if t.rules.Columns[c.Name].Computed != "" {
			f.lose(fmt.Sprintf("table %s, column %s: the dump has its values, but there they aren't computed when a row changes", t.Name, c.Name))
		}
	}
	if t.rules.Expires != "" {
		f.lose(fmt.Sprintf("table %s, column %s: the dump lacks expires, so there rows stay after this time", t.Name, t.rules.Expires))
	}
}

// oneOf returns the check for a column, or "". name is the column's name in the dump.
func (f *sqlFile) oneOf(t *Table, c column, name string) string {
	var list []byte
	rules := t.rules.Columns[c.Name]
	for i, raw := range rules.OneOf {
		var text string
		if json.Unmarshal(raw, &text) != nil {
			text = string(raw)
		}
		d, err := value.ParseDecimal(text)
		if err == nil && columntype.Of(c.Type).Number { // SQLite compares a decimal's text, so it must be that of the rows
			d, _ = value.Rescale(d, rules.Scale) // the schema was accepted, so it fits
			text = string(value.AppendDecimal(nil, d))
		}
		if list, err = f.appendValue(comma(list, i), c.Type, cell{raw, []byte(text)}); err != nil {
			f.lose(fmt.Sprintf("table %s, column %s: the dump lacks one_of: %v", t.Name, c.Name, err))
			return ""
		}
	}
	if list == nil {
		return ""
	}
	return fmt.Sprintf(" CHECK (%s IN (%s))", sqlNames(name), list)
}

// names returns the quoted names that a table and some of its columns have in the dump.
func (f *sqlFile) names(t *Table, columns ...string) (table, list string) {
	if f.postgres == nil {
		return sqlNames(t.Name), sqlNames(columns...)
	}
	known, renamed := f.postgres.names[t], make([]string, len(columns))
	for i, c := range columns {
		renamed[i] = known.columns[t.column(c)]
	}
	return sqlNames(known.table), sqlNames(renamed...)
}

// foreignKeys returns a clause for each reference that the dump can have, and records the others as lost.
func (f *sqlFile) foreignKeys(t *Table) (clauses []string) {
	for _, name := range slices.Sorted(maps.Keys(t.rules.References)) {
		r := t.rules.References[name]
		lose := func(text string) { f.lose(fmt.Sprintf("table %s, reference %s: %s", t.Name, name, text)) }
		at := slices.IndexFunc(f.tables, func(other *Table) bool { return other.Name == r.Table })
		if at < 0 {
			lose("it is left out, because the dump lacks " + r.Table + "; --all keeps it")
			continue
		}
		target, action := f.tables[at], sqlActions[r.OnDelete]
		sameScale := func(a, b string) bool { return t.rules.Columns[a].Scale == target.rules.Columns[b].Scale }
		switch optional := t.rules.Optional(r); {
		case f.postgres != nil && slices.Contains(f.postgres.unkeyed, target):
			lose("it is left out, because PostgreSQL may refuse the key of " + r.Table)
			continue
		case f.postgres == nil && !slices.EqualFunc(r.Columns, target.key, sameScale):
			lose("it is left out, because SQLite compares decimals as text, and the scales differ")
			continue
		case r.OnDelete != "set_null" || len(optional) == len(r.Columns):
		case f.postgres == nil:
			lose("SQLite would set all its columns to null, so it refuses to delete a parent")
		default:
			_, list := f.names(t, optional...)
			action += " (" + list + ")" // since PostgreSQL 15
		}
		_, columns := f.names(t, r.Columns...)
		parent, key := f.names(target, target.key...)
		clauses = append(clauses, fmt.Sprintf("FOREIGN KEY (%s) REFERENCES %s (%s)%s", columns, parent, key, action))
	}
	return clauses
}

// appendPostgresRules appends what must follow all rows and keys.
func (f *sqlFile) appendPostgresRules(b []byte, t *Table) []byte {
	table, _ := f.names(t)
	for _, clause := range f.foreignKeys(t) {
		b = fmt.Appendf(b, "ALTER TABLE %s ADD %s;\n", table, clause)
	}
	for _, c := range t.columns {
		if _, name := f.names(t, c.Name); t.rules.Columns[c.Name].Sequence && !c.Optional {
			last := fmt.Sprintf("max(%[2]s)) FROM %[1]s WHERE %[2]s > 0", table, name)
			if t.Counters[c.Name] > 0 {
				last = fmt.Sprintf("%d)", max(t.Counters[c.Name], t.highest[c.Name]))
			}
			b = fmt.Appendf(b, "ALTER TABLE %s ALTER %s ADD GENERATED BY DEFAULT AS IDENTITY;\n"+
				"SELECT setval(pg_get_serial_sequence('%[1]s', '%[3]s'), %[4]s;\n", table, name, strings.Trim(name, `"`), last)
		}
	}
	return b
}
