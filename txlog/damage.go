package txlog

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"
	_ "unsafe" // for go:linkname

	"github.com/cockroachdb/pebble/v2/record"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"

	"lockstep/txlog/outfile"
	"lockstep/txlog/system"
)

// When the library's store opens its log, it takes the first record that it can't read for the end
// of the log, where a crash interrupted a write. If a record in the middle is damaged, the store
// would silently forget all later ones, although this replica has confirmed them to others. If
// another replica is lost too, committed entries are lost. So the files are checked before the
// library opens them. A crash can only interrupt the writes under way, one per writer. If more
// records than that can be read after an unreadable one, the log is damaged.

// ErrDamaged: the log on disk is corrupt.
var ErrDamaged = errors.New("the log on disk is damaged")

const (
	// recordBlock, chunkHeader and the kinds of chunks describe the format of Pebble's log. A chunk
	// has a checksum, a length, a kind, the log's number and that many bytes. It never crosses the
	// end of a block.
	recordBlock = 32 << 10
	chunkHeader = 11
	fullChunk   = 5 // a whole record; 6 and 7 are the first and a middle chunk of one
	lastChunk   = 8

	// writesAtOnce is more than the number of goroutines that write to the log's store. Each waits
	// until its write is on disk.
	writesAtOnce = 2 * (formerStepWorkers + snapshotWorkers + closeWorkers)
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// storeFiles lists the files of a store whose names match a pattern.
func storeFiles(store, pattern string) []string {
	names, _ := fs.Glob(os.DirFS(store), pattern) // the patterns are well formed
	return names
}

// prepareStores repairs and checks the stores that have data. The library begins any other anew. Earlier
// versions may have left stores under several host names.
func prepareStores(cfg Config) error {
	var host string // of the store that was written last
	var written time.Time
	for _, name := range storeFiles(cfg.Dir, "*/*/logdb-*") {
		store := filepath.Join(cfg.Dir, name)
		data := append(storeFiles(store, "*.log"), storeFiles(store, "*.sst")...)
		if len(data) == 0 {
			continue
		}
		for _, file := range data {
			if info, err := os.Stat(filepath.Join(store, file)); err == nil && info.ModTime().After(written) {
				host, written = strings.Split(name, "/")[0], info.ModTime()
			}
		}
		err := repairStore(store)
		if err == nil && !cfg.Salvage {
			err = cmp.Or(checkManifest(store), checkLogFiles(store))
		}
		if err != nil {
			return err
		}
	}
	if host == "" {
		return nil
	}
	return repairStatus(cfg, host)
}

// checkManifest notices a manifest that has lost the record of a flush. The store would forget that table, and delete
// it. Such a record names the oldest .log file that is still needed, and older ones go only after it is on disk. So
// no crash leaves a later file without the one that is named last.
func checkManifest(store string) error {
	current, err := os.ReadFile(filepath.Join(store, "CURRENT"))
	if err != nil {
		return openError(err)
	}
	path := filepath.Join(store, strings.TrimSpace(string(current)))
	manifest, err := os.ReadFile(path)
	if err != nil {
		return openError(err)
	}
	needed, logs := fmt.Sprintf("%06d.log", neededLog(manifest)), storeFiles(store, "*.log")
	if len(logs) > 0 && !slices.Contains(logs, needed) && byNumber(slices.MaxFunc(logs, byNumber), needed) > 0 {
		return fmt.Errorf("%w: %s can't be read to its end, or %s is missing", ErrDamaged, path, needed)
	}
	return nil
}

// neededLog returns the last number of a .log file in a manifest. Like the store, it stops at an unreadable record.
func neededLog(manifest []byte) (number uint64) {
	const comparerTag, logTag = 1, 2 // if a record has these fields, they come first
	for records := record.NewReader(bytes.NewReader(manifest), 0); ; {
		var edit []byte
		r, err := records.Next()
		if err == nil {
			edit, err = io.ReadAll(r)
		}
		if err != nil {
			return number
		}
		if len(edit) > 1 && edit[0] == comparerTag {
			edit = edit[min(2+int(edit[1]), len(edit)):]
		}
		if len(edit) > 1 && edit[0] == logTag {
			number, _ = binary.Uvarint(edit[1:])
		}
	}
}

// byNumber compares the names of two files of one kind.
func byNumber(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) }

