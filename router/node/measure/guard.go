package measure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/txlog/sleep"
	"lockstep/txlog/system"
)

// The spare file is as large as the node's data, within these limits and those of a small disk. A start writes
// at most what was not flushed. So a node with little data stays small.
const (
	spareLeast = 8 << 20
	spareMost  = 256 << 20
	// lastBytes is the free space below which the next write may fail.
	lastBytes = 1 << 20
	// roomPoll is the pause between two attempts of a write that finds no space.
	roomPoll = 250 * time.Millisecond
)

// guard keeps a node alive on a disk that fills although writes have stopped, or because other nodes still have room.
type guard struct {
	full     atomic.Bool
	low      atomic.Bool              // at the last look, which each write of a log takes
	patience atomic.Pointer[patience] // nil: no write waits
	waited   atomic.Bool              // since the disk is full

	mu     sync.Mutex
	path   string // of the spare file; empty: there is none
	spare  int64  // its size
	inodes int    // that are known to be kept aside with it
	halved bool   // the rest is for the next start
}

// patience is how long writes wait for space, and who is told.
type patience struct {
	ctx context.Context
	log *slog.Logger
}

// floorOf returns the free space below which a disk is full.
func (m *Meter) floorOf(total uint64) int64 {
	reserve := min(cmp.Or(m.reserve, reserveOf(total)), reserveOf(total))
	return int64(max(reserve/4, min(32<<20, total/10)))
}

// Full reports whether the rest of the disk is needed for the catalog and for flushes. It is quick.
func (m *Meter) Full() bool { return m.guard.full.Load() }

// MostUnflushed limits a copy's write buffer, so that two fit into half of the spare file. Otherwise a flush on a
// small disk could wait for ever, and its copy could not be removed. It is 0 if the disk can't be measured.
func (m *Meter) MostUnflushed() int64 {
	_, floor := m.checkDisk(0)
	return floor / 4
}

// Low reports whether the disk is below its reserve. It is quick, and newer than a Sample.
func (m *Meter) Low() bool { return m.guard.low.Load() }

// OpenSpare names the file with which the node keeps space aside. On a full disk it frees that space, so call it
// before the node writes. A meter with a replaced Disk has no such file, because that couldn't change its numbers.
func (m *Meter) OpenSpare(path string) error {
	m.checkDisk(0)
	g := &m.guard
	g.mu.Lock()
	defer g.mu.Unlock()
	if m.replaced {
		return nil
	}
	g.path = path
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("find the space that was kept aside: %w", err)
	case m.Full():
		return g.shrink(0, 0)
	}
	g.spare = info.Size()
	return nil
}

// KeepSpare lets the spare file grow for a node with so much data, as far as the disk has room. Call it regularly.
func (m *Meter) KeepSpare(dataBytes int64) error {
	for {
		free, floor := m.checkDisk(0)
		if m.Full() {
			return nil
		}
		wanted := min(max(dataBytes/spareLeast*spareLeast, spareLeast), spareMost, floor)
		grew, err := m.guard.grow(wanted, free-floor)
		if !grew {
			return err
		}
	}
}

// BeforeWrite makes room for a write that all groups wait for. It asks the disk, which takes microseconds.
func (m *Meter) BeforeWrite(bytes int64) { m.checkDisk(bytes) }

// LetWritesWait makes AwaitRoom patient until ctx ends. Before that call a write fails, so that a start never hangs.
func (m *Meter) LetWritesWait(ctx context.Context, log *slog.Logger) {
	m.guard.patience.Store(&patience{ctx, log})
}

// AwaitRoom is called after a write has found no space. It frees some or pauses, and reports whether to try again.
func (m *Meter) AwaitRoom() bool {
	if m.makeRoom() {
		return true
	}
	p := m.guard.patience.Load()
	if p == nil {
		return false
	}
	if !m.guard.waited.Swap(true) {
		p.log.Error("the disk has no space left, so this node waits; make room, or restart the node, which frees the last space that it has kept aside")
	}
	return sleep.For(p.ctx, roomPoll)
}

// makeRoom frees half of the spare file, once. Another program may take that too.
func (m *Meter) makeRoom() (freed bool) {
	g := &m.guard
	g.full.Store(true)
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.halved || g.spare == 0 {
		return false
	}
	g.halved = g.shrink(g.spare/2, spareInodes/2) == nil // otherwise the next write tries again
	return g.halved
}

// checkDisk notes whether the disk is full. It takes the mutex only when nothing is left, because every write of a log waits for it.
func (m *Meter) checkDisk(writing int64) (free, floor int64) {
	available, total, err := m.disk(context.Background(), m.dir)
	if err != nil || total == 0 {
		return 0, 0
	}
	free, floor = int64(min(available, 1<<62)), m.floorOf(total)
	m.guard.low.Store(available < cmp.Or(m.reserve, reserveOf(total)))
	switch {
	case free < writing+lastBytes:
		m.makeRoom()
	case free < floor:
		m.guard.full.Store(true)
	case free > 2*floor: // the spare file is at most one floor, so freeing it never ends the state
		m.guard.full.Store(false)
	}
	return free, floor
}

// grow takes one step towards a size. Steps are small, because some file systems must write the bytes.
func (g *guard) grow(wanted, room int64) (grew bool, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.full.Load() { // a write has just needed the room
		return false, nil
	}
	g.halved = false
	g.waited.Store(false)
	if _, err := os.Stat(g.path); errors.Is(err, os.ErrNotExist) { // somebody may have deleted it
		g.spare, g.inodes = 0, 0
	}
	size := min(wanted, g.spare+spareLeast, g.spare+room)
	if g.path == "" || size <= g.spare {
		return false, nil
	}
	f, err := os.OpenFile(g.path, os.O_WRONLY|os.O_CREATE, 0o640)
	if err == nil {
		err = errors.Join(system.Allocate(f, g.spare, size), f.Close(), g.takeInodes())
	}
	if err != nil {
		return false, fmt.Errorf("keep %d bytes aside for a full disk: %w", size, err)
	}
	g.spare = size
	return true, nil
}

func (g *guard) shrink(size int64, inodes int) error {
	f, err := os.OpenFile(g.path, os.O_WRONLY, 0)
	if err == nil {
		err = errors.Join(g.freeInodes(inodes), f.Truncate(size), f.Sync(), f.Close()) // some file systems free nothing before the sync
	}
	if err != nil {
		return fmt.Errorf("free the space that was kept aside: %w", err)
	}
	g.spare = size
	return nil
}
