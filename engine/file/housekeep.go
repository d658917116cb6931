package file

import (
	"bytes"
	"encoding/binary"
)

// listed is the record of keys that say everything themselves. It is read-only.
var listed = []byte{1}

// entry is an entry of a queue.
type entry struct {
	atMillis int64
	name     string
	record   []byte
}

func (w *writer) enqueue(q queue, atMillis int64, name string, record []byte) {
	w.set(q.key(atMillis, name), record)
	if due := &w.summary.Due[q]; *due == 0 || atMillis < *due {
		*due = atMillis
	}
}

// sweep removes and handles the first entries of a queue, as long as they are wanted.
func (w *writer) sweep(q queue, wanted func(atMillis int64) bool, handle func(entry)) {
	due := &w.summary.Due[q]
	if *due == 0 || !wanted(*due) {
		return
	}
	var first []entry
	w.scan(q.prefix(), q.key(*due, ""), func(key, record []byte) bool {
		at := int64(binary.BigEndian.Uint64(key[len(q.prefix()):]))
		first = append(first, entry{at, string(key[queueHead:]), bytes.Clone(record)})
		return len(first) <= sweepLimit && wanted(at)
	})
	*due = 0
	for i, e := range first {
		if i == sweepLimit || !wanted(e.atMillis) {
			w.enqueue(q, e.atMillis, e.name, e.record) // it stays, and the queue begins with it
			return
		}
		w.set(q.key(e.atMillis, e.name), nil)
		handle(e)
	}
}

func (w *writer) housekeep() {
	isDue := func(atMillis int64) bool { return atMillis <= w.NowMillis }
	w.sweep(retired, isDue, w.dropRetired)
	w.sweep(expiringFiles, func(atMillis int64) bool { return isDue(atMillis) && !w.KeepsExpired }, func(e entry) {
		if f := w.File(e.name); f != nil {
			w.unlink(f)
			w.announce("expire", f)
		}
	})
	w.sweep(idleUploads, isDue, func(e entry) {
		switch u := w.load(e.name); {
		case !u.stored:
		case isDue(u.ExpiresMillis):
			w.discard(u)
		default:
			w.enqueue(idleUploads, u.ExpiresMillis, e.name, listed)
		}
	})
}
