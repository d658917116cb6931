package file

import "encoding/binary"

// RemovedMillis is how long the traces of a removed file or an ended upload stay.
const RemovedMillis = max(retiredMillis, UploadMillis)

// HasRemoved reports whether anything is left of the files and uploads that had ended by a time.
// The queue of idle uploads has their paths, also after they have finished.
func (r *Reader) HasRemoved(untilMillis int64) bool {
	return r.hasDue(retired, untilMillis+retiredMillis) || r.hasDue(idleUploads, untilMillis+UploadMillis)
}

func (r *Reader) hasDue(q queue, atMillis int64) (found bool) {
	from := r.Summary().Due[q]
	if from == 0 || from > atMillis {
		return false
	}
	r.scan(q.prefix(), q.key(from, ""), func(key, _ []byte) bool {
		found = int64(binary.BigEndian.Uint64(key[len(q.prefix()):])) <= atMillis
		return false
	})
	return found
}
