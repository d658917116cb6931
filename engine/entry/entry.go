package entry

// Version is the version of the format that this package writes.
const Version = 1

// Kind identifies the content of an entry.
type Kind byte

// The kinds of entries.
const (
	KindBatch      Kind = 1 // transactions
	KindSchema     Kind = 2 // a new schema document
	KindCheckpoint Kind = 3 // replicas compute their digests
	KindVerdict    Kind = 6 // the digests that a majority of replicas computed at a checkpoint
	KindLanguage   Kind = 7 // a switch to another version of the language
	KindAssign     Kind = 8 // a task is assigned to a node or revoked
	KindSettings   Kind = 9 // the group's settings that affect execution
	KindBackfill   Kind = 4 // a schema change checks more rows
	KindFinish     Kind = 5 // a schema change is activated or abandoned
)

const (
	// KindIncarnation starts a new incarnation of the group after a recovery.
	KindIncarnation Kind = 10
	// KindAccess replaces the access table.
	KindAccess Kind = 11
	// KindCalls has transactions, some of which name their caller. Programs that don't
	// support callers don't know this kind and stop, instead of ignoring permissions.
	KindCalls Kind = 12
)

// Limits of entries. The decoder enforces them.
const (
	// MaxBytes limits entries. The sequencer closes an entry at 4 MiB, but the last
	// transaction may be one of the largest size.
	MaxBytes = 10 << 20
	// MaxItems limits the number of transactions in an entry.
	MaxItems = 1 << 16
	// MaxKeyBytes limits clients' keys.
	MaxKeyBytes = 255
	// MaxTaskBytes limits the names of tasks.
	MaxTaskBytes = 255
	// MaxReasonBytes limits the texts that explain assignments and skips.
	MaxReasonBytes = 400
	// MaxItemBytes limits an encoded transaction: a document of the default limit of 4
	// MiB, with room for the encoding.
	MaxItemBytes = 5 << 20
	// MaxKeyRetentionMillis and MinKeyRetentionMillis limit how long clients' keys are
	// retained. A month is enough, because outcomes use disk space. A minute leaves time
	// for retries.
	MaxKeyRetentionMillis = 31 * 24 * 60 * 60 * 1000
	MinKeyRetentionMillis = 60 * 1000
	// MaxCallerBytes limits the names of callers.
	MaxCallerBytes = 64
	// MaxTokenBytes limits the ids of tokens. That of a session includes the name of a role.
	MaxTokenBytes = 128
	// MaxUserTokenBytes applies from format 8 on, where it also includes a session's user and claims.
	MaxUserTokenBytes = 2 << 10
	// MaxAccessBytes limits the access table.
	MaxAccessBytes = 1 << 20
	// MaxIncarnations limits their number, because each skips a million revisions.
	MaxIncarnations = 1 << 40
	// MaxBegin limits the revision and epoch after which a group can start. Clients read
	// revisions as JSON numbers, which are exact up to 2^53. Half of that remains for the
	// group.
	MaxBegin = 1 << 52
	// MaxCopies limits the replicas in a verdict. No group has that many.
	MaxCopies = 64
)

// Raw is an entry as the log delivers it: its index and the encoded command.
type Raw struct {
	Index uint64
	Cmd   []byte
}

// Item is one transaction in an entry.
type Item struct {
	ID          ID
	Fingerprint Fingerprint
	Proc        int32  // index of the procedure in the schema; -1 for inline steps
	Params      []byte // typed params in the binary form of package value
	Source      []byte // inline: the canonical document of the steps
	// Token is the id of the token that the caller (ID.Caller) has presented; empty if
	// there is no caller.
	Token string
	// Restores means that the item brings back lost data, which no quota stops. It needs format 10.
	// The proposer must check that its sender could also raise the quota.
	Restores bool
}

// Origin identifies the proposer of an entry, so that it finds the waiting requests when
// the entry is applied on its node.
type Origin struct {
	Proposer uint64 // session of the proposing router
	Sequence uint64 // the proposer's number of the entry
}

