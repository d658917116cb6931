package rollout

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/router/api"
	"lockstep/router/tasks"
)

const (
	// grace is added to healthy_within, so that a holder's own verdict comes first. It knows the reason.
	grace = 15 * time.Second
	// maxHolders limits the trials of one slot. A version that takes its nodes down would otherwise
	// move around for ever.
	maxHolders = 10
)

// View is what the group's primary sees of a task.
type View struct {
	Now time.Time
	// Watching is when this primary began to watch the rollout. Earlier time counts for no limit,
	// because the whole group may have been down.
	Watching time.Time
	// Slots has those that have a holder or are about to get one. Vacant says why there is none.
	Slots  []Slot
	Vacant string
	// Impossible says why no node can run the new version, if that is so.
	Impossible string
	// StoresDown says that the cluster's format has Rollout.Down.
	StoresDown bool
}

// Slot is one holder of the task.
type Slot struct {
	Name  string
	Node  string // empty while it waits for a holder
	Epoch uint64
	// Tenure is the first epoch of the holder, which takes a new one for each version.
	Tenure uint64
	// State is the holder's report for that epoch. It is nil if the holder doesn't answer, or doesn't
	// know the rollout's last step yet.
	State *tasks.State
	// Leaving says that the holder lacks the new version, and that the slot moves if it can't get it.
	// Its refusal is then no verdict on the version.
	Leaving bool
}

// Next returns the rollout after all steps that are due. It equals r if there is none.
func (r *Rollout) Next(v View) Rollout {
	next := *r
	next.watchDown(v)
	if !next.Underway() {
		return next
	}
	if v.Impossible != "" && !next.goesBack() {
		next.fail(v, "", v.Impossible)
	}
	if next.Slot != "" {
		next.watchSlot(v)
	}
	if next.Slot == "" && next.Underway() {
		next.chooseSlot(v)
	}
	return next
}

// watchSlot ends the turn of the slot that changes, if it has a result.
func (r *Rollout) watchSlot(v View) {
	i := slices.IndexFunc(v.Slots, func(s Slot) bool { return s.Name == r.Slot })
	if i < 0 { // the task has fewer holders now
		r.Slot, r.Epoch = "", 0
		return
	}
	s := v.Slots[i]
	renewed := s.Tenure != 0 && s.Tenure <= r.Epoch && r.Epoch < s.Epoch
	if s.Node != "" && s.Epoch != r.Epoch && !renewed {
		if r.Epoch, r.Holders = s.Epoch, r.Holders+1; r.Holders <= maxHolders {
			r.Since = v.Now
		}
	}
	if r.goesBack() {
		r.watchReturn(v, s)
	} else {
		r.watchTrial(v, s)
	}
}

func (r *Rollout) watchTrial(v View, s Slot) {
	var verdict, detail string
	if s.State != nil && s.State.Version == r.To.Number {
		verdict, detail = s.State.Trial, s.State.TrialDetail
	}
	switch {
	case verdict == tasks.TrialPassed:
		r.Passed = append(slices.Clone(r.Passed), s.Name)
		r.endTurn(v)
	case verdict == tasks.TrialFailed && !s.Leaving:
		r.fail(v, s.Node, detail)
	case r.Holders > maxHolders:
		r.fail(v, s.Node, fmt.Sprintf("%s has lost its holder %d times during the trial", s.Name, maxHolders))
	case r.overdue(v, 0):
		r.fail(v, s.Node, r.timedOut(cmp.Or(detail, obstacle(s))))
	default:
		r.wait(s, cmp.Or(detail, obstacle(s)))
	}
}

func (r *Rollout) watchReturn(v View, s Slot) {
	// No other slot is at risk after the last one, so that needs no patience.
	switch {
	case r.up(s):
		r.endTurn(v)
	case r.overdue(v, 0) || r.broken(s) && len(r.pending(v)) == 0:
		if !r.HasFailed() {
			r.fail(v, s.Node, obstacle(s))
		} else if !v.StoresDown {
			r.Why += "; with the former version, " + downText(s)
		}
		if v.StoresDown {
			down := map[string]string{}
			maps.Copy(down, r.Down)
			down[s.Name], r.Down = downText(s), down
		}
		r.endTurn(v)
	default:
		r.wait(s, obstacle(s))
	}
}

