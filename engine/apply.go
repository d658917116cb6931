package engine

import (
	"errors"
	"fmt"

	"lockstep/engine/access"
	"lockstep/engine/dedup"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// These limits are part of the meaning of the log: all replicas must use the same.
const (
	// entryCost and entryBytes limit the items of one entry together: in cost units of
	// the language, and in bytes of outcomes, rows and index entries. The remaining items
	// are deferred. The proposer can't foresee these amounts, but they must be limited: a
	// replica that is behind can't be elected, so execution time delays failovers, and an
	// entry that is too large for the store would stop every replica for good. The first
	// item is always executed.
	entryCost  = 2_500_000
	entryBytes = 32 << 20
	// sourceCost is the cost per byte of an inline transaction's source, which some
	// replica may have to compile: about a microsecond.
	sourceCost = 100
	// directSourceCost is for direct SQL, whose source is only decoded.
	directSourceCost = 5
	// idleCost is the cost of an item that is not executed.
	idleCost = 50
)

// ErrInternal reports that an entry could not be executed because of a bug in this
// program. That is never an outcome: the replica stops instead of guessing. See Fault.
var ErrInternal = errors.New("internal error while executing an entry")

// Apply executes one entry. Readers see its changes only after Commit. If Apply returns
// an error, the replica must stop: the store failed, or a newer program wrote the entry.
func (m *Machine) Apply(raw entry.Raw) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = m.faultOf(raw.Index, r)
		}
	}()
	if raw.Index <= m.index {
		return fmt.Errorf("%w: entry %d came after entry %d", ErrInternal, raw.Index, m.index)
	}
	if entry.KindOf(raw.Cmd) != entry.KindBackfill {
		m.awaitBackfill()
	}
	m.index, m.dirty = raw.Index, true
	if len(raw.Cmd) == 0 {
		return nil
	}
	if err := errors.Join(m.applyCommand(raw), m.store.failed(), m.err); err != nil {
		return fmt.Errorf("apply entry %d: %w", raw.Index, err)
	}
	return nil
}

func (m *Machine) applyCommand(raw entry.Raw) error {
	m.entryIndex, m.item = raw.Index, 0
	kind, err := m.reader.Reset(raw.Cmd)
	if err == nil {
		switch kind {
		case entry.KindBatch, entry.KindCalls:
			err = m.applyBatch()
		case entry.KindSchema:
			err = m.applySchema()
		case entry.KindCheckpoint:
			err = m.applyCheckpoint()
		case entry.KindLanguage:
			err = m.applyLanguage()
		case entry.KindAssign:
			err = m.applyAssign()
		case entry.KindSettings:
			err = m.applySettings()
		case entry.KindAccess:
			err = m.applyAccess()
		case entry.KindIncarnation:
			err = m.applyIncarnation()
		case entry.KindVerdict:
			err = m.applyVerdict(raw.Cmd)
		case entry.KindBackfill:
			err = m.applyBackfill()
		case entry.KindFinish:
			err = m.applyFinish()
		case entry.KindFeed:
			err = m.applyFeed()
		case entry.KindSkip:
			err = m.applySkip()
		case entry.KindFormat:
			err = m.applyFormat()
		case entry.KindBegin:
			err = m.applyBegin()
		case entry.KindTick:
			err = m.applyTick()
		}
	}
	// The log protects its entries with checksums, so a corrupt entry is corrupt on every
	// replica, and all of them skip it. Its proposer gets no reply.
	if errors.Is(err, entry.ErrCorrupt) {
		return nil
	}
	return err
}

func (m *Machine) applyBatch() error {
	b, err := m.reader.Batch()
	if err != nil {
		return err
	}
	// Decode the whole entry before executing any of it, so that a corrupt entry changes
	// nothing.
	m.items = m.items[:0]
	var it entry.Item
	for m.reader.Next(&it) {
		m.items = append(m.items, it)
	}
	if err := m.reader.Err(); err != nil {
		return err
	}
	m.advance(b.TimeMillis)
	local := m.awaited(b.Origin)
	var replies []outcome.Reply
	if local {
		replies = make([]outcome.Reply, len(m.items))
	}
	m.access.prepareJudge(m.compiled, m.env)
	m.observe(local)
	if err := m.speculate(&b, local); err != nil {
		return err
	}
	defer m.speculation.end()
	cost, before := uint64(0), m.written
	for i := range m.items {
		if i > 0 && (cost > entryCost || m.written-before > entryBytes) || m.opt.Until != 0 && m.revision >= m.opt.Until {
			if local {
				deferred(replies[i:])
			}
			break
		}
		m.item, m.meter.Used = i+1, idleCost
		v, err := m.execute(&b, &m.items[i], m.speculation.of(i), local)
		cost += max(m.meter.Used, idleCost) + costOfSource(m.items[i].Source)
		if err != nil {
			return fmt.Errorf("item %d: %w", i, err)
		}
		if m.opt.Spent != nil && m.items[i].Token != "" {
			m.opt.Spent(m.items[i].Token, m.meter.Used, b.TimeMillis)
		}
		if local {
			replies[i] = v
		}
	}
	m.closeRecord()
	m.outcomes.EndEntry(m.batch)
	if local {
		m.applied = append(m.applied, Applied{Sequence: b.Sequence, Replies: replies})
	}
	return nil
}

