package history

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"lockstep/policy"
)

// Recorder compares the state of one group with what it recorded before, and returns the changes as
// records. It writes nothing itself. It is not safe for concurrent use.
type Recorder struct {
	group string
	begun bool
	key   time.Time // when the whole state was last recorded
	last  map[string]seen
	held  map[string]Record // by task and slot
}

// seen is a node as it was last recorded.
type seen struct {
	at   time.Time
	node policy.Candidate
}

// NewRecorder begins a recording of a group. After a pause, use a new one.
func NewRecorder(group string) *Recorder {
	return &Recorder{group: group, last: map[string]seen{}, held: map[string]Record{}}
}

// Status takes the current state of all nodes of the group and returns the changes, usually none.
func (r *Recorder) Status(at time.Time, labels map[string]string, nodes []policy.Candidate) (records []Record) {
	if !r.begun {
		r.begun = true
		records, r.key = append(records, Record{At: at, Group: r.group, Begin: true, Labels: maps.Clone(labels)}), at
	}
	if at.Sub(r.key) >= Whole {
		records, r.key = r.repeat(at), at
	}
	rec := Record{At: at, Group: r.group}
	there := make(map[string]bool, len(nodes))
	for i := range nodes {
		c := clone(&nodes[i])
		there[c.Node.Name] = true
		before, known := r.last[c.Node.Name]
		if known && !(differs(&before.node, c) || at.Sub(before.at) >= Pace && measuresDiffer(&before.node, c)) {
			continue
		}
		r.last[c.Node.Name] = seen{at, *c}
		rec.set(c.Node.Name, c)
	}
	for name := range r.last {
		if !there[name] {
			delete(r.last, name)
			rec.set(name, nil)
		}
	}
	if rec.Nodes != nil {
		records = append(records, rec)
	}
	return records
}

// repeat records everything again, so that a recording without its beginning can be read from here
// on.
func (r *Recorder) repeat(at time.Time) (records []Record) {
	for name := range r.last {
		r.last[name] = seen{}
	}
	for _, key := range slices.Sorted(maps.Keys(r.held)) {
		rec := r.held[key]
		if rec.deleted() {
			continue // a reader that begins here doesn't know the task
		}
		rec.At = at
		records = append(records, rec)
	}
	return records
}

func (r *Record) set(name string, c *policy.Candidate) {
	if r.Nodes == nil {
		r.Nodes = map[string]*policy.Candidate{}
	}
	r.Nodes[name] = c
}

func clone(c *policy.Candidate) *policy.Candidate {
	in := policy.Input{Candidates: []policy.Candidate{*c}}
	return &in.Clone().Candidates[0]
}

// differs reports a change that is recorded at once.
func differs(a, b *policy.Candidate) bool {
	p, q := a.Partition, b.Partition
	return a.Node.Status != b.Node.Status || a.Node.Version != b.Node.Version || a.Node.Dedicated != b.Node.Dedicated || a.Node.Tasks != b.Node.Tasks ||
		a.Node.Primaries != b.Node.Primaries || !maps.Equal(a.Node.Labels, b.Node.Labels) || (p == nil) != (q == nil) ||
		p != nil && (p.Role != q.Role || p.Status != q.Status || p.Diverged != q.Diverged || (p.Lag == 0) != (q.Lag == 0))
}

// measuresDiffer reports whether a measurement has changed enough to matter.
func measuresDiffer(a, b *policy.Candidate) bool {
	const share = 0.02
	far := func(x, y float64) bool { return math.Abs(x-y) >= share }
	p, q := a.Partition, b.Partition
	return far(a.Node.CPU, b.Node.CPU) || far(a.Node.MemoryFree, b.Node.MemoryFree) || far(a.Node.DiskFree, b.Node.DiskFree) ||
		a.Node.Partitions != b.Node.Partitions || p != nil && q != nil && (p.Revision != q.Revision || p.Lag != q.Lag || p.LagTime.Round(time.Second) != q.LagTime.Round(time.Second))
}

// Assigned takes the current holder of a slot and returns a record if it has changed.
func (r *Recorder) Assigned(rec Record) []Record {
	rec.Group = r.group
	key := fmt.Sprintf("%s#%d", rec.Task, rec.Slot)
	before, known := r.held[key]
	if known && before.Epoch == rec.Epoch && before.Holder == rec.Holder || !known && len(r.held) >= MaxTasks {
		return nil
	}
	r.held[key] = rec
	return []Record{rec}
}
