package coordinator

import (
	"bytes"
	"encoding/json"
	"fmt"

	"lockstep/engine/across/participant"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// Conclude begins an attempt, runs the group's only part and decides by its outcome, all in one
// item. The request's note is the record, with the results of all other parts. These must be
// prepared. ParseConcluded reads the result. A conclude that is held or aborts had no effect.
func Conclude(own participant.Prepare) program.Typed {
	return program.NewOperation(OpConclude, nil, value.OfBytes(string(participant.Encode(&own)))).Own()
}

// Concluded is how the own part has ended. It has either a result or the fields of an abort.
type Concluded struct {
	Result              []byte `json:"-"` // JSON
	Code, Step, Message string
}

// The shapes of a conclude's result. They are read-only.
var (
	committedShape = value.NewShape("committed", []string{"result"})
	abortedShape   = value.NewShape("aborted", []string{"code", "message", "step"})
)

// ParseConcluded reads the result of a Conclude's outcome, and may refer to it.
func ParseConcluded(result []byte) (c Concluded, err error) {
	if rest, ok := bytes.CutPrefix(result, []byte(`{"result":`)); ok {
		return Concluded{Result: bytes.TrimSuffix(rest, []byte("}"))}, nil
	}
	if err := json.Unmarshal(result, &c); err != nil {
		return c, fmt.Errorf("read the result of a conclude: %w", err)
	}
	return c, nil
}

// Conclude decides a record by the end of its own part. The driver repeats this on its copy.
func (r *Record) Conclude(part int, revision uint64, c Concluded) {
	p := &r.Parts[part]
	if p.PreparedAt = revision; c.Result != nil {
		r.Status, p.Result, p.Revision = Committed, c.Result, revision
		return
	}
	r.Status, r.Failure = Aborted, &Failure{Part: part, Code: c.Code, Step: c.Step, Message: c.Message}
	r.DropResults()
}

// conclude needs no deadline. A group that has waited too long with its part asks, which raises the fence.
func (c *Coordinator) conclude(params value.Value) (result value.Value, err error) {
	own := new(participant.Prepare)
	if participant.DecodeRequest(params, own) != nil {
		return result, refuse(program.CodeInvalid)
	}
	r, err := Decode(own.Note)
	if err != nil || own.Index < 0 || own.Index != r.FirstPart(r.Coordinator) {
		return result, refuse(program.CodeInvalid)
	}
	now, incarnation := c.host.Now()
	if r.Incarnation != incarnation || c.hasBannedPart(r) {
		return result, refuse(CodeStale)
	}
	if err := c.mayBegin(r); err != nil {
		return result, err
	}
	ran, err := c.host.Run(own)
	if err != nil {
		return result, err
	}
	var end Concluded
	if a := ran.Abort; a != nil {
		end = Concluded{Code: a.Code, Step: a.Step, Message: a.Message}
		result = value.OfObject(abortedShape, []value.Value{value.OfString(a.Code), value.OfString(a.Message), value.OfString(a.Step)})
	} else {
		end.Result = value.AppendJSON(nil, ran.Result)
		result = value.OfObject(committedShape, []value.Value{ran.Result})
	}
	r.SinceMillis = now
	if r.Conclude(own.Index, ran.Revision, end); r.Size() > MaxRecordBytes {
		return value.Value{}, refuse(CodeTooLarge)
	}
	if stored := c.put(r); r.Status == Committed {
		c.host.Confirm(own, stored)
	}
	return result, nil
}
