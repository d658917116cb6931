package engine

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"hash"
	"maps"
	"slices"

	"lockstep/engine/access"
	"lockstep/engine/across/participant"
	"lockstep/engine/keyspace"
	"lockstep/engine/overlay"
	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// The costs of certifying reads, in the units of package lang. They are part of the meaning of the log.
const (
	certifyCost = program.CostLimit / 2
	// certifySlack is for rows that expire or are removed before the log has the transaction.
	certifySlack = certifyCost / 5

	certifyKeyCost   = 40
	certifySeekCost  = 3_000
	certifyRowCost   = 20
	certifyEntryCost = 100
)

// storedRows has the rows of a replica or a snapshot, with the expired ones.
type storedRows interface {
	row(t *schema.Table, key []byte) (value.Value, error)
	entry(key []byte) ([]byte, error)
	scanRows(t *schema.Table, low, high []byte, visit func(value.Value) bool) error
	scanEntries(low, high []byte, visit func(key, tuple []byte) (bool, error)) error
	expired(t *schema.Table, row value.Value) (bool, error)
}

// certifier finds what a read sees. The node and the replicas share it, so they can't differ in more than their rows.
type certifier struct {
	storedRows
	cost, limit uint64

	hash hash.Hash
	buf  []byte
}

var errTooManyReads = errors.New("the reads cost too much to certify")

// seen returns the revision of a single row, or else a digest of keys and revisions. A row that a part has
// prepared keeps that revision when it appears, so only exact revisions tell that nothing has changed.
func (c *certifier) seen(t *schema.Table, r *program.Read) (seen []byte, err error) {
	c.cost += certifyKeyCost + uint64(len(r.Low)+len(r.High))/2
	if len(r.High) == 0 && r.Low[0] == keyspace.Rows {
		row, err := c.row(t, r.Low)
		if err == nil {
			row, err = c.live(t, row)
		}
		if row.IsNull() {
			return nil, err
		}
		return binary.AppendUvarint(nil, uint64(row.Field(t.RevisionIndex()).Int())), err
	}
	if c.hash == nil {
		c.hash = sha256.New()
	}
	c.hash.Reset()
	addEntry := func(_, tuple []byte) (bool, error) {
		c.cost += certifyEntryCost
		row, err := c.row(t, append(keyspace.Prefix(keyspace.Rows, t.ID), tuple...))
		if err == nil {
			err = c.add(t, row)
		}
		return err == nil, err
	}
	var failed error
	switch {
	case len(r.High) == 0:
		var tuple []byte
		if tuple, err = c.entry(r.Low); tuple != nil {
			_, err = addEntry(nil, tuple)
		}
	case r.Low[0] == keyspace.Rows:
		c.cost += certifySeekCost
		err = c.scanRows(t, r.Low, r.High, func(row value.Value) bool {
			failed = c.add(t, row)
			return failed == nil
		})
	default:
		c.cost += certifySeekCost
		err = c.scanEntries(r.Low, r.High, addEntry)
	}
	if err == nil && failed == nil && c.cost > c.limit {
		err = errTooManyReads
	}
	return c.hash.Sum(nil)[:digestBytes], errors.Join(err, failed)
}

// live charges for a row, and returns null if it has expired.
func (c *certifier) live(t *schema.Table, row value.Value) (value.Value, error) {
	if c.cost += certifyRowCost + uint64(row.Size().Bytes)/16 + uint64(row.Size().Nodes)/2; c.cost > c.limit {
		return value.Value{}, errTooManyReads
	}
	if expired, err := c.expired(t, row); expired || err != nil {
		return value.Value{}, err
	}
	return row, nil
}

func (c *certifier) add(t *schema.Table, row value.Value) error {
	row, err := c.live(t, row)
	if !row.IsNull() {
		var few [schema.MaxKeyColumns]value.Value
		c.buf = keyspace.AppendTuple(c.buf[:0], t.KeyOf(few[:0], row))
		c.hash.Write(binary.AppendUvarint(c.buf, uint64(row.Field(t.RevisionIndex()).Int())))
	}
	return err
}

// itemRows are the rows before the present item. Reading them meets the marks of prepared parts.
type itemRows struct{ e *executor }

func (r itemRows) row(t *schema.Table, key []byte) (value.Value, error) {
	if len(key) > keyspace.MaxRowKey { // no row has it, and the cache can't hold it
		return value.Value{}, nil
	}
	r.e.parts.read(participant.OnRow, key)
	s, err := r.e.rows.Row(t, key)
	if err != nil {
		return value.Value{}, err
	}
	return s.Row, nil
}

func (r itemRows) entry(key []byte) ([]byte, error) {
	r.e.parts.read(participant.OnUnique, key)
	return r.e.rows.Entry(key)
}

func (r itemRows) scanRows(t *schema.Table, low, high []byte, visit func(value.Value) bool) error {
	return r.e.rows.ScanRows(t, low, high, false, visit)
}

func (r itemRows) scanEntries(low, high []byte, visit func(key, tuple []byte) (bool, error)) error {
	return r.e.rows.ScanEntries(low, high, false, visit)
}

func (r itemRows) expired(t *schema.Table, row value.Value) (bool, error) {
	return r.e.expired(t, row), nil
}

// snapshotRows are the rows of a view.
type snapshotRows struct{ *View }