// checkLogFiles checks the files that the library will read the newest entries from.
func checkLogFiles(store string) error {
	for _, name := range storeFiles(store, "*.log") {
		path := filepath.Join(store, name)
		number, err := strconv.ParseUint(strings.TrimSuffix(name, ".log"), 10, 64)
		if err != nil {
			continue // not a file of the store
		}
		f, err := os.Open(path)
		if err != nil {
			return fmt.Errorf("looking through the log: %w", err)
		}
		broken, behind, err := scanLog(f, uint32(number))
		err = errors.Join(err, f.Close())
		switch {
		case err != nil:
			return fmt.Errorf("looking through the log's file %s: %w", path, err)
		case behind > writesAtOnce:
			return fmt.Errorf("%w: %s can't be read at byte %d, and %d records behind it can", ErrDamaged, path, broken, behind)
		}
	}
	return nil
}

// scanLog finds the first position without a valid record, and the number of records after it.
func scanLog(r io.Reader, number uint32) (broken int64, behind int, err error) {
	broken = -1
	block := make([]byte, recordBlock)
	for start := int64(0); ; start += recordBlock {
		n, err := io.ReadFull(r, block)
		if err != nil && err != io.ErrUnexpectedEOF {
			if err == io.EOF {
				err = nil
			}
			return broken, behind, err
		}
		for at := 0; at+chunkHeader <= n; {
			size := chunkAt(block[at:n], number)
			if size == 0 {
				if broken < 0 {
					broken = start + int64(at)
				}
				at++
				continue
			}
			if kind := block[at+6]; broken >= 0 && (kind == fullChunk || kind == lastChunk) {
				behind++
			}
			at += size
		}
	}
}

// chunkAt returns the size of the chunk at the start of b, 0 if there is none that belongs to this
// log. Files are reused and still contain parts of earlier logs.
func chunkAt(b []byte, number uint32) int {
	if b[6] < fullChunk || b[6] > lastChunk || binary.LittleEndian.Uint32(b[7:]) != number {
		return 0
	}
	size := chunkHeader + int(binary.LittleEndian.Uint16(b[4:]))
	if size > len(b) {
		return 0
	}
	sum := crc32.Checksum(b[6:size], castagnoli)
	if binary.LittleEndian.Uint32(b) != (sum>>15|sum<<17)+0xa282ead8 {
		return 0
	}
	return size
}

// readSnapshotStart is how the library reads the file of a received state at each start of its replica.
//
//go:linkname readSnapshotStart github.com/lni/dragonboat/v4/internal/rsm.IsShrunkSnapshotFile
func readSnapshotStart(path string, fs config.IFS) (shrunk bool, err error)

// checkSnapshot reads that file before the library does, which would panic without naming it. It would
// also panic if the state lacks entries that the log has dropped.
func (h *Host) checkSnapshot(cfg GroupConfig) (err error) {
	snapshot, err := h.lastSnapshot(cfg.Shard, cfg.Replica)
	if err == nil {
		err = h.checkEntries(cfg.Shard, cfg.Replica, snapshot.Index)
	}
	if err != nil || snapshot.Witness {
		return err
	}
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: %s can't be read: %v", ErrDamaged, snapshot.Filepath, r)
		}
	}()
	hasNoState := snapshot.Dummy
	if !snapshot.Dummy && snapshot.Filepath != "" {
		// Other errors are no damage. For example, the recorded path is wrong if the directory has moved.
		if hasNoState, err = readSnapshotStart(snapshot.Filepath, h.cfg.fs); errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return fmt.Errorf("%w: %s can't be read: %w", ErrDamaged, snapshot.Filepath, err)
		}
	}
	if hasNoState && cfg.Applied != nil && cfg.Applied() < snapshot.OnDiskIndex {
		return fmt.Errorf("%w, or the state is: that ends at entry %d, and the log continues after %d", ErrDamaged, cfg.Applied(), snapshot.OnDiskIndex)
	}
	return nil
}

