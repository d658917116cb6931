package golden

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/partition"
	"lockstep/engine/store"
)

// session is that of the router that proposed all entries in the golden logs.
const session = 0x901d

// replica is a replica of a group, on a disk that loses unsynced data when it crashes.
type replica struct {
	*partition.Partition
	t    testing.TB
	env  *lang.Env
	disk *vfs.MemFS
	done []engine.Applied // replies since the last call of applied
}

func newReplica(t testing.TB) *replica {
	env, err := lang.NewEnv()
	if err != nil {
		t.Fatal(err)
	}
	r := &replica{t: t, env: env}
	r.open(vfs.NewCrashableMem())
	return r
}

func (r *replica) open(disk *vfs.MemFS) {
	r.disk = disk
	r.Partition = partition.New(partition.Config{
		Group: "golden", Env: r.env, Local: session,
		Cores:   engine.Cores{Many: runtime.GOMAXPROCS(0), From: 2, Always: true},
		Store:   store.Options{Dir: "copy", FS: disk, MemTableBytes: store.MinMemTableBytes},
		Applied: func(done []engine.Applied) { r.done = append(r.done, done...) },
		Fatal:   func(err error) { r.t.Error(err) },
	})
	if _, err := r.Open(nil); err != nil {
		r.t.Fatal(err)
	}
}

func (r *replica) close() { r.must(r.Close()) }

func (r *replica) must(err error) {
	if err != nil {
		r.t.Helper()
		r.t.Fatal(err)
	}
}

// applied applies entries in one call and returns their replies.
func (r *replica) applied(entries ...entry.Raw) []engine.Applied {
	r.done = nil
	r.must(r.Apply(entries))
	return r.done
}

// crash loses all or a random part of the unsynced data.
func (r *replica) crash(rng *rand.Rand) {
	disk := r.disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(101), RNG: rng})
	r.close()
	r.open(disk)
}

// move streams the state to a new replica on another disk.
func (r *replica) move() {
	prepared, err := r.PrepareSnapshot()
	r.must(err)
	var stream bytes.Buffer
	r.must(r.SaveSnapshot(prepared, &stream, nil))
	r.close()
	r.open(vfs.NewCrashableMem())
	r.must(r.RecoverFromSnapshot(&stream, nil))
}

// digestLine shows the digests at the last checkpoint.
func (r *replica) digestLine(id uint64) (partition.Digests, string) {
	d, err := r.Digests(context.Background(), id)
	r.must(err)
	if !d.HasContent || d.Content == [32]byte{} {
		r.t.Fatal("the checkpoint has no digest of the contents, which the golden logs need")
	}
	return d, fmt.Sprintf("checkpoint %d at revision %d\n  running digest %x\n  content digest %x\n", id, d.Revision, d.Running, d.Content)
}
