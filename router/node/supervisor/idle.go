package supervisor

import "time"

const (
	// superviseIdleEvery replaces superviseEvery for a group in which nothing has happened for
	// idleAfter.
	superviseIdleEvery = time.Second
	idleAfter          = 3 * time.Second
)

// inputs has what makes a group need attention at once if it changes.
type inputs struct {
	catalog, revision, term uint64
	wakes                   uint64 // calls of Reassess, such as for a node's new state
}

// activity lets an idle group skip most rounds. Its policies must still be applied now and then,
// because they may depend on the time or on the load of nodes. Only Run uses it.
type activity struct {
	seen    inputs
	active  time.Time // when the inputs last changed, or the policies wanted a change
	checked time.Time
}

// due reports whether the policies must be applied in this round.
func (a *activity) due(in inputs, now time.Time) bool {
	if in != a.seen {
		a.seen, a.active = in, now
	}
	if now.Sub(a.active) > idleAfter && now.Sub(a.checked) < superviseIdleEvery {
		return false
	}
	a.checked = now
	return true
}
