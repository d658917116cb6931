package engine

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/record"
)

// These limits are part of the meaning of the log: all replicas must use the same.
const (
	// maxTasks is the number of tasks of a group that are remembered, all in memory. If
	// there are more, the task that was unassigned for longest is dropped.
	// AssignmentsKept is the number of assignments remembered for each task, which take
	// at most 14 KB.
	maxTasks        = 1024
	AssignmentsKept = 32
)

// primaryTask is assigned after each election, and so after each start of a group.
const primaryTask = "primary"

// Assignment is one assignment of a task in the group's log.
type Assignment struct {
	Holder      uint64 // the node; 0: nobody
	Epoch       uint64 // of this assignment
	SinceMillis int64  // Unix milliseconds, by the log's time
	Reason      entry.Reason
	Text        string // the reason as a sentence
	// NextRevision is the group's first revision under a primary, from FormatUpkeep on. Whoever saw that
	// revision earlier has seen a transaction that the group's disks have lost.
	NextRevision uint64
	// Lineage is a hash of the earlier primaries, from FormatTenants on. It reaches back to the last one that has none,
	// such as that of a recovery. Two histories that have parted can get an equal assignment again.
	// Its lineage still tells them apart when History has forgotten the difference.
	Lineage uint64
}

// Task is a task that was assigned at least once. It is remembered when nobody holds it
// any more, and even after its definition was deleted.
type Task struct {
	Name string
	Assignment
	// History has the previous assignments, oldest first. Together with the present one,
	// they are at most AssignmentsKept.
	History []Assignment
}

// Held returns the epoch under which the task is held; 0 if nobody holds it.
func (t *Task) Held() int64 {
	if t.Holder == 0 {
		return 0
	}
	return int64(t.Epoch)
}

// Tenure returns the assignment since which the holder has had the task without a break, as far as
// History goes. A holder takes a new epoch for each version of a program.
func (t *Task) Tenure() Assignment {
	first := t.Assignment
	for i := len(t.History) - 1; i >= 0 && t.History[i].Holder == t.Holder; i-- {
		first = t.History[i]
	}
	return first
}

// tasks are a group's tasks, sorted by name. Slices that were returned are never changed:
// an assignment makes a new one.
type tasks struct {
	list  []Task
	dirty map[string]struct{} // assigned or dropped since the last commit
}

func (ts *tasks) find(name string) (int, bool) {
	return slices.BinarySearchFunc(ts.list, name, func(t Task, name string) int { return strings.Compare(t.Name, name) })
}

// assign records the present assignment of a task. It returns false if there are too many
// tasks.
func (ts *tasks) assign(name string, a Assignment) bool {
	next := slices.Clone(ts.list)
	i, known := ts.find(name)
	if !known {
		if len(next) >= maxTasks {
			forgotten := longestUnassigned(next)
			if forgotten < 0 {
				return false
			}
			ts.markDirty(next[forgotten].Name)
			next = slices.Delete(next, forgotten, forgotten+1)
			if forgotten < i {
				i--
			}
		}
		next = slices.Insert(next, i, Task{Name: strings.Clone(name), Assignment: a})
	} else {
		t := &next[i]
		history := append(slices.Clone(t.History), t.Assignment)
		t.History = history[max(0, len(history)-AssignmentsKept+1):]
		t.Assignment = a
	}
	ts.list = next
	ts.markDirty(name)
	return true
}

func (ts *tasks) markDirty(name string) {
	if ts.dirty == nil {
		ts.dirty = map[string]struct{}{}
	}
	ts.dirty[name] = struct{}{}
}

// nextLineage returns the Lineage of the next primary.
func (ts *tasks) nextLineage() uint64 {
	i, known := ts.find(primaryTask)
	if !known {
		return 0
	}
	last := ts.list[i].Assignment
	sum := sha256.Sum256(record.AppendNumbers(nil, last.Lineage, last.Epoch, uint64(last.SinceMillis), last.NextRevision))
	return binary.BigEndian.Uint64(sum[:])
}

// longestUnassigned returns the task that has been unassigned for longest; -1 if all are
// held.
func longestUnassigned(list []Task) int {
	at := -1
	for i := range list {
		if list[i].Holder == 0 && (at < 0 || list[i].Epoch < list[at].Epoch) {
			at = i
		}
	}
	return at
}

func taskKey(name string) []byte { return append([]byte{keyspace.Tasks}, name...) }

