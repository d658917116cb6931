package engine

import (
	"encoding/binary"
	"fmt"

	"lockstep/engine/across/participant"
	"lockstep/engine/keyspace"
	"lockstep/engine/overlay"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// counter is the key of a sequence's record, which has the largest value that its column has stored.
// Like drop.completeKey, it is an entry of the index 0. So it is undone, set aside by a prepared part
// and validated after speculation together with the rows.
type counter []byte

func counterOf(table, column uint32) counter {
	return append(columnRecordKey(table, column), 's')
}

// columnRecordKey starts the keys of the records that belong to a column.
func columnRecordKey(table, column uint32) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(keyspace.Prefix(keyspace.Indexes, 0), table), column)
}

func (c counter) table() uint32 { return binary.BigEndian.Uint32(c[keyspace.PrefixBytes:]) }

func (c counter) last(rows *overlay.Overlay) (int64, error) {
	raw, err := rows.Entry(c)
	if err != nil {
		return 0, err
	}
	return decodeCounter(raw)
}

func decodeCounter(raw []byte) (int64, error) {
	switch {
	case raw == nil:
		return 0, nil
	case len(raw) != 8:
		return 0, fmt.Errorf("%w: the counter of a sequence", keyspace.ErrCorrupt)
	}
	return int64(binary.BigEndian.Uint64(raw)), nil
}

// raise makes the counter at least v, which may be null.
func (c counter) raise(rows *overlay.Overlay, v value.Value) (raised bool, err error) {
	last, err := c.last(rows)
	if raised = err == nil && !v.IsNull() && v.Int() > last; raised {
		rows.SetEntry(c, binary.BigEndian.AppendUint64(nil, uint64(v.Int())))
	}
	return raised, err
}

// LastNumber returns the counter of a sequence.
func (e *executor) LastNumber(t *schema.Table, column int) (int64, error) {
	c := counterOf(t.ID, t.Columns[column].ID)
	e.parts.read(participant.OnSequence, c)
	return c.last(&e.rows)
}

// LastNumber returns an error, because queries have no steps that write.
func (v *View) LastNumber(*schema.Table, int) (int64, error) { return 0, errReadOnly }

// raiseCounters is called for each written row. A value that the counter has passed needs no mark,
// because no prepared part lowers it.
func (e *executor) raiseCounters(t *schema.Table, row, old value.Value) error {
	for _, column := range t.Sequences {
		if !old.IsNull() && value.Same(row.Field(column), old.Field(column)) {
			continue
		}
		if err := e.raiseCounter(t, column, row.Field(column)); err != nil {
			return err
		}
	}
	return nil
}

func (e *executor) raiseCounter(t *schema.Table, column int, v value.Value) error {
	c := counterOf(t.ID, t.Columns[column].ID)
	raised, err := c.raise(&e.rows, v)
	if raised {
		e.parts.use(participant.OnSequence, participant.Writes, string(c))
	}
	return err
}

// Counters returns the counters of a table's sequences by the names of their columns.
func (v *View) Counters(table string) (map[string]int64, error) {
	t, err := v.table(table)
	if err != nil {
		return nil, err
	}
	counters := map[string]int64{}
	for _, column := range t.Sequences {
		raw, err := v.Records().Get(counterOf(t.ID, t.Columns[column].ID))
		if err == nil {
			counters[t.Columns[column].Name], err = decodeCounter(raw)
		}
		if err != nil {
			return nil, err
		}
	}
	return counters, nil
}

// moveCounters follows a schema change. A converted column continues its sequence, and a column
// that loses its sequence forgets the counter. Dropped tables and columns keep theirs for a restore.
func moveCounters(rows *overlay.Overlay, old, next *schema.Schema) error {
	for _, was := range old.Tables {
		t := next.TableByID(was.ID)
		if t == nil {
			continue
		}
		for _, column := range was.Sequences {
			if at, kept := t.Column(was.Columns[column].Name); kept {
				if err := moveCounter(rows, t.ID, &was.Columns[column], &t.Columns[at]); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func moveCounter(rows *overlay.Overlay, table uint32, was, is *schema.Column) error {
	if is.Sequence && is.ID == was.ID {
		return nil
	}
	from := counterOf(table, was.ID)
	last, err := from.last(rows)
	if rows.SetEntry(from, nil); is.Sequence && err == nil {
		_, err = counterOf(table, is.ID).raise(rows, value.OfInt(last))
	}
	return err
}

// deleteCounters is called when a drop can no longer be restored.
func (d *drop) deleteCounters(b keyspace.Batch) {
	if d.HasSequence() {
		for _, c := range d.Table.Columns {
			b.Delete(counterOf(d.Table.ID, c.ID))
		}
	}
}
