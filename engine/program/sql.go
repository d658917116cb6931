package program

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/record"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// A SQL transaction is logged like an inline one, but without its SQL. Its source is sqlPrefix and a
// word for each table: its number, what is done to it, and the numbers of its columns, as in 3:w:1,2.
// Its only param is an Evaluation. No document has such a source, so only a node can submit one.
const sqlPrefix = "sql "

// sqlParams is read-only.
var sqlParams = [...]Param{{"evaluation", lang.Type{Kind: lang.KBytes}}}

// IsSQL reports whether Typed.Source stands for a SQL transaction.
func IsSQL(source []byte) bool { return bytes.HasPrefix(source, []byte(sqlPrefix)) }

// IsSQL reports whether the program is a SQL transaction. Such a program runs with SQLRun.
func (p *Program) IsSQL() bool { return p.sqlTables != nil }

// Evaluation is what one node has found when it ran the statements of a transaction on a snapshot.
// Every replica checks that the reads would still give the same rows, and then makes the writes.
type Evaluation struct {
	Tables     []*SQLTable // the other fields name them by their positions
	Reads      []Read
	Statements []Statement

	// Access is the print of the access table by which rows were hidden, if Filtered is set.
	Access   uint64
	Filtered bool
	// Open means that the node couldn't go on. Unless a statement aborts, it must evaluate again.
	Open bool
	// End is the abort after the last statement, if it has a code.
	End   Abort
	Batch *Batch // nil unless the only statement is a batch of a run

	Attempt *Attempt // nil unless a transaction function has sent the statements
}

// SQLTable is a table that a SQL transaction uses.
type SQLTable struct {
	*schema.Table
	Writes, Deletes bool
	LookedUp        bool  // only the caller's conditions read it, which needs no right
	columns         []int // positions in Table.Columns; the log names them by their positions here
}

// Read is one key, one range of keys or all of a table, with what the node saw there.
type Read struct {
	Table     int
	Low, High []byte // in the store; without High, Low is the only key
	Whole     bool   // Seen is the revision of the table's last change, and no digest
	Seen      []byte
	// UntilMillis is when the next row of a whole table expires, or 0.
	UntilMillis int64
}

// Statement has the writes and the result of one statement.
type Statement struct {
	Table   int // that it writes, or -1
	Writes  []Write
	Expect  int64 // the number of changes, or -1
	Partial bool  // it lacks its last writes, because one aborted on the node

	Columns   []ResultColumn
	Returning []int  // the columns that the engine returns, from SQLTable.Place; empty if Rows has the result
	Rows      []byte // each is a list in binary form
	Warnings  []string

	// Effects are its changes of the tables that the node has read afterwards.
	Effects []Effect

	// These are only in an Attempt.
	Failure Abort  // that the node has found, if it has a code
	Caught  bool   // the function has seen it fail, so the later statements were evaluated without it
	Undoes  int    // so many statements before it
	Seen    []byte // see Ending.Digest
}

// ResultColumn describes a column of a result.
type ResultColumn struct{ Name, Type string }

// Effect is a digest of what a statement has changed in one table.
type Effect struct {
	Table  int
	Digest []byte
}

// WriteKind says what a Write does.
type WriteKind byte

// The kinds of writes.
const (
	Insert WriteKind = iota
	Update
	Delete
)

// Write is the change of one row.
type Write struct {
	Kind  WriteKind
	Cells []byte // from SQLTable.Cells; they include the key, unless an insert leaves it to the engine

	// These are only in a batch, which certifies each row by itself.
	Revision int64
	Misfit   string // why the row can't be written
}

// Place returns the number by which the log names a column, or -1 for the revision.
func (t *SQLTable) Place(column int) int {
	if column == t.RevisionIndex() {
		return -1
	}
	if !slices.Contains(t.columns, column) {
		t.columns = append(t.columns, column)
	}
	return slices.Index(t.columns, column)
}

// Cells encodes the given fields of a row.
func (t *SQLTable) Cells(fields []value.Value, given []bool) (cells []byte) {
	cells = make([]byte, 0, 32)
	for column, is := range given {
		if is {
			cells = value.AppendBinary(binary.AppendUvarint(cells, uint64(t.Place(column))), fields[column])
		}
	}
	return cells
}

// readCells is the reverse of Cells. It reports whether the cells fit the table.
func (t *SQLTable) readCells(cells []byte, fields []value.Value, given []bool) bool {
	for len(cells) > 0 {
		place, n := binary.Uvarint(cells)
		if n <= 0 || place >= uint64(len(t.columns)) {
			return false
		}
		column := t.columns[place]
		v, rest, err := value.DecodeBinary(cells[n:])
		if err != nil || !fits(v, t.Columns[column].Type) {
			return false
		}
		fields[column], given[column], cells = v, true, rest
	}
	return true
}

func (ev *Evaluation) fields(c *record.Codec) {
	record.List(c, &ev.Reads, func(r *Read, c *record.Codec) {
		record.Numbers(c, &r.Table)
		record.Texts(c, &r.Low, &r.High, &r.Seen)
		if record.Flags(c, &r.Whole); r.Whole {
			record.Numbers(c, &r.UntilMillis)
		}
	})
	record.Optional(c, &ev.Batch, (*Batch).fields)
	record.List(c, &ev.Statements, func(s *Statement, c *record.Codec) { s.fields(c, ev.Batch != nil) })
	record.Numbers(c, &ev.Access)
	record.Flags(c, &ev.Filtered, &ev.Open)
	record.Texts(c, &ev.End.Code, &ev.End.Step, &ev.End.Message)
	if b := ev.Batch; b != nil && (b.About != nil || b.Abandons || c.More()) {
		record.Optional(c, &b.About, (*RunStatement).Fields)
		record.Texts(c, &b.FirstCode)
		record.Flags(c, &b.Abandons)
	}
	if ev.Batch == nil && (ev.Attempt != nil || c.More()) {
		ev.fieldsOfAttempt(c)
	}
}

