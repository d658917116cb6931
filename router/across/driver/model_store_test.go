package driver_test

import (
	"bytes"
	"maps"
	"slices"

	"lockstep/engine/keyspace"
)

// mapStore is an keyspace.Store that is cheap to copy.
type mapStore map[string][]byte

func (s mapStore) Get(key, dst []byte) ([]byte, bool, error) {
	v, ok := s[string(key)]
	return append(dst[:0], v...), ok, nil
}

func between(key string, lower, upper []byte) bool {
	return key >= string(lower) && (upper == nil || key < string(upper))
}

func (s mapStore) NewIter(lower, upper []byte) keyspace.Iterator {
	it := &mapIterator{store: s}
	for key := range s {
		if between(key, lower, upper) {
			it.keys = append(it.keys, key)
		}
	}
	slices.Sort(it.keys)
	return it
}

func (s mapStore) NewBatch() keyspace.Batch { return &mapBatch{s, maps.Clone(s)} }

// mapBatch must be the only writer of its store.
type mapBatch struct{ store, next mapStore }

func (b *mapBatch) Set(key, value []byte) { b.next[string(key)] = bytes.Clone(value) }
func (b *mapBatch) Delete(key []byte)     { delete(b.next, string(key)) }
func (b *mapBatch) Reset()                { b.next = maps.Clone(b.store) }

func (b *mapBatch) DeleteRange(start, end []byte) {
	maps.DeleteFunc(b.next, func(key string, _ []byte) bool { return between(key, start, end) })
}

func (b *mapBatch) Commit() error {
	clear(b.store)
	maps.Copy(b.store, b.next)
	return nil
}

type mapIterator struct {
	store mapStore
	keys  []string
	at    int
}

func (it *mapIterator) move(to int) bool {
	it.at = to
	return to >= 0 && to < len(it.keys)
}

func (it *mapIterator) find(key []byte) int {
	at, _ := slices.BinarySearch(it.keys, string(key))
	return at
}

func (it *mapIterator) First() bool            { return it.move(0) }
func (it *mapIterator) Last() bool             { return it.move(len(it.keys) - 1) }
func (it *mapIterator) SeekGE(key []byte) bool { return it.move(it.find(key)) }
func (it *mapIterator) SeekLT(key []byte) bool { return it.move(it.find(key) - 1) }
func (it *mapIterator) Next() bool             { return it.move(it.at + 1) }
func (it *mapIterator) Prev() bool             { return it.move(it.at - 1) }
func (it *mapIterator) Skipped() int           { return 0 }
func (it *mapIterator) Key() []byte            { return []byte(it.keys[it.at]) }
func (it *mapIterator) Value() []byte          { return it.store[it.keys[it.at]] }
func (it *mapIterator) Err() error             { return nil }
func (it *mapIterator) Close() error           { return nil }
