package model

import (
	"fmt"
	"slices"
)

// walk is a schedule's run over a table.
type walk struct {
	schedule        string
	began           int64           // revision
	table           string          // its identity
	last, end       []any           // keys; nil: none
	inserted        map[string]bool // by its own calls
	aside           int
	called, skipped int
}

// beginWalk fixes the last key.
func (g *Group) beginWalk(schedule string, t *Table) *walk {
	w := &walk{schedule: schedule, began: g.Revision, table: t.identity, inserted: map[string]bool{}}
	for _, row := range t.sorted(nil) {
		w.end = t.keyOfRow(row)
	}
	return w
}

// tableOf returns the table of a walk, or nil if its schedule has lost it.
func (g *Group) tableOf(w *walk) *Table {
	if s := g.Schedules[w.schedule]; s != nil {
		if t := g.table(str(s.doc["over"])); t != nil && t.identity == w.table {
			return t
		}
	}
	return nil
}

// batch passes some rows. One whose call aborts is set aside as a delayed call.
func (g *Group) batch(e Entry, id string, s *Schedule, rows int) string {
	w, t := s.walk, g.tableOf(s.walk)
	var keys [][]any
	for _, row := range t.sorted(nil) {
		if key := t.keyOfRow(row); slices.CompareFunc(w.last, key, compareNullable) < 0 && slices.CompareFunc(key, w.end, compareNullable) <= 0 {
			keys = append(keys, key)
		}
	}
	calls, aside, before := 0, w.aside, g.tables
	for _, w.last = range keys[:min(rows, len(keys))] {
		row := g.tableOf(w).live(w.last, g.now())
		if row == nil || w.inserted[keyOf(w.last)] {
			g.Used["over: row left out"]++
			continue
		}
		calls++
		var inserted []place
		o := g.timed(e, fmt.Sprint(id, "/", calls), s.Run.DueMillis, func(x *run) any {
			x.before = before // for expect, a batch is one transaction
			s.call(x, row)
			x.count("over: row called")
			inserted = x.inserted
			return nil
		})
		w.leaveOut(inserted)
		if o.Committed {
			w.called++
		} else {
			g.setAside(s, o)
		}
	}
	if len(keys) <= rows {
		s.finish()
	}
	return fmt.Sprintf(`{"aborted":%d,"done":%t,"rows":%d}`, w.aside-aside, len(keys) <= rows, min(rows, len(keys)))
}

func (g *Group) setAside(s *Schedule, o Outcome) {
	w := s.walk
	c := delayed{Attempts: Attempts{DueMillis: s.Run.DueMillis}, retry: s.retry(), walk: w, key: w.last}
	c.failed(o, c.retry)
	w.aside++
	g.calls[fmt.Sprintf("%s:%d:%d", w.schedule, w.began, w.aside)] = c
}

// retryRow calls the schedule's present procedure with the present row, if that still exists.
func (c delayed) retryRow(x *run) any {
	t := x.g.tableOf(c.walk)
	if t == nil {
		x.count("over: row without its table")
		x.at = "over"
		fail("unknown_schedule", "the schema no longer has a schedule "+c.walk.schedule+" over the table of this row")
	}
	if row := t.live(c.key, x.tx.now); row != nil {
		x.count("over: row retried")
		x.tx.id += "/1"
		x.g.Schedules[c.walk.schedule].call(x, row)
		c.walk.leaveOut(x.inserted)
		c.walk.called++
	} else {
		c.walk.skipped++
	}
	return nil
}

// Progress counts the rows of a schedule's latest run: called, waiting, failed and skipped.
func (g *Group) Progress(s *Schedule) [4]int {
	w, waiting, failed := s.latest, 0, 0
	if w == nil {
		return [4]int{}
	}
	for _, c := range g.calls {
		if c.walk == w {
			waiting, failed = waiting+rank(c.NextMillis != 0), failed+rank(c.NextMillis == 0)
		}
	}
	return [4]int{w.called, waiting, failed, w.skipped}
}

// leaveOut notes the rows that a call of the walk has inserted.
func (w *walk) leaveOut(inserted []place) {
	for _, at := range inserted {
		if at.table.identity == w.table {
			w.inserted[keyOf(at.key)] = true
		}
	}
}
