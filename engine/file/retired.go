package file

import (
	"bytes"
	"encoding/binary"
)

// retiredUsage describes the retired content of a folder.
type retiredUsage struct {
	Bytes int64
	// FloorMillis is at or before the folder's first entry, like Summary.Due.
	FloorMillis int64
}

func retiredPrefix(folder string) []byte { return key(keyRetired, folder+"\x00") }

// retiredKey repeats the time and the name of an entry of the queue retired under its folder.
func retiredKey(folder string, atMillis int64, name string) []byte {
	return append(binary.BigEndian.AppendUint64(retiredPrefix(folder), uint64(atMillis)), name...)
}

func (w *writer) retiredIn(folder string) (u retiredUsage) {
	w.get(key(keyRetiredUsage, folder), &u)
	return u
}

// retire keeps the content of a file that has lost its path, for downloads that have begun.
func (w *writer) retire(f *File) {
	at, name, folder := w.NowMillis+retiredMillis, string(ContentPrefix(f.Number)[1:]), ""
	if w.RetiresByFolder {
		folder = Folder(f.Path)
	}
	record := encode(&f.Content, folder)
	w.summary.RetiredBytes += f.Size
	w.enqueue(retired, at, name, record)
	if folder == "" {
		return
	}
	u := w.retiredIn(folder)
	if u.Bytes == 0 {
		u.FloorMillis = at
	}
	u.Bytes += f.Size
	w.set(key(keyRetiredUsage, folder), encode(&u, ""))
	w.set(retiredKey(folder, at, name), record)
}

// dropRetired deletes the content of an entry that has left the queue. It is the oldest of its folder.
func (w *writer) dropRetired(e entry) {
	var c Content
	folder, ok := w.decode(retired.key(e.atMillis, e.name), e.record, &c)
	if !ok {
		return
	}
	w.summary.RetiredBytes -= c.Size
	w.drop(c)
	if folder == "" {
		return
	}
	w.set(retiredKey(folder, e.atMillis, e.name), nil)
	var record []byte
	if left := w.retiredIn(folder).Bytes - c.Size; left > 0 {
		record = encode(&retiredUsage{left, e.atMillis}, "")
	}
	w.set(key(keyRetiredUsage, folder), record)
}

// makeRoom deletes the oldest retired content early if a folder or the group stores more than its
// quota. Otherwise a file that is replaced again and again could fill the disk. The folder goes
// first, so that it doesn't push out the content of others.
func (w *writer) makeRoom(folder string, q Quotas) {
	if w.RetiresByFolder && q.Folder > 0 {
		w.makeRoomIn(folder, q.Folder)
	}
	s := &w.summary
	w.sweep(retired, func(int64) bool { return q.Group > 0 && s.Bytes+s.UploadBytes+s.RetiredBytes > q.Group }, w.dropRetired)
}

func (w *writer) makeRoomIn(folder string, quota int64) {
	used, old := w.Folder(folder), w.retiredIn(folder)
	excess := min(used.Bytes+used.UploadBytes+old.Bytes-quota, old.Bytes)
	if excess <= 0 {
		return
	}
	var first []entry
	prefix := retiredPrefix(folder)
	w.scan(prefix, retiredKey(folder, old.FloorMillis, ""), func(key, record []byte) bool {
		var c Content
		_, ok := w.decode(key, record, &c)
		rest := key[len(prefix):]
		first = append(first, entry{int64(binary.BigEndian.Uint64(rest)), string(rest[8:]), bytes.Clone(record)})
		excess -= c.Size
		return ok && excess > 0 && len(first) < sweepLimit
	})
	for _, e := range first {
		w.set(retired.key(e.atMillis, e.name), nil)
		w.dropRetired(e)
	}
}
