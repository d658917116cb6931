package coordinator

import (
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/value"
)

const (
	opBegin  = "coordinator.begin"
	opHold   = "coordinator.hold"
	opCommit = "coordinator.commit"
	opAbort  = "coordinator.abort"
	opExpire = "coordinator.expire"
	opAdopt  = "coordinator.adopt"
	opFinish = "coordinator.finish"
	opBan    = "coordinator.ban"
	// OpConclude has the same params as participant.OpPrepare.
	OpConclude = "coordinator.conclude"
)

// ConcludeFormat is the first format with Conclude.
const ConcludeFormat = 7

// Operations declares the operations of a coordinator.
func Operations() program.Operations {
	step := program.OperationType{Params: []program.Param{program.IntParam("hold"), program.UintParam("incarnation"), program.BytesParam("record")}}
	return program.Operations{
		opBegin: step, opHold: step, opCommit: step, opAbort: step, opExpire: step, opAdopt: step,
		opFinish:   {Params: []program.Param{program.BytesParam("attempts")}},
		opBan:      {Params: []program.Param{program.BytesParam("ban")}, Since: BanFormat},
		OpConclude: {Params: participant.Operations()[participant.OpPrepare].Params, Since: ConcludeFormat},
	}
}

// An operation that aborts with one of these codes had no effect. Users never see them.
const (
	// CodeTaken: another attempt of the same document has the id.
	CodeTaken = "id_taken"
	// CodeReused: another document has the id.
	CodeReused = "id_reused"
	// CodeFull: too many records are open.
	CodeFull = "too_many_open"
	// CodeTooLarge: the result of the own part doesn't fit into the record.
	CodeTooLarge = "record_too_large"
	// CodeStale: the sender's knowledge of the record, the time or the incarnation is out of date.
	CodeStale = "stale"
)

// request builds an operation. It takes effect only in the given incarnation of the group. If that
// is later than the record's, the sender must first have asked all groups for a committed part.
func request(name string, r *Record, incarnation uint64, holdMillis int64) program.Typed {
	return program.NewOperation(name, nil, value.OfInt(holdMillis), value.OfUint(incarnation), value.OfBytes(string(r.Encode()))).Own()
}

// Begin reserves the id for an attempt.
func Begin(r *Record) program.Typed { return request(opBegin, r, r.Incarnation, 0) }

// Hold stores the results of the prepared parts. Its result is the new deadline.
func Hold(r *Record, millis int64) program.Typed { return request(opHold, r, r.Incarnation, millis) }

// Commit decides for an attempt whose parts are all prepared, and applies the group's own parts.
func Commit(r *Record, incarnation uint64) program.Typed {
	return request(opCommit, r, incarnation, 0)
}

// Abort decides against an attempt, and discards the group's own parts. Without r.Failure, the
// attempt must be preparing or unknown. It is then forgotten and can never begin.
func Abort(r *Record, incarnation uint64) program.Typed { return request(opAbort, r, incarnation, 0) }

// Fence makes sure that no attempt begins that has started at or before a revision.
func Fence(revision, incarnation uint64) program.Typed {
	return Abort(&Record{ID: entry.ID{Key: "fence"}, Revision: revision}, incarnation) // no attempt has the empty name
}

// Expire aborts an attempt if its deadline has passed.
func Expire(r *Record, incarnation uint64) program.Typed {
	return request(opExpire, &Record{ID: r.ID, Attempt: r.Attempt}, incarnation, 0)
}

// Adopt restores a commit that the group has lost in a recovery, from another group's manifest.
func Adopt(manifest *Record, incarnation uint64) program.Typed {
	return request(opAdopt, manifest, incarnation, 0)
}

// Finish turns records into outcomes. Every group must have applied their decisions.
func Finish(records []*Record) program.Typed {
	var b []byte
	for _, r := range records {
		b = record.AppendNumbers(record.AppendTexts(b, r.ID.Key, r.ID.Caller, r.Attempt), uint64(len(r.Parts)))
		for i := range r.Parts {
			b = record.AppendNumbers(b, r.Parts[i].Revision)
		}
	}
	return program.NewOperation(opFinish, nil, value.OfBytes(string(b))).Own()
}
