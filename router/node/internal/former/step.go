package former

import (
	"fmt"

	"lockstep/router/node/datadir"
)

// Action is a kind of step. Each can be repeated after a crash.
type Action int

const (
	wait Action = iota

	// CatchUp waits until the catalog has all that its leader has, and lets the ledger follow it.
	CatchUp
	// AskPrimary sets Facts.Primary.
	AskPrimary
	// AskIfCurrent sets Facts.Current: whether this node's replica has all that the group has committed.
	AskIfCurrent

	// RecordDoubt applies the committed entries of the log, and records the replica as Doubted. If it can't be read, it is Lost.
	RecordDoubt
	// RecordEvidence lists the replica with Ledger.WithDiverged.
	RecordEvidence
	// Record puts Step.Copy into the ledger.
	Record
	// Forget takes Step.Copy out of the ledger.
	Forget

	// Stop ends the replica's requests and stops its log.
	Stop
	// HandDown gives the state and a copy of the log to a standby that succeeds the replica, if there is one and the data is fit.
	HandDown
	// ApplyUncommitted applies the rest of the log to the state in its place. A fault in the data is only logged.
	ApplyUncommitted
	// Complete applies the rest of the log to the state in aside. It succeeds only if all of it is executed and on disk.
	Complete
	// Quarantine moves the state beside its evidence. A replica that was outvoted must first execute the rest of its log.
	Quarantine
	// SetAside moves the state to the folder aside. It doesn't read it, so no fault in the data holds up the node.
	SetAside
	// AdoptLog makes an empty state in aside, so that salvage finds a log whose state is gone.
	AdoptLog

	// RemoveLog deletes the log. It comes before the removal of a folder, because only a folder leads to the log.
	RemoveLog
	// RemovePlace deletes the check files, and then the folder in which the replica ran.
	RemovePlace
	// RemoveAside deletes the state in aside.
	RemoveAside
	// RemoveQuarantined deletes the state beside the evidence.
	RemoveQuarantined
)

var actionWords = [...]string{
	wait:              "wait with",
	CatchUp:           "catch up with the catalog before removing",
	AskPrimary:        "ask the primary about",
	AskIfCurrent:      "check the successor of",
	RecordDoubt:       "record the history of",
	RecordEvidence:    "record the evidence against",
	Record:            "list",
	Forget:            "end the record of",
	Stop:              "stop",
	HandDown:          "hand down the data of",
	ApplyUncommitted:  "apply the end of the log of",
	Complete:          "complete",
	Quarantine:        "quarantine",
	SetAside:          "set aside",
	AdoptLog:          "keep the log of",
	RemoveLog:         "delete the log of",
	RemovePlace:       "wipe",
	RemoveAside:       "delete the set-aside data of",
	RemoveQuarantined: "delete the quarantined data of",
}

// Step is the next thing to do.
type Step struct {
	Do Action
	To datadir.ReplicaID
	// Rule is set if and only if the step removes something.
	Rule Rule
	// Copy is the entry to Record or to Forget.
	Copy Copy
}

func (s Step) String() string {
	return fmt.Sprintf("%s the copy %s", actionWords[s.Do], datadir.ReplicaName(s.To.Shard, s.To.Replica))
}

// none means that nothing is to be done now.
var none Step

func (r Replica) step(do Action) Step { return Step{Do: do, To: r.ID} }

func (r Replica) remove(what Action, by Rule) Step { return Step{Do: what, To: r.ID, Rule: by} }

func (c Copy) step(do Action) Step { return Step{Do: do, To: c.Of, Copy: c} }
