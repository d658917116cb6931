package engine

import "github.com/tidwall/btree"

// writtenIter is an Iterator over a range of the keys that a node has written in memory. It passes over the deleted
// ones, which are nil. Opening it copies nothing, because a subquery may do that for each row and read only one key.
type writtenIter struct {
	written      *btree.Map[string, []byte]
	lower, upper string
	key, value   []byte // value is nil at the end
}

func newWrittenIter(written *btree.Map[string, []byte], lower, upper []byte) *writtenIter {
	return &writtenIter{written: written, lower: string(lower), upper: string(upper)}
}

// visit takes a key if it is in the range. It reports whether the search must go on.
func (it *writtenIter) visit(key string, stored []byte) bool {
	if key < it.lower || key >= it.upper {
		return false
	}
	it.key, it.value = []byte(key), stored
	return stored == nil
}

func (it *writtenIter) from(first string) bool {
	it.value = nil
	it.written.Ascend(max(first, it.lower), it.visit)
	return it.value != nil
}

func (it *writtenIter) before(end string) bool {
	it.value, end = nil, min(end, it.upper)
	it.written.Descend(end, func(key string, stored []byte) bool { return key == end || it.visit(key, stored) })
	return it.value != nil
}

func (it *writtenIter) First() bool            { return it.from(it.lower) }
func (it *writtenIter) Last() bool             { return it.before(it.upper) }
func (it *writtenIter) SeekGE(key []byte) bool { return it.from(string(key)) }
func (it *writtenIter) SeekLT(key []byte) bool { return it.before(string(key)) }
func (it *writtenIter) Next() bool             { return it.from(string(it.key) + "\x00") }
func (it *writtenIter) Prev() bool             { return it.before(string(it.key)) }
func (it *writtenIter) Skipped() int           { return 0 }
func (it *writtenIter) Key() []byte            { return it.key }
func (it *writtenIter) Value() []byte          { return it.value }
func (it *writtenIter) Err() error             { return nil }
func (it *writtenIter) Close() error           { return nil }
