package feed

import (
	"errors"

	"lockstep/engine/keyspace"
	"lockstep/engine/rows"
	"lockstep/engine/schema"
)

// TimeOf returns tx.now of the entry that made a revision.
func TimeOf(store keyspace.Reader, revision uint64) (millis int64, err error) {
	millis, found, err := TimeAfter(store, revision-1)
	if err != nil {
		return 0, err
	}
	return millis, keyspace.Missing(found, "time of a revision")
}

// TimeAfter returns tx.now of the first record after a revision, from which on the feed must have row changes.
func TimeAfter(store keyspace.Reader, revision uint64) (millis int64, found bool, err error) {
	err = eachRecord(store, revision, func(_, record []byte) (bool, error) {
		d := openChanges(record)
		millis, found = d.millis, true
		return false, d.err
	})
	return millis, found, err
}

// CollectReplaced finds the rows that a table had at a revision, and that transactions after another
// one have replaced. It passes them and their index entries to put, as the store would have them.
// It stops after about a megabyte, and returns the last revision that it has read; 0 at the feed's end.
func (r *Reader) CollectReplaced(t *schema.Table, revision, after uint64, put func(key, value []byte)) (stopped uint64, err error) {
	names, size := r.ifNamed(), 0
	err = eachRecord(r.store, after, func(_, record []byte) (bool, error) {
		d := openChanges(record)
		d.names = names
		for d.nextTransaction() {
			d.part() // the id
			for range d.count() {
				// A later table of the same name has no rows that are old enough.
				c := d.storedChange()
				if d.err != nil || d.revision <= after || c.kind == changeInsert || !c.table.is(t) {
					continue
				}
				if row := d.rowBefore(&c, revision); row != nil {
					if err := putWithEntries(t, row, put); err != nil {
						return false, err
					}
				}
			}
			d.messages()
		}
		if size += len(record); size >= recordBytes && d.revision > after {
			stopped = d.revision
			return false, d.err
		}
		return true, d.err
	})
	return stopped, err
}

// rowBefore returns the row that an update or delete replaced, in its stored form; nil if
// that row was written after a revision.
func (d *decoder) rowBefore(c *storedChange, revision uint64) []byte {
	row := c.original
	if row == nil && c.kind == changeDelete {
		row = c.row
	}
	if row != nil {
		old, err := keyspace.WrittenBy(row, revision)
		if err != nil {
			d.fail(err)
		}
		if !old {
			return nil
		}
		return row
	}
	if c.age == 0 {
		d.fail(errors.New("an update without the old revision"))
	}
	if d.revision-c.age > revision {
		return nil
	}
	fields := d.fields(c.table, c.row)
	if d.err != nil {
		return nil
	}
	before := c.before(fields)
	for i, at := range c.table.at {
		fields[i] = before[at]
	}
	return rows.Append(nil, d.revision-c.age, c.table.ids, fields)
}

func putWithEntries(t *schema.Table, stored []byte, put func(key, value []byte)) error {
	row, _, err := keyspace.DecodeRow(stored, t)
	if err != nil {
		return errors.Join(errCorrupt, err)
	}
	tuple := t.KeyOf(nil, row)
	key := keyspace.AppendRowKey(nil, t, tuple)
	put(key, stored)
	for _, x := range t.Indexes {
		if x.Has(row) {
			put(keyspace.AppendIndexKey(nil, x, tuple, row), key[keyspace.PrefixBytes:])
		}
	}
	return nil
}
