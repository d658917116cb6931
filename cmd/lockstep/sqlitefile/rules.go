package sqlitefile

import (
	"regexp"
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"
	"github.com/sqlc-dev/meyer/parser"

	"lockstep/engine/schema"
)

// chooseSequence numbers the key that SQLite numbers, and one that the proposal has added.
func (t *Table) chooseSequence() error {
	c := t.key[0]
	if !t.keyIsRowid && !c.Added {
		return nil
	}
	if c.sequence = t.hasApplications(); c.sequence {
		c.celDefault = "" // SQLite ignores the default of such a key
	} else {
		t.omit("autoincrement of %s; inserts must set it", c.Name)
	}
	if c.Added || !slices.ContainsFunc(tokens(t.sql), func(k token) bool { return strings.EqualFold(k.text, "autoincrement") }) {
		return nil
	}
	return t.db.each("SELECT seq FROM sqlite_sequence WHERE name = "+sqlite3.Quote(t.Source)+
		" AND seq > (SELECT coalesce(max("+c.expression+"), 0) FROM "+sqlite3.QuoteIdentifier(t.Source)+")", func(s *sqlite3.Stmt) {
		c.Counter = s.ColumnInt64(0)
	})
}

const listedValue = `(?:'(?:[^']|'')*'|-?\d+(?:\.\d+)?)`

var inList = regexp.MustCompile(`(?i)^\(\s*(\w+\b|"[^"]+"|\x60[^\x60]+\x60|\[[^\]]+\])\s*in\s*\(\s*(` + listedValue + `(?:\s*,\s*` + listedValue + `)*)\s*\)\s*\)$`)

// keptCheck is a check that the proposal has.
type keptCheck struct{ sql, cel string }

// chooseChecks makes one_of of checks such as (status IN ('open', 'paid')), and translates the others.
func (t *Table) chooseChecks() (err error) {
	for _, check := range t.checks {
		t.translateCheck(check) // oneOf needs the constants of all conditions
	}
	for _, check := range t.checks {
		if m := inList.FindStringSubmatch(check); m != nil && t.hasApplications() {
			if c := t.column(strings.Trim(m[1], "\"`[]")); c != nil && c.oneOf == nil {
				if c.oneOf, err = t.oneOf(c, m[2]); err != nil {
					return err
				} else if c.oneOf != nil {
					continue
				}
			}
		}
		if err := t.keepCheck(check); err != nil {
			return err
		}
	}
	return nil
}

func (t *Table) translateCheck(sql string) string {
	e, err := parser.ParseExpr(sql)
	if err != nil {
		return ""
	}
	return t.translate(e, true)
}

// keepCheck translates a check if all rows pass it. SQLite can be told to ignore checks.
func (t *Table) keepCheck(sql string) error {
	check := keptCheck{sql: strings.Join(strings.Fields(sql), " ")}
	if len(t.keptChecks) < schema.MaxChecks {
		check.cel = t.translateCheck(sql)
	}
	if check.cel == "" {
		t.omit("check %s", check.sql)
		return nil
	}
	return t.db.each("SELECT count(*) FROM "+sqlite3.QuoteIdentifier(t.Source)+" NOT INDEXED WHERE NOT "+sql, func(s *sqlite3.Stmt) {
		if failing := s.ColumnInt64(0); failing > 0 {
			t.omit("check %s: it fails for %d of the rows", check.sql, failing)
		} else {
			t.keptChecks = append(t.keptChecks, check)
		}
	})
}

// oneOf returns nil unless the list has the default and all values. SQLite may have compared them
// without case, or not at all.
func (t *Table) oneOf(c *Column, list string) (values []string, err error) {
	if !slices.Contains([]string{"string", "int", "decimal", "date"}, c.Type) || c.sequence || c.Added || strings.Count(list, ",") >= schema.MaxOneOf {
		return nil, nil
	}
	var v cell
	listed := map[string]bool{}
	err = t.db.each("SELECT "+list, func(s *sqlite3.Stmt) {
		for i := range s.ColumnCount() {
			v.read(s, i)
			literal := c.literal(&v)
			if !listed[literal] && c.Type == "int" {
				values = append(values, literal)
			} else if !listed[literal] && c.Type == "string" {
				values = append(values, quoteYAML(string(v.text())))
			} else if !listed[literal] {
				values = append(values, strings.Trim(strings.TrimPrefix(literal, c.Type), "()"))
			}
			listed[literal] = true
		}
	})
	// A schema refuses a comparison with a value that one_of rules out.
	isComparedToOthers := slices.ContainsFunc(c.comparedTo, func(literal string) bool { return !listed[literal] })
	if err != nil || isComparedToOthers || listed[""] || c.celDefault != "" && !listed[c.celDefault] {
		return nil, err
	}
	err = t.db.each("SELECT "+c.expression+" FROM "+sqlite3.QuoteIdentifier(t.Source)+" NOT INDEXED", func(s *sqlite3.Stmt) {
		if v.read(s, 0); v.class != sqlite3.NULL && !listed[c.literal(&v)] {
			values = nil
		}
	})
	return values, err
}
