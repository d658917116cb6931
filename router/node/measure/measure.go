package measure

import (
	"cmp"
	"context"
	"math/bits"
	"sync"
	"time"

	"github.com/shirou/gopsutil/v4/cpu"
	"github.com/shirou/gopsutil/v4/disk"
	"github.com/shirou/gopsutil/v4/mem"
)

// Every is the shortest interval between two readings. Each takes a few system calls, about 100 µs.
const Every = time.Second

// Sample is one reading. All shares are between 0 and 1.
type Sample struct {
	CPU        float64 `json:"cpu"`         // in use since the previous reading
	MemoryFree float64 `json:"memory_free"` // available without swapping
	DiskFree   float64 `json:"disk_free"`   // of the file system with the data directory
	// DiskLow means that so little is free that writes should stop.
	DiskLow bool `json:"disk_low,omitempty"`
	// DiskFull means that the node's copies take no more data. The disk is then low too.
	DiskFull bool `json:"disk_full,omitempty"`
}

// Disk returns the free and total bytes of the file system that a directory is on.
type Disk func(ctx context.Context, dir string) (free, total uint64, err error)

// 5% of a disk stay free, between reserveMin and reserveMost. That is enough for some seconds of
// writing at full speed and a compaction. On a small disk it is at most 20%.
const (
	reserveMin  = 512 << 20
	reserveMost = 4 << 30
)

func reserveOf(total uint64) uint64 {
	return min(max(total/20, min(reserveMin, total/5)), reserveMost)
}

// Meter measures this machine. It is safe for concurrent use.
type Meter struct {
	// CPU replaces the measurement of the processors, unless it is nil. Set it before the first reading.
	CPU func() float64

	dir      string
	disk     Disk
	reserve  uint64 // bytes that should stay free; 0: by the size of the disk
	replaced bool   // disk is not the real one
	guard    guard

	mu         sync.Mutex
	last       Sample
	space      Space
	read       time.Time
	busy, idle float64 // seconds of all processors at the last reading
}

// New returns a meter for the disk with the directory dir. reserve is the number of bytes that
// should stay free; 0: by the size of the disk. If disk is nil, the operating system is asked.
func New(dir string, reserve uint64, disk Disk) *Meter {
	replaced := disk != nil
	if !replaced {
		disk = usage
	}
	return &Meter{dir: dir, disk: disk, replaced: replaced, reserve: reserve, last: Sample{MemoryFree: 1, DiskFree: 1}}
}

func usage(ctx context.Context, dir string) (free, total uint64, err error) {
	u, err := disk.UsageWithContext(ctx, dir)
	if err != nil {
		return 0, 0, err
	}
	return usableBytes(u.Free, u.InodesFree, u.InodesTotal), u.Total, nil
}

// Sample returns the last reading, which is at most a second old.
func (m *Meter) Sample() Sample {
	m.mu.Lock()
	defer m.mu.Unlock()
	if now := time.Now(); now.Sub(m.read) >= Every {
		m.read = now
		m.measure()
	}
	return m.last
}

// Space is the size of a disk, and what is free of it above its reserve. Both are 0 if they are unknown.
type Space struct {
	Total int64 `json:"total"`
	Room  int64 `json:"room"`
}

// RoomFactor is how many times its size a copy needs on a disk that receives it, because the snapshot is
// stored until it is loaded.
const RoomFactor = 2

// HasRoomFor reports whether the disk can receive a copy of that size. It is true if the disk can't be measured.
func (s Space) HasRoomFor(bytes int64) bool { return s.Total == 0 || s.Room >= RoomFactor*bytes }

// Space returns the last reading of the disk. Room is rounded down by up to 3%, so that it seldom changes.
func (m *Meter) Space() Space {
	m.Sample()
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.space
}

// roughly keeps the six leading bits of a number.
func roughly(n uint64) int64 {
	dropped := max(bits.Len64(n)-6, 0)
	return int64(n >> dropped << dropped)
}

// Holds reports whether the disk has room for so many bytes more. A disk that can't be asked does.
func (m *Meter) Holds(ctx context.Context, bytes int64) bool {
	free, _, err := m.disk(ctx, m.dir)
	return err != nil || bytes <= 0 || uint64(bytes) <= free
}

// Spares is like Holds, but leaves the reserve free.
func (m *Meter) Spares(ctx context.Context, bytes int64) bool {
	free, total, err := m.disk(ctx, m.dir)
	return err != nil || total == 0 || uint64(bytes)+cmp.Or(m.reserve, reserveOf(total)) <= free
}

func (m *Meter) measure() {
	ctx, cancel := context.WithTimeout(context.Background(), Every)
	defer cancel()
	if m.CPU != nil {
		m.last.CPU = m.CPU()
	} else if times, err := cpu.TimesWithContext(ctx, false); err == nil && len(times) == 1 {
		t := times[0]
		idle := t.Idle + t.Iowait
		busy := t.User + t.System + t.Nice + t.Irq + t.Softirq + t.Steal
		if all := busy - m.busy + idle - m.idle; m.busy > 0 && all > 0 {
			m.last.CPU = share(busy-m.busy, all)
		}
		m.busy, m.idle = busy, idle
	}
	if v, err := mem.VirtualMemoryWithContext(ctx); err == nil && v.Total > 0 {
		m.last.MemoryFree = share(float64(v.Available), float64(v.Total))
	}
	if free, total, err := m.disk(ctx, m.dir); err == nil && total > 0 {
		m.last.DiskFree = share(float64(free), float64(total))
		reserve := m.reserve
		if reserve == 0 {
			reserve = reserveOf(total)
		}
		m.space = Space{Total: roughly(total), Room: roughly(free - min(free, reserve))}
		m.guard.low.Store(free < reserve)
		if m.last.DiskLow { // ends only after some more room was freed, so that it doesn't flap
			reserve += reserve / 4
		}
		m.last.DiskFull = m.Full()
		m.last.DiskLow = free < reserve || m.last.DiskFull
	}
}

// share returns part/all, limited to 0…1 and rounded to three digits. Rounding makes reports change
// less often, and unchanged ones aren't sent.
func share(part, all float64) float64 {
	thousandths := part*1000/all + 0.5
	return float64(int(min(max(thousandths, 0), 1000))) / 1000
}
