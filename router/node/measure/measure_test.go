package measure

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// On every system all values are shares between 0 and 1, and the machine that runs this test has
// some of each.
func TestShares(t *testing.T) {
	m := New(t.TempDir(), 0, nil)
	first := m.Sample()
	if first.MemoryFree <= 0 || first.MemoryFree > 1 || first.DiskFree <= 0 || first.DiskFree > 1 || first.CPU != 0 {
		t.Errorf("the first reading is %+v", first)
	}
	m.read = m.read.Add(-time.Hour) // as if it were long ago
	for spin := time.Now(); time.Since(spin) < 50*time.Millisecond; {
	}
	if second := m.Sample(); second.CPU <= 0 || second.CPU > 1 {
		t.Errorf("after 50 ms of work the share of busy processors is %v", second.CPU)
	}
	if m.last.CPU = 0.5; m.Sample().CPU != 0.5 {
		t.Error("the system was read more than once a second")
	}
}

// A missing directory changes nothing.
func TestMissingValues(t *testing.T) {
	if s := New("/nowhere/at/all", 0, nil).Sample(); s.DiskFree != 1 {
		t.Errorf("a missing disk is %v free", s.DiskFree)
	}
}

// A disk is low before it is full, and stops being low by itself when there is room again.
func TestADiskIsLowBeforeItIsFull(t *testing.T) {
	const gib = 1 << 30
	free, total := uint64(0), uint64(0)
	disk := func(context.Context, string) (uint64, uint64, error) { return free, total, nil }
	for _, c := range []struct {
		about              string
		reserve            uint64
		total, free        uint64
		low                bool
		stillLow, stillNot uint64
	}{
		{"a large disk keeps 4 GiB", 0, 2000 * gib, 4*gib - 1, true, 5*gib - 1, 5 * gib},
		{"one of 20 GiB keeps a twentieth", 0, 20 * gib, gib - 1, true, gib, gib + gib/4},
		{"a small one keeps a fifth", 0, gib, gib/5 + 1, false, 0, 0},
		{"or what it was told", 10 * gib, 20 * gib, 9 * gib, true, 12 * gib, 13 * gib},
	} {
		m := New("", c.reserve, disk)
		read := func(now uint64) bool {
			free, total = now, c.total
			m.read = time.Time{}
			return m.Sample().DiskLow
		}
		if got := read(c.free); got != c.low {
			t.Errorf("%s: with %d bytes free DiskLow is %v", c.about, c.free, got)
		}
		if c.low && (!read(c.stillLow) || read(c.stillNot)) {
			t.Errorf("%s: want DiskLow with %d bytes free, but not with %d", c.about, c.stillLow, c.stillNot)
		}
	}
}

// The test replaces the disk after New, so that the meter keeps its spare file.
func TestTheSpareFileIsFreedInTwoSteps(t *testing.T) {
	const total = 100 << 30
	path, free := filepath.Join(t.TempDir(), "spare"), uint64(total/2)
	start := func() *Meter {
		m := New(filepath.Dir(path), 0, nil)
		m.disk = func(context.Context, string) (uint64, uint64, error) { return free, total, nil }
		if err := m.OpenSpare(path); err != nil {
			t.Fatal(err)
		}
		return m
	}
	m := start()
	want := func(when string, size int64, full bool) {
		t.Helper()
		err := m.KeepSpare(0)
		info, _ := os.Stat(path)
		if inodes, _ := os.ReadDir(path + inodesSuffix); int64(len(inodes)) != spareInodes*size/spareLeast {
			t.Errorf("%s: %d inodes are kept aside", when, len(inodes))
		}
		if err != nil || info.Size() != size || m.Full() != full {
			t.Fatalf("%s: the file has %d bytes, and Full is %t: %v", when, info.Size(), m.Full(), err)
		}
	}
	want("with room", spareLeast, false)
	free = 100 << 20
	want("below the floor", spareLeast, true)
	free = 0
	m.BeforeWrite(1)
	if m.AwaitRoom() {
		t.Error("a write is repeated during the start, although nothing more was freed")
	}
	ctx, stop := context.WithCancel(t.Context())
	m.LetWritesWait(ctx, slog.New(slog.DiscardHandler))
	waits := m.AwaitRoom()
	if stop(); !waits || m.AwaitRoom() {
		t.Error("a write must wait until the node stops")
	}
	want("without a free byte", spareLeast/2, true)
	m = start()
	want("after a start", 0, true)
	free = 3 << 29
	want("just above the floor", 0, true)
	free = total / 2
	want("with room again", spareLeast, false)
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	want("after somebody has deleted it", spareLeast, false)
}

func TestADiskWithoutInodesHasNoSpace(t *testing.T) {
	const free = 1 << 40
	for _, c := range []struct{ freeInodes, totalInodes, want uint64 }{
		{0, 0, free}, {fewInodes, 1 << 20, free}, {100, 1 << 20, 50 << 20}, {0, 1 << 20, 0},
	} {
		if got := usableBytes(free, c.freeInodes, c.totalInodes); got != c.want {
			t.Errorf("with %d of %d inodes, %d bytes count as free", c.freeInodes, c.totalInodes, got)
		}
	}
}
