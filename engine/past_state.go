package engine

import (
	"encoding/binary"
	"slices"

	"lockstep/engine/feed"
	"lockstep/engine/keyspace"
	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/schema"
)

// maxPastSchemas limits the replaced schemas that are kept. If there are more, the
// revisions of the oldest one can't be read any more.
const maxPastSchemas = 1000

// history is what reads of earlier revisions need besides the change feed. It is
// replicated state.
type history struct {
	on          bool   // the group has FormatHistory, and its feed has row changes
	start       uint64 // the revision at which it was turned on
	startMillis int64  // tx.now of that revision
	earliest    uint64 // the first revision that can be read
	skips       []skippedRevisions
	schemas     []pastSchema // oldest first
}

// skippedRevisions are those between two revisions, which a recovery or restore left out.
type skippedRevisions struct{ after, before uint64 }

// pastSchema is a replaced schema. Its document and layout have their own keys.
type pastSchema struct {
	version uint64 // 0: the group had no schema
	until   uint64 // the revision that replaced it

	tables, indexes []uint32 // were dropped then; their data is kept at least as long as this schema
	narrowed        []uint32 // tables whose stored rows have more than later schemas decode
}

// startHistory turns the history on as soon as that is possible.
func (m *Machine) startHistory() {
	if !m.history.on {
		m.restartHistory()
	}
}

// restartHistory makes the present revision the earliest one.
func (m *Machine) restartHistory() {
	if h := &m.history; m.feed.Extent().On && m.format >= FormatHistory {
		h.on, h.start, h.startMillis = true, m.revision, m.nowMillis
		m.trimHistory(m.revision)
	}
}

// recordTime gives the feed the time of a revision that is no transaction.
func (m *Machine) recordTime() {
	if m.history.on {
		m.feed.Cover(m.revision, m.nowMillis)
		m.closeRecord()
	}
}

// recordSkip notes that the group went from a revision straight to the present one.
func (m *Machine) recordSkip(from uint64) {
	h := &m.history
	if !h.on {
		return
	}
	// A restore skips twice. The revision in between belonged to the group that it replaces.
	if n := len(h.skips); n > 0 && h.skips[n-1].before == from {
		h.skips[n-1].before = m.revision
	} else {
		h.skips = append(h.skips, skippedRevisions{from, m.revision})
	}
	m.recordTime()
	m.trimHistory(h.earliest)
}

// retireSchema is called when the present schema has replaced old, which is nil at first.
func (m *Machine) retireSchema(old *program.Compiled, change *schema.Change) {
	h := &m.history
	past := pastSchema{until: m.revision, tables: change.DroppedTables, indexes: change.DroppedIndexes}
	if !h.on {
		m.deleteUnused(past.tables, past.indexes)
		return
	}
	if old != nil {
		past.version, past.narrowed = old.Version, narrowedTables(old.Schema, m.compiled.Schema)
		m.batch.Set(keyspace.PastKey(keyspace.SchemaKey(), old.Version), old.Doc.Stored())
		m.batch.Set(keyspace.PastKey(keyspace.LayoutKey(), old.Version), old.Layout.AppendBinary(nil))
	}
	m.recordTime()
	if h.schemas = append(h.schemas, past); len(h.schemas) > maxPastSchemas {
		h.earliest = h.schemas[0].until
	}
	m.trimHistory(h.earliest)
}

// narrowedTables returns the tables that lose a column. Another language version affects
// all tables, because it may decode ints differently.
func narrowedTables(old, next *schema.Schema) (ids []uint32) {
	for _, t := range old.Tables {
		kept := next.TableByID(t.ID)
		dropped := func(column uint32) bool { return !slices.Contains(kept.StoredIDs, column) }
		if kept != nil && (old.Language != next.Language || slices.ContainsFunc(t.StoredIDs, dropped)) {
			ids = append(ids, t.ID)
		}
	}
	return ids
}

// narrowedAfter reports whether a table was narrowed after a revision.
func (h *history) narrowedAfter(table uint32, revision uint64) bool {
	for i := len(h.schemas) - 1; i >= 0 && h.schemas[i].until > revision; i-- {
		if slices.Contains(h.schemas[i].narrowed, table) {
			return true
		}
	}
	return false
}

// trimHistory deletes what only revisions before earliest need, and stores the history.
func (m *Machine) trimHistory(earliest uint64) {
	h := &m.history
	h.earliest = max(h.earliest, earliest)
	for ; len(h.skips) > 0 && h.skips[0].after < h.earliest; h.skips = h.skips[1:] {
		h.earliest = max(h.earliest, h.skips[0].before)
	}
	for len(h.schemas) > 0 && h.schemas[0].until <= h.earliest {
		past := &h.schemas[0]
		h.schemas = h.schemas[1:]
		m.deleteUnused(past.tables, past.indexes)
		m.batch.Delete(keyspace.PastKey(keyspace.SchemaKey(), past.version))
		m.batch.Delete(keyspace.PastKey(keyspace.LayoutKey(), past.version))
	}
	m.batch.Set(keyspace.HistoryKey(), h.append(nil))
}

func (h *history) append(dst []byte) []byte {
	dst = record.AppendNumbers(dst, h.start, uint64(h.startMillis), h.earliest, uint64(len(h.skips)))
	for _, s := range h.skips {
		dst = record.AppendNumbers(dst, s.after, s.before)
	}
	dst = binary.AppendUvarint(dst, uint64(len(h.schemas)))
	for _, s := range h.schemas {
		dst = record.AppendNumbers(dst, s.version, s.until)
		for _, ids := range [][]uint32{s.tables, s.indexes, s.narrowed} {
			dst = record.AppendNumbers(binary.AppendUvarint(dst, uint64(len(ids))), ids...)
		}
	}
	return dst
}

func loadHistory(r keyspace.Reader) (history, error) {
	raw, ok, err := r.Get(keyspace.HistoryKey(), nil)
	if err != nil || !ok {
		return history{}, err
	}
	d := record.NewDecoder(raw)
	revision := func() uint64 { return d.UpTo(keyspace.MaxCounter) }
	ids := func() (list []uint32) {
		for range d.Count() {
			list = append(list, uint32(d.UpTo(keyspace.MaxCounter)))
		}
		return list
	}
	h := history{on: true, start: revision(), startMillis: int64(d.UpTo(keyspace.MaxCounter)), earliest: revision()}
	for range d.Count() {
		h.skips = append(h.skips, skippedRevisions{revision(), revision()})
	}
	for range d.Count() {
		h.schemas = append(h.schemas, pastSchema{revision(), revision(), ids(), ids(), ids()})
	}
	if d.Failed() {
		return h, keyspace.ErrCorrupt
	}
	return h, nil
}

// replacedSchemas lists the kept schemas for a reader of the feed.
func (h *history) replacedSchemas() (list []feed.ReplacedSchema) {
	for _, s := range h.schemas {
		if s.version != 0 {
			list = append(list, feed.ReplacedSchema{Version: s.version, Until: s.until})
		}
	}
	return list
}
