package engine

import (
	"cmp"
	"encoding/binary"
	"slices"

	"lockstep/engine/dedup"
	"lockstep/engine/keyspace"
	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/rows"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// Limits of the dropped tables and columns that are kept. The oldest ones go first.
const (
	dropMillis   = 24 * 60 * 60 * 1000
	maxDrops     = 1000
	maxDropBytes = 16 << 20 // of their definitions
)

// drop is a dropped table or column that can be restored. It is replicated state.
type drop struct {
	schema.Dropped
	number   uint64 // orders the drops in the store
	revision uint64 // that dropped it
	millis   int64  // tx.now of that revision
	clock    int64  // retention clock of that revision
	bytes    int
}

// drops has the kept drops. It changes only before the transactions of an entry run.
type drops struct {
	list    []*drop            // oldest first
	columns map[uint32][]*drop // by table number, in the order of their column numbers
	bytes   int
}

func (d *drop) key() []byte { return binary.BigEndian.AppendUint64(keyspace.DropsPrefix(), d.number) }

// leftMillis returns how long the drop is still kept. A day must pass on both clocks: tx.now
// can jump ahead, and the retention clock gains if timestamps go back and forth.
// tx.now stands still in a quiet group, whose primary therefore purges the drop.
func (d *drop) leftMillis(now int64, r *dedup.Retention) int64 {
	return dropMillis - min(now-d.millis, r.Age(d.clock))
}

// hasExpired reports whether the group ends the drop by itself. Ticks don't count for that, because the
// primary spares the drops of a quiet group in its first hour, and while timers are paused.
func (d *drop) hasExpired(now int64, r *dedup.Retention) bool {
	return min(now-d.millis, r.Clock()-r.Ticked()-d.clock) >= dropMillis
}

func (d *drop) indexes() (ids []uint32) {
	for _, x := range d.Table.Indexes {
		ids = append(ids, x.ID)
	}
	return ids
}

func newDrops(list []*drop) drops {
	ds := drops{list: list, columns: map[uint32][]*drop{}}
	for _, d := range list {
		ds.bytes += d.bytes
		if d.Column != "" {
			columns := ds.columns[d.Table.ID]
			at, _ := slices.BinarySearchFunc(columns, d, func(a, b *drop) int { return cmp.Compare(a.Table.Columns[0].ID, b.Table.Columns[0].ID) })
			ds.columns[d.Table.ID] = slices.Insert(columns, at, d)
		}
	}
	return ds
}

// keeps reports whether a column can be restored, alone or with its table.
func (ds *drops) keeps(table, column uint32) bool {
	return slices.ContainsFunc(ds.list, func(d *drop) bool { return d.Table.ID == table && (d.Column == "" || d.Table.Columns[0].ID == column) })
}

// keepDrops records what the present schema dropped from its predecessor.
func (m *Machine) keepDrops(old *schema.Schema) {
	list := m.drops.list
	for _, dropped := range schema.Drops(old, m.compiled.Schema, m.changeTx(m.revision)) {
		d := &drop{Dropped: dropped, revision: m.revision, millis: m.nowMillis, clock: m.retention.Clock()}
		if len(list) > 0 {
			d.number = list[len(list)-1].number + 1
		}
		raw := record.AppendNumbers(nil, d.number, d.revision, uint64(d.millis), uint64(d.clock))
		raw = d.AppendBinary(raw)
		m.batch.Set(d.key(), raw)
		if d.Relaxed && m.format >= FormatGuards {
			m.batch.Set(d.completeKey(), []byte{1})
		}
		d.bytes, list = len(raw), append(list, d)
	}
	m.drops = newDrops(list)
}

// expireDrops gives up the drops that are too old or too many. The values of a column
// disappear when their rows are written, or in the sweep of an erasure.
func (m *Machine) expireDrops() {
	list, bytes := m.drops.list, m.drops.bytes
	for ; len(list) > 0; list = list[1:] {
		d := list[0]
		if len(list) <= maxDrops && bytes <= maxDropBytes && !d.hasExpired(m.nowMillis, &m.retention) {
			break
		}
		bytes -= d.bytes
	}
	if gone := len(m.drops.list) - len(list); gone > 0 {
		m.giveUpDrops(m.drops.list[:gone], slices.Clone(list))
	}
}

// giveUpDrops deletes some drops with their data, and keeps the rest.
func (m *Machine) giveUpDrops(gone, rest []*drop) {
	var tables, indexes []uint32
	for _, d := range gone {
		m.deleteDropRecords(d)
		d.deleteCounters(m.batch)
		if d.Column == "" {
			tables = append(tables, d.Table.ID)
		}
		indexes = append(indexes, d.indexes()...)
	}
	m.drops = newDrops(rest)
	m.deleteUnused(tables, indexes)
}

func (m *Machine) deleteDropRecords(d *drop) {
	m.batch.Delete(d.key())
	if d.Relaxed && m.format >= FormatGuards {
		m.batch.Delete(d.completeKey())
	}
}

// tablesBeside returns the tables of a schema, and the dropped ones that are kept.
func (ds *drops) tablesBeside(c *program.Compiled) []schema.TableLayout {
	layouts := slices.Clone(c.Layout.Tables)
	for _, d := range ds.list {
		if d.Column == "" {
			layouts = append(layouts, d.Table)
		}
	}
	return layouts
}

// deleteUnused deletes the data of tables and indexes, unless the present schema, a kept
// drop or an earlier revision needs it. The last of these to let go deletes it.
func (m *Machine) deleteUnused(tables, indexes []uint32) {
	if len(tables)+len(indexes) == 0 {
		return
	}
	usedTables, usedIndexes := map[uint32]bool{}, map[uint32]bool{}
	for _, t := range m.drops.tablesBeside(m.compiled) {
		usedTables[t.ID] = true
		for _, x := range t.Indexes {
			usedIndexes[x.ID] = true
		}
	}
	for _, past := range m.history.schemas {
		for _, id := range past.tables {
			usedTables[id] = true
		}
		for _, id := range past.indexes {
			usedIndexes[id] = true
		}
	}
	for _, id := range tables {
		if !usedTables[id] {
			m.rows.DropRows(m.batch, keyspace.Prefix(keyspace.Rows, id))
		}
	}
	for _, id := range indexes {
		if usedIndexes[id] {
			continue
		}
		keyspace.DeletePrefix(m.batch, keyspace.Prefix(keyspace.Indexes, id))
		if m.format >= FormatTimers {
			m.batch.Delete(floorKey(id))
		}
	}
}

func loadDrops(r keyspace.Reader) (drops, error) {
	var list []*drop
	it := r.NewIter(keyspace.DropsPrefix(), keyspace.PrefixEnd(keyspace.DropsPrefix()))
	for ok := it.First(); ok; ok = it.Next() {
		s := record.NewDecoder(slices.Clone(it.Value()))
		d := &drop{number: s.UpTo(keyspace.MaxCounter), revision: s.UpTo(keyspace.MaxCounter), millis: int64(s.UpTo(keyspace.MaxCounter)), clock: int64(s.UpTo(keyspace.MaxCounter)), bytes: len(it.Value())}
		var err error
		if d.Dropped, err = schema.DecodeDropped(s.Rest()); err != nil {
			return drops{}, keyspace.Close(it, err)
		}
		list = append(list, d)
	}
	return newDrops(list), keyspace.Close(it, it.Err())
}

// carryDropped returns a stored row with the values that dropped columns have in its
// previous version. previous is empty if the row is inserted.
func carryDropped(row, previous []byte, columns []*drop) ([]byte, error) {
	const few = 8
	ids, fills, values := make([]rows.ColumnID, 0, few), make([]value.Value, 0, few), make([]value.Value, 0, few)
	for _, d := range columns {
		c := &d.Table.Columns[0]
		ids, fills, values = append(ids, c.ID), append(fills, c.Fill), append(values, d.Inserted)
	}
	if len(previous) > 0 {
		if _, err := rows.Decode(previous, ids, fills, values); err != nil {
			return nil, err
		}
	}
	return rows.With(make([]byte, 0, len(row)+len(previous)), row, ids, values)
}

// completeKey has a record as long as no row was inserted after the drop of a required column. It
// is an entry of the index 0, which no schema has, so that prepared parts carry its deletion.
func (d *drop) completeKey() []byte {
	return columnRecordKey(d.Table.ID, d.Table.Columns[0].ID)
}

// keepDropped is carryDropped for a row that the present item writes.
func (e *executor) keepDropped(row, previous []byte, columns []*drop) ([]byte, error) {
	for _, d := range columns {
		if !d.Relaxed || len(previous) > 0 {
			continue
		}
		key := d.completeKey()
		record, err := e.rows.Entry(key)
		if err != nil {
			return nil, err
		}
		if record != nil {
			e.rows.SetEntry(key, nil)
		}
	}
	return carryDropped(row, previous, columns)
}

// These limit the search for a row without a dropped column, which is part of one entry. They are
// part of the meaning of the log.
const (
	searchedRows  = 100_000
	searchedBytes = 64 << 20
)

// complete reports whether every row is known to have a value for a dropped column. After inserts
// it searches, because their rows may be gone again.
func (d *drop) complete(r keyspace.Reader) (bool, error) {
	if _, ok, err := r.Get(d.completeKey(), nil); ok || err != nil {
		return ok, err
	}
	c := &d.Table.Columns[0]
	ids, fills, values := []rows.ColumnID{c.ID}, []value.Value{c.Fill}, make([]value.Value, 1)
	start := keyspace.Prefix(keyspace.Rows, d.Table.ID)
	it := r.NewIter(start, keyspace.PrefixEnd(start))
	n, size := 0, 0
	for ok := it.First(); ok; ok = it.Next() {
		n, size = n+1, size+len(it.Value())
		if _, err := rows.Decode(it.Value(), ids, fills, values); err != nil || values[0].IsNull() || n > searchedRows || size > searchedBytes {
			return false, keyspace.Close(it, err)
		}
	}
	return true, keyspace.Close(it, it.Err())
}
