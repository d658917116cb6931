package txlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"slices"
	"sync"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/lni/vfs"
)

const (
	// largeEntryBytes is the size from which on an entry is worth a second sync. It is half of a
	// piece of a file, or about a thousand small transactions.
	largeEntryBytes = 128 << 10

	// largeFileIndexes is how many consecutive indexes share a file. Each new file costs a sync of
	// the directory, and a file stays until its last index is dropped. It is part of the format.
	largeFileIndexes = 64
	// largeFileName has the shard, the replica and the first index.
	largeFileName = "%d-%d-%d.large"

	// pointerType is set in the type of a stored entry whose command is a pointer.
	pointerType raftpb.EntryType = 1 << 6
)

// pointer locates a command in the file of its index.
type pointer struct {
	Offset    int64
	Size, Sum uint32
}

// largeStore keeps the commands of large entries in files beside the library's store. That store
// would write them three times: to its journal, to a table, and in a compaction. It gets pointers
// instead, which no caller ever sees.
//
// A command is synced before its pointer is written, and removed after it. Files only grow. So a
// crash, or a leader that replaces entries, leaves at most unused bytes, which go with their file.
type largeStore struct {
	raftio.ILogDB
	fs   vfs.FS
	dir  string
	host largeHost

	reading  sync.RWMutex // held shared from reading pointers until their commands are read
	removing sync.WaitGroup
}

// largeHost is what a largeStore needs from its Host.
type largeHost interface {
	// keepsApart reports whether a command of a size goes into a file.
	keepsApart(key replicaKey, size int) bool
	unreadable(key replicaKey, err error)
	notRemoved(err error)
}

func (h *Host) keepsApart(key replicaKey, size int) bool {
	if size < h.cfg.largeBytes {
		return false
	}
	g, ok := h.Group(key.shard)
	return ok && g.replica == key.replica && g.largeApart != nil && g.largeApart()
}

// unreadable stops the process if the replica runs. A leader would take the error for a compaction.
func (h *Host) unreadable(key replicaKey, err error) {
	if g, ok := h.Group(key.shard); ok && g.replica == key.replica {
		h.fatal(key.shard, "reading the log", err)
		panic(err)
	}
}

func (h *Host) notRemoved(err error) {
	h.log().Warn("old files of the log stay until its next compaction", "error", err)
}

// openLargeStore wraps a store. It finishes each RemoveNodeData that a crash has interrupted.
func openLargeStore(store raftio.ILogDB, fs vfs.FS, dir string, host largeHost) (raftio.ILogDB, error) {
	s := &largeStore{ILogDB: store, fs: fs, dir: dir, host: host}
	err := s.remove(func(key replicaKey, _ uint64) bool {
		_, err := store.GetBootstrapInfo(key.shard, key.replica)
		return errors.Is(err, raftio.ErrNoBootstrapInfo)
	})
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	return s, nil
}

func (s *largeStore) path(key replicaKey, index uint64) string {
	return s.fs.PathJoin(s.dir, fmt.Sprintf(largeFileName, key.shard, key.replica, index-index%largeFileIndexes))
}

// SaveRaftState writes the large commands, and then everything else.
func (s *largeStore) SaveRaftState(updates []raftpb.Update, worker uint64) error {
	stored := updates
	var files map[string][]*raftpb.Entry
	for i := range updates {
		key := replicaKey{updates[i].ShardID, updates[i].ReplicaID}
		for j, e := range updates[i].EntriesToSave {
			if !s.host.keepsApart(key, len(e.Cmd)) {
				continue
			}
			if files == nil { // the library still sends and applies the originals
				files, stored = map[string][]*raftpb.Entry{}, slices.Clone(updates)
				for k := range stored {
					stored[k].EntriesToSave = slices.Clone(stored[k].EntriesToSave)
				}
			}
			path := s.path(key, e.Index)
			files[path] = append(files[path], &stored[i].EntriesToSave[j])
		}
	}
	if files != nil {
		if err := s.writeAll(files); err != nil {
			return fmt.Errorf("raft log: writing large entries: %w", err)
		}
	}
	return s.ILogDB.SaveRaftState(stored, worker)
}

// writeAll writes all files at once, because the heartbeats of all groups wait meanwhile.
func (s *largeStore) writeAll(files map[string][]*raftpb.Entry) (err error) {
	results := make(chan error)
	for path, entries := range files {
		go func() { results <- s.write(path, entries) }()
	}
	for range files {
		err = errors.Join(err, <-results)
	}
	return err
}

// write appends the commands of entries to a file, and replaces them by pointers.
func (s *largeStore) write(path string, entries []*raftpb.Entry) (err error) {
	f, err := s.fs.OpenForAppend(path)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = s.fs.Create(path)
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	end := info.Size()
	if end == 0 { // also if the process that created it was killed here
		if err := s.syncDir(); err != nil {
			return err
		}
	}
	for _, e := range entries {
		p := pointer{end, uint32(len(e.Cmd)), crc32.Checksum(e.Cmd, castagnoli)}
		if _, err := f.Write(e.Cmd); err != nil {
			return err
		}
		if e.Cmd, err = binary.Append(nil, binary.LittleEndian, p); err != nil {
			return err
		}
		e.Type |= pointerType
		end += int64(p.Size)
	}
	return f.Sync()
}

