package engine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
)

var errPacked = errors.New("a record of outcomes is missing or corrupt")

// packedGetter reads a record or a block, nil if there is none. The value is valid until
// the next call.
type packedGetter func(slice uint32, kind byte, number uint32) ([]byte, error)

// getInto reads a value into a reused buffer. It returns nil if there is none.
func getInto(r Reader, key []byte, buf *[]byte) ([]byte, error) {
	value, ok, err := r.Get(key, (*buf)[:0])
	if err != nil || !ok {
		return nil, err
	}
	*buf = value
	return value, nil
}

// inSealed returns the encoded outcome of an id in a sealed slice, nil if there is none.
func (get packedGetter) inSealed(slice uint32, h idHash, id []byte) ([]byte, error) {
	block, err := get(slice, packedBlock, h.block())
	if err != nil {
		return nil, err
	}
	return get.inRecords(slice, recordsOf(block, h), id)
}

// inRecords returns the encoded outcome of an id in some records, nil if there is none.
func (get packedGetter) inRecords(slice uint32, records []uint32, id []byte) (found []byte, err error) {
	for _, number := range slices.Backward(records) {
		record, err := get(slice, packedRecord, number)
		if err != nil {
			return nil, err
		}
		err = unpack(record, func(other, encoded []byte) {
			if bytes.Equal(other, id) {
				found = encoded
			}
		})
		if found != nil || err != nil {
			return found, err
		}
	}
	return nil, nil
}

// unpack visits the outcomes of a record, which has at least one.
func unpack(record []byte, visit func(id, encoded []byte)) error {
	for {
		var parts [2][]byte
		for i := range parts {
			size, n := binary.Uvarint(record)
			if size == 0 || size > uint64(len(record)-n) {
				return errPacked
			}
			parts[i], record = record[n:n+int(size)], record[n+int(size):]
		}
		visit(parts[0], parts[1])
		if len(record) == 0 {
			return nil
		}
	}
}

// scanOpen visits the stored outcomes of the open slice.
func (s *packedState) scanOpen(r Reader, visit func(record uint32, id, encoded []byte)) error {
	if s.records == 0 {
		return nil
	}
	it := r.NewIter(packedKey(s.open, packedRecord, 0), packedKey(s.open, packedRecord, s.records))
	number := uint32(0)
	for ok := it.First(); ok; ok = it.Next() {
		if err := unpack(it.Value(), func(id, encoded []byte) { visit(number, id, encoded) }); err != nil {
			return closeWith(it, err)
		}
		number++
	}
	if it.Err() == nil && number != s.records {
		return closeWith(it, errPacked)
	}
	return closeWith(it, it.Err())
}

// findStored returns the encoded outcome of an id, nil if there is none.
func (s *packedState) findStored(r Reader, index *OutcomeIndex, id []byte) (found []byte, err error) {
	var buf []byte
	get := packedGetter(func(slice uint32, kind byte, number uint32) ([]byte, error) {
		return getInto(r, packedKey(slice, kind, number), &buf)
	})
	h := hashID(id)
	if block, ok := index.blockAt(s, h); ok {
		records := slices.DeleteFunc(recordsOf(block, h), func(n uint32) bool { return n >= s.records })
		found, err = get.inRecords(s.open, records, id)
	} else {
		err = s.scanOpen(r, func(_ uint32, other, encoded []byte) {
			if bytes.Equal(other, id) {
				found = bytes.Clone(encoded)
			}
		})
	}
	for slice := s.open; slice > s.oldest() && found == nil && err == nil; slice-- {
		found, err = get.inSealed(slice-1, h, id)
	}
	return found, err
}
