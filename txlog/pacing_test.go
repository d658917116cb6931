package txlog

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
)

// sized is a log of entries of the same size, read like the library's store.
type sized struct {
	raftio.ILogDB
	each int
}

func (l sized) IterateEntries(entries []raftpb.Entry, size, _, _, low, high, most uint64) ([]raftpb.Entry, uint64, error) {
	for i := low; i < high && size <= most; i++ {
		e := raftpb.Entry{Index: i, Cmd: make([]byte, l.each)}
		entries, size = append(entries, e), size+uint64(e.SizeUpperLimit())
	}
	return entries, size, nil
}

// library reads as the library does: it leaves the last entry for the next time if there are more
// than it requested.
func library(t *testing.T, s *logStore, low, high uint64) (entries int) {
	t.Helper()
	got, size, err := s.IterateEntries(nil, 0, 1, 1, low, high, libraryReadBytes)
	if err != nil {
		t.Fatal(err)
	}
	if size > libraryReadBytes && len(got) > 1 {
		return len(got) - 1
	}
	if size <= libraryReadBytes && uint64(len(got)) < high-low {
		t.Fatalf("%d entries of %d, but the size does not say that there are more", len(got), high-low)
	}
	return len(got)
}

// Reads for a follower return less at a time and are limited to a rate, but return at least one
// entry unless they come in a burst.
func TestReadsForFollowersAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := wrap(sized{each: 100_000})
		leads := true
		s.forFollower = func(uint64, uint64, uint64) bool { return leads }
		commit := func(index uint64) {
			s.prepareUpdate(&raftpb.Update{ShardID: 1, ReplicaID: 1, State: raftpb.State{Commit: index}})
		}
		commit(1)
		if n := library(t, s, 1, 10_000); n != 10 {
			t.Errorf("the first read has %d entries of 100 kB, want 1 MiB", n)
		}
		if n := library(t, s, 1, 10_000); n != 0 {
			t.Errorf("a read in the same burst has %d entries", n)
		}
		<-time.After(burstGap)
		if n := library(t, s, 1, 10_000); n != 1 {
			t.Errorf("the next read has %d entries, want one", n)
		}
		total := 0
		for i := range uint64(1000) {
			<-time.After(10 * time.Millisecond)
			commit(i + 2)
			total += library(t, s, 1, 10_000)
		}
		if mb := total / 10; mb < 190 || mb > 210 {
			t.Errorf("%d MB in ten seconds, want %d per second", mb, behindBytesPerSecond>>20)
		}
		<-time.After(behindAlone + 1)
		for range 3 {
			if n := library(t, s, 1, 10_000); n != 10 {
				t.Errorf("%d entries while nothing can be committed, want 1 MiB", n)
			}
			<-time.After(burstGap)
		}
		if n := library(t, s, 1, 3); n != 2 {
			t.Errorf("%d entries of the last 2", n)
		}
		leads = false
		if n := library(t, s, 1, 500); n != 499 {
			t.Errorf("%d entries of 499 that a replica applies itself", n)
		}
	})
}

// keeping returns the compactor of a group that keeps 10 entries or 1000 bytes.
func keeping() *compactor {
	g := &Group{host: &Host{
		cfg:   Config{SnapshotEntries: 50, KeepEntries: 10, LogBytes: 2000},
		store: wrap(&counted{}),
	}}
	g.compactor = &compactor{group: g, want: make(chan struct{}, 1)}
	return g.compactor
}

// grow applies entries of some bytes each, and returns the index up to which the log was last
// dropped.
func (k *compactor) grow(from, to, each uint64) (dropped uint64) {
	for i := from; i <= to; i++ {
		k.group.noteApplied(i, i*each)
		select {
		case <-k.want:
			dropped = max(dropped, k.cut(time.Now()))
		default:
		}
	}
	return dropped
}

// The log keeps at most half of Config.LogBytes and at most Config.KeepEntries.
func TestTheLogIsKeptShort(t *testing.T) {
	if dropped := keeping().grow(1, 50, 1); dropped != 40 {
		t.Errorf("50 small entries: dropped up to %d, want 40", dropped)
	}
	if dropped := keeping().grow(60, 60, 1); dropped != 1 {
		t.Errorf("the first entry after a start, the 60th since the last compaction: dropped up to %d, want a snapshot without compaction", dropped)
	}
	if dropped := keeping().grow(1, 40, 200); dropped < 30 || dropped > 35 {
		t.Errorf("40 entries of 200 bytes: dropped up to %d, want the last 1000 bytes kept, at most 2000", dropped)
	}
}

// The log that a replica needs after it was sent the state is kept, but not forever.
func TestTheLogIsKeptForACopyThatIsSentTheState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := keeping()
		k.grow(1, 100, 1)
		sent := &retainingWriter{Writer: io.Discard, compactor: k, from: 100, begun: time.Now()}
		for i := range uint64(10) { // ten minutes of sending
			<-time.After(retainTime - 1)
			if _, err := sent.Write(nil); err != nil {
				t.Fatal(err)
			}
			if dropped := k.grow(101+100*i, 200+100*i, 1); dropped >= 100 {
				t.Fatalf("dropped up to %d while the state as of 100 was sent", dropped)
			}
		}
		<-time.After(10 * retainTime) // loading the state
		if dropped := k.grow(1101, 1200, 1); dropped >= 100 {
			t.Errorf("dropped up to %d while the state as of 100 was loaded", dropped)
		}
		<-time.After(2 * retainTime)
		k.retain(1150, retainTime)
		<-time.After(retainTime - 1)
		if dropped := k.grow(1201, 1300, 1); dropped < 1100 || dropped >= 1150 {
			t.Errorf("dropped up to %d, but only entries from 1150 on were needed", dropped)
		}
		k.retain(1300, 1000*retainTime)
		if dropped := k.grow(1301, 1400, maxRetainedLogs*2000); dropped < 1300 {
			t.Errorf("dropped up to %d: the log must not grow without limit", dropped)
		}
		for i := range uint64(100_000) {
			<-time.After(time.Millisecond)
			k.retain(1400+i, retainTime)
		}
		if n := len(k.retained); n > 200 {
			t.Errorf("%d retentions for one replica", n)
		}
	})
}

// The state has entry 9, but a crash has set the commit index back to 5.
func TestUncommittedEntriesAreReadWithoutALimit(t *testing.T) {
	g := &Group{replica: 1, leaders: &leaderFeed{now: LeaderEvent{Self: true}}, machine: &machine{}, compactor: &compactor{}}
	h := &Host{store: wrap(nil), groups: map[uint64]*Group{1: g}}
	g.machine.applied.Store(9)
	h.store.prepareUpdate(&update(raftpb.State{Term: 4, Commit: 5})[0])
	for from, want := range map[uint64]bool{5: true, 6: false} {
		if limited := h.readsForFollower(1, 1, from); limited != want {
			t.Errorf("from entry %d: limited is %t", from, limited)
		}
	}
}
