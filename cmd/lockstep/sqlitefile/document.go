package sqlitefile

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"lockstep/cmd/lockstep/importer"
	"lockstep/engine/lang"
	"lockstep/engine/schema"
)

// Schema returns the proposal for inspected tables as YAML. Comments explain names and types.
func Schema(tables []*Table) []byte {
	b := bytes.NewBufferString("tables:\n")
	for _, t := range tables {
		fmt.Fprintf(b, "  %s:%s\n    key: [%s]\n    columns:\n", t.Name, importer.Comment(t.Source, t.Name, ""), strings.Join(namesOf(t.key), ", "))
		for _, c := range t.Columns {
			fmt.Fprintf(b, "      %s: {type: %s", c.Name, c.Type)
			if c.Type == "decimal" {
				fmt.Fprintf(b, ", scale: %d", c.scale)
			}
			if t.isOptional(c) {
				b.WriteString(", optional: true")
			}
			if c.celDefault != "" {
				b.WriteString(", default: " + quoteYAML(c.celDefault))
			}
			t.writeRules(b, c)
			t.writeLook(b, c)
			fmt.Fprintf(b, "}%s\n", importer.Comment(c.Source, c.Name, c.remark))
		}
		heading := "    references:\n"
		for _, r := range t.references {
			if r.name != r.columns[0].Name {
				fmt.Fprintf(b, "%s      %s: {columns: [%s], table: %s}\n", heading, r.name, strings.Join(namesOf(r.columns), ", "), r.destination())
				heading = ""
			}
		}
		if len(t.indexes) > 0 {
			b.WriteString("    indexes:\n")
		}
		for _, x := range t.indexes {
			fmt.Fprintf(b, "      %s: {columns: [%s]", x.name, strings.Join(namesOf(x.columns), ", "))
			if x.unique {
				b.WriteString(", unique: true")
			}
			if x.where != "" {
				b.WriteString(", where: " + quoteYAML(x.where))
			}
			b.WriteString("}\n")
		}
		if len(t.keptChecks) > 0 {
			b.WriteString("    checks:\n")
		}
		for i, check := range t.keptChecks {
			message := strconv.Quote(fmt.Sprintf("CHECK %.200s", check.sql))
			fmt.Fprintf(b, "      - {expr: %s, code: check_%d, message: %s}\n", quoteYAML(check.cel), i+1, quoteYAML(message))
		}
	}
	return b.Bytes()
}

func (t *Table) writeRules(b *bytes.Buffer, c *Column) {
	if c.sequence {
		b.WriteString(", sequence: true")
	}
	if c.oneOf != nil {
		fmt.Fprintf(b, ", one_of: [%s]", strings.Join(c.oneOf, ", "))
	}
	for _, r := range t.references {
		if r.name == c.Name {
			b.WriteString(", references: " + r.destination())
		}
	}
}

// writeLook makes SQL's results look as they do in SQLite: with the declared names, and without an added key.
func (t *Table) writeLook(b *bytes.Buffer, c *Column) {
	switch {
	case t.Language < lang.SafetyVersion:
	case c.Added:
		b.WriteString(", sql_hidden: true")
	case c.Source != c.Name && c.Source != "" && len(c.Source) <= schema.MaxSQLNameBytes && utf8.ValidString(c.Source):
		b.WriteString(", sql_name: " + quoteYAML(c.Source))
	}
}

func (r *reference) destination() string {
	if r.onDelete == "" {
		return r.target.Name
	}
	return r.target.Name + ", on_delete: " + string(r.onDelete)
}

func quoteYAML(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return r == '\'' || !strconv.IsPrint(r) }) {
		return strconv.Quote(text)
	}
	return "'" + text + "'"
}
