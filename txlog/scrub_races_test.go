package txlog_test

import (
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/lni/vfs"
)

// listingDisk calls a function once, after the next listing of the snapshots of group 2.
type listingDisk struct {
	vfs.FS
	listed atomic.Pointer[func()]
}

func (d *listingDisk) List(dir string) ([]string, error) {
	names, err := d.FS.List(dir)
	if filepath.Base(dir) != "snapshot-2-1" {
		return names, err
	}
	if listed := d.listed.Swap(nil); listed != nil {
		(*listed)()
	}
	return names, err
}

// The library lists a replica's snapshots when it starts or removes it, and panics if one is then gone.
func TestAScrubDoesNotCrashANodeThatStartsOrRemovesAReplica(t *testing.T) {
	for name, change := range map[string]func(erasing){
		"starts":  func(e erasing) { e.start(2, e.machine(2)) },
		"removes": func(e erasing) { e.must(e.host().RemoveData(e.Context(), 2, 1)) },
	} {
		t.Run(name, func(t *testing.T) {
			disk := &listingDisk{FS: vfs.Default}
			e := newErasing(t, vfs.Wrap(disk, vfs.WithProbability(vfs.OpWrite, 0))) // the library accepts only this type
			e.commit(e.start(2, e.machine(2)), "first")
			e.must(e.host().StopGroup(e.Context(), 2))
			e.plantState(2, 1, "")
			scrub := func() {
				if err := e.host().Scrub(briefly(t)); err == nil {
					t.Error("the scrub has not left the state to the library")
				}
			}
			disk.listed.Store(&scrub)
			change(e)
			e.must(e.host().Scrub(e.Context()))
			e.expect("no state is left")
		})
	}
}
