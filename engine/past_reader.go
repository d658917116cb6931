package engine

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"slices"

	"lockstep/engine/keyspace"
	"lockstep/engine/schema"
)

// pollSkipped is the number of newer rows that are passed over between calls of Past.Poll.
const pollSkipped = 1024

// pastReader shows the rows and index entries of an earlier revision. A range of them must
// lie within one table or index.
type pastReader struct {
	present  keyspace.Reader
	past     Past
	revision uint64
	schema   *schema.Schema
}

// tableOf returns the table of a row or an index entry; nil for other keys.
func (r *pastReader) tableOf(key []byte) *schema.Table {
	if len(key) < keyspace.PrefixBytes {
		return nil
	}
	switch id := binary.BigEndian.Uint32(key[1:]); key[0] {
	case keyspace.Rows:
		return r.schema.TableByID(id)
	case keyspace.Indexes:
		for _, t := range r.schema.Tables {
			if slices.ContainsFunc(t.Indexes, func(x *schema.Index) bool { return x.ID == id }) {
				return t
			}
		}
	}
	return nil
}

// unchanged reports whether a present row, or the row of a present index entry, is as it
// was. Entries of a dropped index may have outlived their rows.
func (r *pastReader) unchanged(t *schema.Table, key, stored []byte) (ok bool, err error) {
	if key[0] == keyspace.Indexes {
		if stored, ok, err = r.present.Get(append(keyspace.Prefix(keyspace.Rows, t.ID), stored...), nil); !ok {
			return false, err
		}
	}
	return keyspace.WrittenBy(stored, r.revision)
}

func (r *pastReader) Get(key, dst []byte) ([]byte, bool, error) {
	t := r.tableOf(key)
	stored, ok, err := r.present.Get(key, dst)
	if ok && t != nil {
		ok, err = r.unchanged(t, key, stored)
	}
	if ok || err != nil || t == nil {
		return stored, ok, err
	}
	replaced, err := r.past.Replaced(t)
	if err != nil || replaced == nil {
		return nil, false, err
	}
	return replaced.Get(key, dst)
}

func (r *pastReader) NewIter(lower, upper []byte) keyspace.Iterator {
	present, t := r.present.NewIter(lower, upper), r.tableOf(lower)
	if t == nil {
		return present
	}
	replaced, err := r.past.Replaced(t)
	it := &mergedIter{present: present, poll: r.past.Poll, err: err, keeps: func(key, stored []byte) (bool, error) { return r.unchanged(t, key, stored) }}
	if err == nil && replaced != nil {
		it.replaced = replaced.NewIter(lower, upper)
	}
	return it
}

// mergedIter merges the unchanged keys of a snapshot with the replaced ones.
type mergedIter struct {
	keeps func(key, value []byte) (bool, error) // reports whether a key of the snapshot is unchanged
	poll  func() error

	present, replaced       keyspace.Iterator // replaced may be nil
	hasPresent, hasReplaced bool
	at                      keyspace.Iterator // the one with the current key; nil at the end
	desc                    bool
	skipped                 int
	err                     error
}

func (it *mergedIter) First() bool { return it.seek(false, keyspace.Iterator.First) }
func (it *mergedIter) Last() bool  { return it.seek(true, keyspace.Iterator.Last) }

func (it *mergedIter) SeekGE(key []byte) bool {
	return it.seek(false, func(i keyspace.Iterator) bool { return i.SeekGE(key) })
}

func (it *mergedIter) SeekLT(key []byte) bool {
	return it.seek(true, func(i keyspace.Iterator) bool { return i.SeekLT(key) })
}

func (it *mergedIter) seek(desc bool, move func(keyspace.Iterator) bool) bool {
	it.desc, it.hasPresent, it.hasReplaced = desc, move(it.present), it.replaced != nil && move(it.replaced)
	return it.settle()
}

func (it *mergedIter) Next() bool {
	if it.desc && it.at != nil {
		return it.SeekGE(append(slices.Clone(it.Key()), 0))
	}
	return it.advance()
}

func (it *mergedIter) Prev() bool {
	if !it.desc && it.at != nil {
		return it.SeekLT(slices.Clone(it.Key()))
	}
	return it.advance()
}

func (it *mergedIter) advance() bool {
	switch it.at {
	case nil:
		return false
	case it.present:
		it.hasPresent = it.step(it.present)
	default:
		it.hasReplaced = it.step(it.replaced)
	}
	return it.settle()
}

func (it *mergedIter) step(i keyspace.Iterator) bool {
	if it.desc {
		return i.Prev()
	}
	return i.Next()
}

// settle chooses the side with the next key.
func (it *mergedIter) settle() bool {
	for it.at = nil; it.hasPresent && it.Err() == nil; it.hasPresent = it.step(it.present) {
		if it.hasReplaced {
			order := bytes.Compare(it.replaced.Key(), it.present.Key())
			if order == 0 {
				continue
			}
			if (order > 0) == it.desc {
				break
			}
		}
		var ok bool
		if ok, it.err = it.keeps(it.present.Key(), it.present.Value()); ok {
			it.at = it.present
			return true
		}
		if it.skipped++; it.skipped%pollSkipped == 0 && it.err == nil {
			it.err = it.poll()
		}
	}
	if it.hasReplaced && it.Err() == nil {
		it.at = it.replaced
	}
	return it.at != nil
}

func (it *mergedIter) Skipped() int  { return it.skipped + it.present.Skipped() }
func (it *mergedIter) Key() []byte   { return it.at.Key() }
func (it *mergedIter) Value() []byte { return it.at.Value() }

func (it *mergedIter) Err() error {
	if it.err == nil && it.replaced != nil {
		it.err = it.replaced.Err()
	}
	return cmp.Or(it.err, it.present.Err())
}

func (it *mergedIter) Close() error {
	if it.replaced == nil {
		return it.present.Close()
	}
	return errors.Join(it.present.Close(), it.replaced.Close())
}
