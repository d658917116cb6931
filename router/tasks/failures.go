package tasks

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	// failing is how many failures in a row count as a problem. One or two may be transient.
	failing = 3
	// failuresKept is how long a node is avoided after a task has failed there. A policy that prefers
	// the node then sends the task back, so this is also the time between such attempts.
	failuresKept = 10 * time.Minute
	// maxReportedFailures, failureLines and failureBytes (per line) limit the failures in a heartbeat.
	maxReportedFailures = 256
	failureLines        = 5
	failureBytes        = 300
)

// Failure says that a task has recently failed on this node. It outlasts the assignment, so that
// policies don't send the task straight back.
type Failure struct {
	Group   string `json:"group"`
	Task    string `json:"task"`    // without the number of the slot
	Version uint64 `json:"version"` // of the definition that failed
	// Count is the number of failures within Times.Steady. After it has reached three, it only
	// grows: the pauses between restarts get longer, and must not make the node look healthy.
	Count int `json:"count,omitempty"`
	// Unable is set if the program can't be started, or the configuration doesn't allow the task.
	Unable bool     `json:"unable,omitempty"`
	Why    string   `json:"why"`
	Output []string `json:"output,omitempty"` // last lines of the command
}

// Serious reports whether the failures are a reason to move the task.
func (f *Failure) Serious() bool { return f.Unable || f.Count >= failing }

// failureRecord is a Failure with the times that decide when it expires.
type failureRecord struct {
	Failure
	slot  Key
	times []time.Time // oldest first; only the last one if the failures are serious
}

func taskKey(slot Key) Key { return Key{slot.Group, SlotOf(slot.Task)} }

// failed records a failure of a task that this node holds.
func (m *Machine) failed(now time.Time, h *Held, why string, unable bool) {
	key := taskKey(h.Key)
	f := m.failures[key]
	if f == nil || f.Version != h.Version || m.expire(now, f) {
		f = &failureRecord{Failure: Failure{Group: key.Group, Task: key.Task, Version: h.Version}}
		m.failures[key] = f
	}
	f.slot, f.Why, f.Unable, f.times = h.Key, why, unable, append(f.times, now)
	if unable {
		f.Count = max(f.Count, failing)
	} else {
		f.Count++
	}
	if f.Serious() {
		f.times = []time.Time{now}
	}
}

// expire drops the failures that no longer count, and reports whether none is left.
func (m *Machine) expire(now time.Time, f *failureRecord) bool {
	if !f.Serious() {
		f.times = slices.DeleteFunc(f.times, func(t time.Time) bool { return now.Sub(t) >= m.times.Steady })
		f.Count = len(f.times)
		return f.Count == 0
	}
	return now.Sub(f.times[0]) >= failuresKept
}

// forgetFailures removes the records that have expired, and those of tasks that work again.
func (m *Machine) forgetFailures(now time.Time) {
	for _, s := range m.slots {
		steady := s.run != nil && s.run.failedChecks == 0 && now.Sub(s.run.began) >= m.times.Steady
		if steady || s.phase == PhaseTold {
			delete(m.failures, taskKey(s.key))
		}
	}
	maps.DeleteFunc(m.failures, func(_ Key, f *failureRecord) bool { return m.expire(now, f) })
}

// recentFailures returns copies of the records, sorted by group and task.
func (m *Machine) recentFailures() (out []failureRecord) {
	for _, f := range m.failures {
		out = append(out, failureRecord{Failure: f.Failure, slot: f.slot})
	}
	slices.SortFunc(out, func(a, b failureRecord) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Task, b.Task))
	})
	return out
}

// Failures returns the tasks that have recently failed here, including those that have moved away.
func (r *Runner) Failures() (out []Failure) {
	r.mu.Lock()
	records := r.failures
	r.mu.Unlock()
	for _, f := range records[:min(len(records), maxReportedFailures)] {
		f.Why = shorten(f.Why)
		if !f.Unable {
			f.Output = lastLines(r.Output(f.slot))
		}
		out = append(out, f.Failure)
	}
	return out
}

// lastLines returns the end of the command's own output.
func lastLines(lines []Line) (out []string) {
	for _, l := range slices.Backward(lines) {
		if len(out) == failureLines || l.note && len(out) > 0 {
			break // earlier lines are from another run
		}
		if !l.note && strings.TrimSpace(l.Text) != "" {
			out = append(out, shorten(l.Text))
		}
	}
	slices.Reverse(out)
	return out
}

func shorten(text string) string {
	if len(text) <= failureBytes {
		return text
	}
	return strings.ToValidUTF8(text[:failureBytes], "") + "…"
}
