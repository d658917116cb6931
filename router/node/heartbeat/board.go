package heartbeat

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"lockstep/policy/supervision"
)

// slowest is the longest pause between two ticks.
const slowest = 200 * time.Millisecond

// Member is a node that is watched.
type Member struct {
	Name string
	// Wished is what an operator has requested for it: draining, drained or nothing.
	Wished supervision.State
}

// Group has the watched nodes of a group and the settings for watching them.
type Group struct {
	Config  supervision.Config
	Members []Member
}

// Event is a change of a node's state in one group's watch.
type Event struct {
	Group string
	supervision.Change
}

// Board has a watch per group: the state of each node, as this node sees it. It is safe for
// concurrent use.
type Board struct {
	self string
	all  string // the group that every node belongs to

	mu      sync.Mutex
	began   time.Time
	watches map[string]*supervision.Watch
}

// NewBoard returns an empty board. all is the name of the group that every node belongs to.
func NewBoard(self, all string) *Board {
	return &Board{self: self, all: all, began: time.Now(), watches: map[string]*supervision.Watch{}}
}

// now returns the monotonic time of the watches.
func (b *Board) now() time.Duration { return time.Since(b.began) }

// Set replaces the watched groups. Groups that were watched before keep their state. If a group's
// new settings are invalid, the old ones stay.
func (b *Board) Set(groups map[string]Group) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.watches, func(name string, _ *supervision.Watch) bool { _, ok := groups[name]; return !ok })
	now := b.now()
	var bad error
	for name, g := range groups {
		if err := b.set(now, name, g); err != nil {
			bad = err
		}
	}
	return bad
}

func (b *Board) set(now time.Duration, name string, g Group) error {
	names := make([]string, len(g.Members))
	for i, m := range g.Members {
		names[i] = m.Name
	}
	w := b.watches[name]
	if w == nil {
		made, err := supervision.New(g.Config, b.self, names, now)
		if err != nil {
			return err
		}
		w = made
		b.watches[name] = w
	} else if err := w.SetMembers(now, names); err != nil {
		return err
	}
	for _, m := range g.Members {
		w.Wish(now, m.Name, m.Wished)
	}
	if w.Config() != g.Config {
		return w.SetConfig(now, g.Config)
	}
	return nil
}

// Beat returns this node's heartbeat for another node, without boot and sequence.
func (b *Board) Beat(to string) supervision.Beat {
	b.mu.Lock()
	defer b.mu.Unlock()
	w := b.watches[b.all]
	if w == nil {
		return supervision.Beat{From: b.self}
	}
	return w.Beat(b.now(), to)
}

// Heard passes a heartbeat to every watch.
func (b *Board) Heard(beat *supervision.Beat) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := b.now()
	for _, w := range b.watches {
		w.Heard(now, beat)
	}
}

// Reached passes the result of dialling a node to every watch.
func (b *Board) Reached(node string, r supervision.Reach) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := b.now()
	for _, w := range b.watches {
		w.Reached(now, node, r)
	}
}

// Tick updates the state of all nodes and returns the changes, sorted by group and node.
func (b *Board) Tick() []Event {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := b.now()
	var out []Event
	for group, w := range b.watches {
		for _, c := range w.Tick(now) {
			out = append(out, Event{Group: group, Change: c})
		}
	}
	slices.SortStableFunc(out, func(a, b Event) int { return strings.Compare(a.Group, b.Group) })
	return out
}

// pause returns the time until the next Tick.
func (b *Board) pause() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	d := slowest
	for _, w := range b.watches {
		d = min(d, w.Config().Interval)
	}
	return d
}

// Status returns the state of a group's members, sorted by name. It is nil if the group isn't
// watched here.
func (b *Board) Status(group string) []supervision.Status {
	b.mu.Lock()
	defer b.mu.Unlock()
	if w := b.watches[group]; w != nil {
		return w.Status(b.now())
	}
	return nil
}

// At converts a Status's Since to a time.
func (b *Board) At(since time.Duration) time.Time { return b.began.Add(since).Round(0) }

// Settled reports whether the group was watched for long enough to base decisions on it.
func (b *Board) Settled(group string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	w := b.watches[group]
	return w != nil && w.Settled(b.now())
}
