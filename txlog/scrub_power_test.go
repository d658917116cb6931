package txlog_test

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/lni/vfs"

	"lockstep/txlog/txlogtest"
)

// fadingDisk forgets all that is done from a certain step on, and all that wasn't synced before. Unlike
// a mortalDisk, it reuses journals, and forgets renames and removals too. The moments before and after
// a sync are steps, except for the journal's, because nothing else changes what the disk remembers.
type fadingDisk struct {
	*vfs.MemFS
	stepped chan struct{}

	mu   sync.Mutex
	left int // steps until the power is lost; 0 or less: never
	lost bool
}

func (d *fadingDisk) step() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.left--
	if d.left == 0 {
		d.lost = true
		d.SetIgnoreSyncs(true)
	}
	select {
	case d.stepped <- struct{}{}:
	default:
	}
}

func (d *fadingDisk) loseAfter(steps int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.left = steps
}

// whilePowered calls f, unless the power is lost.
func (d *fadingDisk) whilePowered(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.lost {
		f()
	}
}

func (*fadingDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: 1 << 40, TotalBytes: 1 << 40}, nil
}

func (d *fadingDisk) Create(name string) (vfs.File, error) {
	f, err := d.MemFS.Create(name)
	if err != nil || strings.HasSuffix(name, ".log") {
		return f, err
	}
	return fadingFile{f, d}, nil
}

func (d *fadingDisk) OpenDir(name string) (vfs.File, error) {
	f, err := d.MemFS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return fadingFile{f, d}, nil
}

type fadingFile struct {
	vfs.File
	disk *fadingDisk
}

func (f fadingFile) Sync() error {
	f.disk.step()
	defer f.disk.step()
	return f.File.Sync()
}

// fadingMachine loses its power with a disk.
type fadingMachine struct {
	*txlogtest.Machine
	disk *fadingDisk
}

func (m fadingMachine) Sync() (err error) {
	m.disk.step()
	m.disk.whilePowered(func() { err = m.Machine.Sync() })
	return err
}

// The power is lost before and after each sync of DropThrough and Scrub, and at last after both have
// returned. Another group commits meanwhile.
func TestSlowPowerLostAtEachStepOfAScrub(t *testing.T) {
	t.Parallel()
	for step, finished := 1, false; !finished && !t.Failed(); step++ {
		finished = true // if -run leaves the step out
		t.Run(fmt.Sprint(step), func(t *testing.T) { finished = scrubUntil(t, step) })
	}
}

func scrubUntil(t *testing.T, step int) (finished bool) {
	disk := &fadingDisk{MemFS: vfs.NewStrictMem(), stepped: make(chan struct{}, 1)}
	e := newErasing(t, vfs.Wrap(disk, vfs.WithProbability(vfs.OpWrite, 0))) // the library accepts only this type
	m := e.machine(2)
	g := e.start(2, fadingMachine{m, disk})
	secret := rand.Text()
	e.commit(g, secret, large(secret))
	e.must(e.pebble().Flush())
	index := e.commit(g, secret)
	e.commit(g, append(margin(), large("kept"))...)
	e.expect(secret, ".sst", ".log", ".large")

	disk.loseAfter(step)
	ctx, done := e.Context(), make(chan struct{})
	go func() {
		defer close(done)
		if err := errors.Join(g.DropThrough(ctx, index), e.host().Scrub(ctx)); err != nil {
			t.Error(err)
		}
	}()
	var acknowledged []string
	for !over(done) {
		select {
		case <-disk.stepped:
			text := rand.Text()
			e.Propose(text)
			disk.whilePowered(func() { acknowledged = append(acknowledged, text) })
		case <-done:
		}
	}
	disk.whilePowered(func() { finished = true })
	disk.loseAfter(1)
	disk.step()
	e.Stop(0)
	disk.ResetToSyncedState()
	disk.SetIgnoreSyncs(false)
	if finished {
		e.expect(secret)
	}

	e.Restart(0)
	again := e.machine(2)
	g = e.start(2, again)
	e.must(errors.Join(g.DropThrough(e.Context(), index), e.host().Scrub(e.Context())))
	e.expect(secret)
	e.Propose("it goes on")
	if !slices.Equal(again.Entries(), m.Entries()) {
		t.Errorf("the group has %d entries instead of %d", again.Len(), m.Len())
	}
	if other := e.Machine(0).Entries(); len(other) <= len(acknowledged) || !slices.Equal(other[:len(acknowledged)], acknowledged) {
		t.Errorf("the other group has %v, and has acknowledged %v", other, acknowledged)
	}
	return finished
}
