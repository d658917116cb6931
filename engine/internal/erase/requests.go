package erase

import (
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// The operations of erasures.
const (
	OpBegin = "erase.begin"
	OpStep  = "erase.step"
	OpReady = "erase.ready"
	OpDone  = "erase.done"
)

// Operations declares them. Only the group may run them.
func Operations() program.Operations {
	return program.Operations{
		OpBegin: {Params: []program.Param{program.StringParam("places")}},
		OpStep:  {},
		OpReady: {},
		OpDone:  {Params: []program.Param{program.UintParam("mark")}},
	}
}

// Begin returns the operation that marks the present revision.
func Begin(places string) program.Typed {
	return program.NewOperation(OpBegin, nil, value.OfString(places)).Own()
}

// Step returns the operation that settles erasures and takes the next step of a sweep.
func Step() program.Typed { return program.NewOperation(OpStep, nil).Own() }

// Ready returns the operation that makes the erasures ready that wait for nothing any more.
func Ready() program.Typed { return program.NewOperation(OpReady, nil).Own() }

// Done returns the operation that notes that all nodes have confirmed a mark.
func Done(mark uint64) program.Typed {
	return program.NewOperation(OpDone, nil, value.OfUint(mark)).Own()
}

// markShape is read-only.
var markShape = value.NewShape("erasure", []string{"mark"})

// Marked returns the result of Begin.
func Marked(mark uint64) value.Value {
	return value.OfObject(markShape, []value.Value{value.OfInt(int64(mark))})
}
