package clock

import (
	"math/rand/v2"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// No goroutine outlives what started it.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// lab is a cluster of clocks in one process: the real time, and how far each node's clock is off.
type lab struct {
	now   time.Duration
	off   []time.Duration
	nodes []*Clock
}

var epoch = time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)

func newLab(off ...time.Duration) *lab {
	l := &lab{off: off}
	for i := range off {
		l.nodes = append(l.nodes, newClock(func() (time.Time, time.Duration) {
			return epoch.Add(l.now + l.off[i]), l.now
		}))
	}
	return l
}

// says returns the reading that a node sent a moment ago.
func (l *lab) says(node int, ago time.Duration) Reading {
	r := l.nodes[node].Say()
	r.Wall, r.Agreed = r.Wall.Add(-ago), r.Agreed.Add(-ago)
	return r
}

// restart makes a node forget what it has heard.
func (l *lab) restart(node int) { l.nodes[node] = newClock(l.nodes[node].read) }

// pass lets time pass while the nodes exchange heartbeats, which are late by up to late.
func (l *lab) pass(d, late time.Duration) {
	const beat = 100 * time.Millisecond
	for end := l.now + d; l.now < end; l.now += beat {
		for i, c := range l.nodes {
			for j := range l.nodes {
				if i != j {
					c.Heard(uint64(j), l.says(j, time.Duration(rand.Int64N(int64(late)+1))))
				}
			}
		}
	}
}

// wrong returns how far a node's agreed time is from the real time.
func (l *lab) wrong(i int) time.Duration {
	l.now += fresh
	return l.nodes[i].Now().Sub(epoch.Add(l.now))
}

const late = 50 * time.Millisecond

// A single clock that is fast, slow or jumps changes no node's time, not even its own node's.
func TestOneWrongClockMovesNobody(t *testing.T) {
	for _, off := range []time.Duration{8 * time.Hour, -8 * time.Hour, -50 * 365 * 24 * time.Hour} {
		l := newLab(0, 0, 0)
		l.pass(20*time.Second, late)
		l.off[1] = off
		for range 300 {
			for i := range l.nodes {
				if w := l.wrong(i).Abs(); w > late {
					t.Fatalf("with a clock %v off, %v after it jumped, the time of node %d is %v off", off, l.now, i, w)
				}
			}
			l.pass(100*time.Millisecond, late)
		}
		if got := l.nodes[1].Off(); (got - off).Abs() > 2*late {
			t.Errorf("the node's clock is %v off, but Off returns %v", off, got)
		}
		if got, ok := l.nodes[0].PeerOff(1); !ok || (got-off).Abs() > 2*late {
			t.Errorf("the node's clock is %v off, but PeerOff returns %v, %t", off, got, ok)
		}
	}
}

// If one node is down and another's clock is wrong, the clock of the one that is down still counts.
func TestASilentNodeStillCounts(t *testing.T) {
	l := newLab(0, 0, 0)
	l.pass(20*time.Second, late)
	l.off[1] = -time.Hour
	for range 100 {
		l.now += time.Second
		l.nodes[0].Heard(1, l.says(1, 0))
		if w := l.wrong(0).Abs(); w > late {
			t.Fatalf("%v off", w)
		}
	}
	l.nodes[0].Keep([]uint64{1})
	l.nodes[1].Keep([]uint64{0})
	l.nodes[0].Heard(1, l.says(1, 0))
	if n := l.nodes[0].Known(); n != 2 {
		t.Errorf("%d clocks are known after a node was removed", n)
	}
}

// A node with a wrong clock restarts while another node is down. It uses the time of the one that
// still knows all three clocks.
func TestANodeThatRestartsAdoptsTheAgreedTime(t *testing.T) {
	for _, off := range []time.Duration{8 * time.Hour, -8 * time.Hour} {
		l := newLab(0, 0, off)
		l.pass(20*time.Second, late)
		l.restart(2)
		for range 300 {
			l.now += 100 * time.Millisecond
			l.nodes[0].Heard(2, l.says(2, 0))
			l.nodes[2].Heard(0, l.says(0, late/2))
			for _, i := range []int{0, 2} {
				if w := l.wrong(i).Abs(); w > late {
					t.Fatalf("with a clock %v off, the time of node %d is %v off", off, i, w)
				}
			}
		}
		if n := l.nodes[2].Known(); n != 3 {
			t.Errorf("the time is computed from %d clocks", n)
		}
	}
}

// With two clocks, both nodes use the one behind.
func TestOfTwoClocksTheOneBehindCounts(t *testing.T) {
	l := newLab(0, time.Minute)
	l.pass(20*time.Second, late)
	for i := range l.nodes {
		if w := l.wrong(i).Abs(); w > late {
			t.Errorf("the time of node %d is %v off", i, w)
		}
	}
}

// A single node uses its own clock.
func TestASingleClock(t *testing.T) {
	l := newLab(0)
	l.off[0] = time.Hour
	if w := l.wrong(0); w != time.Hour {
		t.Errorf("%v off", w)
	}
}