// checkEntries reads the entries after a snapshot. The library's store skips a damaged block in silence, and
// the library would panic at the gap. The files of large entries are checked whenever they are read.
func (h *Host) checkEntries(shard, replica, after uint64) error {
	return h.withOldLog(func(s *logStore) error {
		state, err := s.ReadRaftState(shard, replica, after)
		if errors.Is(err, raftio.ErrNoSavedLog) {
			return nil
		}
		pointers := s.large().ILogDB
		for next, end := after+1, state.FirstIndex+state.EntryCount; err == nil && next < end; {
			var entries []raftpb.Entry // for end+1, see between
			if entries, _, err = pointers.IterateEntries(nil, 0, shard, replica, next, end+1, readLogBytes); err == nil && (len(entries) == 0 || entries[0].Index != next) {
				return fmt.Errorf("%w: entry %d can't be read", ErrDamaged, next)
			}
			next += uint64(len(entries))
		}
		return err
	})
}

var manifestName = regexp.MustCompile(`^MANIFEST-\d+\n$`)

// repairStore restores the small files that say nothing new. Without CURRENT, the library would take its
// store for empty, and delete the tables.
func repairStore(store string) (err error) {
	current, manifests := filepath.Join(store, "CURRENT"), storeFiles(store, "MANIFEST-*")
	if has, why := os.ReadFile(current); len(manifests) > 0 && (errors.Is(why, fs.ErrNotExist) || why == nil && !manifestName.Match(has)) {
		err = outfile.Write(current, []byte(slices.MaxFunc(manifests, byNumber)+"\n"), outfile.Public) // the store keeps the one before it too
	}
	for _, name := range storeFiles(store, "OPTIONS-*") { // the store only compares them with its own
		if b, why := os.ReadFile(filepath.Join(store, name)); why == nil && (!utf8.Valid(b) || !bytes.HasSuffix(b, []byte("\n"))) {
			err = errors.Join(err, system.Remove(filepath.Join(store, name)))
		}
	}
	return err
}

// repairStatus restores the two files beside the stores. The library writes the id again. Into the status it
// would write the present host name, and every later start would look for the store under that.
func repairStatus(cfg Config, host string) (err error) {
	id, status := filepath.Join(cfg.Dir, "NODEHOST.ID"), filepath.Join(cfg.Dir, statusFile)
	if b, why := os.ReadFile(id); why == nil && !hasStatusSum(b) {
		err = system.Remove(id)
	}
	if b, why := os.ReadFile(status); errors.Is(why, fs.ErrNotExist) || why == nil && !hasStatusSum(b) {
		err = errors.Join(err, outfile.Write(status, withStatusSum(raftpb.MustMarshal(&raftpb.RaftDataStatus{
			Hostname: host, Address: cfg.NodeID.target(), DeploymentId: deployment(cfg.Peers.Cluster()),
			LogdbType: logStoreFactory{}.Name(), BinVer: raftio.PlainLogDBBinVersion, StepWorkerCount: cfg.workers, LogdbShardCount: logShards,
			MaxSessionCount: 4096, EntryBatchSize: 48, // fixed in the library
		})), outfile.Public))
	}
	return err
}

// checkedStore gives ErrDamaged for what the library's store can't read. That store panics or returns a text.
type checkedStore struct {
	raftio.ILogDB
	host    largeHost
	writing sync.Locker // keeps all writes out
}

func (s checkedStore) check(key replicaKey, err *error) {
	r := recover()
	if r != nil {
		reason, _, _ := strings.Cut(fmt.Sprint(r), "\n") // a stack may follow
		*err = errors.New(reason)
	}
	if *err != nil && showsDamage(*err) {
		*err = fmt.Errorf("%w: %w", ErrDamaged, *err)
		s.host.unreadable(key, *err)
	} else if r != nil {
		panic(r)
	}
}

