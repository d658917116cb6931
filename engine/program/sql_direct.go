package program

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/record"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// A direct transaction has only simple writes by key, which the log evaluates like steps. So it needs no
// snapshot, and never conflicts. Its source is directPrefix and its statements. Its params are their constants.
const directPrefix = sqlPrefix + "direct "

// These limits are part of the meaning of the log. A transaction also has at most MaxParams constants.
const (
	MaxDirectStatements = 64
	MaxDirectTerms      = 256 // of one statement
)

// Direct is a statement of a direct transaction. It has constants for the key unless it inserts. Then come
// those of Where, and those of Set for each row.
type Direct struct {
	Table uint32
	Kind  WriteKind
	Rows  int // 1 unless it inserts
	Where []Comparison
	Set   []ColumnValue

	Columns   []ResultColumn
	Returning []Operand // parallel to Columns
}

// Operand is the number of a column, or one of the constants below.
type Operand int64

// The operands that are no columns.
const (
	NextConstant Operand = 0
	RowRevision  Operand = -1
)

// Sum has terms of one type. Only ints and decimals can have several.
type Sum []Term

// Term is a part of a Sum.
type Term struct {
	Operand
	Subtracts bool

	place int // in the row, or among the params
}

// Comparison is a condition on the old row. The first term of Left is a column.
type Comparison struct {
	Left, Right Sum // Right is empty in a test for null
	Accepts     Order
}

// Order is a set of the ways in which two values can compare.
type Order byte

// The members of an Order. Null and NotNull are about one value.
const (
	Less Order = 1 << iota
	Equal
	Greater
	Null
	NotNull
)

// ColumnValue gives a column its value.
type ColumnValue struct {
	Column Operand
	Value  Sum

	place int // of the column
}

// OperandOf returns the operand for a position in a table's rows.
func OperandOf(t *schema.Table, column int) Operand {
	if column == t.RevisionIndex() {
		return RowRevision
	}
	return Operand(t.Columns[column].ID)
}

func (s *Sum) fields(c *record.Codec) {
	record.List(c, (*[]Term)(s), func(t *Term, c *record.Codec) {
		record.Numbers(c, &t.Operand)
		record.Flags(c, &t.Subtracts)
	})
}

func (d *Direct) fields(c *record.Codec) {
	record.Numbers(c, &d.Table)
	record.Numbers(c, &d.Kind)
	record.Numbers(c, &d.Rows)
	record.List(c, &d.Where, func(w *Comparison, c *record.Codec) {
		w.Left.fields(c)
		w.Right.fields(c)
		record.Numbers(c, &w.Accepts)
	})
	record.List(c, &d.Set, func(s *ColumnValue, c *record.Codec) {
		record.Numbers(c, &s.Column)
		s.Value.fields(c)
	})
	record.List(c, &d.Columns, func(r *ResultColumn, c *record.Codec) { record.Texts(c, &r.Name, &r.Type) })
	record.List(c, &d.Returning, func(o *Operand, c *record.Codec) { record.Numbers(c, o) })
}

// Encode returns the statement for AppendDirect.
func (d *Direct) Encode() []byte {
	c := record.Codec{Form: record.Signed}
	d.fields(&c)
	return c.Buf
}

// AppendDirect adds a statement to a source, which is empty at first. expect is as in Statement.
func AppendDirect(source, encoded []byte, expect int64) []byte {
	if len(source) == 0 {
		source = append(source, directPrefix...)
	}
	return append(binary.AppendVarint(source, expect), encoded...)
}

// IsDirect reports whether Typed.Source stands for a direct transaction. IsSQL is true for it too.
func IsDirect(source []byte) bool { return bytes.HasPrefix(source, []byte(directPrefix)) }

// IsDirect reports whether the program is a direct transaction. Such a program runs with SQLRun.RunDirect.
func (p *Program) IsDirect() bool { return p.direct != nil }

// directStatement is a Direct under a schema. It is immutable.
type directStatement struct {
	Direct
	expect  int64
	table   *SQLTable
	key     int // the position of its first param
	columns value.Value
	places  []int // of Returning
}

// directCompiler resolves the operands of a source, and declares a param for each constant.
type directCompiler struct {
	params []Param
	table  *schema.Table
	terms  int  // of the present statement
	wrong  bool // no node writes such a source, but a rehearsal may have another schema
}

