package engine

import (
	"bytes"
	"slices"

	"lockstep/engine/keyspace"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// maxWatchedRanges limits the memory of a Reads, which thousands of waiting clients keep. Beyond it,
// one range stands for all reads of a table or an index.
const maxWatchedRanges = 256

// Reads has what results depend on besides the schema and the caller's rights. It keeps ranges like the
// readSet of a Draft. But nothing reads them again, so it also has the rows that an index led to.
// The zero value is empty. It is not safe for concurrent use.
type Reads struct {
	// Clock means that a result may change without any write, because it used the time or the revision.
	Clock bool
	// UntilMillis is when the first row that was read expires, by the log's time, or 0.
	UntilMillis int64

	ranges []*keySpan
	open   []*recordingIter
}

// Record adds all following reads of the view and of its clones to r, whoever makes them.
func (v *View) Record(r *Reads) { v.reader, v.reads = recordingReader{v.reader, r}, r }

// NoteClock records that a result depends on the time.
func (v *View) NoteClock() {
	if v != nil && v.reads != nil {
		v.reads.Clock = true
	}
}

// noteExpiry records the expiry of a row that readers still see.
func (v *View) noteExpiry(at value.Value) {
	if r := v.reads; r != nil && !at.IsNull() {
		if millis := max(program.CeilMillis(at), 1); r.UntilMillis == 0 || millis < r.UntilMillis {
			r.UntilMillis = millis
		}
	}
}

// noteRow is noteExpiry for a whole row, which may be null.
func (v *View) noteRow(t *schema.Table, row value.Value) {
	if v.reads != nil && t.Expiry != nil && !row.IsNull() {
		v.noteExpiry(row.Field(t.Expiry.Columns[0]))
	}
}

// Ranges calls visit with the keys of rows and index entries that were read, from low on and before
// high. The ranges are in order and don't overlap.
func (r *Reads) Ranges(visit func(low, high []byte)) {
	for _, it := range r.open {
		r.add(it.low, it.high)
	}
	r.compact()
	for _, s := range r.ranges {
		visit(s.low, s.high)
	}
}

func (r *Reads) add(low, high []byte) {
	if !keyspace.OfTable(low) {
		return
	}
	if r.ranges = append(r.ranges, &keySpan{low: low, high: high}); len(r.ranges) >= 4*maxWatchedRanges && len(r.ranges) == cap(r.ranges) {
		r.compact()
	}
}

func (r *Reads) compact() {
	list := merged(r.ranges)
	r.ranges = r.ranges[:0]
	for i := range list {
		s, last := &list[i], len(r.ranges)-1
		if len(list) > maxWatchedRanges && last >= 0 && bytes.HasPrefix(s.low, r.ranges[last].low[:keyspace.PrefixBytes]) {
			r.ranges[last].high = s.high
		} else {
			r.ranges = append(r.ranges, s)
		}
	}
}

// recordingReader is below all ways to read a view, so that none can forget to record.
type recordingReader struct {
	keyspace.Reader
	reads *Reads
}

func (r recordingReader) ForRows() keyspace.Reader {
	return recordingReader{forRows(r.Reader), r.reads}
}

func (r recordingReader) Get(key, dst []byte) ([]byte, bool, error) {
	high := keyAfter(key)
	r.reads.add(high[:len(key)], high)
	return r.Reader.Get(key, dst)
}

func (r recordingReader) NewIter(lower, upper []byte) keyspace.Iterator {
	it := &recordingIter{Iterator: r.Reader.NewIter(lower, upper), keySpan: keySpan{low: bytes.Clone(lower), high: bytes.Clone(upper)}, reads: r.reads}
	r.reads.open = append(r.reads.open, it)
	return it
}

func keyAfter(key []byte) []byte { return slices.Concat(key, []byte{0}) }

// recordingIter records its range when it is closed. One that has only walked from one end, and stopped
// early, has read nothing beyond its last key.
type recordingIter struct {
	keyspace.Iterator
	keySpan
	reads             *Reads
	up, down, atEntry bool // both directions are set after a jump
}

func (it *recordingIter) moved(up, down, ok bool) bool {
	it.up, it.down, it.atEntry = it.up || up, it.down || down, ok
	return ok
}

func (it *recordingIter) First() bool { return it.moved(true, it.up, it.Iterator.First()) }
func (it *recordingIter) Last() bool  { return it.moved(it.down, true, it.Iterator.Last()) }
func (it *recordingIter) Next() bool  { return it.moved(true, false, it.Iterator.Next()) }
func (it *recordingIter) Prev() bool  { return it.moved(false, true, it.Iterator.Prev()) }
func (it *recordingIter) SeekGE(key []byte) bool {
	return it.moved(true, true, it.Iterator.SeekGE(key))
}
func (it *recordingIter) SeekLT(key []byte) bool {
	return it.moved(true, true, it.Iterator.SeekLT(key))
}

func (it *recordingIter) Close() error {
	if it.atEntry && !it.down {
		it.high = keyAfter(it.Key())
	} else if it.atEntry && !it.up {
		it.low = bytes.Clone(it.Key())
	}
	it.atEntry = false
	it.reads.open = slices.DeleteFunc(it.reads.open, func(other *recordingIter) bool { return other == it })
	if it.up || it.down { // a cursor opens one only to see what it can do
		it.reads.add(it.low, it.high)
	}
	return it.Iterator.Close()
}