func costOfSource(source []byte) uint64 {
	if program.IsDirect(source) {
		return directSourceCost * uint64(len(source))
	}
	return sourceCost * uint64(len(source))
}

func deferred(rest []outcome.Reply) {
	for i := range rest {
		rest[i].Kind = outcome.Deferred
	}
}

// execute runs one item, unless it was executed before or never may be. The reply is
// complete only if wanted is set.
func (m *Machine) execute(b *entry.Batch, it *entry.Item, g *guess, wanted bool) (outcome.Reply, error) {
	known, v, err := m.known(it)
	if err != nil || known {
		return v, err
	}
	return m.executeNew(b, it, g, wanted)
}

// executeNew runs an item that was not executed before. An item that was typed against
// another schema than the present one is not run. A speculative result is adopted if it
// is still valid.
func (m *Machine) executeNew(b *entry.Batch, it *entry.Item, g *guess, wanted bool) (outcome.Reply, error) {
	if b.SchemaVersion != m.schema || m.compiled == nil {
		return outcome.Reply{Kind: outcome.StaleSchema}, nil
	}
	m.access.prepareJudge(m.compiled, m.env)
	m.parts.begin()
	full := m.isFull()
	if full {
		g = nil // guesses are not checked against the quota
	}
	o, done := m.speculation.adopt(&m.executor, g)
	if !done {
		prog, params, ok := m.bind(m.compiled, it)
		if !ok || m.format < m.subjects.formatFor(prog) {
			return outcome.Reply{Kind: outcome.StaleSchema}, nil
		}
		m.revision++
		if m.fault.skips(m.item) {
			return m.skip(it, prog)
		}
		var err error
		if o, err = m.attempt(b, it, prog, params, m.nowMillis, wanted); err != nil {
			return outcome.Reply{}, err
		}
		if full {
			if refused, err := m.undoIfFull(prog); refused || err != nil {
				return outcome.Reply{Kind: outcome.Held, Outcome: outcome.Outcome{Code: outcome.CodeFull, Message: fullMessage}}, err
			}
		}
		if m.parts.tracked {
			if r := m.parts.request; r != nil && r.Token != "" && m.opt.Spent != nil {
				m.opt.Spent(r.Token, m.meter.Used, b.TimeMillis)
			}
			if why := m.admit(prog, &o); why != "" {
				return outcome.Reply{Kind: outcome.Held, Outcome: outcome.Outcome{Code: outcome.CodeHeld, Message: why}}, nil
			}
		}
		if m.stale {
			m.revision--
			if m.opt.Conflict != nil && o.Step != "" {
				m.opt.Conflict(o.Step)
			}
			return outcome.Reply{Kind: outcome.Held, Outcome: outcome.Outcome{Code: o.Code, Step: o.Step, Message: o.Message}}, nil
		}
	}
	if o.Committed {
		if m.change != nil {
			if err := (builder{m.change, &m.executor}).watchItem(); err != nil {
				return outcome.Reply{}, err
			}
		}
		m.countExpiring(!done && !m.tx.Due.IsNull())
		if m.quota.limit > 0 {
			if err := m.countItem(); err != nil {
				return outcome.Reply{}, err
			}
		}
	}
	o.Sender = m.access.senderOf(it)
	m.record(&o)
	m.report()
	return outcome.Reply{Kind: outcome.Executed, Outcome: o}, nil
}