// applyAssign assigns a task, or revokes it from its holder. The assignment must have the
// group's next epoch. So if two supervisors decide concurrently, only the first succeeds.
// The previous holder is fenced from this entry on.
func (m *Machine) applyAssign() error {
	a, err := m.reader.Assign()
	if err != nil {
		return err
	}
	m.advance(a.TimeMillis)
	o := outcome.Outcome{Revision: a.Epoch, TimeMillis: m.nowMillis}
	made := Assignment{Holder: a.Holder, Epoch: a.Epoch, SinceMillis: m.nowMillis, Reason: a.Reason, Text: a.Text}
	if m.format >= FormatUpkeep && a.Task == primaryTask {
		made.NextRevision = m.revision + 1
	}
	if m.format >= FormatTenants && a.Task == primaryTask {
		made.Lineage = m.tasks.nextLineage()
	}
	switch {
	case a.Epoch != m.epoch+1:
		o.Code = program.CodeFenced
		o.Message = fmt.Sprintf("the group's last epoch is %d, so that the next one is %d", m.epoch, m.epoch+1)
	case m.parts.holds(participant.OnTask, strings.Clone(a.Task), m.nowMillis):
		o = heldEntry("the holder of task " + a.Task)
	case !m.tasks.assign(a.Task, made):
		o.Code = CodeTooMany
		o.Message = fmt.Sprintf("the group has %d tasks that are held, and can have no more", maxTasks)
	default:
		m.epoch = a.Epoch
		o.Committed = true
	}
	m.answer(a.Origin, o)
	return nil
}

// CodeTooMany rejects the assignment of a new task if the group has too many.
const CodeTooMany = "too_many"

// Tasks returns the tasks that were ever assigned, sorted by name, and the group's last
// epoch. The list is immutable.
func (m *Machine) Tasks() ([]Task, uint64) { return m.tasks.list, m.epoch }

// TaskEpoch returns the epoch under which a task is held; 0 if nobody holds it.
func (e *executor) TaskEpoch(name string) (int64, error) {
	e.parts.use(participant.OnTask, participant.Reads, name)
	if i, ok := e.held.find(name); ok {
		return e.held.list[i].Held(), nil
	}
	return 0, nil
}

// TaskEpoch returns the epoch under which a task is held in the snapshot.
func (v *View) TaskEpoch(name string) (int64, error) {
	raw, ok, err := v.reader.Get(taskKey(name), nil)
	if err != nil || !ok {
		return 0, err
	}
	t, err := decodeTask(name, raw)
	return t.Held(), err
}

// fill adds the changed tasks to a batch.
func (ts *tasks) fill(b keyspace.Batch) {
	for name := range ts.dirty { // the order does not matter, because each key is written once
		if i, ok := ts.find(name); ok {
			b.Set(taskKey(name), ts.list[i].append(nil))
		} else {
			b.Delete(taskKey(name))
		}
	}
	clear(ts.dirty)
}

func (ts *tasks) load(r keyspace.Reader) error {
	it := r.NewIter([]byte{keyspace.Tasks}, []byte{keyspace.Tasks + 1})
	for ok := it.First(); ok; ok = it.Next() {
		t, err := decodeTask(string(it.Key()[1:]), it.Value())
		if err != nil {
			return keyspace.Close(it, err)
		}
		ts.list = append(ts.list, t)
	}
	return keyspace.Close(it, it.Err())
}

// tasksFormat is the first byte of a task's record.
const tasksFormat = 1

// append appends a task as it is stored: the format, the number of assignments, and the
// assignments, newest first, so that the present one can be read without the others. Their
// NextRevision follows in the same order, if any has one. Their Lineage follows likewise.
// Whatever has a Lineage has a NextRevision too.
func (t *Task) append(dst []byte) []byte {
	dst = binary.AppendUvarint(append(dst, tasksFormat), uint64(1+len(t.History)))
	dst = t.Assignment.append(dst)
	for _, a := range slices.Backward(t.History) {
		dst = a.append(dst)
	}
	dst = t.appendOptional(dst, func(a Assignment) uint64 { return a.NextRevision })
	return t.appendOptional(dst, func(a Assignment) uint64 { return a.Lineage })
}

// appendOptional appends one number of each assignment, newest first, unless all are 0.
func (t *Task) appendOptional(dst []byte, number func(Assignment) uint64) []byte {
	numbers := []uint64{number(t.Assignment)}
	for _, a := range slices.Backward(t.History) {
		numbers = append(numbers, number(a))
	}
	if slices.Max(numbers) == 0 {
		return dst
	}
	return record.AppendNumbers(dst, numbers...)
}

func (a *Assignment) append(dst []byte) []byte {
	dst = record.AppendNumbers(dst, a.Epoch, a.Holder, uint64(a.SinceMillis))
	return record.AppendTexts(append(dst, byte(a.Reason)), a.Text)
}

func decodeTask(name string, raw []byte) (Task, error) {
	d := openRecord(raw, tasksFormat)
	t := Task{Name: name}
	for range d.Count() {
		t.History = append(t.History, Assignment{
			Epoch: d.Number(), Holder: d.Number(), SinceMillis: int64(d.Number()), Reason: entry.Reason(d.Byte()), Text: d.Text(),
		})
	}
	if !d.Done() {
		for i := range t.History {
			t.History[i].NextRevision = d.Number()
		}
	}
	if !d.Done() {
		for i := range t.History {
			t.History[i].Lineage = d.Number()
		}
	}
	if err := endRecord(&d, "task "+name); err != nil || len(t.History) == 0 {
		return Task{}, errors.Join(err, keyspace.Missing(len(t.History) > 0, "assignment of task "+name))
	}
	t.Assignment = t.History[0]
	t.History = t.History[1:]
	slices.Reverse(t.History)
	return t, nil
}
