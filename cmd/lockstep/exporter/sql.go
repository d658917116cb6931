package exporter

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// insertBytes is the size after which the next INSERT statement starts.
const insertBytes = 32 << 10

// sqlTypes has the column types of both dialects. In SQLite, a numeric type would round a large uint,
// and the type JSON would convert numbers.
var sqlTypes = map[string]struct{ sqlite, postgres string }{
	"bool":      {"BOOLEAN", "BOOLEAN"},
	"int":       {"BIGINT", "BIGINT"},
	"uint":      {"", "NUMERIC(20)"},
	"double":    {"DOUBLE PRECISION", "DOUBLE PRECISION"},
	"string":    {"TEXT", "TEXT"},
	"bytes":     {"BLOB", "BYTEA"},
	"timestamp": {"TIMESTAMP", "TIMESTAMPTZ"},
	"duration":  {"TEXT", "INTERVAL"},
	"json":      {"TEXT", "JSON"},
}

type sqlFile struct {
	textFile
	postgres bool
	warn     func(string)
	warned   []bool // by column
	pending  int    // bytes of the open INSERT statement
}

// SQL writes one transaction that creates and fills tables in SQLite or PostgreSQL.
func SQL(w io.Writer, postgres bool, warn func(string)) Format {
	f := &sqlFile{textFile: newTextFile(w, "\nerror: the export is incomplete;\nROLLBACK;\n"), postgres: postgres, warn: warn}
	head := "-- For SQLite. For PostgreSQL, export with --dialect postgresql.\n"
	if postgres {
		head = "SET client_encoding = 'UTF8';\nSET standard_conforming_strings = on;\n"
	}
	_ = f.write([]byte(head + "BEGIN;\n")) // only buffered
	return f
}

// sqlNames quotes identifiers, which never contain quotes.
func sqlNames(names ...string) string { return `"` + strings.Join(names, `", "`) + `"` }

func (f *sqlFile) begin(t *Table) error {
	f.warned = make([]bool, len(t.columns))
	b := fmt.Appendf(f.line, "CREATE TABLE %s (\n", sqlNames(t.Name))
	for _, c := range t.columns {
		kind := sqlTypes[c.Type].sqlite
		if f.postgres {
			kind = sqlTypes[c.Type].postgres
		}
		if !c.Optional && c.Type != "json" { // null is a json value
			kind += " NOT NULL"
		}
		b = fmt.Appendf(b, "  %s %s,\n", sqlNames(c.Name), kind)
	}
	return f.write(fmt.Appendf(b, "  PRIMARY KEY (%s)\n);\n", sqlNames(t.key...)))
}

func (f *sqlFile) row(t *Table, cells []cell) (err error) {
	b := append(f.line, ",\n("...)
	if f.pending == 0 {
		b = fmt.Appendf(f.line, "INSERT INTO %s VALUES\n(", sqlNames(t.Name))
	}
	for i, c := range cells {
		kind := t.columns[i].Type
		if b, err = f.appendValue(comma(b, i), kind, c); err != nil {
			return fmt.Errorf("%s: %w", t.place(cells, i), err)
		}
		if f.postgres && !f.warned[i] && hasNanoseconds(kind, c.text) {
			f.warned[i] = true
			f.warn(fmt.Sprintf("table %s, %s: PostgreSQL will round %s, and others like it, to microseconds", t.Name, t.place(cells, i), c.text))
		}
	}
	b = append(b, ')')
	if f.pending += len(b); f.pending >= insertBytes {
		b, f.pending = append(b, ";\n"...), 0
	}
	return f.write(b)
}

func hasNanoseconds(kind string, text []byte) bool {
	if kind != "timestamp" && kind != "duration" {
		return false
	}
	_, fraction, _ := bytes.Cut(text, []byte("."))
	return len(bytes.TrimRight(fraction, "0Zs")) > 6
}

func (f *sqlFile) appendValue(b []byte, kind string, c cell) ([]byte, error) {
	switch {
	case c.isNull():
		return append(b, "NULL"...), nil
	case kind == "bool", kind == "int", kind == "double", kind == "uint" && fitsInt(c.text):
		return append(b, c.text...), nil
	case kind == "bytes":
		raw, err := base64.StdEncoding.AppendDecode(nil, c.text)
		if f.postgres {
			return fmt.Appendf(b, `'\x%x'`, raw), err
		}
		return fmt.Appendf(b, "X'%x'", raw), err
	case f.postgres && bytes.IndexByte(c.text, 0) >= 0:
		return b, errors.New("PostgreSQL can't store text with a NUL character: change the value, or choose another format")
	case !f.postgres && bytes.ContainsAny(c.text, "\x00\r"):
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
	for _, name := range slices.Sorted(maps.Keys(t.indexes)) {
		x, what := t.indexes[name], "INDEX"
		if x.Unique {
			what = "UNIQUE INDEX"
		}
		if !f.postgres { // PostgreSQL chooses a name that is short enough
			what += " " + sqlNames(t.Name+"."+name)
		}
		b = fmt.Appendf(b, "CREATE %s ON %s (%s);\n", what, sqlNames(t.Name), sqlNames(x.Columns...))
	}
	return f.write(b)
}

func (f *sqlFile) finish() error {
	_ = f.write([]byte("COMMIT;\n")) // Flush repeats its error
	return f.out.Flush()
}
