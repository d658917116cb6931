package engine

import (
	"errors"
	"fmt"

	"lockstep/engine/dedup"
	"lockstep/engine/entry"
	"lockstep/engine/feed"
	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
)

// rowCacheBytes is the memory for cached rows of one replica if Options.Memory
// is not set.
const rowCacheBytes = 64 << 20

// Options configures a Machine.
type Options struct {
	// Local is the session of this node's router. The Machine returns the replies of
	// entries that this router proposed, because nobody here waits for others.
	Local uint64
	// Everyone returns the replies of all entries, in order, for replays. It does not
	// affect the state.
	Everyone bool
	// Until, if not 0, is the last revision that a transaction may get. The rest of its
	// entry is not executed, and the caller must not apply more entries. This
	// reconstructs the state between two transactions of one entry.
	Until uint64
	// Env has the language versions that this program supports.
	Env *lang.Env
	// Memory returns how many bytes the cache of rows may use at present,
	// approximately; nil: 64 MiB. It affects only how often the store is read.
	Memory func() int
	// Cores sets how many cores execute one entry. It affects no result.
	Cores Cores
	// Trace, if not nil, is called with the steps of each executed transaction, for tests
	// that measure their coverage. It affects no result.
	Trace func(*program.Trace)
	// Spent, if not nil, is called with the cost of each transaction that has a caller,
	// and the time of its entry. Rate limits of callers, which are not part of the state,
	// use it. The token is valid only during the call.
	Spent func(token string, cost uint64, atMillis int64)
	// Conflict, if not nil, is called with the key at which a SQL transaction has met a change. It affects no result.
	Conflict func(key string)
	// Observer, if not nil, learns of the programs in the entries that Local proposed.
	Observer Observer
}

// Applied has the replies to an entry that the local router proposed.
type Applied struct {
	Sequence uint64
	Replies  []outcome.Reply
}

// Machine executes the entries of one group on one replica. It is not safe for concurrent
// use; readers use snapshots of its store.
type Machine struct {
	executor // for items in their order

	opt      Options
	store    *asyncStore
	batch    keyspace.Batch
	compiled *program.Compiled // nil before the first schema
	env      *lang.Env         // for the group's language version

	// Replicated state that is kept in memory.
	index       uint64 // of the last applied entry
	nowMillis   int64  // tx.now: never goes back
	schema      uint64
	language    uint32 // version of the language
	format      uint32 // of log and state
	digest      [32]byte
	retention   dedup.Retention
	feed        feed.Log
	feedKept    feed.Retention // which records of the feed are retained
	history     history
	epoch       uint64 // of the last assignment of a task
	incarnation uint64 // counts recoveries and restores; 0: there was none
	settings    uint64 // version of the group's settings; 0: there were none
	sessions    dedup.Sessions
	outcomes    dedup.Outcomes
	used        dedup.Used
	forgetsIDs  bool // the settings have opted out of used
	tasks       tasks
	access      callers // who may do what
	drops       drops
	watched     watchedTables

	// What subjects keep in memory. The executor has that of parts and the coordinator.
	topics   topicState
	filesDue int64 // see Position
	quota    quotaState

	judged Judged

	change *change     // the schema change in progress, nil if there is none
	begun  uint64      // number of schema changes that took several steps
	ends   []ChangeEnd // results of the last ones, oldest first

	fault *Fault // nil: the replica has not halted
	err   error  // of a step that can't return it; Apply returns it, and the replica stops

	// Not committed yet.
	applied []Applied
	dirty   bool // there is something to commit

	lastBackfill uint64 // the index of its entry, if the next one may overlap its commit

	// Buffers for the entry that is being applied.
	entryIndex  uint64 // unlike index, it is right for a postponed entry too
	reader      entry.Reader
	items       []entry.Item
	item        int // the transaction being executed, counted from 1; 0: none
	speculation speculation
}

// awaited reports whether a caller on this node waits for the reply to an entry.
func (m *Machine) awaited(o entry.Origin) bool {
	return m.opt.Everyone || o.Proposer == m.opt.Local && m.opt.Local != 0
}

// Position describes the state that a Machine has reached in the log.
type Position struct {
	Index     uint64
	Revision  uint64
	NowMillis int64
	// StampMillis is the timestamp of the last entry that moved the time. NowMillis is
	// ahead of it if an earlier entry had a wrong timestamp.
	StampMillis int64
	Schema      uint64 // version of the present schema, which is the revision that activated it; 0: none
	Language    uint32 // version of the language that transactions are executed in
	Digest      [32]byte
	// KeyWindowMillis is how far back outcomes are guaranteed to be retained.
	KeyWindowMillis int64
	// Incarnation counts the recoveries and restores of the group.
	Incarnation uint64
	// Settings is the version of the group's settings, 0 if there were none.
	// KeyRetentionMillis is the retention period of clients' keys.
	Settings           uint64
	KeyRetentionMillis int64
	// ForgetsIDs means that an id is free again when its outcome ends, because the settings say so.
	ForgetsIDs bool
	// Access is the version of the access table, 0 if there was none. AccessPrint is a
	// hash that identifies its content.
	Access, AccessPrint uint64
	// Feed means that the change feed has row changes.
	Feed bool
	// Format is the format of the group's log and state (format.go).
	Format uint32
	// Prepared and Coordinated count the transactions across groups that have prepared parts or
	// open records here. Views leave them 0, and have methods with these names.
	Prepared, Coordinated int
	// FilesDueMillis is when files have work for file.Housekeep, or 0. Views leave it 0.
	FilesDueMillis int64
	// ClockMillis is the retention clock. TickWaitMillis is how long the primary should wait before it logs an
	// entry.Tick, or 0 while nothing can expire. Only a Machine's is complete.
	ClockMillis, TickWaitMillis int64
	// Quota limits the group's size. Views leave it zero.
	Quota Quota
}

func (o *Options) memory() func() int {
	if o.Memory != nil {
		return o.Memory
	}
	return func() int { return rowCacheBytes }
}

// Position returns the present position, including entries that are not committed yet.
func (m *Machine) Position() Position {
	return Position{
		Index: m.index, Revision: m.revision, NowMillis: m.nowMillis, StampMillis: m.retention.LastStamp(), Schema: m.schema, Language: m.language,
		Digest: m.digest, KeyWindowMillis: m.retention.WindowMillis(), Incarnation: m.incarnation,
		Settings: m.settings, KeyRetentionMillis: m.retention.Span(), ForgetsIDs: m.forgetsIDs,
		Access: m.access.version, AccessPrint: m.access.print, Feed: m.feed.Extent().On, Format: m.format,
		Prepared: m.parts.Len(), Coordinated: m.coordinator.Len(), FilesDueMillis: m.filesDue,
		ClockMillis: m.retention.Clock(), TickWaitMillis: m.tickWait(), Quota: m.presentQuota(),
	}
}

// Compiled returns the present schema, nil before the first.
func (m *Machine) Compiled() *program.Compiled { return m.compiled }

// Answers returns the replies for the local router. They may be sent before Commit,
// because the log can't lose the entry. Their strings are valid until the next Apply.
func (m *Machine) Answers() []Applied {
	done := m.applied
	m.applied = nil
	return done
}

// Warm reads more existing keys into the filters.
func (m *Machine) Warm() error {
	if err := errors.Join(m.outcomes.Warm(), m.used.Warm()); err != nil {
		return fmt.Errorf("read the stored ids into the filters: %w", err)
	}
	return nil
}
