package engine

import (
	"lockstep/engine/keyspace"
	"lockstep/engine/rows"
)

// ShowCommitRevisions makes all following reads show in _revision when a row was committed. For a
// transaction across groups, that is later than the prepare that wrote the row. expect needs the
// revision of the prepare.
func (v *View) ShowCommitRevisions() { v.reader = committedReader{v.reader} }

type committedReader struct{ keyspace.Reader }

func (r committedReader) Get(key, dst []byte) ([]byte, bool, error) {
	stored, ok, err := r.Reader.Get(key, dst)
	return committed(key, stored), ok, err
}

func (r committedReader) NewIter(lower, upper []byte) keyspace.Iterator {
	return committedIter{r.Reader.NewIter(lower, upper)}
}

type committedIter struct{ keyspace.Iterator }

func (it committedIter) Value() []byte { return committed(it.Key(), it.Iterator.Value()) }

func committed(key, stored []byte) []byte {
	if key[0] != keyspace.Rows {
		return stored
	}
	return rows.WrittenOnAppearing(stored)
}
