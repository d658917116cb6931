package coordinator

import (
	"slices"
	"strings"

	"lockstep/engine/entry"
	"lockstep/engine/outcome"
)

// These limits are part of the meaning of the log.
const (
	// MaxParts limits the parts of a transaction.
	MaxParts = 32
	// MaxHoldMillis limits how long an application may delay its decision.
	MaxHoldMillis = 5 * 60 * 1000
	// PrepareMillis is how long a driver has to prepare all parts.
	PrepareMillis = 5000
	// MaxRecordBytes limits a record with its documents and results, so that it fits into an item.
	MaxRecordBytes = entry.MaxItemBytes - 64<<10

	// maxSetBackMillis is how far the time may go back before the begin of an attempt.
	maxSetBackMillis = 5000
	// No attempt begins while the open records exceed one of these limits.
	maxOpen      = 1 << 16
	maxOpenBytes = 256 << 20
)

// The codes of failures that no part's program has caused.
const (
	CodeHoldExpired       = "hold_expired"
	CodeAbortedByCaller   = "aborted_by_caller"
	CodeAbortedByOperator = "aborted_by_operator"
	CodeCallerRevoked     = "caller_revoked"
	CodePartLost          = "part_lost"
)

// Group identifies a group. Shard is the first shard that it had, so a recovered group stays the
// same, while a re-created, forked or restored one differs.
type Group struct {
	Name  string
	Shard uint64
}

// Status says how far an attempt has come.
type Status byte

// The statuses. They are stored.
const (
	Preparing Status = iota
	Prepared         // the application decides
	Committed
	Aborted
)

func (s Status) String() string {
	return [...]string{"preparing", "prepared", "committed", "aborted"}[s]
}

// Decided reports whether the status is final.
func (s Status) Decided() bool { return s >= Committed }

// Record describes one attempt of a transaction. Records are shared: Clone one before changing it.
//
// Its encoding is also the note of each prepared part, and the manifest of each commit.
type Record struct {
	ID          entry.ID // always a client's key
	Fingerprint entry.Fingerprint
	Attempt     string
	Coordinator Group
	// Revision and Incarnation are the coordinating group's, as the driver knew them at the start.
	Revision, Incarnation uint64

	Status   Status
	Finished bool // every group has applied the decision
	// SinceMillis and DeadlineMillis follow the timestamps in the coordinating group's log.
	SinceMillis, DeadlineMillis int64
	Parts                       []Part
	Failure                     *Failure // why it aborted
}

// Part is one part of a transaction.
type Part struct {
	Group Group
	As    string
	// Document is the part as an ordinary transaction with its final params. The finish drops it.
	Document   []byte
	Result     []byte // JSON
	PreparedAt uint64 // the revision that ran it
	Revision   uint64 // the decide's revision
}

// Failure is the recorded reason for an abort.
type Failure struct {
	Part                int // -1: none
	Code, Step, Message string
}

// Clone returns a copy whose fields and parts may be replaced.
func (r *Record) Clone() *Record {
	c := *r
	c.Parts = slices.Clone(r.Parts)
	return &c
}

// Groups returns the groups that have parts, each once.
func (r *Record) Groups() []Group {
	groups := make([]Group, 0, len(r.Parts))
	for i := range r.Parts {
		if g := r.Parts[i].Group; !slices.Contains(groups, g) {
			groups = append(groups, g)
		}
	}
	return groups
}

// FirstPart returns the index of a group's first part, or -1.
func (r *Record) FirstPart(g Group) int {
	return slices.IndexFunc(r.Parts, func(p Part) bool { return p.Group == g })
}

// SetRevision notes the revision at which a group applied its parts.
func (r *Record) SetRevision(g Group, revision uint64) {
	for i := range r.Parts {
		if r.Parts[i].Group == g {
			r.Parts[i].Revision = revision
		}
	}
}

// DropResults removes what an aborted attempt doesn't keep.
func (r *Record) DropResults() {
	for i := range r.Parts {
		r.Parts[i].Document, r.Parts[i].Result = nil, nil
	}
}

// Late reports whether the deadline has passed. It also has if the clock was set far back, which
// would keep rows marked for that much longer.
func (r *Record) Late(nowMillis int64) bool {
	return nowMillis >= r.DeadlineMillis || nowMillis < r.SinceMillis-maxSetBackMillis
}

// Size returns at least the length of the encoding.
func (r *Record) Size() int {
	n := 96 + len(r.ID.Key) + len(r.ID.Caller) + len(r.Attempt) + len(r.Coordinator.Name)
	for i := range r.Parts {
		p := &r.Parts[i]
		n += 48 + len(p.Group.Name) + len(p.As) + len(p.Document) + len(p.Result)
	}
	if f := r.Failure; f != nil {
		n += 16 + len(f.Code) + len(f.Step) + len(f.Message)
	}
	return n
}

// senderMark separates the random part of an attempt's name, the role and the claims.
const senderMark = "/"

// ClaimsFormat is the first format whose attempts may have claims. Older programs would take them for a part of the role.
const ClaimsFormat = 9

// NameAttempt returns the name of an attempt. The name carries the sender, because every format
// and every program keeps it as it is.
func NameAttempt(random string, sender outcome.Sender) string {
	if !sender.Known {
		return random
	}
	if sender.Claims == "" {
		return random + senderMark + sender.Role
	}
	return random + senderMark + sender.Role + senderMark + sender.Claims
}

// Sender returns who has sent the attempt.
func (r *Record) Sender() outcome.Sender {
	_, rest, known := strings.Cut(r.Attempt, senderMark)
	role, claims, _ := strings.Cut(rest, senderMark)
	return outcome.Sender{Known: known, Role: role, Claims: claims}
}