func (r snapshotRows) row(t *schema.Table, key []byte) (value.Value, error) {
	row, _, err := keyspace.ReadRow(forRows(r.reader), t, key, &r.buf)
	return row, err
}

func (r snapshotRows) entry(key []byte) ([]byte, error) { return r.Records().Get(key) }

func (r snapshotRows) scanRows(t *schema.Table, low, high []byte, visit func(value.Value) bool) error {
	return r.scanEntries(low, high, func(_, raw []byte) (bool, error) {
		row, err := r.scannedRow(t, nil, raw)
		return err == nil && visit(row), err
	})
}

func (r snapshotRows) scanEntries(low, high []byte, visit func(key, value []byte) (bool, error)) error {
	it := r.reader.NewIter(low, high)
	for ok := it.First(); ok; ok = it.Next() {
		if more, err := visit(it.Key(), it.Value()); !more {
			return keyspace.Close(it, err)
		}
	}
	return keyspace.Close(it, it.Err())
}

// certify checks that a node would read the same rows now. If not, the error is a *program.StaleError.
func (e *executor) certify(who access.Who, ev *program.Evaluation) (cost uint64, err error) {
	hides := func(t *program.SQLTable) bool { return !e.callers.judge.SeesAll(who, 0, t.Name) }
	if !e.trying && ev.Access != e.callers.print && (ev.Filtered || e.callers.judge != nil && slices.ContainsFunc(ev.Tables, hides)) {
		return 0, &program.StaleError{Why: "the caller's rights are changing"}
	}
	c := certifier{storedRows: itemRows{e}, limit: certifyCost}
	for i := range ev.Reads {
		r, t := &ev.Reads[i], ev.Tables[ev.Reads[i].Table].Table
		if r.Whole || len(r.High) > 0 {
			e.parts.scan(t)
		}
		why := "other transactions kept changing the rows of " + t.Name + " that the statements read"
		var seen []byte
		switch {
		case r.Whole && (e.trying || e.rehearsing):
			continue
		case r.Whole:
			why = "the statements read too much of " + t.Name + " to check each row, and other transactions kept changing that table: " +
				"add an index for the condition, or use lockstep sql --write --batches"
			if r.UntilMillis == 0 || program.CeilMillis(e.tx.Now) < r.UntilMillis {
				seen = binary.AppendUvarint(nil, e.machine.watched.lastChange(t.ID, e.revision-1))
			}
		case !isIn(t, r.Low, r.High):
			err = errTooManyReads // in a rehearsal, the index is gone
		default:
			seen, err = c.seen(t, r)
		}
		if err != nil && !errors.Is(err, errTooManyReads) {
			return c.cost, err
		}
		if !e.trying && (err != nil || !bytes.Equal(seen, r.Seen)) {
			return c.cost, &program.StaleError{Key: string(r.Low), Why: why}
		}
	}
	return c.cost, nil
}

// isIn reports whether a key, or the range from it to high, is within a table's rows or one of its indexes.
func isIn(t *schema.Table, key, high []byte) bool {
	if len(key) < keyspace.PrefixBytes ||
		len(high) > 0 && (bytes.Compare(key, high) >= 0 || bytes.Compare(high, keyspace.PrefixEnd(key[:keyspace.PrefixBytes])) > 0) {
		return false
	}
	id := binary.BigEndian.Uint32(key[1:])
	return key[0] == keyspace.Rows && id == t.ID ||
		key[0] == keyspace.Indexes && slices.ContainsFunc(t.Indexes, func(x *schema.Index) bool { return x.ID == id })
}

// watchedTables has the revision of the last change of some tables. That certifies reads of too many rows.
// A table is watched from its first such read until the next schema, so other tables cost nothing.
type watchedTables struct {
	last  map[uint32]uint64
	dirty bool
}

// lastChange begins to watch a table, if necessary, as if it had changed at the present revision.
func (w *watchedTables) lastChange(table uint32, present uint64) uint64 {
	if _, ok := w.last[table]; !ok {
		if w.last == nil {
			w.last = map[uint32]uint64{}
		}
		w.last[table], w.dirty = present, true
	}
	return w.last[table]
}

func (w *watchedTables) note(changes []overlay.Change, revision uint64) {
	for i := 0; i < len(changes) && len(w.last) > 0; i++ {
		w.changed(keyspace.NumberOf(changes[i].Slot.Key), revision)
	}
}

func (w *watchedTables) changed(table uint32, revision uint64) {
	if last, ok := w.last[table]; ok && last != revision {
		w.last[table], w.dirty = revision, true
	}
}

func (w *watchedTables) forget() { w.last, w.dirty = nil, w.dirty || w.last != nil }

func (w *watchedTables) fill(b keyspace.Batch) {
	if !w.dirty {
		return
	}
	var raw []byte
	for _, table := range slices.Sorted(maps.Keys(w.last)) {
		raw = record.AppendNumbers(raw, uint64(table), w.last[table])
	}
	w.dirty = false
	keyspace.Put(b, keyspace.WatchedKey(), raw, raw != nil)
}

func (w *watchedTables) load(r keyspace.Reader) error {
	raw, _, err := r.Get(keyspace.WatchedKey(), nil)
	if err != nil {
		return err
	}
	d := record.NewDecoder(raw)
	for len(d.Rest()) > 0 {
		w.lastChange(uint32(d.Number()), d.Number())
	}
	w.dirty = false
	return endRecord(&d, "the last changes of tables")
}