func (s checkedStore) IterateEntries(entries []raftpb.Entry, size, shard, replica, low, high, most uint64) (_ []raftpb.Entry, _ uint64, err error) {
	defer s.check(replicaKey{shard, replica}, &err)
	return s.ILogDB.IterateEntries(entries, size, shard, replica, low, high, most)
}

// ReadRaftState reads again if the store panics. That knows a write's last index before it has the entries.
func (s checkedStore) ReadRaftState(shard, replica, after uint64) (state raftio.RaftState, err error) {
	defer s.check(replicaKey{shard, replica}, &err)
	defer func() {
		if recover() != nil {
			s.writing.Lock()
			defer s.writing.Unlock()
			state, err = s.ILogDB.ReadRaftState(shard, replica, after)
		}
	}()
	return s.ILogDB.ReadRaftState(shard, replica, after)
}

func (s checkedStore) GetSnapshot(shard, replica uint64) (_ raftpb.Snapshot, err error) {
	defer s.check(replicaKey{shard, replica}, &err)
	return s.ILogDB.GetSnapshot(shard, replica)
}

// The next four writes read the records of snapshots. The library panics at their errors: see libraryLogger.damage.

func (s checkedStore) SaveRaftState(updates []raftpb.Update, worker uint64) (err error) {
	defer s.check(replicaKey{}, &err)
	return s.ILogDB.SaveRaftState(updates, worker)
}

func (s checkedStore) SaveSnapshots(updates []raftpb.Update) (err error) {
	defer s.check(replicaKey{}, &err)
	return s.ILogDB.SaveSnapshots(updates)
}

func (s checkedStore) ImportSnapshot(snapshot raftpb.Snapshot, replica uint64) (err error) {
	defer s.check(replicaKey{}, &err)
	return s.ILogDB.ImportSnapshot(snapshot, replica)
}

func (s checkedStore) RemoveNodeData(shard, replica uint64) (err error) {
	defer s.check(replicaKey{}, &err)
	return s.ILogDB.RemoveNodeData(shard, replica)
}

// changeLog is withLog for a write of our own. Damage ends the host, because a retry would meet it again.
func (h *Host) changeLog(shard uint64, write func(*logStore) error) error {
	err := h.withLog(write)
	if errors.Is(err, ErrDamaged) {
		h.fatal(shard, "changing its log", err)
	}
	return err
}

func (s checkedStore) ListNodeInfo() (_ []raftio.NodeInfo, err error) {
	defer s.check(replicaKey{}, &err)
	return s.ILogDB.ListNodeInfo()
}

// A file that has lost its end looks like one that a crash has interrupted. So the owner writes a rising
// number into the log and keeps it elsewhere too. It is the commit index of a group that never runs.
const sealShard = math.MaxUint64

// Seal writes a number behind everything that the logs have. See Config.Sealed.
func (h *Host) Seal(number uint64) error {
	return h.withLog(func(s *logStore) error {
		s.sealing.Lock()
		defer s.sealing.Unlock()
		s.writing.RLock() // only the wrapper's other writes wait, because they have the same worker number
		defer s.writing.RUnlock()
		defer s.stalls.write(s.own)()
		s.unsealed.Store(false)
		return s.ILogDB.SaveRaftState([]raftpb.Update{{ShardID: sealShard, ReplicaID: 1, State: raftpb.State{Commit: number}}}, s.own)
	})
}

// Unsealed reports whether a vote or an entry was written since the last Seal.
func (h *Host) Unsealed() bool { return h.store.unsealed.Load() }

// checkSeal also reads the list of replicas, because HasData can't return an error.
func (h *Host) checkSeal() error {
	return h.withLog(func(s *logStore) error {
		if _, err := s.ListNodeInfo(); err != nil {
			return err
		}
		seal, err := s.ReadRaftState(sealShard, 1, 0)
		if err != nil && !errors.Is(err, raftio.ErrNoSavedLog) {
			return err
		}
		if seal.State.Commit < h.cfg.Sealed {
			return fmt.Errorf("%w: it has lost its latest votes and entries, because a file is missing, cut short or older than the rest", ErrDamaged)
		}
		return nil
	})
}
