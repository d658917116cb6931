package engine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"lockstep/engine/dedup"
	"lockstep/engine/entry"
	"lockstep/engine/feed"
	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/record"
)

// rowCacheBytes is the memory for cached rows of one replica if Options.Memory
// is not set.
const rowCacheBytes = 64 << 20

// Options configures a Machine.
type Options struct {
	// Local is the session of this node's router. The Machine returns the verdicts of
	// entries that this router proposed, because nobody here waits for others.
	Local uint64
	// Everyone returns the verdicts of all entries, in order, for replays. It does not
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
}

// Applied has the verdicts on an entry that the local router proposed.
type Applied struct {
	Sequence uint64
	Verdicts []outcome.Verdict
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
	feedKept    feed.Retention
	history     history
	epoch       uint64 // of the last assignment of a task
	incarnation uint64 // counts recoveries and restores; 0: there was none
	settings    uint64 // version of the group's settings; 0: there were none
	sessions    dedup.Sessions
	outcomes    dedup.Outcomes
	tasks       tasks
	access      callers // who may do what
	drops       drops
	filesDue    int64 // see Position

	topics topicState

	judged Judged

	change *change     // the schema change in progress, nil if there is none
	begun  uint64      // number of schema changes that took several steps
	ends   []ChangeEnd // results of the last ones, oldest first

	fault *Fault // nil: the replica has not halted
	err   error  // of a read that had no way to return it; Apply does, and the replica stops

	// Not committed yet.
	applied []Applied
	dirty   bool // there is something to commit

	// Buffers for the entry that is being applied.
	reader      entry.Reader
	items       []entry.Item
	item        int // the transaction being executed, counted from 1; 0: none
	speculation speculation
}

// awaited reports whether a caller on this node waits for the verdict on an entry.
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
}

func (o *Options) memory() func() int {
	if o.Memory != nil {
		return o.Memory
	}
	return func() int { return rowCacheBytes }
}

// Open loads the state from a store, which may be empty.
func Open(store keyspace.Store, opt Options) (*Machine, error) {
	m := &Machine{
		opt: opt, store: &asyncStore{Store: store}, batch: store.NewBatch(),
	}
	m.rows.Init(m.store, store, opt.memory())
	m.executor.init(&m.tasks, &m.access, &m.drops, opt.Trace)
	m.machine, m.subjects = m, subjects()
	m.parts.retention = &m.retention
	m.speculation.init(opt.Cores, m)
	if err := errors.Join(m.load(), m.eachSubject(func(s *subject) func(*Machine) error { return s.load })); err != nil {
		return nil, fmt.Errorf("load the copy's state: %w", err)
	}
	return m, nil
}

// Position returns the present position, including entries that are not committed yet.
func (m *Machine) Position() Position {
	return Position{
		Index: m.index, Revision: m.revision, NowMillis: m.nowMillis, StampMillis: m.retention.LastStamp(), Schema: m.schema, Language: m.language,
		Digest: m.digest, KeyWindowMillis: m.retention.WindowMillis(), Incarnation: m.incarnation,
		Settings: m.settings, KeyRetentionMillis: m.retention.Span(),
		Access: m.access.version, AccessPrint: m.access.print, Feed: m.feed.Extent().On, Format: m.format,
		Prepared: m.parts.Len(), Coordinated: m.coordinator.Len(), FilesDueMillis: m.filesDue,
	}
}

// Compiled returns the present schema, nil before the first.
func (m *Machine) Compiled() *program.Compiled { return m.compiled }

func (m *Machine) load() error {
	raw, ok, err := m.store.Get(keyspace.AppliedKey(), nil)
	if err != nil {
		return err
	}
	if ok {
		if len(raw) != 8 {
			return fmt.Errorf("%w: applied position", keyspace.ErrCorrupt)
		}
		m.index = binary.BigEndian.Uint64(raw)
	}
	if err := errors.Join(m.loadJudged(), m.loadFault()); err != nil {
		return err
	}
	switch raw, ok, err = m.store.Get(keyspace.StateKey(), nil); {
	case err != nil:
		return err
	case ok:
		if err := m.decodeState(raw); err != nil {
			return err
		}
	default:
		m.language, m.format = firstLanguage, FirstFormat
	}
	if m.env, err = m.opt.Env.At(m.language); err != nil {
		return err
	}
	if err := m.outcomes.Load(m.store, &m.arena, &m.retention); err != nil {
		return err
	}
	if err := errors.Join(m.sessions.Load(m.store), m.loadTasks(), m.loadAccess(), m.loadFeed(), m.loadDrops()); err != nil {
		return err
	}
	if m.compiled, err = loadSchema(m.store, m.schema, m.opt.Env); err != nil {
		return err
	}
	return m.loadChange()
}

func (m *Machine) encodeState(dst []byte) []byte {
	dst = append(dst, byte(m.format))
	dst = record.AppendNumbers(dst, uint64(m.language), m.revision, uint64(m.nowMillis), m.schema, m.epoch)
	dst = append(dst, m.digest[:]...)
	dst = m.feedKept.Append(m.retention.Append(dst))
	// Fields that most groups lack are stored last, and only if they are set.
	if m.incarnation > 0 || m.settings > 0 {
		dst = binary.AppendUvarint(dst, m.incarnation)
	}
	if m.settings > 0 {
		dst = record.AppendNumbers(dst, m.settings, uint64(m.retention.Configured()))
	}
	return dst
}

