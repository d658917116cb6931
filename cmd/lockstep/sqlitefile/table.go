package sqlitefile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine/lang"
)

// Table is a table of the database. Inspect sets the fields after Language.
type Table struct {
	Source string // its name in SQLite
	Name   string // the proposed name
	// Language is the group's version of the language. The proposal uses nothing newer.
	Language uint32

	Columns []*Column
	Count   int64    // of rows
	Omitted []string // the rules that the proposal can't express
	Remarks []string // what else it lacks, which changes no result

	db           *Database
	sql          string
	withoutRowid bool
	keyIsRowid   bool
	key          []*Column
	indexes      []*index
	checks       []string // each with its parentheses
	keptChecks   []keptCheck
	references   []*reference
}

// Column is a column of a table.
type Column struct {
	// Counter is that of AUTOINCREMENT if it is above the highest row, and otherwise 0.
	Counter int64

	Source string // its name in SQLite
	Name   string // the proposed name
	Type   string // the proposed type
	Added  bool   // it replaces a missing or unusable primary key

	expression string // that selects it; empty for the row's number
	declared   string // type, in upper case
	notNull    bool
	keyOrder   int    // from 1; 0 outside the primary key
	unique     bool   // it is part of the primary key or of a unique index
	sqlDefault string // as declared
	celDefault string
	remark     string // explains the proposal
	seen       survey
	scale      int      // of a decimal
	oneOf      []string // as YAML
	sequence   bool
	comparedTo []string // the constants of its conditions, in CEL
	collated   bool     // its text isn't compared byte by byte
}

type index struct {
	source, name string
	columns      []*Column // nil stands for an expression
	unique       bool
	sql          string // that creates it, if it is partial
	where        string // its condition in CEL
}

// Inspect reads the table's definition and all rows, and makes the proposal. Call it once.
func (t *Table) Inspect() (err error) {
	defer catch(&err)
	for _, step := range []func() error{t.readColumns, t.readIndexes, t.readRules, t.survey, t.propose, t.chooseSequence, t.chooseChecks} {
		if err := step(); err != nil {
			return fmt.Errorf("table %q: %w", t.Source, explain(err))
		}
	}
	return nil
}

func (t *Table) omit(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(t.Omitted, text) {
		t.Omitted = append(t.Omitted, text)
	}
}

func (t *Table) remark(format string, args ...any) {
	t.Remarks = append(t.Remarks, fmt.Sprintf(format, args...))
}

// hasApplications reports whether the language has decimals, dates, references, one_of and sequences.
func (t *Table) hasApplications() bool { return t.Language >= lang.ApplicationsVersion }

func (t *Table) column(source string) *Column {
	for _, c := range t.Columns {
		if strings.EqualFold(c.Source, source) {
			return c
		}
	}
	return nil
}

func (t *Table) readColumns() error {
	err := t.db.each(`SELECT name, type, "notnull", dflt_value, pk, hidden FROM pragma_table_xinfo(`+sqlite3.Quote(t.Source)+")", func(s *sqlite3.Stmt) {
		c := &Column{
			Source: s.ColumnText(0), declared: strings.ToUpper(s.ColumnText(1)), notNull: s.ColumnBool(2),
			sqlDefault: s.ColumnText(3), keyOrder: s.ColumnInt(4), expression: sqlite3.QuoteIdentifier(s.ColumnText(0)),
		}
		t.Columns = append(t.Columns, c)
		if c.keyOrder > 0 {
			t.key, c.unique = append(t.key, c), true
		}
		if s.ColumnBool(5) {
			t.omit("the formula of the generated column %q; its values are copied", c.Source)
		}
	})
	slices.SortFunc(t.key, func(a, b *Column) int { return cmp.Compare(a.keyOrder, b.keyOrder) })
	assignNames(t.Columns, "column", func(c *Column) (string, *string) { return c.Source, &c.Name })
	// Only a table without rowid can be described as an index.
	return errors.Join(err, t.db.each("PRAGMA index_info("+sqlite3.Quote(t.Source)+")", func(*sqlite3.Stmt) { t.withoutRowid = true }))
}

func (t *Table) readIndexes() error {
	t.keyIsRowid = len(t.key) == 1 // unless it has an index
	return t.db.each(`SELECT l.name, l."unique", l.partial, l.origin, x.seqno, x.cid, x.coll, x."desc",
		(SELECT sql FROM sqlite_schema WHERE type = 'index' AND name = l.name AND l.partial)
		FROM pragma_index_list(`+sqlite3.Quote(t.Source)+`) l, pragma_index_xinfo(l.name) x
		WHERE x.key ORDER BY l.name, x.seqno`, func(s *sqlite3.Stmt) {
		var c *Column
		if i := s.ColumnInt(5); i >= 0 {
			c = t.Columns[i]
			c.unique = c.unique || s.ColumnBool(1)
			if s.ColumnBool(1) { // otherwise only the speed depends on it
				t.omitCollation(c, s.ColumnText(6))
			}
			if s.ColumnBool(7) {
				t.remark("the descending order of %s in index %q", c.Name, s.ColumnText(0))
			}
		}
		if s.ColumnText(3) == "pk" {
			t.keyIsRowid = false
			return
		}
		if s.ColumnInt(4) == 0 {
			t.indexes = append(t.indexes, &index{source: s.ColumnText(0), unique: s.ColumnBool(1), sql: s.ColumnText(8)})
		}
		if x := t.indexes[len(t.indexes)-1]; !slices.Contains(x.columns, c) {
			x.columns = append(x.columns, c)
		}
	})
}

func (t *Table) omitCollation(c *Column, collation string) {
	if collation = strings.ToUpper(collation); collation != "BINARY" {
		t.omit("collation %s of %s; text is compared byte by byte", collation, c.Name)
	}
}

// readRules lists the behaviour that a schema doesn't take over.
func (t *Table) readRules() error {
	for _, c := range t.Columns {
		if c.Source == "" {
			continue // the library would describe the table instead
		}
		_, collation, _, _, _, err := t.db.conn.TableColumnMetadata("main", t.Source, c.Source)
		if err != nil {
			return err
		}
		t.omitCollation(c, collation)
		c.collated = !strings.EqualFold(collation, "BINARY")
	}
	t.readClauses()
	return t.db.each("SELECT name FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = "+sqlite3.Quote(t.Source)+" COLLATE NOCASE ORDER BY name",
		func(s *sqlite3.Stmt) { t.omit("trigger %q", s.ColumnText(0)) })
}

func (t *Table) isOptional(c *Column) bool {
	return c.seen.null || !c.notNull && !slices.Contains(t.key, c)
}

// rowid returns the expression that selects the rowid, or "" if there is none.
func (t *Table) rowid() string {
	for _, name := range []string{"rowid", "_rowid_", "oid"} {
		if !t.withoutRowid && t.column(name) == nil {
			return name
		}
	}
	return ""
}
