package schema

import (
	"slices"

	"lockstep/engine/value"
)

// Notice describes what a schema change did to a table, a column or a topic, without a transaction.
// Whoever keeps a copy of the data must repeat that.
type Notice struct {
	Op                   string
	Table, Column, Topic string // either Table or Topic is set
	Number               uint32 // of the table or topic
	Again                bool   // Created: the name was in use before
}

// The values of Notice.Op.
const (
	NoticeDropped   = "dropped"
	NoticeCreated   = "created"   // only tables and topics
	NoticeRestored  = "restored"  // it is back with its data
	NoticeConverted = "converted" // a column was computed in all rows
)

// Notices compares the layouts of a schema and its successor, which has the document doc. Drops
// come first.
func Notices(old, next *Layout, doc *Document) (list []Notice) {
	for _, t := range old.Tables {
		if next.TableByID(t.ID) == nil {
			list = append(list, Notice{Op: NoticeDropped, Table: t.Name, Number: t.ID})
		}
	}
	for _, t := range old.Topics {
		if !slices.Contains(next.Topics, t) {
			list = append(list, Notice{Op: NoticeDropped, Topic: t.Name, Number: t.ID})
		}
	}
	for i, t := range next.Tables {
		switch was := old.TableByID(t.ID); {
		case was != nil:
			list = append(list, columnNotices(was, &next.Tables[i], doc, next.Language)...)
		case t.ID < old.NextTable:
			list = append(list, Notice{Op: NoticeRestored, Table: t.Name, Number: t.ID})
		default:
			list = append(list, Notice{Op: NoticeCreated, Table: t.Name, Number: t.ID})
		}
	}
	for _, t := range next.Topics {
		if !slices.Contains(old.Topics, t) {
			list = append(list, Notice{Op: NoticeCreated, Topic: t.Name, Number: t.ID})
		}
	}
	return list
}

func columnNotices(was, t *TableLayout, doc *Document, language uint32) []Notice {
	var dropped, others []Notice
	var replaced []string
	for _, c := range t.Columns {
		n := Notice{Table: t.Name, Column: c.Name, Number: t.ID}
		switch definition := member(member(doc.table(t.Name), "columns"), c.Name); {
		case was.columnByID(c.ID) != nil:
			continue
		case c.ID < was.NextColumn:
			n.Op = NoticeRestored
		case member(definition, "from") != nil, member(definition, "computed") != nil, isRandomDefault(member(definition, "default"), language),
			member(definition, "scale") != nil && (was.column(c.Name) != nil || was.column(OldName(definition)) != nil):
			n.Op, replaced = NoticeConverted, append(replaced, c.Name, OldName(definition))
		default:
			continue
		}
		others = append(others, n)
	}
	for _, c := range was.Columns {
		if t.columnByID(c.ID) == nil && !slices.Contains(replaced, c.Name) {
			dropped = append(dropped, Notice{Op: NoticeDropped, Table: t.Name, Column: c.Name, Number: t.ID})
		}
	}
	return append(dropped, others...)
}

// AppendJSON appends the notice as the change feed shows it.
func (n *Notice) AppendJSON(dst []byte) []byte {
	dst = value.AppendJSONString(append(dst, `{"op":`...), n.Op)
	for _, field := range [...][2]string{{`,"table":`, n.Table}, {`,"column":`, n.Column}, {`,"topic":`, n.Topic}} {
		if field[1] != "" {
			dst = value.AppendJSONString(append(dst, field[0]...), field[1])
		}
	}
	return append(dst, '}')
}

// TableByID returns the table with a number, or nil.
func (l *Layout) TableByID(id uint32) *TableLayout {
	for i := range l.Tables {
		if l.Tables[i].ID == id {
			return &l.Tables[i]
		}
	}
	return nil
}

func (t *TableLayout) columnByID(id uint32) *ColumnLayout {
	for i := range t.Columns {
		if t.Columns[i].ID == id {
			return &t.Columns[i]
		}
	}
	return nil
}

// TableNumber returns the number of the table with a name, or 0.
func (l *Layout) TableNumber(name string) uint32 {
	if t := l.table(name); t != nil {
		return t.ID
	}
	return 0
}

// TopicNumber returns the number of the topic with a name, or 0.
func (l *Layout) TopicNumber(name string) uint32 {
	if i := slices.IndexFunc(l.Topics, func(t TopicLayout) bool { return t.Name == name }); i >= 0 {
		return l.Topics[i].ID
	}
	return 0
}

// HasNamesakeIn reports whether a name of a table, column or topic has another number in a later layout.
func (l *Layout) HasNamesakeIn(later *Layout) bool {
	for _, t := range l.Tables {
		is := later.table(t.Name)
		if is != nil && is.ID != t.ID {
			return true
		}
		if is = later.TableByID(t.ID); is != nil && slices.ContainsFunc(t.Columns, func(c ColumnLayout) bool {
			return is.column(c.Name) != nil && is.column(c.Name).ID != c.ID
		}) {
			return true
		}
	}
	return slices.ContainsFunc(l.Topics, func(t TopicLayout) bool { return later.TopicNumber(t.Name) > t.ID })
}

// Successor returns what a column of the previous layout has become: itself, perhaps renamed, or
// its converted form. It returns nil if the column was dropped.
func (t *TableLayout) Successor(c *ColumnLayout) *ColumnLayout {
	if same := t.columnByID(c.ID); same != nil {
		return same
	}
	return t.column(c.Name) // one change can't both drop a column and add its namesake
}

// Reparse parses a stored document.
func Reparse(canonical []byte) (*Document, error) { return reparse(canonical) }
