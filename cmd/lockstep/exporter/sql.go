package exporter

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"lockstep/router/columntype"
)

// insertBytes is the size after which the next INSERT statement starts.
const insertBytes = 32 << 10

type sqlFile struct {
	textFile
	postgres *postgres // nil for SQLite
	table    string    // the quoted name of the present table
	pending  int       // bytes of the open INSERT statement
	tables   []*Table  // of the whole dump
	options  SQLOptions
	losses   []string // that aren't accepted

	hasLargeUint bool
}

// SQLOptions say how to write a dump.
type SQLOptions struct {
	Postgres bool // otherwise it is for SQLite
	// AcceptLosses turns the refusal of a dump that lacks a rule, or rounds a value, into a warning.
	AcceptLosses bool
	Warn         func(string)
}

// SQL writes one transaction that creates and fills tables in SQLite or PostgreSQL. It keeps the
// references among the given tables.
func SQL(w io.Writer, o SQLOptions, tables ...*Table) Format {
	f := &sqlFile{textFile: newTextFile(w, "\nerror: the export is incomplete;\nROLLBACK;\n"), tables: tables, options: o}
	head := "-- For SQLite. For PostgreSQL, export with --dialect postgresql.\n"
	if o.Postgres {
		f.postgres = &postgres{warn: o.Warn, lose: f.lose, names: map[*Table]postgresNames{}}
		head = "SET client_encoding = 'UTF8';\nSET standard_conforming_strings = on;\n"
	} else if slices.ContainsFunc(tables, func(t *Table) bool { return len(t.rules.References) > 0 }) {
		head += "PRAGMA foreign_keys = OFF;\n" // as in SQLite's own dumps: a row may come before its parent
	}
	_ = f.write([]byte(head + "BEGIN;\n")) // only buffered
	return f
}

// CheckSQL fails before anything is written if a dump of the tables would lack some of their rules.
func CheckSQL(o SQLOptions, tables ...*Table) error {
	o.Warn = func(string) {}
	f := SQL(io.Discard, o, tables...).(*sqlFile)
	for _, t := range tables {
		if err := cmp.Or(f.begin(t), f.end(t)); err != nil {
			return err
		}
	}
	return cmp.Or(f.finish(), f.refusal())
}

// lose records that the other database would give other results than the group.
func (f *sqlFile) lose(text string) {
	if f.options.AcceptLosses {
		f.options.Warn(text)
		return
	}
	f.losses = append(f.losses, text)
}

func (f *sqlFile) refusal() error {
	if len(f.losses) == 0 {
		return nil
	}
	return fmt.Errorf("the dump can't have all that the group has:\n  %s\nAdd --accept-losses to write it anyway; a folder of csv or jsonl keeps all of it",
		strings.Join(f.losses, "\n  "))
}

// sqlNames quotes identifiers, which never contain quotes.
func sqlNames(names ...string) string { return `"` + strings.Join(names, `", "`) + `"` }

func (f *sqlFile) begin(t *Table) error {
	b, table, names := f.line, t.Name, []string(nil)
	if f.postgres != nil {
		table, names = f.postgres.begin(t)
		b = append(b, preferOwnTables(table)...)
	}
	f.findLostRules(t)
	var lines []string
	for i, c := range t.columns {
		name, kind := c.Name, columntype.Of(c.Type).SQLite
		if f.postgres != nil {
			name, kind = names[i], columntype.Of(c.Type).Postgres
		}
		kind = f.refineType(t, c, kind)
		if !c.Optional && c.Type != "json" { // null is a json value
			kind += " NOT NULL"
		}
		lines = append(lines, sqlNames(name)+" "+kind+f.oneOf(t, c, name))
	}
	if f.postgres == nil {
		key := sqlNames(t.key...)
		if t.keyCounter() > 0 {
			key += " AUTOINCREMENT"
		}
		lines = append(lines, "PRIMARY KEY ("+key+")")
		lines = append(lines, f.foreignKeys(t)...)
	}
	f.table = sqlNames(table)
	return f.write(fmt.Appendf(b, "CREATE TABLE %s (\n  %s\n);\n", f.table, strings.Join(lines, ",\n  ")))
}

