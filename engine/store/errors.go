package store

import (
	"errors"
	"fmt"
	"path/filepath"

	"lockstep/txlog/system"
)

// ClosedError says that data is not served at present, although nothing failed. Packages that
// don't link Pebble recognize it by its method Closed.
type ClosedError string

func (e ClosedError) Error() string { return string(e) }

// Closed marks the type.
func (ClosedError) Closed() {}

// rewrittenError is the type of ErrRewritten. Packages that don't link Pebble recognize it by its
// method Rewritten.
type rewrittenError struct{}

func (rewrittenError) Error() string {
	return "the data was rewritten during this long read: begin it again"
}

func (rewrittenError) Unwrap() error { return ErrReplaced }

// Rewritten marks the type.
func (rewrittenError) Rewritten() {}

var (
	// ErrClosed: the store was closed; nothing can be read or written any more.
	ErrClosed error = ClosedError("store is closed")

	// ErrReplaced: a recovery has replaced the contents of a snapshot, iterator or batch, or a
	// Rewrite those of a snapshot or iterator. Create a new one. It is also an ErrClosed.
	ErrReplaced = fmt.Errorf("%w: contents were replaced by a received snapshot or a rewrite", ErrClosed)

	// ErrRewritten: a read has outlasted a Rewrite. Begin it again. It is also an ErrReplaced.
	ErrRewritten error = rewrittenError{}

	// ErrBusy: a Rewrite has met a recovery or another Rewrite, or could not catch up with the
	// commits. Repeat it later.
	ErrBusy = errors.New("store is busy")

	// ErrDiskFull: the disk or the quota is exhausted. Free space, then restart.
	ErrDiskFull = errors.New("disk is full")

	// ErrIO: a write, sync or read has failed. Flushed data is probably intact.
	ErrIO = errors.New("disk failed")

	// ErrCorrupt: the data on disk has changed since it was written. The replica must be
	// replaced by a new one from another node.
	ErrCorrupt = errors.New("data on disk is damaged")

	// ErrBadStream: a snapshot stream is truncated, damaged or of an unknown version.
	ErrBadStream = errors.New("snapshot stream is damaged")

	// ErrStopped: the caller's stop channel was closed.
	ErrStopped = errors.New("stopped")

	// ErrLocked: another process, or another store of this one, uses the directory.
	ErrLocked = errors.New("data directory is in use")

	// ErrFormat: this version does not support the format of the directory.
	ErrFormat = errors.New("data directory has an unknown format")

	// ErrTooLarge: a key, value or batch exceeds its limit, or a key is empty.
	ErrTooLarge = errors.New("key or value is out of bounds")

	// errCommitted: a batch was used again without a Reset.
	errCommitted = errors.New("batch was committed already")
)

// diskError describes a failed operation on a file. errors.Is finds ErrDiskFull or ErrIO,
// and the system's error.
func diskError(op, path string, err error) error {
	if errors.Is(err, ErrDiskFull) || errors.Is(err, ErrIO) {
		return err
	}
	kind := ErrIO
	if isDiskFull(err) {
		kind = ErrDiskFull
	}
	return fmt.Errorf("%w: %s %s: %w", kind, op, filepath.Base(path), err)
}

func isDiskFull(err error) bool { return system.DiskFull(err) }
