package router

import (
	"lockstep/engine/file"
	"lockstep/router/api"
)

// unflushedBytes is about how much of an upload may not have reached the disk yet.
const unflushedBytes = 32 << 20

// DiskRoom is a Group that knows its disk.
type DiskRoom interface {
	// WouldFillDisk reports whether writing so many bytes would stop the writes that the group takes now.
	WouldFillDisk(bytes int64) bool
}

// checkRoom refuses an upload before it stops all groups on a disk. After that, nobody could cancel it.
func (t *transfer) checkRoom(w *file.Write) *api.Problem {
	disk, known := t.local.Group.(DiskRoom)
	if !known || len(w.Data) == 0 {
		return nil
	}
	rest := int64(len(w.Data))
	if w.Step.Sized {
		rest = max(rest, w.Step.Total-w.Step.Offset)
	}
	if !disk.WouldFillDisk(2*rest + min(w.Step.Offset, unflushedBytes)) { // the log has the data too
		return nil
	}
	return &api.Problem{Code: "disk_full", Group: t.Group,
		Detail: "the file needs twice its size above the disk's reserve: make room, or move the group; lockstep file cancel frees an unfinished upload"}
}
