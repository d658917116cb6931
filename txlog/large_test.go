package txlog

import (
	"bytes"
	"errors"
	"log/slog"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/lni/vfs"
)

// largeLog is the log of replica 1 of shard 1 in a largeStore.
type largeLog struct {
	*largeStore
	t      *testing.T
	least  int // size of a large command
	damage error
}

func (l *largeLog) keepsApart(_ replicaKey, size int) bool { return size >= l.least }
func (l *largeLog) unreadable(_ replicaKey, err error)     { l.damage = err }
func (l *largeLog) notRemoved(err error)                   { l.t.Error(err) }

func (l *largeLog) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func newLargeLog(t *testing.T, fs vfs.FS, dir string, least int) *largeLog {
	routeLibraryLog(slog.New(slog.DiscardHandler), nil)
	l := &largeLog{largeStore: &largeStore{fs: fs, dir: dir}, t: t, least: least}
	l.open()
	t.Cleanup(func() { l.must(l.Close()) })
	l.must(l.SaveBootstrapInfo(1, 1, raftpb.Bootstrap{Join: true}))
	return l
}

func (l *largeLog) open() {
	cfg := config.NodeHostConfig{Expert: config.ExpertConfig{Engine: config.EngineConfig{ExecShards: 1}, LogDB: logStoreConfig(), FS: l.fs}}
	store, err := logStoreFactory{large: l}.Create(cfg, nil, []string{l.dir}, nil)
	l.must(err)
	l.largeStore = store.(*logStore).ILogDB.(*largeStore)
}

func (l *largeLog) save(entries ...raftpb.Entry) {
	l.must(l.SaveRaftState([]raftpb.Update{{ShardID: 1, ReplicaID: 1, EntriesToSave: entries}}, 1))
}

func (l *largeLog) files() []string {
	l.removing.Wait()
	names, err := l.fs.List(l.dir)
	l.must(err)
	return slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".large") })
}

// Entries are appended, replaced and dropped, and the power fails. Each read returns the same as
// from a log without pointers.
func TestLargeEntriesReadLikeOthersAndSurviveAPowerLoss(t *testing.T) {
	disk, rng := vfs.NewStrictMem(), rand.New(rand.NewPCG(1, 2))
	apart, plain := newLargeLog(t, disk, "/", 500), newLargeLog(t, vfs.NewMem(), "/", MaxEntryBytes)
	first, next := uint64(1), uint64(1)
	for term := range uint64(300) {
		next -= min(rng.Uint64N(4), next-first)
		var entries []raftpb.Entry
		for range 1 + rng.IntN(8) {
			cmd := bytes.Repeat([]byte{byte(term), byte(next)}, 1+rng.IntN(500))
			entries = append(entries, raftpb.Entry{Term: term, Index: next, Type: raftpb.EncodedEntry, Cmd: cmd})
			next++
		}
		apart.save(entries...)
		plain.save(entries...)
		switch rng.IntN(12) {
		case 0:
			first += rng.Uint64N(next - first)
			apart.must(errors.Join(apart.RemoveEntriesTo(1, 1, first), plain.RemoveEntriesTo(1, 1, first)))
			if files := apart.files(); len(files) == 0 || len(files) > int(next-first)/largeFileIndexes+2 {
				t.Fatalf("entries %d to %d have the files %v", first, next, files)
			}
		case 1:
			disk.SetIgnoreSyncs(true)
			apart.must(apart.Close())
			disk.ResetToSyncedState()
			disk.SetIgnoreSyncs(false)
			apart.open()
		}
		for most, low := range map[uint64]uint64{libraryReadBytes: first, rng.Uint64N(5000): first + rng.Uint64N(next-first)} {
			got, size, err := apart.IterateEntries(nil, 0, 1, 1, low, next, most)
			want, wantSize, _ := plain.ILogDB.IterateEntries(nil, 0, 1, 1, low, next, most)
			if err != nil || size != wantSize || !reflect.DeepEqual(got, want) {
				t.Fatalf("from %d: %d entries with %d bytes, want %d with %d; %v", low, len(got), size, len(want), wantSize, err)
			}
		}
	}
}

func TestLargeEntriesGoWithTheirReplica(t *testing.T) {
	for _, crash := range []bool{false, true} {
		l := newLargeLog(t, vfs.NewMem(), "/", 1)
		both := append(update(raftpb.State{Term: 1}, 1), update(raftpb.State{Term: 1}, 1)...)
		both[1].ReplicaID = 2
		l.must(errors.Join(l.SaveBootstrapInfo(1, 2, raftpb.Bootstrap{Join: true}), l.SaveRaftState(both, 1)))
		if crash {
			l.must(errors.Join(l.ILogDB.RemoveNodeData(1, 1), l.Close()))
			l.open()
		} else {
			l.must(l.RemoveNodeData(1, 1))
		}
		if files := l.files(); !slices.Equal(files, []string{"1-2-0.large"}) {
			t.Errorf("crash %t: the files are %v", crash, files)
		}
	}
}

func TestADamagedLargeEntryNamesItsFileAndTheRemedy(t *testing.T) {
	l := newLargeLog(t, diskFS(), t.TempDir(), 1)
	l.save(raftpb.Entry{Term: 1, Index: 1, Cmd: []byte("right")})
	path := l.path(replicaKey{1, 1}, 1)
	for _, content := range []string{"wrong", "ri", ""} {
		if l.must(os.Remove(path)); content != "" {
			l.must(os.WriteFile(path, []byte(content), 0o600))
		}
		_, _, err := l.IterateEntries(nil, 0, 1, 1, 1, 2, 0)
		if !errors.Is(err, ErrDamaged) || err != l.damage || !strings.Contains(err.Error(), path) {
			t.Errorf("with %q: %v", content, err)
		}
	}
}
