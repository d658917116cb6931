package system

import "io"

// pieceBytes is little enough for a disk to write in some milliseconds.
const pieceBytes = 4 << 20

// WriteSyncer is a file that is being written.
type WriteSyncer interface {
	io.Writer
	Sync() error
}

// SyncInPieces returns a writer that syncs a file after every few MiB. It doesn't sync the last piece.
// Without it, the operating system writes a large file all at once, and the logs on the same disk wait for that.
func SyncInPieces(file WriteSyncer) io.Writer { return &pieceWriter{file: file} }

type pieceWriter struct {
	file     WriteSyncer
	unsynced int
}

// Write syncs a piece only when more follows, because io.CopyN drops an error that comes with all bytes written.
func (w *pieceWriter) Write(b []byte) (written int, err error) {
	for written < len(b) {
		if w.unsynced == pieceBytes {
			if err := w.file.Sync(); err != nil {
				return written, err
			}
			w.unsynced = 0
		}
		end := min(len(b), written+pieceBytes-w.unsynced)
		n, err := w.file.Write(b[written:end])
		written += n
		w.unsynced += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}