// bind finds the program of an item and decodes its parameters. ok is false if the item
// does not fit the schema that it names.
//
// ok is also false if an inline source exceeds the bounds of what a replica compiles
// (package lang, MaxTypeSize; package program, MaxInlineWork). Routers never send such an
// item, but every replica executes every entry, again after each restart, so the bounds
// must be enforced here. The item is skipped like one that was typed against another
// schema: it gets no revision and no outcome on any replica, and the router that types
// the document again rejects it for good.
func (e *executor) bind(c *program.Compiled, it *entry.Item) (*program.Program, value.Value, bool) {
	var prog *program.Program
	if it.Proc >= 0 {
		if int(it.Proc) >= len(c.Procs) || c.Procs[it.Proc].Private {
			return nil, value.Value{}, false
		}
		prog = c.Procs[it.Proc]
	} else {
		p, refusal := e.subjects.compile(c, it.Source)
		if refusal != nil {
			return nil, value.Value{}, false
		}
		prog = p
	}
	params, err := prog.DecodeParams(it.Params)
	return prog, params, err == nil
}

// known reports whether an item was executed before or never may be, and with which
// reply.
func (m *Machine) known(it *entry.Item) (known bool, v outcome.Reply, err error) {
	// The id comes first: a former holder learns the outcome of what it has sent in time.
	if known, v, err = m.usedID(it); !known && err == nil && m.fenced(it) {
		return true, outcome.Reply{Kind: outcome.Fenced}, nil
	}
	return known, v, err
}

// usedID is known for the item's id alone.
func (m *Machine) usedID(it *entry.Item) (bool, outcome.Reply, error) {
	if it.ID.Key == "" {
		switch m.sessions.State(it.ID) {
		case dedup.New:
			return false, outcome.Reply{}, nil
		case dedup.TooOld:
			return true, outcome.Reply{Kind: outcome.Expired}, nil
		}
	} else if m.coordinator.Has(it.ID) {
		return true, outcome.Reply{Kind: outcome.KeyReused}, nil
	}
	o, ok, err := m.outcomes.Find(it.ID, m.revision)
	if !ok && err == nil && it.ID.Caller != "" {
		// The client may have sent the transaction before the group knew callers, and now
		// again: it is the same transaction.
		before := it.ID
		before.Caller = ""
		o, ok, err = m.outcomes.Find(before, m.revision)
		ok = ok && o.Fingerprint.Matches(it.Fingerprint) && o.Code != access.Code // an outcome of access.Code was aborted only because there was no caller
	}
	switch {
	case err != nil:
		return false, outcome.Reply{}, err
	case ok && !o.Fingerprint.Matches(it.Fingerprint):
		return true, outcome.Reply{Kind: outcome.KeyReused}, nil
	case ok && access.ClaimsDiffer(o.Sender.Claims, m.access.claimsOf(it)):
		return true, outcome.Reply{Kind: outcome.KeyReused}, nil
	case ok:
		return true, outcome.Reply{Kind: outcome.Duplicate, Outcome: o}, nil
	case it.ID.Key == "":
		return true, outcome.Reply{Kind: outcome.Expired}, nil
	}
	used, err := m.isUsed(it.ID)
	if err != nil || !used {
		return false, outcome.Reply{}, err
	}
	return true, outcome.Reply{Kind: outcome.Used}, nil
}

func (m *Machine) applyCheckpoint() error {
	c, err := m.reader.Checkpoint()
	if err != nil {
		return err
	}
	// A checkpoint changes nothing, not even the time. So the digest at a revision does
	// not depend on when checkpoints are taken.
	m.acknowledge(c.Origin)
	return nil
}

// answer gives the proposer of an entry without transactions its reply. An outcome with CodeHeld
// gets the reply Held.
func (m *Machine) answer(to entry.Origin, o outcome.Outcome) {
	if !m.awaited(to) {
		return
	}
	v := outcome.Reply{Kind: outcome.Executed, Outcome: o}
	if o.Code == outcome.CodeHeld {
		v.Kind = outcome.Held
	}
	m.applied = append(m.applied, Applied{Sequence: to.Sequence, Replies: []outcome.Reply{v}})
}

// acknowledge answers an entry that can't fail.
func (m *Machine) acknowledge(to entry.Origin) {
	m.answer(to, outcome.Outcome{Committed: true, Revision: m.revision, TimeMillis: m.nowMillis})
}

// applySettings replaces the group's settings by newer ones from the catalog. Two
// primaries may copy them into the log at about the same time, so older settings are
// ignored.
func (m *Machine) applySettings() error {
	s, err := m.reader.Settings()
	if err != nil {
		return err
	}
	m.advance(s.TimeMillis)
	o := outcome.Outcome{Revision: m.revision, TimeMillis: m.nowMillis}
	if s.Version > m.settings {
		m.settings = s.Version
		m.retention.Configure(s.KeyRetentionMillis)
		m.setForgetsIDs(s.ForgetsIDs)
		o.Committed = true
	}
	m.answer(s.Origin, o)
	return nil
}
