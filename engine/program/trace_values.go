package program

import (
	"encoding/json"
	"slices"

	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// The limits of a Journal. A run may have 100,000 steps with megabytes each.
const (
	maxJournalSteps = 2_000
	maxJournalBytes = 1 << 20
	maxJournalValue = 16 << 10
)

// Journal lists the first steps of a run in their order, with their values.
type Journal struct {
	// OnlyInline leaves out the steps of procedures, for a caller who may not read the schema.
	OnlyInline bool

	Steps    []*StepValues
	Omitted  int  // steps that are left out, or beyond the limits
	Withheld bool // OnlyInline has left out a step

	program *Program
	open    []openStep
	bytes   int
}

// StepValues is one execution of a step, or the start of a round of each.
type StepValues struct {
	Step string `json:"step"` // as in aborts
	Kind string `json:"kind"`
	Cost uint64 `json:"cost"` // with its nested steps
	// Values has the names that the step has bound. It also has the row of a write, the params of a
	// call, and the expr of an if.
	Values map[string]json.RawMessage `json:"values,omitempty"`
	// TooLarge names the values that are left out.
	TooLarge []string `json:"oversized,omitempty"`
}

// openStep is a step that has begun. Its entry is nil if it is omitted.
type openStep struct {
	step  step
	entry *StepValues
}

// add returns a new entry, or nil if the step is omitted.
func (j *Journal) add(r *run, s step) *StepValues {
	hidden := j.OnlyInline && (j.program.Name != "" || len(r.calls.open) > 0)
	if j.Withheld = j.Withheld || hidden; hidden || len(j.Steps) == maxJournalSteps || j.bytes > maxJournalBytes {
		j.Omitted++
		return nil
	}
	path, plan := "", planOf(s)
	for _, call := range r.calls.open {
		path += call.prefix()
	}
	e := &StepValues{Step: path + plan.Step, Kind: plan.Kind, Values: map[string]json.RawMessage{}}
	j.Steps, j.bytes = append(j.Steps, e), j.bytes+len(e.Step)
	return e
}

// begin is called before a step. Like descend and end, it does nothing without a journal.
func (j *Journal) begin(r *run, s step) {
	if j != nil {
		j.open = append(j.open, openStep{s, j.add(r, s)})
	}
}

// descend is called before a list of steps, and notes what has led to them.
func (j *Journal) descend(r *run, list []step) {
	if j == nil || len(j.open) == 0 {
		return
	}
	outer := j.open[len(j.open)-1]
	switch s := outer.step.(type) {
	case *callStep:
		j.note(outer.entry, "params", r.f.Slots[schema.ParamsSlot])
	case *ifStep:
		if len(s.then)+len(s.otherwise) > 0 {
			j.note(outer.entry, "expr", value.OfBool(slices.Equal(list, s.then)))
		}
	case *eachStep:
		if e := j.add(r, s); e != nil {
			e.Kind = "round"
			j.noteSlots(r, e, s.as, s.index)
		}
	}
}

// end is called after a step. Only one that has succeeded has bound its names.
func (j *Journal) end(r *run, cost uint64, succeeded bool) {
	if j == nil {
		return
	}
	last := j.open[len(j.open)-1]
	if j.open = j.open[:len(j.open)-1]; last.entry == nil {
		return
	}
	if last.entry.Cost = cost; !succeeded {
		return
	}
	slots, written := boundBy(last.step)
	if written != nil && slots[0] == noSlot {
		j.note(last.entry, "row", value.CopyObject(written.RowType.Shape, r.fields))
	}
	j.noteSlots(r, last.entry, slots...)
}

// boundBy returns the slots that a step may bind, and its table if it stores a row.
func boundBy(s step) (slots []int, written *schema.Table) {
	switch s := s.(type) {
	case *rowStep:
		return []int{s.as}, s.table
	case *setStep:
		return []int{s.as}, s.table
	case *getStep:
		slots = []int{s.as}
	case *scanStep:
		slots = []int{s.as}
	case *deleteStep:
		slots = []int{s.as}
	case *forgetStep:
		slots = []int{s.as}
	case *callStep:
		slots = []int{s.as}
	case *eachStep:
		slots = []int{s.into}
	case *assignStep:
		slots = []int{s.slot}
	case *letStep:
		for _, b := range s.names {
			slots = append(slots, b.slot)
		}
	}
	return slots, nil
}

func (j *Journal) noteSlots(r *run, e *StepValues, slots ...int) {
	p := j.program
	if open := r.calls.open; len(open) > 0 {
		p = open[len(open)-1].target
	}
	for _, slot := range slots {
		if slot != noSlot {
			j.note(e, p.names[slot-(p.Slots-len(p.names))], r.f.Slots[slot])
		}
	}
}

func (j *Journal) note(e *StepValues, name string, v value.Value) {
	if e == nil {
		return
	}
	if rowBytes(v) > maxJournalValue || j.bytes > maxJournalBytes {
		e.TooLarge = append(e.TooLarge, name)
	} else {
		e.Values[name] = value.AppendJSON(nil, v)
	}
	j.bytes += len(name) + len(e.Values[name])
}
