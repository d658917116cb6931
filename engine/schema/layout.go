package schema

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"lockstep/engine/value"
)

// Layout has the numbers of tables, columns and indexes. It is replicated state and is
// stored with the document. Numbers are assigned in the order of the log and never
// reused.
type Layout struct {
	Language  uint32 // language version of the schema
	NextTable uint32 // number of the next new table
	NextIndex uint32 // number of the next new index
	Tables    []TableLayout
	LastTopic uint32 // number of the newest topic; 0 if there never was one
	Topics    []TopicLayout
	Retired   []Retired // from format 7 on
}

// TopicLayout has the number of a topic.
type TopicLayout struct {
	Name string
	ID   uint32
}

// TableLayout has the numbers of a table and its parts, in byte order of their names.
type TableLayout struct {
	Name       string
	ID         uint32
	NextColumn uint32 // number of the next new column; columns are numbered from 1 in each table
	Columns    []ColumnLayout
	Indexes    []IndexLayout
	Revised    uint64 // no row shows an older _revision; 0 before format 7
}

// ColumnLayout has the number of a column.
type ColumnLayout struct {
	Name string
	ID   uint32
	Fill value.Value // value in rows that are older than the column; fixed when the column is added
}

// IndexLayout has the number of an index.
type IndexLayout struct {
	Name string
	ID   uint32
}

func (l *Layout) table(name string) *TableLayout {
	for i := range l.Tables {
		if l.Tables[i].Name == name {
			return &l.Tables[i]
		}
	}
	return nil
}

func (t *TableLayout) column(name string) *ColumnLayout {
	at := slices.IndexFunc(t.Columns, func(c ColumnLayout) bool { return c.Name == name })
	if at < 0 {
		return nil
	}
	return &t.Columns[at]
}

// layoutFormat is the first byte of an encoded layout.
const layoutFormat = 1

// errLayout reports that an encoded layout is invalid, because the store is damaged.
var errLayout = errors.New("schema: the stored layout is damaged")

// AppendBinary appends the layout's stored form:
//
//	format byte, language, next table, next index, tables
//	table:  name, id, next column, columns (name, id, fill), indexes (name, id)
//	only if there ever was a topic: last topic, topics (name, id)
//	only if there are any, after the topics: retired names (kind, table, name, now, revision, time),
//	and Revised of each table
//
// Numbers are unsigned varints. Lists and names are preceded by their length. Fills are
// in the binary form of package value.
func (l *Layout) AppendBinary(dst []byte) []byte {
	dst = append(dst, layoutFormat)
	dst = appendNumbers(dst, l.Language, l.NextTable, l.NextIndex, uint32(len(l.Tables)))
	for _, t := range l.Tables {
		dst = appendName(dst, t.Name)
		dst = appendNumbers(dst, t.ID, t.NextColumn, uint32(len(t.Columns)))
		for _, c := range t.Columns {
			dst = appendNumbers(appendName(dst, c.Name), c.ID)
			dst = value.AppendBinary(dst, c.Fill)
		}
		dst = appendNumbers(dst, uint32(len(t.Indexes)))
		for _, x := range t.Indexes {
			dst = appendNumbers(appendName(dst, x.Name), x.ID)
		}
	}
	guards := l.hasGuards()
	if l.LastTopic > 0 || guards {
		dst = appendNumbers(dst, l.LastTopic, uint32(len(l.Topics)))
		for _, t := range l.Topics {
			dst = appendNumbers(appendName(dst, t.Name), t.ID)
		}
	}
	if guards {
		dst = appendNumbers(dst, uint32(len(l.Retired)))
		for _, r := range l.Retired {
			dst = appendName(appendName(appendNumbers(dst, uint32(r.Kind), r.Table), r.Name), r.Now)
			dst = binary.AppendUvarint(binary.AppendUvarint(dst, r.Revision), uint64(r.AtMillis))
		}
		for _, t := range l.Tables {
			dst = binary.AppendUvarint(dst, t.Revised)
		}
	}
	return dst
}

// hasGuards reports whether the layout has fields of format 7.
func (l *Layout) hasGuards() bool {
	return len(l.Retired) > 0 || slices.ContainsFunc(l.Tables, func(t TableLayout) bool { return t.Revised != 0 })
}

func appendNumbers(dst []byte, numbers ...uint32) []byte {
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	return dst
}

func appendName(dst []byte, name string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(name))), name...)
}

// DecodeLayout decodes a layout, which must use all of src.
func DecodeLayout(src []byte) (Layout, error) {
	if len(src) == 0 || src[0] != layoutFormat {
		return Layout{}, fmt.Errorf("%w: unknown format", errLayout)
	}
	d := layoutDecoder{rest: src[1:]}
	l := Layout{Language: d.number(), NextTable: d.number(), NextIndex: d.number()}
	for range d.count() {
		t := TableLayout{Name: d.name(), ID: d.number(), NextColumn: d.number()}
		for range d.count() {
			t.Columns = append(t.Columns, ColumnLayout{Name: d.name(), ID: d.number(), Fill: d.value()})
		}
		for range d.count() {
			t.Indexes = append(t.Indexes, IndexLayout{Name: d.name(), ID: d.number()})
		}
		l.Tables = append(l.Tables, t)
	}
	if len(d.rest) > 0 {
		l.LastTopic = d.number()
		for range d.count() {
			l.Topics = append(l.Topics, TopicLayout{Name: d.name(), ID: d.number()})
		}
		if l.LastTopic == 0 && len(d.rest) == 0 {
			d.fail()
		}
	}
	if len(d.rest) > 0 {
		for range d.count() {
			ref := Reference{Kind: NameKind(d.number()), Table: d.number(), Name: d.name()}
			l.Retired = append(l.Retired, Retired{Reference: ref, Now: d.name(), Revision: d.upTo(math.MaxUint64), AtMillis: int64(d.upTo(math.MaxInt64))})
		}
		for i := range l.Tables {
			l.Tables[i].Revised = d.upTo(math.MaxUint64)
		}
		if !l.hasGuards() {
			d.fail()
		}
	}
	if d.err == nil && len(d.rest) > 0 {
		d.err = fmt.Errorf("%w: %d bytes follow it", errLayout, len(d.rest))
	}
	if d.err != nil {
		return Layout{}, d.err
	}
	return l, nil
}

// layoutDecoder decodes a layout. After an error it returns zeros.
type layoutDecoder struct {
	rest []byte
	err  error
}

func (d *layoutDecoder) fail() {
	d.rest = nil
	if d.err == nil {
		d.err = errLayout
	}
}

func (d *layoutDecoder) number() uint32 { return uint32(d.upTo(math.MaxUint32)) }

func (d *layoutDecoder) upTo(most uint64) uint64 {
	n, size := binary.Uvarint(d.rest)
	if size <= 0 || n > most {
		d.fail()
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

// count reads the length of a list whose elements take at least two bytes each.
func (d *layoutDecoder) count() int {
	n := int(d.number())
	if n > len(d.rest)/2 {
		d.fail()
		return 0
	}
	return n
}

func (d *layoutDecoder) name() string {
	n := int(d.number())
	if n > len(d.rest) {
		d.fail()
		return ""
	}
	name := string(d.rest[:n])
	d.rest = d.rest[n:]
	return name
}

func (d *layoutDecoder) value() value.Value {
	v, rest, err := value.DecodeBinary(d.rest)
	if err != nil {
		d.fail()
		return value.Value{}
	}
	d.rest = rest
	return v
}
