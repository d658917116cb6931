package schema

import (
	"regexp"
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/value"
)

// Schema is a compiled schema. It is immutable except for Version, and safe for
// concurrent use.
type Schema struct {
	Version  uint64    // the revision that activated it; set by the machine
	Language uint32    // the language version for which it was compiled
	Env      *lang.Env // that version, with the time zones and functions of the schema
	Doc      *Document
	Layout   Layout
	Tables   []*Table // in byte order of their names
	Topics   []*Topic // likewise

	byName    map[string]*Table
	byID      map[uint32]*Table
	topicByID map[uint32]*Topic
}

// Table returns the table with a name or old name, or nil.
func (s *Schema) Table(name string) *Table { return s.byName[name] }

// TableByID returns the table with a number, or nil.
func (s *Schema) TableByID(id uint32) *Table { return s.byID[id] }

// Table is a compiled table.
type Table struct {
	Name    string
	ID      uint32
	Columns []Column // in byte order of their names; the fields of a row, before _revision
	Key     []int    // positions in Columns, in the order of the key
	Indexes []*Index // in byte order of their names
	Checks  []*Check // in the order of the document
	RowType *lang.ObjectType
	Expiry  *Index // the one of Indexes that orders the rows by their expiry; nil: they never expire
	Revised uint64 // no row shows an older _revision: see Schema.Revise

	RenamedFrom string // the old name, which also works; may be empty

	References []*ForeignKey // in byte order of their names
	Referrers  []*ForeignKey // the references to this table, by their tables and names
	Fitted     []int         // positions of the columns whose values must pass Column.Fit
	Sequences  []int         // positions of the columns with a sequence
	Computed   []int         // positions of the computed columns
	Partial    bool          // an index has a Where

	// Rows are stored with their columns in the order of their numbers.
	StoredIDs []uint32      // numbers of all columns, ascending
	Stored    []int         // positions in Columns, parallel to StoredIDs
	Fills     []value.Value // values of the columns in rows that are older, parallel to StoredIDs

	// Ints are the positions of the int columns, if the language version guarantees
	// types. Earlier versions stored some of their values with the mark of ints in json
	// values.
	Ints []int

	isKey    []bool // by position in Columns
	language uint32 // of the schema; messages depend on it
}

// Language returns the version of the language for which the table was compiled.
func (t *Table) Language() uint32 { return t.language }

// RevisionIndex returns the position of _revision in a row.
func (t *Table) RevisionIndex() int { return len(t.Columns) }

// IsKey reports whether a column is part of the key.
func (t *Table) IsKey(column int) bool { return t.isKey[column] }

// Column returns the position of the column with a name or old name.
func (t *Table) Column(name string) (int, bool) {
	i, ok := t.RowType.Shape.Index(name)
	return i, ok && i < len(t.Columns)
}

// KeyKinds returns the types of the key's values.
func (t *Table) KeyKinds() []value.Kind { return t.kinds(t.Key) }

// KeyOf appends the key of a row to dst.
func (t *Table) KeyOf(dst []value.Value, row value.Value) []value.Value {
	for _, c := range t.Key {
		dst = append(dst, row.Field(c))
	}
	return dst
}

// Names returns the names of columns.
func (t *Table) Names(columns []int) []string {
	names := make([]string, len(columns))
	for i, c := range columns {
		names[i] = t.Columns[c].Name
	}
	return names
}

var rowField = regexp.MustCompile(`\brow\.(\w+)`)

// namedIn returns the columns that an expression names as row.column, for messages.
func (t *Table) namedIn(x *lang.Expr) (columns []int) {
	for _, match := range rowField.FindAllStringSubmatch(x.Source(), -1) {
		if c, ok := t.Column(match[1]); ok && !slices.Contains(columns, c) {
			columns = append(columns, c)
		}
	}
	return columns
}

func (t *Table) kinds(columns []int) []value.Kind {
	kinds := make([]value.Kind, len(columns))
	for i, c := range columns {
		kinds[i], _ = keyKind(t.Columns[c].Type.Kind)
	}
	return kinds
}

// Index returns the index with a name or old name, or nil.
func (t *Table) Index(name string) *Index {
	for _, x := range t.Indexes {
		if x.Name == name || name != "" && x.RenamedFrom == name {
			return x
		}
	}
	return nil
}

// Column is a compiled column.
type Column struct {
	Name     string
	ID       uint32
	Type     lang.Type   // nullable if the column is optional
	Optional bool        // null is allowed
	Default  *lang.Expr  // can only use tx; nil if there is none
	Random   bool        // each row gets its own value of the default: see EvalDefault
	Fill     value.Value // value in rows that are older than the column

	RenamedFrom string // the old name, which also works; may be empty

	OneOf    []value.Value // the allowed values, in the order of the document; nil: all
	Scale    int           // of a decimal: its digits after the point
	Sequence bool          // a new row that omits the column gets the next number
	Computed *Formula      // nil: writers give its values

	InSQL

	sorted      []value.Value // OneOf, ascending
	defaultText string        // canonical text of the default, to detect changes
	from        source
}

// MustBeGiven reports whether an insert must set the column.
func (c *Column) MustBeGiven() bool {
	return !c.Optional && c.Default == nil && !c.Sequence && c.Computed == nil
}

// Index is a compiled index.
type Index struct {
	Name    string
	ID      uint32 // never reused in the schema's history, unique across tables
	Columns []int  // positions in Table.Columns
	Unique  bool
	Where   *Formula     // nil: it has all rows; see Has
	Simple  []Comparison // the same condition, if it has that form

	RenamedFrom string // the old name, which also works; may be empty
}

// Kinds returns the types of the index's columns.
func (x *Index) Kinds(t *Table) []value.Kind { return t.kinds(x.Columns) }

// Check is a compiled check.
type Check struct {
	Expr    *lang.Expr // can only use row, at RowSlot; comparisons with null are unknown
	Code    string
	Message *lang.Expr // may be nil
	Columns []int      // positions of the columns that the text of Expr names

	text string // canonical text of the whole check, to detect new ones
}

// Passes evaluates the check on a row. f needs at least RowSlot+1 slots. If the check
// meets a null, the row passes, as in SQL. Other faults are returned. The row stays in
// its slot for Message.
func (c *Check) Passes(f *lang.Frame, row value.Value) (bool, *lang.Fault) {
	f.Slots[RowSlot] = row
	ok, fault := c.Expr.Eval(f)
	switch {
	case fault == nil:
		return ok.Kind() != value.Bool || ok.Bool(), nil // null means unknown
	case fault.FromNull():
		return true, nil
	}
	return false, fault
}

// keyKind returns the type of values for a type that keys and indexes may have.
func keyKind(kind lang.Kind) (value.Kind, bool) {
	switch kind {
	case lang.KBool:
		return value.Bool, true
	case lang.KInt:
		return value.Int, true
	case lang.KUint:
		return value.Uint, true
	case lang.KString:
		return value.String, true
	case lang.KBytes:
		return value.Bytes, true
	case lang.KTimestamp:
		return value.Timestamp, true
	case lang.KDecimal:
		return value.Decimal, true
	case lang.KDate:
		return value.Date, true
	}
	return value.Null, false
}