func (c *Compiled) compileDirect(source []byte) *Program {
	var list []*directStatement
	decoded := record.Decode(source[len(directPrefix):], record.Signed, func(codec *record.Codec) {
		for codec.More() && len(list) < MaxDirectStatements {
			s := new(directStatement)
			record.Numbers(codec, &s.expect)
			s.fields(codec)
			list = append(list, s)
		}
	})
	if !decoded || len(list) == 0 {
		return nil
	}
	var d directCompiler
	for _, s := range list {
		if d.table = c.TableByID(s.Table); d.table == nil || !d.statement(s) {
			return nil
		}
	}
	p := c.builtIn("sql", d.params)
	p.direct, p.namesRows = list, true
	for _, s := range list {
		p.addSQLTable(s.table)
		if s.Kind != Insert && len(p.KnownReads) < maxKnownReads {
			read := KnownRead{Table: s.table.Table}
			for i := range s.table.Key {
				read.Params = append(read.Params, s.key+i)
			}
			p.KnownReads = append(p.KnownReads, read)
		}
	}
	return p
}

// statement reports whether s fits the schema.
func (d *directCompiler) statement(s *directStatement) bool {
	t, inserts := d.table, s.Kind == Insert
	d.terms = 0
	d.require(s.Kind <= Delete && len(s.Columns) == len(s.Returning) && len(s.Columns) <= MaxDirectTerms)
	d.require(s.Rows == 1 || inserts && 1 < s.Rows && s.Rows <= MaxParams && len(s.Set) > 0)
	d.require(!inserts || len(s.Where) == 0)
	s.table, s.key = &SQLTable{Table: t, Writes: true, Deletes: s.Kind == Delete}, len(d.params)
	for i := 0; i < len(t.Key) && !inserts; i++ {
		d.declare(t.Columns[t.Key[i]].Type)
	}
	for _, w := range s.Where {
		if d.require(len(w.Left) > 0) {
			_, typ := d.column(w.Left[0].Operand)
			d.sum(w.Left, typ)
			d.sum(w.Right, typ)
		}
	}
	for i := range s.Set {
		set := &s.Set[i]
		var typ lang.Type
		set.place, typ = d.column(set.Column)
		d.require(set.Column != RowRevision && len(set.Value) > 0 && (inserts || !t.IsKey(set.place)))
		d.require(!inserts || len(set.Value) == 1 && set.Value[0].Operand == NextConstant)
		d.sum(set.Value, typ)
	}
	for i := 0; i < (s.Rows-1)*len(s.Set) && !d.wrong; i++ {
		d.declare(d.params[s.key+i].Type)
	}
	for _, o := range s.Returning {
		place, _ := d.column(o)
		s.places = append(s.places, place)
	}
	s.columns = columnsValue(s.Columns)
	return !d.wrong
}

func (d *directCompiler) require(holds bool) bool {
	d.wrong = d.wrong || !holds
	return !d.wrong
}

func (d *directCompiler) declare(typ lang.Type) (place int) {
	if d.require(len(d.params) < MaxParams && typ.Kind <= lang.KJSON) {
		d.params = append(d.params, Param{fmt.Sprintf("constant%03d", len(d.params)), typ})
	}
	return len(d.params) - 1
}

func (d *directCompiler) column(o Operand) (place int, typ lang.Type) {
	if o == RowRevision {
		return d.table.RevisionIndex(), lang.Type{Kind: lang.KInt}
	}
	place = slices.IndexFunc(d.table.Columns, func(c schema.Column) bool { return Operand(c.ID) == o })
	if !d.require(place >= 0) {
		return 0, typ
	}
	return place, d.table.Columns[place].Type
}

func (d *directCompiler) sum(terms Sum, typ lang.Type) {
	d.terms += len(terms)
	d.require(d.terms <= MaxDirectTerms && (len(terms) <= 1 || typ.Kind == lang.KInt || typ.Kind == lang.KDecimal))
	typ.Nullable = true
	for i := 0; i < len(terms) && !d.wrong; i++ {
		term := &terms[i]
		if term.Operand == NextConstant {
			term.place = d.declare(typ)
			continue
		}
		var own lang.Type
		term.place, own = d.column(term.Operand)
		d.require(own.Kind == typ.Kind)
	}
}
