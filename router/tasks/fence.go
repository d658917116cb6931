package tasks

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"lockstep/txlog/sleep"
)

// fenceRetry is the pause after an attempt to end an epoch. The supervisor has the same for its assignments.
const fenceRetry = 200 * time.Millisecond

// Fence ends an epoch, and with it the token of a version that has stopped.
type Fence struct {
	Key
	Epoch uint64
}

// epochUse says what has run under a slot's epoch. It outlasts the slot, because a node stays the holder
// of a task whose first version has failed.
type epochUse struct {
	epoch   uint64
	version uint64 // 0 if an earlier start of the node may have run any
	token   bool   // a command may have a token of the epoch
	fencing bool   // nothing starts under the epoch any more
	fenced  bool
	failure string // of the last attempt to end it
}

// Inherit says that an earlier start of this node may have given out the token of an epoch. Call it
// before Hold. The epoch then ends before a command starts.
func (m *Machine) Inherit(slot Key, epoch uint64) { m.useOf(slot, epoch).token = true }

func (m *Machine) useOf(slot Key, epoch uint64) *epochUse {
	if u := m.uses[slot]; u == nil || u.epoch != epoch {
		m.uses[slot] = &epochUse{epoch: epoch}
	}
	return m.uses[slot]
}

// noteUse records the start of a command. A mirror runs within the node, so nothing of it can remain.
func (m *Machine) noteUse(h *Held) {
	u := m.useOf(h.Key, h.Epoch)
	u.version, u.token = h.Version, u.token || h.Definition.GivesToken()
}

// GivesToken reports whether the task's command gets a token.
func (d *Definition) GivesToken() bool { return d.Role != "" && len(d.Run) > 0 }

// spent reports whether a slot's epoch must end, because a version that isn't wanted has its token.
func (m *Machine) spent(slot Key) bool {
	u, s := m.uses[slot], m.slots[slot]
	if u == nil || !u.token {
		return false
	}
	return s == nil || s.wanted == nil || s.wanted.Epoch == u.epoch && (u.fencing || s.wanted.Version != u.version)
}

// settleFences ends the spent epochs whose commands have exited or used up their stop_timeout.
func (m *Machine) settleFences() {
	for _, key := range slices.SortedFunc(maps.Keys(m.uses), compareKeys) {
		u, s := m.uses[key], m.slots[key]
		switch {
		case s != nil && s.run != nil && (s.run.ending == "" || !s.run.killAt.IsZero()):
		case s == nil && (!u.token || u.fenced):
			delete(m.uses, key)
		case m.spent(key) && !u.fencing:
			u.fencing = true
			m.do(Effect{Fence: &Fence{key, u.epoch}})
		}
	}
}

// fenceDetail says what a slot with a spent epoch waits for.
func (m *Machine) fenceDetail(slot Key) string {
	if why := m.uses[slot].failure; why != "" {
		return "the former version's token can't be fenced yet: " + why
	}
	return "the former version's token is being fenced"
}

// Fenced records an attempt of a Fence. After a failure, how has the reason, and another attempt follows.
// Otherwise ended says whether the epoch has ended, or goes on because the cluster can't or needn't end it.
func (m *Machine) Fenced(now time.Time, f Fence, ended bool, how string) {
	if u := m.uses[f.Key]; u != nil && u.epoch == f.Epoch {
		if u.failure, u.fenced = how, ended; how == "" && !ended {
			delete(m.uses, f.Key)
		}
		m.settle(now)
	}
}

func compareKeys(a, b Key) int {
	return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Task, b.Task))
}

// Inherit is Machine.Inherit.
func (r *Runner) Inherit(slot Key, epoch uint64) {
	r.send(func(time.Time) { r.machine.Inherit(slot, epoch) })
}

// fence tries until it succeeds or the runner stops. Then the node's next start inherits the epoch.
func (r *Runner) fence(f Fence) {
	for {
		ended, how := false, ""
		if r.cfg.Fence != nil {
			var err error
			if ended, err = r.cfg.Fence(r.ctx, f); err != nil {
				how = err.Error()
			}
		}
		r.send(func(now time.Time) { r.machine.Fenced(now, f, ended, how) })
		if how == "" || !sleep.For(r.ctx, fenceRetry) {
			return
		}
	}
}
