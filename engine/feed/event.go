package feed

import (
	"slices"
	"strconv"

	"lockstep/engine/entry"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// Message is a message that a transaction emitted.
type Message struct {
	Topic string
	Value []byte // JSON

	Number uint32 // of the topic; 0 if it wasn't declared then
}

// Event describes a committed transaction in the change feed.
type Event struct {
	Revision   uint64
	ID         entry.ID
	TimeMillis int64       // tx.now, Unix milliseconds
	Changes    []RowChange // in the order in which the rows were first written
	Messages   []Message   // in the order of the steps

	Notices []schema.Notice // only in the event of a schema change: see Reader.Follow
}

// AppendJSON appends the event as JSON, as the HTTP interface shows it.
func (e *Event) AppendJSON(dst []byte) []byte {
	dst = strconv.AppendUint(append(dst, `{"revision":`...), e.Revision, 10)
	dst = value.AppendJSONString(append(dst, `,"id":`...), e.ID.String())
	dst = value.AppendTimestamp(append(dst, `,"time":"`...), value.OfTimestamp(e.TimeMillis/1000, int32(e.TimeMillis%1000)*1e6))
	dst = append(dst, `","changes":[`...)
	for i := range e.Changes {
		dst = e.Changes[i].appendJSON(comma(dst, i))
	}
	dst = append(dst, `],"emitted":[`...)
	for i, m := range e.Messages {
		dst = value.AppendJSONString(append(comma(dst, i), `{"topic":`...), m.Topic)
		dst = append(append(append(dst, `,"value":`...), m.Value...), '}')
	}
	if len(e.Notices) > 0 {
		dst = append(dst, `],"schema":[`...)
	}
	for i := range e.Notices {
		dst = e.Notices[i].AppendJSON(comma(dst, i))
	}
	return append(dst, "]}"...)
}

// RowChange is the net change of a row by a transaction, which may have written it
// several times.
type RowChange struct {
	Table    string
	Key      []value.Value
	Old, New value.Value // objects with the table's columns; null if the row did not exist, or was deleted

	RenamedFrom string // the table's old name, while that works
	Number      uint32 // of the table; 0 if that is unknown

	replaced []int  // see HideReplaced
	recorded *table // see As
}

// Op returns insert, update or delete.
func (c *RowChange) Op() string {
	switch {
	case c.Old.IsNull():
		return "insert"
	case c.New.IsNull():
		return "delete"
	}
	return "update"
}

func (c *RowChange) appendJSON(dst []byte) []byte {
	dst = value.AppendJSONString(append(dst, `{"table":`...), c.Table)
	if c.RenamedFrom != "" {
		dst = value.AppendJSONString(append(dst, `,"renamed_from":`...), c.RenamedFrom)
	}
	dst = append(append(append(dst, `,"op":"`...), c.Op()...), `","key":`...)
	dst = value.AppendJSON(dst, value.OfList(c.Key))
	if !c.Old.IsNull() {
		dst = value.AppendJSON(append(dst, `,"old":`...), c.Old)
	}
	if !c.New.IsNull() {
		dst = value.AppendJSON(append(dst, `,"new":`...), c.New)
	}
	return append(dst, '}')
}

// HideReplaced removes the values of columns that were dropped and have a namesake today.
func (c *RowChange) HideReplaced() {
	if c.replaced == nil {
		return
	}
	c.Old, c.New = withoutFields(c.Old, c.replaced), withoutFields(c.New, c.replaced)
}

// As returns Old or New, before columns are hidden, as a row of a later version of its table. Columns that
// were added or converted since are null. It reports false if a needed one is.
func (c *RowChange) As(t *schema.Table, needed []int, row value.Value) (value.Value, bool) {
	fields := make([]value.Value, len(t.RowType.Fields))
	for column := range t.Columns {
		if i, ok := slices.BinarySearch(c.recorded.ids, t.Columns[column].ID); ok {
			fields[column] = row.Field(c.recorded.at[i])
		} else if slices.Contains(needed, column) {
			return value.Value{}, false
		}
	}
	return value.OfObject(t.RowType.Shape, fields), true
}

// withoutFields returns an object, which may be null, without some fields and their aliases.
func withoutFields(row value.Value, fields []int) value.Value {
	if row.IsNull() {
		return row
	}
	shape := row.Shape()
	var names []string
	var values []value.Value
	var aliases []value.Alias
	for i, name := range shape.Fields {
		if slices.Contains(fields, i) {
			continue
		}
		for _, a := range shape.Aliases {
			if a.Field == i {
				aliases = append(aliases, value.Alias{Name: a.Name, Field: len(names)})
			}
		}
		names, values = append(names, name), append(values, row.Field(i))
	}
	return value.OfObject(value.NewShape(shape.Name, names, aliases...), values)
}

func comma(dst []byte, i int) []byte {
	if i > 0 {
		return append(dst, ',')
	}
	return dst
}
