package schema

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"lockstep/engine/record"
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
	History   History   // from format 8 or language 8 on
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
//	only if there is one, after all these: the history
//
// Numbers are unsigned varints. Lists and names are preceded by their length. Fills are
// in the binary form of package value.
func (l *Layout) AppendBinary(dst []byte) []byte {
	dst = append(dst, layoutFormat)
	dst = record.AppendNumbers(dst, l.Language, l.NextTable, l.NextIndex, uint32(len(l.Tables)))
	for _, t := range l.Tables {
		dst = record.AppendTexts(dst, t.Name)
		dst = record.AppendNumbers(dst, t.ID, t.NextColumn, uint32(len(t.Columns)))
		for _, c := range t.Columns {
			dst = record.AppendNumbers(record.AppendTexts(dst, c.Name), c.ID)
			dst = value.AppendBinary(dst, c.Fill)
		}
		dst = record.AppendNumbers(dst, uint32(len(t.Indexes)))
		for _, x := range t.Indexes {
			dst = record.AppendNumbers(record.AppendTexts(dst, x.Name), x.ID)
		}
	}
	guards := l.hasGuards()
	if l.LastTopic > 0 || guards {
		dst = record.AppendNumbers(dst, l.LastTopic, uint32(len(l.Topics)))
		for _, t := range l.Topics {
			dst = record.AppendNumbers(record.AppendTexts(dst, t.Name), t.ID)
		}
	}
	if guards {
		dst = record.AppendNumbers(dst, uint32(len(l.Retired)))
		for _, r := range l.Retired {
			dst = record.AppendTexts(record.AppendNumbers(dst, uint32(r.Kind), r.Table), r.Name, r.Now)
			dst = record.AppendNumbers(dst, r.Revision, uint64(r.AtMillis))
		}
		for _, t := range l.Tables {
			dst = record.AppendNumbers(dst, t.Revised)
		}
	}
	if !l.History.empty() {
		dst = l.History.appendBinary(dst)
	}
	return dst
}

// hasGuards reports whether the layout has fields of format 7 or later.
func (l *Layout) hasGuards() bool {
	return !l.History.empty() || len(l.Retired) > 0 || slices.ContainsFunc(l.Tables, func(t TableLayout) bool { return t.Revised != 0 })
}

// DecodeLayout decodes a layout, which must use all of src.
func DecodeLayout(src []byte) (Layout, error) {
	if len(src) == 0 || src[0] != layoutFormat {
		return Layout{}, fmt.Errorf("%w: unknown format", errLayout)
	}
	d := layoutDecoder{record.NewDecoder(src[1:])}
	l := Layout{Language: d.number(), NextTable: d.number(), NextIndex: d.number()}
	for range d.Count() {
		t := TableLayout{Name: d.Text(), ID: d.number(), NextColumn: d.number()}
		for range d.Count() {
			t.Columns = append(t.Columns, ColumnLayout{Name: d.Text(), ID: d.number(), Fill: d.value()})
		}
		for range d.Count() {
			t.Indexes = append(t.Indexes, IndexLayout{Name: d.Text(), ID: d.number()})
		}
		l.Tables = append(l.Tables, t)
	}
	if len(d.Rest()) > 0 {
		l.LastTopic = d.number()
		for range d.Count() {
			l.Topics = append(l.Topics, TopicLayout{Name: d.Text(), ID: d.number()})
		}
		if l.LastTopic == 0 && len(d.Rest()) == 0 {
			d.Fail()
		}
	}
	if len(d.Rest()) > 0 {
		for range d.Count() {
			ref := Reference{Kind: NameKind(d.number()), Table: d.number(), Name: d.Text()}
			l.Retired = append(l.Retired, Retired{Reference: ref, Now: d.Text(), Revision: d.Number(), AtMillis: int64(d.UpTo(math.MaxInt64))})
		}
		for i := range l.Tables {
			l.Tables[i].Revised = d.Number()
		}
		if len(d.Rest()) > 0 {
			l.History = d.history()
		}
		if !l.hasGuards() {
			d.Fail()
		}
	}
	if d.Failed() {
		return Layout{}, errLayout
	}
	if len(d.Rest()) > 0 {
		return Layout{}, fmt.Errorf("%w: %d bytes follow it", errLayout, len(d.Rest()))
	}
	return l, nil
}

// layoutDecoder adds the kinds of fields that only layouts have.
type layoutDecoder struct{ record.Decoder }

func (d *layoutDecoder) number() uint32 { return uint32(d.UpTo(math.MaxUint32)) }

func (d *layoutDecoder) value() value.Value {
	v, rest, err := value.DecodeBinary(d.Rest())
	if err != nil {
		d.Fail()
		return value.Value{}
	}
	d.Fixed(len(d.Rest()) - len(rest))
	return v
}
