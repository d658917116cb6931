package sql

import (
	"cmp"
	"slices"

	"lockstep/engine"
	"lockstep/engine/keys"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

const (
	// maxCountBytes limits the memory for counting cascades, and so its time. It holds about 500,000 rows.
	maxCountBytes = 48 << 20
	// countedRowBytes is about the memory for one row, without its key.
	countedRowBytes = 80
)

// CascadeCount is what on_delete would do to the rows of one table.
type CascadeCount struct {
	Table   string `json:"table"`
	Deleted int64  `json:"deleted"`
	SetNull int64  `json:"set_null"` // rows that stay
}

// fate is what a delete does to a row. A later one overrides an earlier one.
type fate uint8

const (
	untouched fate = iota
	nulled
	cascaded
	matched // the statement itself deletes it
)

type countedRow struct {
	table *schema.Table
	key   string // encoded
}

// cascadeCounter follows on_delete from the rows that a statement matches. It counts a row once,
// however many references lead to it. It only reads, so it leaves checks to the forecast.
type cascadeCounter struct {
	view  *engine.View
	fates map[countedRow]fate
	room  int // bytes
}

// newCascadeCounter returns nil if there are no cascades, or if their counts would tell of hidden rows.
func (e *evaluation) newCascadeCounter() *cascadeCounter {
	reached := e.table.Cascades()
	hidesRows := func(t *schema.Table) bool {
		visible, err := e.Access(t)
		return err != nil || visible != nil
	}
	if len(reached) == 0 || e.Access != nil && slices.ContainsFunc(reached, hidesRows) {
		return nil
	}
	return &cascadeCounter{view: e.draft.View().Committed(), fates: map[countedRow]fate{}, room: maxCountBytes}
}

// counts reports whether it takes more rows. c may be nil.
func (c *cascadeCounter) counts() bool { return c != nil && c.room > 0 }

// mark reports whether the row is deleted now, and wasn't before.
func (c *cascadeCounter) mark(t *schema.Table, key []value.Value, now fate) (countedRow, bool) {
	var encoded []byte
	for _, v := range key {
		encoded = keys.Append(encoded, v)
	}
	row := countedRow{t, string(encoded)}
	before := c.fates[row]
	if before == untouched {
		c.room -= countedRowBytes + len(encoded)
	}
	c.fates[row] = max(before, now)
	return row, before < cascaded && now >= cascaded
}

// add counts what goes with a row that the statement matches. step is called for each row that it reads.
func (c *cascadeCounter) add(t *schema.Table, key []value.Value, step func() error) error {
	root, isNew := c.mark(t, key, matched)
	if !isNew {
		return nil
	}
	for pending := []countedRow{root}; len(pending) > 0 && c.counts(); {
		parent := pending[len(pending)-1]
		children, err := c.follow(parent, step)
		if err != nil {
			return err
		}
		pending = append(pending[:len(pending)-1], children...)
	}
	return nil
}

// follow marks the rows that refer to a deleted one. It returns those whose own references are next.
func (c *cascadeCounter) follow(parent countedRow, step func() error) (children []countedRow, err error) {
	key, err := parent.table.DecodeKey([]byte(parent.key))
	if err != nil {
		return nil, err
	}
	for _, f := range parent.table.Referrers {
		if f.OnDelete == schema.Restrict {
			continue
		}
		effect := cascaded
		if f.OnDelete == schema.SetNull {
			effect = nulled
		}
		stopped := step() // a search without rows has its cost too
		err := c.view.ScanReferring(f, key, func(row value.Value) bool {
			child, isNew := c.mark(f.Table, f.Table.KeyOf(nil, row), effect)
			if isNew && len(f.Table.Referrers) > 0 {
				children = append(children, child)
			}
			stopped = cmp.Or(stopped, step())
			return stopped == nil && c.counts()
		})
		if err := cmp.Or(err, stopped); err != nil {
			return nil, err
		}
	}
	return children, nil
}

// report adds the counts to a preview of a delete in t.
func (c *cascadeCounter) report(t *schema.Table, p *Preview) {
	reached := t.Cascades()
	p.CascadeCounts = make([]CascadeCount, len(reached))
	for i, table := range reached {
		p.CascadeCounts[i].Table = table.Name
	}
	for row, f := range c.fates {
		switch f {
		case cascaded:
			p.CascadeCounts[slices.Index(reached, row.table)].Deleted++
		case nulled:
			p.CascadeCounts[slices.Index(reached, row.table)].SetNull++
		}
	}
	p.CountsCut = !c.counts()
}