// broken reports whether the former version has failed in a slot.
func (r *Rollout) broken(s Slot) bool {
	st := s.State
	return st != nil && st.Version == r.From.Number && !r.up(s) &&
		(st.Failures > 0 || st.Phase == tasks.PhaseRefused || st.Phase == tasks.PhaseFinished)
}

// watchDown keeps Down true, also after the rollout has ended. A slot leaves it only by staying up, or if
// the task has fewer holders.
func (r *Rollout) watchDown(v View) {
	r.Down = maps.Clone(r.Down)
	for name := range r.Down {
		switch i := slices.IndexFunc(v.Slots, func(s Slot) bool { return s.Name == name }); {
		case len(v.Slots) == 0:
		case i < 0 || r.up(v.Slots[i]):
			delete(r.Down, name)
		case r.broken(v.Slots[i]) && v.Slots[i].State.Phase != tasks.PhaseRunning: // a restart changes nothing
			r.Down[name] = downText(v.Slots[i])
		}
	}
}

// chooseSlot begins the next turn, or ends the rollout.
func (r *Rollout) chooseSlot(v View) {
	pending := r.pending(v)
	if len(pending) == 0 && (len(v.Slots) > 0 || r.goesBack()) {
		r.end(v)
		return
	}
	if i := slices.IndexFunc(pending, r.down); i >= 0 {
		r.beginTurn(v, pending[i])
		return
	}
	var blocker Slot
	why := "no node holds the task: " + v.Vacant
	blocks := func(s Slot) bool { // the next slot needn't prove a version that it is about to lose
		return !r.up(s) && !(len(pending) > 0 && s.Name == pending[0].Name && r.works(s))
	}
	if i := slices.IndexFunc(v.Slots, blocks); i >= 0 {
		blocker = v.Slots[i]
		why = "no holder is replaced until all are up, and " + obstacle(blocker)
	} else if len(pending) > 0 {
		r.beginTurn(v, pending[0])
		return
	}
	switch {
	case !r.overdue(v, r.timeToProve(v)):
		r.wait(blocker, why)
	case r.goesBack():
		r.beginTurn(v, pending[0])
	default:
		r.fail(v, blocker.Node, r.timedOut(why))
	}
}

// pending returns the slots that have yet to get the wanted version.
func (r *Rollout) pending(v View) []Slot {
	return slices.DeleteFunc(slices.Clone(v.Slots), func(s Slot) bool {
		has, _ := r.VersionOf(s.Name)
		return has.Number == r.Wanted().Number
	})
}

func (r *Rollout) beginTurn(v View, s Slot) {
	without := func(slots []string) []string {
		return slices.DeleteFunc(slices.Clone(slots), func(name string) bool { return name == s.Name })
	}
	var left []Left
	for _, l := range r.Left {
		if l.Slots = without(l.Slots); len(l.Slots) > 0 {
			left = append(left, l)
		}
	}
	r.Passed, r.Left = without(r.Passed), left
	r.Slot, r.Epoch, r.Holders, r.Since = s.Name, 0, 0, v.Now
	if s.Node != "" {
		r.Epoch, r.Holders = s.Epoch, 1
	}
	if !r.HasFailed() {
		r.Why, r.Node = "", s.Node
	}
}

func (r *Rollout) endTurn(v View) { r.Slot, r.Epoch, r.Holders, r.Since = "", 0, 0, v.Now }

// wait notes what a running rollout waits for. A missing report is usually brief, and doesn't
// replace what the holder said last.
func (r *Rollout) wait(s Slot, why string) {
	if !r.HasFailed() && (s.State != nil || s.Node == "" || s.Node != r.Node || r.Why == "") {
		r.Why, r.Node = why, s.Node
	}
}

// fail gives up the new version. The slot that changes gets the former one first.
func (r *Rollout) fail(v View, node, why string) {
	r.Status, r.Why, r.Node, r.Since, r.Holders = api.RolloutReturning, why, node, v.Now, 0
	if r.From.Definition == nil {
		r.end(v)
	}
}

