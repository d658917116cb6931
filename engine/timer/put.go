package timer

import (
	"lockstep/engine/access"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// CodeOverdue refuses to restore a call that would be made at once.
const CodeOverdue = "overdue"

// Restoration puts a delayed call of one group into another, or removes one that the other lacks.
// It waits for prepared parts that hold the id, and a pause holds the call back like any other.
type Restoration struct {
	ID string
	// Stored is the result of Export. If it is empty, the call that Replaces names is only removed.
	Stored string
	// Revision is the call's in the group that it comes from. The call keeps it, so it never reaches
	// a procedure that has taken the name of its own since.
	Revision uint64
	// Replaces is the revision of the call that must have this id now; 0: there must be none.
	Replaces uint64
	// Overdue accepts a call whose time has come.
	Overdue bool
}

// Put restores a call with its sender's rights, so only an admin may ask for it.
func Put(r Restoration) program.Typed {
	return request(opPut, nil, value.OfString(r.ID), value.OfBool(r.Overdue), value.OfUint(r.Replaces), value.OfUint(r.Revision), value.OfBytes(r.Stored))
}

func restorationOf(p []value.Value) Restoration {
	return Restoration{ID: p[0].Str(), Overdue: p[1].Bool(), Replaces: p[2].Uint(), Revision: p[3].Uint(), Stored: p[4].Str()}
}

// Export returns a call without its id, revision and attempts so far. Equal calls give equal bytes.
// The form is part of the meaning of the log.
func Export(c *program.Call) []byte {
	var stored []byte
	for _, v := range []value.Value{
		value.OfBytes(c.Procedure), c.Params, value.OfInt(c.DueMillis),
		value.OfInt(int64(c.Retry.Attempts)), value.OfInt(c.Retry.AfterMillis), value.OfBytes(c.Sender),
	} {
		stored = value.AppendBinary(stored, v)
	}
	return stored
}

// call reverses Export. Unlike a record of the store, these bytes come from a client and may be anything.
func (r Restoration) call() (c *program.Call, ok bool) {
	rest := []byte(r.Stored)
	var fields []value.Value
	for _, kind := range []value.Kind{value.Bytes, value.Map, value.Int, value.Int, value.Int, value.Bytes} {
		v, after, err := value.DecodeBinary(rest)
		if err != nil || v.Kind() != kind {
			return nil, false
		}
		fields, rest = append(fields, v), after
	}
	attempts := min(max(fields[3].Int(), 0), program.MaxAttempts+1) // an int may have 32 bits
	c = &program.Call{
		ID: r.ID, Procedure: fields[0].Str(), Params: fields[1], DueMillis: fields[2].Int(),
		Retry: program.Retry{Attempts: int(attempts), AfterMillis: fields[4].Int()}, Sender: fields[5].Str(), Revision: r.Revision,
	}
	return c, len(rest) == 0
}

func (w *Writer) put(r Restoration) error {
	old := w.Call(r.ID)
	var present uint64
	if old != nil {
		present = old.Revision
	}
	switch {
	case present != r.Replaces:
		return abort(program.CodeConflict, "the delayed call with this id has the revision %d, not %d; 0 means none", present, r.Replaces)
	case old != nil && old.Row != nil:
		return abort(program.CodeInvalid, "this id belongs to a row that a schedule has set aside; forget that call first")
	case r.Stored == "":
		w.Replace(old, nil)
		return nil
	}
	c, err := w.restored(r)
	if err != nil {
		return err
	}
	if old != nil {
		if w.Schema.Language >= lang.SafetyVersion && access.CausesDiffer(old.Sender, c.Sender) {
			return abort(access.Code, "the delayed call with this id belongs to another caller, or has other claims; forget it first if it isn't needed")
		}
		if access.RunsAsAnother(old.Sender, access.ActorOf(c.Sender)) {
			return abort(access.Code, "the delayed call with this id runs as another caller, or with other claims; forget it first if it isn't needed")
		}
		w.remove(old)
	}
	w.insert(&Delayed{Call: *c, Attempts: Attempts{AtMillis: max(c.DueMillis, w.nowMillis, 1)}})
	return w.CheckRoom()
}

// restored returns the call of a restoration, if the group could make it under its present schema.
// A sender that can't be read would stop every replica when the call is due.
func (w *Writer) restored(r Restoration) (*program.Call, error) {
	c, ok := r.call()
	if !ok || !c.WithinLimits(w.nowMillis) || !access.IsSender(c.Sender) {
		return nil, abort(program.CodeInvalid, "this is no stored form of a delayed call; send it exactly as it was read")
	}
	if c.Revision == 0 || c.Revision > w.revision { // a fork counts on from a much higher revision
		c.Revision = w.revision
	}
	if _, _, refused := w.Schema.Bind(c); refused != nil {
		return nil, abort(program.CodeInvalid, "the call doesn't fit the group's schema: %s", refused.Message)
	}
	if c.DueMillis <= w.nowMillis && !r.Overdue {
		return nil, abort(CodeOverdue, "the call is overdue, so it would be made at once, and may have been made before; restore it only if that does no harm")
	}
	return c, nil
}
