package engine

import (
	"lockstep/engine/keyspace"
	"lockstep/engine/overlay"
	"lockstep/engine/record"
)

// overlayRecords is the store of operations. The overlay treats its records like index entries,
// so they are committed and undone together with the rows.
type overlayRecords struct{ e *executor }

func (r overlayRecords) Get(key []byte) ([]byte, error) { return r.e.rows.Entry(key) }

func (r overlayRecords) Set(key, record []byte) {
	r.e.written += len(key) + len(record)
	r.e.rows.SetEntry(key, record)
}

func (r overlayRecords) Scan(prefix, from []byte, visit func(key, record []byte) bool) error {
	return r.e.rows.ScanEntries(from, keyspace.PrefixEnd(prefix), false, func(key, record []byte) (bool, error) { return visit(key, record), nil })
}

// appendRecords appends what the present item wrote to overlayRecords, for the digest. Index
// entries are left out, because they follow from the rows.
func (e *executor) appendRecords(dst []byte) []byte {
	for _, c := range e.rows.EntryChanges(overlay.Mark{}) {
		if key := c.Key(); key[0] > keyspace.Packed {
			dst = record.AppendTexts(record.AppendTexts(dst, key), c.Value())
		}
	}
	return dst
}

// Records reads the records of all subjects. It checks no rights.
func (v *View) Records() record.Source { return viewRecords{v.reader} }

// viewRecords reads the records of operations from a snapshot.
type viewRecords struct{ reader keyspace.Reader }

func (r viewRecords) Get(key []byte) ([]byte, error) {
	record, ok, err := r.reader.Get(key, nil)
	if !ok {
		return nil, err
	}
	return record, err
}

func (r viewRecords) Scan(prefix, from []byte, visit func(key, record []byte) bool) error {
	it := r.reader.NewIter(from, keyspace.PrefixEnd(prefix))
	for ok := it.First(); ok && visit(it.Key(), it.Value()); {
		ok = it.Next()
	}
	return keyspace.Close(it, it.Err())
}
