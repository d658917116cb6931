package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// pebbleLog passes Pebble's log messages to slog. A "fatal" message of Pebble must not
// end the process, so it becomes the failure of the store.
type pebbleLog struct {
	log  *slog.Logger
	fail *failure
}

func (l pebbleLog) Infof(format string, args ...any) {
	if l.log.Enabled(context.Background(), slog.LevelDebug) {
		l.log.Debug("pebble: " + fmt.Sprintf(format, args...))
	}
}

func (l pebbleLog) Errorf(format string, args ...any) {
	if l.fail.err() != nil {
		return // consequences of an error that was reported already
	}
	l.log.Error("pebble: " + fmt.Sprintf(format, args...))
}

func (l pebbleLog) Fatalf(format string, args ...any) {
	l.fail.setUnreadable(fmt.Errorf("%w: pebble: %s", ErrCorrupt, fmt.Sprintf(format, args...)))
}

// backgroundError is called for every failed flush and compaction, while Pebble's main
// lock is held.
func backgroundError(fail *failure, err error) {
	if errors.Is(err, pebble.ErrCancelledCompaction) {
		return
	}
	if pebble.IsCorruptionError(err) {
		fail.setUnreadable(fmt.Errorf("%w: %w", ErrCorrupt, err))
		return
	}
	fail.set(diskError("flush or compact", ".", err))
}

// pebbleOptions returns the options of every database that a store opens. Tables keep Pebble's
// compression, and values stay with their keys: changing either saves at most 7% of the CPU time and
// writes 1.4 times the bytes. Larger blocks make SQL at most 5% faster.
func (s *Store) pebbleOptions(fs vfs.FS, fail *failure) *pebble.Options {
	o := &pebble.Options{
		FS:                          fs,
		FormatMajorVersion:          formatVersion,
		DisableWAL:                  true,
		MemTableSize:                uint64(s.opt.MemTableBytes),
		MemTableStopWritesThreshold: pebbleNeverStalls,
		L0StopWritesThreshold:       pebbleNeverStalls,
		L0CompactionThreshold:       2 * l0Sublevels, // Pebble counts each twice
		LBaseMaxBytes:               lBaseBytes,
		CompactionConcurrencyRange:  func() (int, int) { return 1, 2 },
		MaxOpenFiles:                maxOpenFiles,
		Logger:                      pebbleLog{log: s.opt.Log, fail: fail},
		EventListener: &pebble.EventListener{
			BackgroundError: func(err error) { backgroundError(fail, err) },
			DataCorruption: func(info pebble.DataCorruptionInfo) {
				fail.setUnreadable(fmt.Errorf("%w: %s: %w", ErrCorrupt, info.Path, info.Details))
			},
			LowDiskSpace: func(info pebble.LowDiskSpaceInfo) {
				s.opt.Log.Warn("disk space is running low", "avail_bytes", info.AvailBytes, "total_bytes", info.TotalBytes)
			},
		},
	}
	// A flushed table may span ten times its target size in the level below, and its compaction rewrites all of
	// that. With a small memtable, that would be an unchanged table between two busy ones, again and again.
	o.TargetFileSizes[0] = min(l0FileBytes, int64(s.opt.MemTableBytes))
	o.TargetFileSizes[1] = l0FileBytes
	o.FlushSplitBytes = flushSplitBytes
	if s.opt.Cache != nil {
		o.Cache = s.opt.Cache.cache
	} else {
		o.CacheSize = ownCacheBytes + int64(memTables*s.opt.MemTableBytes)
	}
	o.Levels[0].FilterPolicy = bloom.FilterPolicy(bloomBitsPerKey)
	if end := s.opt.TableEnd; end != nil {
		o.Experimental.SpanPolicyFunc = func(first []byte) (pebble.SpanPolicy, []byte, error) {
			return pebble.SpanPolicy{}, end(first), nil
		}
	}
	o.Experimental.TombstoneDenseCompactionThreshold = -1 // see purge
	o.EnsureDefaults()
	return o
}