func (m *Machine) decodeState(src []byte) error {
	if len(src) == 0 || src[0] < FirstFormat {
		return keyspace.ErrCorrupt
	}
	// A program that does not know the format must stop here, because it would execute
	// the next entries differently.
	if err := knownFormat(uint32(src[0])); err != nil {
		return err
	}
	m.setFormat(uint32(src[0]))
	d := record.NewDecoder(src[1:])
	m.language = uint32(d.UpTo(math.MaxUint32))
	m.revision, m.nowMillis, m.schema, m.epoch = d.Number(), int64(d.Number()), d.Number(), d.Number()
	copy(m.digest[:], d.Fixed(len(m.digest)))
	m.retention = dedup.DecodeRetention(&d)
	m.feedKept = feed.DecodeRetention(&d)
	if len(d.Rest()) > 0 {
		if m.incarnation = d.UpTo(keyspace.MaxCounter); len(d.Rest()) > 0 {
			m.settings = d.UpTo(keyspace.MaxCounter)
			m.retention.Configure(int64(d.UpTo(keyspace.MaxCounter)))
		}
		if m.incarnation == 0 && m.settings == 0 {
			d.Fail()
		}
	}
	if !d.Done() {
		return keyspace.ErrCorrupt
	}
	return nil
}

// MustCommit reports whether a Commit is due before the next entry: there are many bytes
// to write, many changes for scans to merge, or too many cached rows.
func (m *Machine) MustCommit() bool {
	return m.changed(mustCommitBytes, mustCommitRows) || m.rows.Overfull()
}

// ShouldCommit reports whether a Commit is worthwhile when clients wait for small entries
// one after the other. It then takes a few milliseconds. Larger commits would cost less
// per row, but all replicas commit at the same entry, so every client would wait for
// them.
func (m *Machine) ShouldCommit() bool { return m.changed(shouldCommitBytes, shouldCommitRows) }

func (m *Machine) changed(bytes, rows int) bool {
	return m.written > bytes || m.rows.Pending() > rows
}

// Answers returns the verdicts for the local router. They may be sent before Commit,
// because the log can't lose the entry. Their strings are valid until the next Apply.
func (m *Machine) Answers() []Applied {
	done := m.applied
	m.applied = nil
	return done
}

// Warm reads more existing keys into the filters.
func (m *Machine) Warm() error {
	if err := m.outcomes.Warm(); err != nil {
		return fmt.Errorf("read the keys of before: %w", err)
	}
	return nil
}

// Commit writes all changes since the last commit in one batch of the store, which makes
// them visible to readers. It returns the remaining Answers. When it is called affects no
// result.
func (m *Machine) Commit() ([]Applied, error) {
	if err := m.Wait(); err != nil {
		return nil, err
	}
	if !m.dirty {
		return m.Answers(), nil
	}
	m.fill()
	if err := m.batch.Commit(); err != nil {
		return nil, fmt.Errorf("commit the writes up to entry %d: %w", m.index, err)
	}
	m.batch.Reset()
	if m.change != nil && m.change.rows < filteredRows {
		if err := m.change.warmFilters(m.store); err != nil {
			return nil, fmt.Errorf("read the entries of a new index: %w", err)
		}
	}
	m.settle()
	m.rows.Evict()
	return m.Answers(), nil
}

// CommitAsync begins a Commit that runs while the next entries are applied. The next
// commit waits for it and returns its error. With only one core it does nothing and
// returns false.
func (m *Machine) CommitAsync() (bool, error) {
	if len(m.speculation.workers) == 0 || m.change != nil {
		return false, nil
	}
	if err := m.Wait(); err != nil {
		return false, err
	}
	m.rows.Evict() // the rows of the previous commit may be evicted now
	m.fill()
	m.batch = m.store.commitAsync(m.batch)
	m.settle()
	return true, nil
}

// Wait waits for a commit in the background, if there is one.
func (m *Machine) Wait() error {
	if err := m.store.finish(); err != nil {
		return fmt.Errorf("commit the writes before entry %d: %w", m.index, err)
	}
	return nil
}

// settle resets the pending changes once all of them are in a batch.
func (m *Machine) settle() {
	m.rows.Settle()
	m.arena.Reset()
	m.speculation.reset()
	m.dirty, m.written = false, 0
}

func (m *Machine) fill() {
	m.rows.Flush(m.batch)
	m.outcomes.FillLoose(m.batch)
	m.feed.Fill(m.batch)
	m.outcomes.FillPacked(m.batch)
	m.fillTasks()
	m.parts.fill(m.batch)
	m.sessions.Fill(m.batch)
	if m.change != nil && m.change.dirty {
		m.change.dirty = false
		m.batch.Set(changeKey(), m.change.append(nil))
	}
	m.feed.FillExtent(m.batch)
	m.scratch = m.encodeState(m.scratch[:0])
	m.batch.Set(keyspace.StateKey(), m.scratch)
	m.scratch = binary.BigEndian.AppendUint64(m.scratch[:0], m.index)
	m.batch.Set(keyspace.AppliedKey(), m.scratch)
}
