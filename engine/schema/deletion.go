package schema

import (
	"fmt"
	"strings"
)

// Rows and messages can be lost although their table or topic stays. Only the two schemas decide
// that, and not the rows: others may be written, or expire, after a change was checked.

// expiry lists the loss of rows that get an expiry, or another one.
func (p *Plan) expiry(before, t *Table) {
	if t.Expiry == nil || before.indexByID(t.Expiry.ID) != nil {
		return
	}
	col := &t.Columns[t.Expiry.Columns[0]]
	if _, existed := before.Predecessor(col); !existed && col.Default == nil && col.from.text == "" && col.Computed == nil {
		return // it is null in all rows
	}
	p.Lost = append(p.Lost, Lost{Place: "tables." + t.Name + ".expires", Table: t, Deletes: "the rows whose time in " + col.Name + " has passed"})
}

// retention lists the loss of messages that a topic keeps for a shorter time.
func (p *Plan) retention(was, t *Topic) {
	tighter := func(old, next int64) bool { return next != 0 && (old == 0 || next < old) }
	var bounds []string
	if tighter(was.RetainMillis, t.RetainMillis) {
		bounds = append(bounds, "older than "+durationText(t.RetainMillis))
	}
	if tighter(was.RetainBytes, t.RetainBytes) {
		bounds = append(bounds, fmt.Sprintf("beyond the newest %d bytes", t.RetainBytes))
	}
	if bounds != nil {
		place := "topics." + t.Name + ".retain"
		p.trimmed = append(p.trimmed, Dependant{Kind: OnMessages, Name: place,
			Detail: place + ": readers lose the messages " + strings.Join(bounds, " or ") + " that no consumer needs"})
	}
}
