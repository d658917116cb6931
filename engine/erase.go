package engine

import (
	"fmt"

	"lockstep/engine/feed"
	"lockstep/engine/file"
	"lockstep/engine/internal/erase"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// Erasure describes an erasure of what was deleted up to a revision. Package engine/internal/erase explains its stages.
type Erasure = erase.Erasure

// Erasures has the erasures of a group.
type Erasures struct {
	Waiting     []Erasure // oldest first
	Ready, Done Erasure   // the latest of each; one that is done has also been ready
}

// BeginErasure returns the operation that begins an erasure. Its result is {"mark": N}.
// The erasure keeps places as its field Places.
func BeginErasure(places string) program.Typed { return erase.Begin(places) }

// FinishErasure returns the operation that notes that all nodes have confirmed the erasures up to a mark.
// It can be repeated. It changes nothing if the mark is later than the last one that is ready.
func FinishErasure(mark uint64) program.Typed { return erase.Done(mark) }

// Erasures returns the erasures of the view.
func (v *View) Erasures() (Erasures, error) {
	s, err := erase.Load(v.Records())
	if err != nil {
		return Erasures{}, err
	}
	all := Erasures{Ready: s.LatestReady(), Done: s.Done}
	for _, w := range s.Waiting {
		all.Waiting = append(all.Waiting, w.Erasure)
	}
	return all, nil
}

// NextErasureStep returns the primary's next operation. If there is none, it says in words for users what
// the oldest waiting erasure waits for. Both are empty if none waits.
func (v *View) NextErasureStep() (op *program.Typed, waitsFor []string, err error) {
	s, err := erase.Load(v.Records())
	if err != nil || len(s.Waiting) == 0 {
		return nil, nil, err
	}
	p, err := v.keptPast()
	if err != nil {
		return nil, nil, err
	}
	op, waitsFor = p.nextStep(s)
	if p.err != nil {
		return nil, nil, p.err
	}
	return op, waitsFor, nil
}

func eraseSubject() subject {
	return subject{
		name: "erase", since: FormatTenants, spaces: []byte{erase.Space}, operations: erase.Operations(),
		run:    func(m *Machine, c *opCall) (value.Value, *program.Abort, error) { return m.endOperation(m.runErase(c)) },
		forked: func(m *Machine) error { return erase.Forget(overlayRecords{&m.executor}) },
	}
}

// eraseCost is the cost of checking an erasure's conditions.
const eraseCost = 10_000

// runErase executes an operation of erasures. One whose conditions don't hold commits without a change.
func (m *Machine) runErase(c *opCall) (result value.Value, cost uint64, err error) {
	records := overlayRecords{&m.executor}
	s, err := erase.Load(records)
	if err != nil {
		return result, 0, err
	}
	switch c.Name {
	case erase.OpBegin:
		s.Add(Erasure{
			Mark: m.revision, Index: m.entryIndex, Incarnation: m.incarnation,
			BeganMillis: m.nowMillis, DueMillis: m.nowMillis + m.erasureMillis(), Places: c.Params.Field(0).Str(),
		})
		result, err = erase.Marked(m.revision), m.settleErasures(s)
	case erase.OpStep:
		cost, err = m.stepErasures(s)
	case erase.OpReady:
		err = m.readyErasures(s)
	case erase.OpDone:
		s.Confirm(c.Params.Field(0).Uint(), m.now())
	default:
		err = fmt.Errorf("operation %s has no function", c.Name)
	}
	if err != nil {
		return result, eraseCost, err
	}
	s.Save(records)
	m.silent = true
	return result, eraseCost + cost, nil
}

// erasureSlackMillis allows for the time between ticks, and for the sweep.
const erasureSlackMillis = 30 * 60 * 1000

// erasureMillis returns how long an erasure that begins now needs at most to become ready, in a healthy group.
func (m *Machine) erasureMillis() int64 {
	var untilSweep int64
	if len(m.history.schemas) > 0 {
		untilSweep = feed.LongestMillis
	}
	for _, d := range m.drops.list {
		untilSweep = max(untilSweep, d.leftMillis(m.nowMillis, &m.retention))
	}
	return max(m.retention.LongestMillis(), untilSweep+feed.LongestMillis, file.RemovedMillis) + erasureSlackMillis
}

// settleErasures notes the present moment in the erasures whose earlier work has ended.
func (m *Machine) settleErasures(s *erase.State) error {
	p := m.keptPast()
	for i := range s.Waiting {
		w := &s.Waiting[i]
		if !w.IsSettled() && len(p.underWay(w)) == 0 {
			w.Settled, w.Index, w.Incarnation = m.now(), m.entryIndex, m.incarnation
		}
	}
	return p.err
}

// stepErasures settles erasures, and begins or continues a sweep.
func (m *Machine) stepErasures(s *erase.State) (cost uint64, err error) {
	if err := m.settleErasures(s); err != nil {
		return 0, err
	}
	p := m.keptPast()
	if through, found := p.sweepable(s); found && s.Sweep == nil {
		if s.Sweep, s.Stripped, err = m.newSweep(through, s.Stripped); err != nil {
			return 0, err
		}
	}
	if s.Sweep == nil || p.holdsSweep(s.Sweep) || p.err != nil {
		return 0, p.err
	}
	done, cost, err := m.sweepStep(s.Sweep, m.format)
	if done {
		s.EndSweep(m.revision)
		// The feed keeps the record of its earliest revision. That must not have the earlier items of this entry.
		m.closeRecord()
	}
	return cost, err
}

// readyErasures makes the erasures ready of which no past is left.
func (m *Machine) readyErasures(s *erase.State) error {
	p := m.keptPast()
	for len(s.Waiting) > 0 {
		oldest := &s.Waiting[0]
		if oldest.Swept == 0 || len(p.retained(oldest)) > 0 || p.err != nil {
			break
		}
		if done, err := m.forgetSomeSpared(oldest.Settled.Revision); !done || err != nil {
			return err
		}
		s.MakeReady(m.now())
	}
	return p.err
}
