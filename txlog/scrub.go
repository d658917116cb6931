package txlog

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble"
	"github.com/lni/dragonboat/v4/raftio"

	"lockstep/txlog/sleep"
)

const (
	// scrubTries limits how often one step of Scrub looks whether it has succeeded. The pauses between
	// double from scrubPause to scrubLongestPause, and add up to about ten seconds.
	scrubTries        = 16
	scrubPause        = 5 * time.Millisecond
	scrubLongestPause = time.Second

	// namedFiles limits the names in the text of a NotScrubbedError.
	namedFiles = 10
)

// NotScrubbedError names files that may still have dropped entries, or an old state.
type NotScrubbedError struct {
	Files  []string
	Reason error // says what to do
}

func (e *NotScrubbedError) Error() string {
	names := strings.Join(e.Files[:min(len(e.Files), namedFiles)], ", ")
	if more := len(e.Files) - namedFiles; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Sprintf("deleted data may be left in %s: %v", names, e.Reason)
}

func (e *NotScrubbedError) Unwrap() error { return e.Reason }

// Scrub durably removes from the host's files all entries that were dropped before the call, all
// replicas that were removed before it, and all states that were received. Groups go on committing.
// Calls run one at a time. After an error or a crash, another call continues. See RAFT.md.
//
// A file of large entries stays while it has an entry that is still needed. After an ordinary compaction
// it may have dropped ones too, but never one up to the index of a DropThrough.
//
// Tables are judged by where each replica's log begins. So if a replica starts after Disinherit, the deleted
// entries from its new first index on may stay. A Scrub after a DropThrough removes those up to that call's index.
//
// If files can't be cleaned now, for example while a state arrives, the error is a *NotScrubbedError.
// If shards are given, it doesn't wait for the states that other groups receive. Those may take hours.
func (h *Host) Scrub(ctx context.Context, shards ...uint64) error {
	if err := h.scrub(ctx, shards); err != nil {
		return fmt.Errorf("txlog: scrubbing %s: %w", h.cfg.Dir, err)
	}
	return nil
}

// scrubbing is one call of Scrub.
type scrubbing struct {
	*largeStore
	host     *Host
	db       *pebble.DB
	storeDir string
	shards   []uint64 // whose states it waits for; nil: all
}