// Batch is an entry with transactions. The primary sets its time and seed.
type Batch struct {
	Origin
	TimeMillis    int64    // Unix milliseconds by the primary's clock
	Seed          [16]byte // seed of tx.uuid and tx.random
	SchemaVersion uint64   // revision of the schema against which the items were typed
	Called        bool     // some items name their caller: the entry has KindCalls
	Items         []Item
}

// Schema replaces the group's schema. If rows must be checked, it only begins the change,
// and backfills and a finish follow.
type Schema struct {
	Origin
	TimeMillis int64
	IfMatch    uint64 // apply only if this is the present version, or NoSchema; 0: always
	// IfBegun: apply only if this is the number of changes that were begun, plus one; 0:
	// always. So an entry that is late or repeated does not restart an abandoned change.
	IfBegun  uint64
	Document []byte  // canonical JSON of the document
	Restore  Restore // if it has a name, there is no document

	// Language is the version that the document is for, and that the group switches to with it. 0 is the group's
	// version, without a seed. Only programs that know language 10 can read another.
	Language uint32
	Seed     [16]byte // of the random defaults that existing rows get
}

// Restore names a dropped table or column to bring back. It needs format 3.
type Restore struct {
	Name     string // TABLE or TABLE.COLUMN
	As       string // its new name; may be empty
	Revision uint64 // that dropped it; 0: there must be only one such drop
	Purge    bool   // give the drop up instead; it needs format 7
}

// NoSchema as IfMatch requires that the group has no schema.
const NoSchema = 1<<64 - 1

// Checkpoint is an entry at which every replica computes its digests.
type Checkpoint struct {
	Origin
	TimeMillis int64
	ID         uint64 // chosen by the proposer; identifies the digests
	Contents   Contents
}

// Language switches the group to another language version.
type Language struct {
	Origin
	TimeMillis int64
	Version    uint32
	IfMatch    uint64 // switch only if this is the present version of the schema; 0: always
}

// Assign assigns a task of the group, or revokes it.
type Assign struct {
	Origin
	TimeMillis int64
	Task       string
	Holder     uint64 // the new holder's node; 0: nobody
	Epoch      uint64 // must be the group's last epoch plus one, or the entry has no effect
	Reason     Reason
	Text       string // the reason as a sentence; at most MaxReasonBytes
}

// Settings has the settings that affect execution. They come through the log, because
// execution may only depend on the log.
type Settings struct {
	Origin
	TimeMillis int64
	// Version is the revision of the catalog from which they were read. It must be higher
	// than that of the present settings, or the entry has no effect.
	Version uint64
	// KeyRetentionMillis is how long clients' keys are retained.
	KeyRetentionMillis int64
	// ForgetsIDs frees an id when its outcome ends. It needs format 10.
	ForgetsIDs bool
}

// Access replaces the group's access table.
type Access struct {
	Origin
	TimeMillis int64
	// Version is the revision of the catalog from which it was read. It must be higher
	// than that of the present table, or the entry has no effect.
	Version uint64
	Table   []byte // in the form of package access
}

// Incarnation starts a new incarnation of a group that was recovered from one replica.
// Other replicas may have acknowledged transactions that are now lost, so their revisions
// and epochs must not be used again. It is applied directly to the recovered state, and never proposed.
type Incarnation struct {
	Origin
	TimeMillis int64
	Number     uint64 // must be higher than the group's last one, or the entry has no effect
}

// EraGap is how many revisions and epochs a failover between sites skips, because the old site may keep
// running. A larger gap would soon make the offsets of topics too large for JavaScript.
const EraGap = 200_000_000_000

// KindFeed adds row changes to the change feed.
const KindFeed Kind = 21

// Feed adds row changes to the change feed from here on. It is proposed once for each
// group, when the programs of all replicas support it.
type Feed struct {
	Origin
	TimeMillis int64
}

// KindFormat raises the group's format.
const KindFormat Kind = 22

