package sqlitefile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"

	"lockstep/cmd/lockstep/importer"
	"lockstep/engine/schema"
)

// foreignKey has SQLite's names and actions.
type foreignKey struct {
	from, to                  []string // to is empty for the primary key
	table, onDelete, onUpdate string
}

func (k *foreignKey) String() string {
	return fmt.Sprintf("foreign key (%s) to %q", strings.Join(k.from, ", "), k.table)
}

// reference is a foreign key that the proposal keeps.
type reference struct {
	name     string    // that of its column, if it is written there
	columns  []*Column // in the order of the target's key
	target   *Table
	onDelete schema.OnDelete // empty for restrict
}

// Link turns the foreign keys among inspected tables into references, and adds the others to Omitted.
// SQLite enforces them only on request, so it checks the rows.
func Link(tables []*Table) (err error) {
	defer catch(&err)
	for _, t := range tables {
		keys, err := t.foreignKeys()
		for i := 0; err == nil && i < len(keys); i++ {
			err = t.link(keys[i], tables)
		}
		if err != nil {
			return fmt.Errorf("table %q: %w", t.Source, explain(err))
		}
	}
	return nil
}

func (t *Table) foreignKeys() (keys []*foreignKey, err error) {
	err = t.db.each(`SELECT seq, "from", "to", "table", on_delete, on_update FROM pragma_foreign_key_list(`+sqlite3.Quote(t.Source)+
		") ORDER BY id DESC, seq", func(s *sqlite3.Stmt) {
		if s.ColumnInt(0) == 0 {
			keys = append(keys, &foreignKey{table: s.ColumnText(3), onDelete: s.ColumnText(4), onUpdate: s.ColumnText(5)})
		}
		k := keys[len(keys)-1]
		if k.from = append(k.from, s.ColumnText(1)); s.ColumnType(2) != sqlite3.NULL {
			k.to = append(k.to, s.ColumnText(2))
		}
	})
	return keys, err
}

func (t *Table) link(k *foreignKey, tables []*Table) (err error) {
	r, reason := t.resolve(k, tables)
	if reason == "" {
		reason, err = t.orphans(r)
	}
	if reason != "" || err != nil {
		t.omit("%s: %s", k, reason)
		return err
	}
	switch {
	case k.onDelete == "CASCADE":
		r.onDelete = schema.Cascade
	case k.onDelete == "SET NULL" && slices.ContainsFunc(r.columns, t.isOptional):
		r.onDelete = schema.SetNull
	case strings.HasPrefix(k.onDelete, "SET"):
		t.omit("ON DELETE %s of the %s; such a delete aborts", k.onDelete, k)
	}
	if k.onUpdate != "NO ACTION" && k.onUpdate != "RESTRICT" {
		t.omit("ON UPDATE %s of the %s; a key never changes", k.onUpdate, k)
	}
	if slices.ContainsFunc(tokens(t.sql), func(k token) bool { return strings.EqualFold(k.text, "deferred") }) {
		t.omit("INITIALLY DEFERRED; each step checks its references")
	}
	taken := map[string]bool{}
	for _, other := range t.references {
		taken[other.name] = true
	}
	if r.name = r.columns[0].Name; len(r.columns) > 1 || taken[r.name] {
		for _, c := range t.Columns {
			taken[c.Name] = true
		}
		r.name = importer.FreeName(r.target.Name, taken)
	}
	t.references = append(t.references, r)
	return nil
}

// resolve returns the reference for a foreign key, or why a schema can't have it.
func (t *Table) resolve(k *foreignKey, tables []*Table) (_ *reference, reason string) {
	at := slices.IndexFunc(tables, func(other *Table) bool { return strings.EqualFold(other.Source, k.table) })
	switch {
	case !t.hasApplications():
		return nil, "references need language 7; see lockstep schema upgrade"
	case at < 0:
		return nil, "this import doesn't create that table"
	case len(t.indexes)+len(t.references) >= min(schema.MaxIndexes, schema.MaxReferences):
		return nil, "the table has too many indexes and references"
	}
	r := &reference{target: tables[at]}
	for i, key := range r.target.key {
		if k.to != nil {
			i = slices.IndexFunc(k.to, func(name string) bool { return r.target.column(name) == key })
		}
		if i < 0 || key.Added || len(k.from) != len(r.target.key) {
			return nil, "it doesn't refer to the key of " + r.target.Name
		}
		c := t.column(k.from[i])
		if c.Type != key.Type {
			return nil, fmt.Sprintf("%s has the type %s, but %s.%s has %s", c.Name, c.Type, r.target.Name, key.Name, key.Type)
		} else if slices.Contains(r.columns, c) {
			return nil, "it has a column twice"
		}
		r.columns = append(r.columns, c)
	}
	if r.target != t && !slices.ContainsFunc(r.columns, t.isOptional) && r.target.requires(t, map[*Table]bool{}) {
		return nil, "it closes a cycle in which no column may be null, so no row could be the first"
	}
	return r, unindexable(r.columns, false)
}

// requires reports whether references without an optional column lead to another table.
func (t *Table) requires(other *Table, seen map[*Table]bool) bool {
	seen[t] = true
	return t == other || slices.ContainsFunc(t.references, func(r *reference) bool {
		return !seen[r.target] && !slices.ContainsFunc(r.columns, t.isOptional) && r.target.requires(other, seen)
	})
}

// orphans describes the rows that break a reference, or returns "".
func (t *Table) orphans(r *reference) (reason string, err error) {
	var given, equal, shown []string
	for i, c := range r.columns {
		given, shown = append(given, "c."+c.expression+" IS NOT NULL"), append(shown, "quote(c."+c.expression+")")
		// The first comparison uses the index. The second is exact: + turns off SQLite's conversions.
		equal = append(equal, fmt.Sprintf("p.%s = +c.%s AND +p.%[1]s = +c.%[2]s COLLATE BINARY", r.target.key[i].expression, c.expression))
	}
	err = t.db.each(fmt.Sprintf("SELECT count(*), min(%s) FROM %s c NOT INDEXED WHERE %s AND NOT EXISTS (SELECT 1 FROM %s p WHERE %s)",
		strings.Join(shown, " || ', ' || "), sqlite3.QuoteIdentifier(t.Source), strings.Join(given, " AND "),
		sqlite3.QuoteIdentifier(r.target.Source), strings.Join(equal, " AND ")), func(s *sqlite3.Stmt) {
		if n := s.ColumnInt64(0); n > 0 {
			reason = fmt.Sprintf("the parent is missing for %d of the rows, such as (%.80s); correct them, and then add the reference", n, s.ColumnText(1))
		}
	})
	return reason, err
}
