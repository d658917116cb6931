package file

import (
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// ContentBytes returns the size of all files and unfinished uploads for the record that sums them up, and 0 for any other.
func ContentBytes[K string | []byte](recordKey K, stored []byte) int64 {
	if len(recordKey) != 2 || recordKey[0] != Space || recordKey[1] != keySummary {
		return 0
	}
	var s Summary
	decode(stored, &s) // whoever reads the summary reports damage
	return s.Bytes + s.UploadBytes
}

// AddsData reports whether an operation begins an upload or has data for one. An upload of a single
// piece adds nothing if it replaces a larger file.
func (r *Reader) AddsData(op *program.Operation, params value.Value) bool {
	if op.Name != opWrite {
		return false
	}
	var step Step
	decode([]byte(params.Field(2).Str()), &step) // Run refuses a step that can't be read
	data := params.Field(0).Str()
	if step.Begin && step.Finish {
		replaced := r.File(op.Targets[0])
		return replaced == nil || int64(len(data)) >= replaced.Size
	}
	return step.Begin || data != ""
}

// OnlyRemoves reports whether a transaction's source removes files, uploads or their old content.
func OnlyRemoves(source []byte) bool {
	name := program.OperationName(source)
	return name == opRemove || name == opCancel || name == opPrune || name == opHousekeep
}