// Format raises the format of the group's log and state. Programs that don't support it
// stop at this entry, instead of misinterpreting the following ones.
type Format struct {
	Origin
	TimeMillis int64
	Version    uint32 // must be higher than the present one, or the entry has no effect
}

// KindBegin starts a new group after the last revision of deleted ones with its name.
const KindBegin Kind = 23

// Begin sets the revision and epoch after which a new group starts. A deleted group had
// the same name, and its revisions and epochs must not be used again.
type Begin struct {
	Origin
	TimeMillis      int64
	Revision, Epoch uint64
}

// KindTick moves the retention clock of a quiet group. It needs format 9.
const KindTick Kind = 24

// Tick says that some time has passed on the primary's monotonic clock since it read the group's retention clock.
type Tick struct {
	Origin
	TimeMillis  int64
	ClockMillis int64 // that reading
	Millis      int64
}

// KindSkip skips an entry or a transaction that no replica can execute.
const KindSkip Kind = 20

// Skip is the decision of an operator to skip what caused the replicas to halt. Halted
// replicas handle it immediately, before the entries that they have postponed. On other
// replicas it has no effect.
type Skip struct {
	Origin
	TimeMillis int64
	Index      uint64 // of the entry
	// Item is the transaction within the entry, counted from 1; 0 is the whole entry.
	Item   uint64
	Reason string // at most MaxReasonBytes
}

// Reason says why a task was assigned. An application may have to do more when it is
// started after a failure.
type Reason byte

// The reasons of an assignment.
const (
	ReasonNormal      Reason = 1 // the policies chose the holder
	ReasonRecovery    Reason = 2 // the previous holder has failed
	ReasonMaintenance Reason = 3 // the previous holder's node is being drained
	ReasonShutdown    Reason = 4 // the previous holder is stopping, or the task ends
)

// String returns the reason as users read and write it.
func (r Reason) String() string {
	switch r {
	case ReasonNormal:
		return "normal"
	case ReasonRecovery:
		return "recovery"
	case ReasonMaintenance:
		return "maintenance"
	case ReasonShutdown:
		return "shutdown"
	}
	return "unknown"
}

// Contents selects the digests of a checkpoint, in addition to the running digest.
type Contents byte

// The additional digests of a checkpoint.
const (
	ContentsNone     Contents = 0 // none, which costs nothing
	ContentsAsked    Contents = 1 // digest of all data, computed on request
	ContentsScrubbed Contents = 2 // digest of all data, computed slowly in the background
)

// Verdict says which digests are right at a checkpoint. It changes no rows and has no
// revision.
type Verdict struct {
	Origin
	TimeMillis int64
	Checkpoint uint64   // ID of the checkpoint
	Revision   uint64   // revision at the checkpoint
	Running    [32]byte // hash chain over writes and outcomes
	HasContent bool     // there was also a digest of the contents
	Content    [32]byte
	// Agreed are the replicas with these digests: a majority of the group's data
	// replicas, unless an operator chose. If it is empty, no majority agrees, and the
	// digests above have no meaning.
	Agreed []uint64
	// Differed are the replicas with other digests.
	Differed []uint64
	// Chosen means that an operator decided which replica is right.
	Chosen bool
}

// Held reports that no majority of the replicas agrees. The group then accepts no writes.
func (v *Verdict) Held() bool { return len(v.Agreed) == 0 }

// Decides reports that the verdict rejects the data of some replicas.
func (v *Verdict) Decides() bool { return v.Chosen || !v.Held() && len(v.Differed) > 0 }

// Backfill makes the schema change in progress check more of the existing rows. It has no
// effect if it names another change or step, so that it can safely be proposed again.
type Backfill struct {
	Origin
	TimeMillis int64
	Change     uint64 // number of the change
	Step       uint64 // number of backfills that were applied before
	Rows       uint64 // maximum number of rows; the engine has its own limit
}

// Finish ends the schema change in progress. If all rows were checked and none violates
// the change, it is activated, and otherwise abandoned.
type Finish struct {
	Origin
	TimeMillis int64
	Change     uint64 // number of the change
	Abandon    bool   // abandon it in any case
}