func (f *sqlFile) row(t *Table, cells []cell) (err error) {
	b := append(f.line, ",\n("...)
	if f.pending == 0 {
		b = fmt.Appendf(f.line, "INSERT INTO %s VALUES\n(", f.table)
	}
	for i, c := range cells {
		if b, err = f.appendValue(comma(b, i), t.columns[i].Type, c); err != nil {
			return fmt.Errorf("%s: %w", t.place(cells, i), err)
		}
		if f.postgres == nil && !f.hasLargeUint && t.columns[i].Type == "uint" && !c.isNull() && !fitsInt(c.text) {
			f.hasLargeUint = true
			f.lose(fmt.Sprintf("table %s, %s: SQLite gets %s, and others like it, as text", t.Name, t.place(cells, i), c.text))
		}
	}
	if f.postgres != nil {
		f.postgres.check(t, cells)
	}
	if err := f.refusal(); err != nil {
		return err
	}
	b = append(b, ')')
	if f.pending += len(b); f.pending >= insertBytes {
		b, f.pending = append(b, ";\n"...), 0
	}
	return f.write(b)
}

func (f *sqlFile) appendValue(b []byte, kind string, c cell) ([]byte, error) {
	switch {
	case c.isNull():
		return append(b, "NULL"...), nil
	case kind == "bool", kind == "int", kind == "double", kind == "uint" && fitsInt(c.text):
		return append(b, c.text...), nil
	case kind == "bytes":
		raw, err := base64.StdEncoding.AppendDecode(nil, c.text)
		if f.postgres != nil {
			return fmt.Appendf(b, `'\x%x'`, raw), err
		}
		return fmt.Appendf(b, "X'%x'", raw), err
	case f.postgres != nil && bytes.IndexByte(c.text, 0) >= 0:
		return b, errors.New("PostgreSQL can't store text with a NUL character: change the value, or choose another format")
	case f.postgres == nil && bytes.ContainsAny(c.text, "\x00\r"):
		// SQLite's shell drops these characters. Without the inner cast, PostgreSQL would store other text.
		return fmt.Appendf(b, "CAST(CAST(X'%x' AS BLOB) AS TEXT)", c.text), nil
	}
	return append(append(append(b, '\''), bytes.ReplaceAll(c.text, []byte("'"), []byte("''"))...), '\''), nil
}

func fitsInt(digits []byte) bool {
	_, err := strconv.ParseInt(string(digits), 10, 64)
	return err == nil
}

func (f *sqlFile) end(t *Table) error {
	b := f.line
	if f.pending > 0 {
		b, f.pending = append(b, ";\n"...), 0
	}
	if f.postgres != nil {
		f.postgres.end(t)
		return f.write(b)
	}
	if last := t.keyCounter(); last > 0 {
		b = fmt.Appendf(b, "DELETE FROM sqlite_sequence WHERE name = '%s';\nINSERT INTO sqlite_sequence VALUES ('%[1]s', %d);\n", t.Name, last)
	}
	for _, name := range slices.Sorted(maps.Keys(t.indexes)) {
		x := t.indexes[name]
		b = fmt.Appendf(b, "CREATE %s %s ON %s (%s);\n", x.kind(), sqlNames(t.Name+"."+name), f.table, sqlNames(x.Columns...))
	}
	return f.write(b)
}

func (f *sqlFile) finish() error {
	var rest []byte
	if f.postgres != nil {
		rest = f.postgres.later
		for _, t := range f.tables {
			rest = f.appendPostgresRules(rest, t)
		}
	}
	_ = f.write(append(rest, "COMMIT;\n"...)) // Flush repeats its error
	return f.out.Flush()
}

func (x index) kind() string {
	if x.Unique {
		return "UNIQUE INDEX"
	}
	return "INDEX"
}
