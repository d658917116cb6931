package driver

import (
	"context"
	"errors"
	"fmt"

	"lockstep/engine/access"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
)

// Groups reaches the groups of a cluster. Each call takes effect at most once. It had no effect if
// it fails, unless the error is order.ErrOutcomeUnknown. Reads are linearizable.
type Groups interface {
	// Pin returns a context whose calls fail once the cluster has failed over to another site. What was
	// decided before may be lost, and must be neither delivered nor reported.
	Pin(ctx context.Context) context.Context
	// Era returns the number of failovers before a context was pinned, or else so far.
	Era(ctx context.Context) uint64
	// Find returns the present group of a name.
	Find(ctx context.Context, name string) (coordinator.Group, error)
	// Position returns a position that the group has reached. It may be out of date.
	Position(ctx context.Context, g coordinator.Group) (Position, error)
	// Prepare checks a part and orders it. The reply has an outcome, or is outcome.Held.
	Prepare(ctx context.Context, g coordinator.Group, p *Prepare) (outcome.Reply, error)
	// Operate orders an operation. An abort is an outcome, not an error.
	Operate(ctx context.Context, g coordinator.Group, op program.Typed) (outcome.Outcome, error)
	// OperateAs is Operate for the holder of a task. Like Prepare, it fails for a former holder.
	OperateAs(ctx context.Context, g coordinator.Group, holder access.Who, op program.Typed) (outcome.Outcome, error)
	// Lookup reads an id's record, which may be nil, from its coordinating group.
	Lookup(ctx context.Context, g coordinator.Group, id entry.ID) (*coordinator.Record, Position, error)
	// Inspect reads what has become of an attempt's parts in a group.
	Inspect(ctx context.Context, g coordinator.Group, attempt string) (Inspection, error)
}

// Position says how far a group has come.
type Position struct {
	Revision, Incarnation uint64
	Format                uint32 // 0 from released nodes
	// NowMillis estimates the timestamp of its next entry.
	NowMillis int64
}

// Prepare asks a group to prepare a part. The receiver fills in the program and the caller.
type Prepare struct {
	participant.Prepare
	Who      access.Who
	Document []byte
	Barrier  bool
	Needed   bool // a later part computes with the result: see PointDoubles
	// Typed asks for a participant.Result, which released nodes can't read.
	Typed bool `json:",omitzero"`
	// Concludes runs the part within the decision. Only a group with coordinator.ConcludeFormat can.
	Concludes bool `json:",omitzero"`
	// Restores lets a lost part pass the quota. Set it only if the group has one, because released nodes don't know it.
	Restores bool `json:",omitzero"`
}

// Operation returns the request in the form for the log.
func (p *Prepare) Operation(typed program.Typed) program.Typed {
	request := p.Prepare
	if request.Token, request.Program = p.Who.Token, typed; p.Concludes {
		return coordinator.Conclude(request)
	}
	return request.Operation()
}

// Inspection is what a group knows about an attempt.
type Inspection struct {
	Prepared []int  // the parts that await a decision
	Manifest []byte // set if they were committed
}

// A Driver returns these errors, those of package order, and those of its Groups.
var (
	ErrKeyReused   = errors.New("another document was sent under this id")
	ErrIDUsed      = errors.New("the id has committed, and its outcome has ended")
	ErrRowHeld     = errors.New("another transaction holds what this part needs")
	ErrUnknown     = errors.New("no transaction across groups has this id")
	ErrNotPrepared = errors.New("the transaction is still preparing")
	// ErrGone is how Groups reports that a group certainly exists no longer.
	ErrGone = errors.New("the group was deleted")
)

// FullError says that a group's quota has refused a part. The attempt is given up, so the id stays free.
type FullError string

func (e FullError) Error() string { return string(e) }

// heldError is ErrRowHeld with the message of the participant.
type heldError string

func (e heldError) Error() string     { return ErrRowHeld.Error() + ": " + string(e) }
func (e heldError) Unwrap() error     { return ErrRowHeld }
func (e heldError) WhatHolds() string { return string(e) }

// PartError says which part an error concerns.
type PartError struct {
	Part  int
	Group string
	Err   error
}

func (e *PartError) Error() string {
	return fmt.Sprintf("part %d in group %s: %v", e.Part, e.Group, e.Err)
}

func (e *PartError) Unwrap() error { return e.Err }
