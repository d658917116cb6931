package participant

import (
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/engine/record"
)

// The operations that follow a recovery.
const (
	OpReport      = "loss.report"
	OpList        = "loss.list"
	OpRepair      = "loss.repair"
	OpRepairAgain = "loss.again"
	OpWithdraw    = "loss.withdraw"
	OpMerge       = "loss.merge"
)

// WithdrawFormat is the first format with Loss.Attempt, Loss.Withdrawal, Merge, Repair.Again and CodeIDRepaired.
const WithdrawFormat = 9

// LossOperations declares the operations on losses.
func LossOperations() program.Operations {
	later := requestType()
	later.Since = WithdrawFormat
	return program.Operations{
		OpReport: requestType(), OpRepair: requestType(),
		OpList: later, OpRepairAgain: later, OpWithdraw: later, OpMerge: later,
	}
}

// CodeRepaired aborts a Repair whose loss is not listed, or no longer.
const CodeRepaired = "already_repaired"

// CodeIDRepaired aborts a Repair if the group has applied another loss with the same id. Both may be attempts of one transaction.
const CodeIDRepaired = "id_repaired"

// Loss has the parts of a committed transaction that the group has lost in a recovery. It never
// expires.
type Loss struct {
	// Revision is that of the first lost prepare, or the next one that no other loss has. It identifies the loss.
	Revision    uint64
	ID          entry.ID
	Coordinator string
	SinceMillis int64
	Documents   [][]byte // the parts as ordinary transactions
	// Attempt tells apart two losses with one id and one revision. Only a request of the type Attempts has it.
	Attempt string
}

// Listing returns an operation that lists a loss in a group with the given format, unless it has been listed before.
func (l Loss) Listing(format uint32) program.Typed {
	if format < WithdrawFormat {
		return Report{Losses: []Loss{l}}.Operation()
	}
	return operation(OpList, &Attempts{l})
}

// Withdrawal returns an operation that takes a mistaken loss off the list, or keeps it from being listed.
// Unlike a Repair, it never hits another loss with the same revision.
func (l Loss) Withdrawal() program.Typed {
	l.Documents = nil
	return operation(OpWithdraw, &Attempts{l})
}

// Merge returns an operation for two attempts of one transaction. If a repair has applied one, it withdraws the other.
// Otherwise it keeps the first one that is listed. It changes nothing if neither is listed or applied.
func Merge(first, second Loss) program.Typed {
	first.Documents, second.Documents = nil, nil
	return operation(OpMerge, &Attempts{first, second})
}

// Attempts is the request of Loss.Listing, Loss.Withdrawal and Merge.
type Attempts []Loss

// Report lists losses, unless they have been listed before. It leaves out their attempts, so prefer Loss.Listing.
type Report struct {
	Losses []Loss
	// Searched, if not 0, says that all losses before this incarnation have been reported.
	Searched uint64
}

// Operation returns the request in the form for the log.
func (r Report) Operation() program.Typed { return operation(OpReport, &r) }

// Repair takes a loss off the list and commits its replacement in one step, so it can't happen twice.
type Repair struct {
	Revision uint64
	Attempt  string // which has prepared the documents again; empty if they are discarded
}

// Operation returns the request in the form for the log.
func (r Repair) Operation() program.Typed { return operation(OpRepair, &r) }

// Again is like Operation, but never aborts with CodeIDRepaired.
func (r Repair) Again() program.Typed { return operation(OpRepairAgain, &r) }

func (l *Loss) fields(c *record.Codec) {
	record.Numbers(c, &l.Revision)
	idFields(&l.ID, c)
	record.Texts(c, &l.Coordinator)
	record.Numbers(c, &l.SinceMillis)
	record.List(c, &l.Documents, func(d *[]byte, c *record.Codec) { record.Texts(c, d) })
}

func (a *Attempts) fields(c *record.Codec) {
	record.List(c, (*[]Loss)(a), func(l *Loss, c *record.Codec) {
		l.fields(c)
		record.Texts(c, &l.Attempt)
	})
}

func (r *Report) fields(c *record.Codec) {
	record.List(c, &r.Losses, (*Loss).fields)
	record.Numbers(c, &r.Searched)
}

func (r *Repair) fields(c *record.Codec) {
	record.Numbers(c, &r.Revision)
	record.Texts(c, &r.Attempt)
}
