package order

import "errors"

// A request ends with a reply or one of these errors. All but ErrOutcomeUnknown guarantee that
// nothing was proposed. The status and code of the router's response are in parentheses.
var (
	// ErrOverloaded: a limit on requests under way is reached (429 overloaded).
	ErrOverloaded = errors.New("too many requests are under way")
	// ErrNoPrimary: no primary could be reached until the deadline (503 no_primary).
	ErrNoPrimary = errors.New("the group had no primary within reach until the deadline")
	// ErrNoQuorum: no primary was elected for as long as Request.Patience (503 no_quorum).
	ErrNoQuorum = errors.New("no majority of the group's copies answers; the group's status says which are missing")
	// ErrDeadline: the deadline passed before the request was proposed (504 deadline_exceeded).
	ErrDeadline = errors.New("the deadline came before the request was proposed")
	// ErrDraining: this node or its replica is stopping (503 draining).
	ErrDraining = errors.New("this node or its copy of the group is stopping, and takes no new requests: send the request again")
	// ErrTooLarge: the request doesn't fit into an entry (413 too_large).
	ErrTooLarge = errors.New("the request is larger than an entry may be")
	// ErrUnknownID: the id looks like one that this router makes, but the router never made it
	// (422).
	ErrUnknownID = errors.New("this router never gave that id")
	// ErrDiverged: the group's copies differ and no majority of them agrees, so that nothing may be
	// changed (503 diverged).
	ErrDiverged = errors.New("the group's copies differ and no majority of them agrees: nothing is changed until one does, or until an operator chooses; the group's status says what to do")
	// ErrDiskFull: the disks of too many copies of the group are nearly full (507 disk_full).
	ErrDiskFull = errors.New("the disks that the group is on are nearly full: nothing is written until there is room; the group's status says where")
	// ErrHeld: copies have stopped at a transaction that their program can't execute (503 held).
	ErrHeld = errors.New("the group's copies stand still at a transaction that their program can't execute: nothing is changed until they run one that can, or until an operator has it passed over; the group's status says which it is")
	// ErrOutcomeUnknown: the request may have been proposed, and no answer came in time (504
	// outcome_unknown). The client finds out by sending the same document again under the same id.
	ErrOutcomeUnknown = errors.New("the request was proposed and its outcome is not known")
)

// ErrLogTooLarge is returned by Log.Propose for an entry that is too large.
var ErrLogTooLarge = errors.New("the log takes no entry of this size")