func (h *Host) scrub(ctx context.Context, shards []uint64) (err error) {
	select {
	case h.scrubs <- struct{}{}:
		defer func() { <-h.scrubs }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	s := scrubbing{largeStore: h.store.large(), host: h, shards: shards}
	s.storeDir = s.fs.PathJoin(s.dir, "logdb-0")
	if s.db, err = s.pebble(); err != nil {
		return err
	}
	for _, step := range []func(context.Context) error{s.finishRemovals, s.replaceJournals, s.rewriteTables, s.removeStates, s.refuseOtherStores} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// use calls f and keeps the store open meanwhile, unless ctx has ended.
func (s scrubbing) use(ctx context.Context, f func() error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return s.host.withLog(func(*logStore) error { return f() })
}

// until repeats try until no files are left. If some stay, it names them with the reason.
func (s scrubbing) until(ctx context.Context, reason string, try func() (left []string, err error)) error {
	pause := scrubPause
	for tries := 1; ; tries++ {
		left, err := try()
		if err != nil || len(left) == 0 {
			return err
		}
		if tries == scrubTries {
			return &NotScrubbedError{left, errors.New(reason)}
		}
		if !sleep.For(ctx, pause) {
			return &NotScrubbedError{left, fmt.Errorf("%s: %w", reason, context.Cause(ctx))}
		}
		pause = min(2*pause, scrubLongestPause)
	}
}

// finishRemovals deletes the entries and the files of large ones that a crash or an error has left.
func (s scrubbing) finishRemovals(ctx context.Context) error {
	return s.use(ctx, func() error {
		s.host.store.wiping.Lock() // otherwise a log could begin anew, with lower indexes
		defer s.host.store.wiping.Unlock()
		oldestFiles, err := s.oldestFiles()
		if err != nil {
			return err
		}
		logs, err := s.firstEntries()
		if err != nil {
			return err
		}
		for key := range oldestFiles {
			logs[key] = 0
		}
		for key := range logs {
			if err := s.finishWipe(key); err != nil {
				return err
			}
		}
		for key, oldest := range oldestFiles {
			if err := s.finishCompaction(key, oldest); err != nil {
				return err
			}
		}
		return s.syncDir()
	})
}

// isWiped reports whether the store doesn't know a replica. It knows one before its first entry is written.
func (s *largeStore) isWiped(key replicaKey) (bool, error) {
	_, err := s.GetBootstrapInfo(key.shard, key.replica)
	if errors.Is(err, raftio.ErrNoBootstrapInfo) {
		return true, nil
	}
	return false, err
}

// finishWipe deletes the entries of a replica if the store doesn't know it. That is rare, so all logs may wait.
func (s scrubbing) finishWipe(key replicaKey) error {
	if wiped, err := s.isWiped(key); !wiped {
		return err
	}
	s.host.store.writing.Lock() // after Disinherit, the replica may start at any time
	defer s.host.store.writing.Unlock()
	if wiped, err := s.isWiped(key); !wiped {
		return err
	}
	return s.dropBefore(key, math.MaxUint64)
}

// finishCompaction deletes the files of large entries that lie before both a replica's log and its snapshot.
func (s scrubbing) finishCompaction(key replicaKey, oldestFile uint64) error {
	snapshot, err := s.GetSnapshot(key.shard, key.replica)
	if err != nil {
		return err
	}
	logs, err := s.firstEntries()
	if err != nil {
		return err
	}
	cut := min(logs.first(key), snapshot.Index+1)
	if cut < oldestFile+largeFileIndexes {
		return nil
	}
	return s.dropBefore(key, cut)
}

// flush begins a new journal and writes the entries of all older ones to tables. The store then deletes
// the files that it no longer needs.
func (s scrubbing) flush(ctx context.Context) error {
	return s.use(ctx, func() error {
		flushed, err := s.db.AsyncFlush()
		if err != nil {
			return err
		}
		limit := time.NewTimer(compactionWait)
		defer limit.Stop()
		select {
		case <-flushed:
			return nil
		case <-limit.C:
			return fmt.Errorf("the log's store has not written a table in %s: check the disk and its free space", compactionWait)
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	})
}

// replaceJournals has the store delete all its .log files. It reuses them without emptying them, so
// even the newest may end with old entries.
func (s scrubbing) replaceJournals(ctx context.Context) error {
	resume, err := stopRecycling(s.db)
	if err != nil {
		return err
	}
	defer resume()
	for spare := int64(1); spare > 0; { // each flush uses one up, and none is added
		if err := s.flush(ctx); err != nil {
			return err
		}
		if err := s.use(ctx, func() error { spare = s.db.Metrics().WAL.ObsoleteFiles; return nil }); err != nil {
			return err
		}
	}
	old, err := s.storeFiles(".log") // all later ones begin empty, and none is renamed any more
	if err != nil {
		return err
	}
	return s.awaitDeletion(ctx, old)
}

// awaitDeletion returns when each of the store's files is durably deleted, or is a table in use.
func (s scrubbing) awaitDeletion(ctx context.Context, paths []string) error {
	const reason = "the log's store has not deleted them: try again, and restart the node if they stay"
	err := s.until(ctx, reason, func() ([]string, error) {
		if len(paths) > 0 {
			if err := s.flush(ctx); err != nil {
				return nil, err
			}
		}
		var inUse []string
		err := s.use(ctx, func() (err error) {
			inUse, err = s.tables()
			return err
		})
		paths = slices.DeleteFunc(paths, func(path string) bool {
			_, err := s.fs.Stat(path)
			return errors.Is(err, fs.ErrNotExist) || slices.Contains(inUse, path)
		})
		return paths, err
	})
	if err != nil {
		return err
	}
	return syncDir(s.fs, s.storeDir)
}

// storeFiles returns the paths of the store's files of one kind.
func (s scrubbing) storeFiles(suffix string) (paths []string, err error) {
	names, err := s.fs.List(s.storeDir)
	for _, name := range names {
		if strings.HasSuffix(name, suffix) {
			paths = append(paths, s.fs.PathJoin(s.storeDir, name))
		}
	}
	return paths, err
}

// refuseOtherStores reports the logs that earlier versions have left under other host names.
func (s scrubbing) refuseOtherStores(context.Context) error {
	root := s.fs.PathDir(s.fs.PathDir(s.dir))
	stores, err := folders(s.fs, root, "*", "*", "logdb-*")
	if err != nil {
		return err
	}
	var others []string
	for _, store := range stores {
		if store != s.storeDir {
			others = append(others, s.fs.PathDir(store))
		}
	}
	if len(others) == 0 {
		return nil
	}
	return &NotScrubbedError{others, errors.New("an earlier version has left a log there that this node doesn't use: delete it")}
}