func (r *Rollout) end(v View) {
	r.endTurn(v)
	r.Ended, r.Left = v.Now, nil
	switch {
	case r.HasFailed():
		r.Status, r.Passed = api.RolloutFailed, nil
		if r.From.Definition != nil {
			r.To.Document, r.To.Definition = "", nil
		}
	default:
		if r.From.ID != "" && r.From.ID != r.To.ID {
			r.Former = r.From.ID
		}
		r.Status, r.Why, r.Node, r.Down = api.RolloutDone, "", "", nil
		r.From.Document, r.From.Definition = "", nil
	}
}

func (r *Rollout) limit() time.Duration {
	_, within := r.Shown().Definition.TrialTimes()
	return within + grace
}

func (r *Rollout) overdue(v View, extra time.Duration) bool {
	return min(v.Now.Sub(r.Since), v.Now.Sub(v.Watching)) >= r.limit()+extra
}

// timeToProve is the longest healthy_for of the versions that the slots run. A new version must not fail
// because that exceeds its own limit. All slots count, because one missing report makes any of them the
// blocker. A return needs no such patience: it goes on when it is overdue.
func (r *Rollout) timeToProve(v View) (longest time.Duration) {
	for _, s := range v.Slots {
		if has, _ := r.VersionOf(s.Name); has.Definition != nil && !r.goesBack() {
			healthyFor, _ := has.Definition.TrialTimes()
			longest = max(longest, healthyFor)
		}
	}
	return longest
}

func (r *Rollout) timedOut(why string) string {
	return fmt.Sprintf("it has waited longer than %v (healthy_within): %s", r.limit()-grace, why)
}

// up reports whether a slot works, and has done so for healthy_for.
func (r *Rollout) up(s Slot) bool { return r.works(s) && !s.State.Unproven }

// works reports whether a slot's holder does what the rollout gives it, at this moment.
func (r *Rollout) works(s Slot) bool {
	v, _ := r.VersionOf(s.Name)
	if s.State == nil || v.Definition == nil || s.State.Version != v.Number {
		return false
	}
	switch s.State.Phase {
	case tasks.PhaseRunning:
		return s.State.PID != 0 && (v.Definition.Health == nil || s.State.Health == "healthy")
	case tasks.PhaseFinished:
		return !s.State.Unproven
	case tasks.PhaseWatched, tasks.PhaseTold:
		return true
	}
	return false
}

// down reports whether a slot is known to do no work. A silent one is neither up nor down, and nor is one
// that has just started.
func (r *Rollout) down(s Slot) bool {
	v, _ := r.VersionOf(s.Name)
	return s.Node == "" || v.Definition == nil || s.State != nil && !r.works(s)
}

// downText says how a slot has failed.
func downText(s Slot) string {
	switch st := s.State; {
	case st != nil && st.Health == "unhealthy":
		return fmt.Sprintf("%s is down on %s: its health check fails", s.Name, s.Node)
	case st != nil && st.Exit != "" && st.Phase != tasks.PhaseRefused && (st.Failures > 0 || st.Phase == tasks.PhaseFinished):
		return fmt.Sprintf("%s is down on %s: %s", s.Name, s.Node, st.Exit)
	}
	return s.Name + " is down: " + obstacle(s)
}

// obstacle says why a slot is not up.
func obstacle(s Slot) string {
	switch st := s.State; {
	case s.Node == "":
		return s.Name + " is about to get a holder"
	case st == nil:
		return fmt.Sprintf("%s has not reported on %s", s.Node, s.Name)
	case st.Phase == tasks.PhaseRunning && st.Unproven && st.Health != "unhealthy":
		return fmt.Sprintf("%s has yet to stay healthy on %s (healthy_for)", s.Name, s.Node)
	case st.Phase == tasks.PhaseRunning:
		return fmt.Sprintf("%s is not healthy on %s", s.Name, s.Node)
	case st.Detail != "" || st.Exit != "":
		return fmt.Sprintf("%s is %s on %s: %s", s.Name, st.Phase, s.Node, cmp.Or(st.Detail, st.Exit))
	default:
		return fmt.Sprintf("%s is %s on %s", s.Name, st.Phase, s.Node)
	}
}