func (s *Statement) fields(c *record.Codec, ofBatch bool) {
	record.Numbers(c, &s.Table)
	record.Numbers(c, &s.Expect)
	record.Flags(c, &s.Partial)
	record.List(c, &s.Writes, func(w *Write, c *record.Codec) {
		record.Numbers(c, &w.Kind)
		if record.Texts(c, &w.Cells); ofBatch {
			record.Numbers(c, &w.Revision)
			record.Texts(c, &w.Misfit)
		}
	})
	record.List(c, &s.Columns, func(r *ResultColumn, c *record.Codec) { record.Texts(c, &r.Name, &r.Type) })
	record.List(c, &s.Returning, func(place *int, c *record.Codec) { record.Numbers(c, place) })
	record.Texts(c, &s.Rows)
	record.List(c, &s.Warnings, func(text *string, c *record.Codec) { record.Texts(c, text) })
	record.List(c, &s.Effects, func(e *Effect, c *record.Codec) {
		record.Numbers(c, &e.Table)
		record.Texts(c, &e.Digest)
	})
}

// Typed returns the transaction in the form for the log.
func (ev *Evaluation) Typed() Typed {
	source := []byte(sqlPrefix)
	for _, t := range ev.Tables {
		use := ":r:"
		if t.Deletes {
			use = ":d:"
		} else if t.Writes {
			use = ":w:"
		} else if t.LookedUp {
			use = ":l:"
		}
		source = append(strconv.AppendUint(source, uint64(t.ID), 10), use...)
		for _, column := range t.columns {
			source = append(strconv.AppendUint(source, uint64(t.Columns[column].ID), 10), ',')
		}
		source = append(bytes.TrimSuffix(source, []byte(",")), ' ')
	}
	ev.End.Message = clip(ev.End.Message)
	c := record.Codec{Form: record.Signed}
	ev.fields(&c)
	return Typed{Proc: -1, Source: source, Params: value.AppendBinary(nil, value.OfBytes(string(c.Buf)))}
}

// Evaluation decodes the params of a SQL transaction. It returns nil if they don't fit the program.
func (p *Program) Evaluation(params value.Value) *Evaluation {
	if p.IsDirect() {
		return nil
	}
	ev := &Evaluation{Tables: p.sqlTables}
	known := func(table int) bool { return 0 <= table && table < len(ev.Tables) }
	wrong := func(s Statement) bool {
		if s.Table == -1 {
			return len(s.Writes)+len(s.Returning)+len(s.Effects) > 0 || ev.Batch != nil
		}
		return !known(s.Table) || slices.ContainsFunc(s.Effects, func(e Effect) bool { return !known(e.Table) }) ||
			slices.ContainsFunc(s.Returning, func(place int) bool { return place < -1 || place >= len(ev.Tables[s.Table].columns) })
	}
	if !record.Decode([]byte(params.Field(0).Str()), record.Signed, ev.fields) || ev.Batch != nil && len(ev.Statements) != 1 ||
		slices.ContainsFunc(ev.Statements, wrong) || slices.ContainsFunc(ev.Reads, func(r Read) bool { return !known(r.Table) }) {
		return nil
	}
	if ev.undoesTooMuch() {
		return nil
	}
	return ev
}

func (c *Compiled) compileSQL(source []byte) (*Program, *Refusal) {
	if p := c.inline.get(lang.TxFull, source); p != nil {
		return p, nil
	}
	compile := c.compileEvaluated
	if IsDirect(source) {
		compile = c.compileDirect
	}
	p := compile(source)
	if p == nil { // only a rehearsal has another schema
		return nil, refusal(CodeInvalid, "", "a table or a column of the SQL transaction is dropped or converted")
	}
	c.inline.put(lang.TxFull, source, p)
	return p, nil
}

func (c *Compiled) compileEvaluated(source []byte) *Program {
	p := c.builtIn("sql", sqlParams[:])
	p.sqlTables, p.Scans, p.namesRows = []*SQLTable{}, true, true
	for word := range strings.FieldsSeq(string(source[len(sqlPrefix):])) {
		t := c.sqlTable(word)
		if t == nil {
			return nil
		}
		p.addSQLTable(t)
	}
	return p
}

func (p *Program) addSQLTable(t *SQLTable) {
	use := Use{Step: "statements", Table: t.Name, Writes: t.Writes}
	if t.Deletes {
		use.Deletes = t.Table
	}
	p.sqlTables = append(p.sqlTables, t)
	if !t.LookedUp {
		p.uses = append(p.uses, use)
	}
}

func (c *Compiled) sqlTable(word string) *SQLTable {
	number := func(text string) uint32 {
		n, _ := strconv.ParseUint(text, 10, 32) // no table or column has 0
		return uint32(n)
	}
	parts := strings.Split(word, ":")
	if len(parts) != 3 {
		return nil
	}
	t := &SQLTable{Table: c.TableByID(number(parts[0])), Writes: parts[1] != "r" && parts[1] != "l", Deletes: parts[1] == "d", LookedUp: parts[1] == "l"}
	if t.Table == nil {
		return nil
	}
	for id := range strings.FieldsFuncSeq(parts[2], func(r rune) bool { return r == ',' }) {
		column, ok := t.ColumnByID(number(id))
		if !ok {
			return nil
		}
		t.columns = append(t.columns, column)
	}
	return t
}