func (s *largeStore) syncDir() error { return syncDir(s.fs, s.dir) }

func syncDir(disk vfs.FS, path string) error {
	dir, err := disk.OpenDir(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// IterateEntries returns what the library's store would return if it had the commands.
func (s *largeStore) IterateEntries(entries []raftpb.Entry, size, shard, replica, low, high, most uint64) ([]raftpb.Entry, uint64, error) {
	s.reading.RLock()
	defer s.reading.RUnlock()
	key, given := replicaKey{shard, replica}, len(entries)
	entries, _, err := s.ILogDB.IterateEntries(entries, size, shard, replica, low, high, most)
	if err != nil {
		return nil, 0, err
	}
	for i := given; i < len(entries); i++ {
		e := &entries[i]
		if e.Type&pointerType != 0 {
			if err := s.read(s.path(key, e.Index), e); err != nil {
				s.host.unreadable(key, err)
				return nil, 0, err
			}
		}
		if size += uint64(e.SizeUpperLimit()); size > most {
			return slices.Delete(entries, i+1, len(entries)), size, nil
		}
	}
	return entries, size, nil
}

// read replaces an entry's pointer by its command.
func (s *largeStore) read(path string, e *raftpb.Entry) error {
	var p pointer
	if _, err := binary.Decode(e.Cmd, binary.LittleEndian, &p); err != nil {
		return fmt.Errorf("%w: the pointer of entry %d: %w", ErrDamaged, e.Index, err)
	}
	e.Type, e.Cmd = e.Type&^pointerType, make([]byte, p.Size)
	f, err := s.fs.Open(path)
	if err == nil {
		defer f.Close()
		_, err = f.ReadAt(e.Cmd, p.Offset)
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.EOF) || err == nil && crc32.Checksum(e.Cmd, castagnoli) != p.Sum {
		return fmt.Errorf("%w: entry %d is not at byte %d of %s", ErrDamaged, e.Index, p.Offset, path)
	}
	return err
}

// RemoveEntriesTo drops the entries before an index. Their files go in the background, because the
// caller also sends the heartbeats.
func (s *largeStore) RemoveEntriesTo(shard, replica, index uint64) error {
	if err := s.ILogDB.RemoveEntriesTo(shard, replica, index); err != nil {
		return err
	}
	s.removing.Go(func() {
		if err := s.removeBefore(replicaKey{shard, replica}, index); err != nil {
			s.host.notRemoved(err)
		}
	})
	return nil
}

// dropBefore is a RemoveEntriesTo that returns when the files are durably removed.
func (s *largeStore) dropBefore(key replicaKey, index uint64) error {
	if err := s.ILogDB.RemoveEntriesTo(key.shard, key.replica, index); err != nil {
		return err
	}
	if err := s.removeBefore(key, index); err != nil {
		return err
	}
	return s.syncDir()
}

// removeBefore deletes the files of a replica that end before an index.
func (s *largeStore) removeBefore(of replicaKey, index uint64) error {
	return s.remove(func(key replicaKey, first uint64) bool { return key == of && first+largeFileIndexes <= index })
}

// oldestFiles returns the first index of each replica's oldest file.
func (s *largeStore) oldestFiles() (firstIndexes, error) {
	oldest := firstIndexes{}
	names, err := s.fs.List(s.dir)
	for _, name := range names {
		if key, first, ok := parseLargeName(name); ok {
			oldest[key] = min(oldest.first(key), first)
		}
	}
	return oldest, err
}

func parseLargeName(name string) (key replicaKey, first uint64, ok bool) {
	_, err := fmt.Sscanf(name, largeFileName, &key.shard, &key.replica, &first)
	return key, first, err == nil
}

// RemoveNodeData deletes a replica's log.
func (s *largeStore) RemoveNodeData(shard, replica uint64) error {
	if err := s.ILogDB.RemoveNodeData(shard, replica); err != nil {
		return err
	}
	return s.remove(func(key replicaKey, _ uint64) bool { return key == replicaKey{shard, replica} })
}

// remove deletes files to which the store has no pointers any more.
func (s *largeStore) remove(unused func(key replicaKey, first uint64) bool) error {
	s.reading.Lock() // waits for those who have read such a pointer
	names, err := s.fs.List(s.dir)
	s.reading.Unlock()
	for _, name := range names {
		key, first, ok := parseLargeName(name)
		if !ok || !unused(key, first) {
			continue
		}
		if failed := s.fs.Remove(s.path(key, first)); !errors.Is(failed, fs.ErrNotExist) {
			err = errors.Join(err, failed)
		}
	}
	return err
}

// Close waits until the unused files are removed.
func (s *largeStore) Close() error {
	s.removing.Wait()
	return s.ILogDB.Close()
}
