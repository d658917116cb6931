package engine

import (
	"errors"
	"fmt"

	"lockstep/engine/dedup"
	"lockstep/engine/feed"
	"lockstep/engine/file"
	"lockstep/engine/keyspace"
	"lockstep/engine/timer"
	"lockstep/engine/topic"
)

// A fork without history has the present state of a group, and nothing that was deleted or replaced, or any expired row.
// It needs no format, because it is no entry and leaves only records that every format has.
//
// Rows, files, counters, consumers and the delayed calls that may still run stay, for all tenants.
// A schema change in progress is given up, because its progress and violations name rows. Prepared parts,
// their receipts and lost parts go in every fork. An unfinished run over a table keeps its params and
// the key at which it stands: without them, it would change some rows twice.

// forgottenCalls is the number of failed calls that are forgotten in one commit.
const forgottenCalls = 256

// History measures what a state has besides its rows.
type History struct {
	// Since is the earliest revision whose rows the change feed has, or 0. SinceMillis is the time of
	// its oldest record.
	Since       uint64
	SinceMillis int64
	// IDs counts those of transactions, which have outcomes, and those of messages. MoreIDs means that
	// the count has reached its limit.
	IDs     uint64
	MoreIDs bool
	// DeadMessages counts the copies that consumers keep.
	Messages, DeadMessages uint64
	Drops, FailedCalls     uint64
	SchemaChange           bool // one is in progress

	// A fork without history keeps these.
	Files, DelayedCalls, UnfinishedRuns uint64
}

// History measures the past that the view has. It reads about mostIDs ids at most, and checks no rights.
func (v *View) History(mostIDs uint64) (h History, err error) {
	if err := errors.Join(v.measureFeed(&h), v.measureIDs(&h, mostIDs), v.measureTopics(&h), v.measureWork(&h)); err != nil {
		return History{}, fmt.Errorf("measure the group's history: %w", err)
	}
	return h, nil
}

func (v *View) measureFeed(h *History) error {
	if !v.feed.On {
		return nil
	}
	millis, found, err := feed.TimeAfter(v.reader, v.feed.Since)
	if found {
		h.Since, h.SinceMillis = max(v.feed.Since, 1), millis
	}
	return err
}

func (v *View) measureIDs(h *History, most uint64) error {
	outcomes, err := dedup.CountStored(v.reader, most)
	if err != nil {
		return err
	}
	outcomes = min(outcomes, most)
	ofMessages, err := v.Topics().CountIDs(most - outcomes)
	h.IDs = outcomes + ofMessages
	h.MoreIDs = h.IDs == most
	return err
}

func (v *View) measureTopics(h *History) error {
	topics, err := v.Topics().List()
	for _, t := range topics {
		h.Messages += t.Messages
		for _, c := range t.Consumers {
			h.DeadMessages += c.Dead
		}
	}
	return err
}

// measureWork counts drops, files, calls and runs.
func (v *View) measureWork(h *History) error {
	kept, dropsErr := loadDrops(v.reader)
	h.Drops = uint64(len(kept.list))
	_, changing, changeErr := loadProgress(v.reader)
	h.SchemaChange = changing

	files := v.Files()
	h.Files = uint64(files.Summary().Files)

	timers := v.Timers()
	calls := timers.Summary()
	h.DelayedCalls, h.FailedCalls = uint64(calls.Pending), uint64(calls.Failed)
	for _, s := range timers.Schedules() {
		if run := s.Unfinished(); run != nil && run.OverTable() {
			h.UnfinishedRuns++
		}
	}

	runs, runsErr := scanRuns(v.Records(), keyspace.RunsPrefix())
	for i := range runs {
		if !runs[i].done {
			h.UnfinishedRuns++
		}
	}
	statements, statementsErr := scanSQLRuns(v.Records(), keyspace.SQLRunsPrefix())
	for i := range statements {
		if statements[i].unfinished() {
			h.UnfinishedRuns++
		}
	}
	return errors.Join(dropsErr, changeErr, files.Err(), timers.Err(), runsErr, statementsErr)
}

// forgetHistory deletes the past of a fork. Each step sees the writes of the earlier ones in the store.
// The store's files still have the deleted bytes, so the caller must rewrite it.
func (m *Machine) forgetHistory() error {
	if m.fault != nil {
		return errors.New("the state has halted at a bug, and keeps transactions that it hasn't executed: take an earlier revision")
	}
	steps := []func() error{
		m.forgetChanges, m.forgetRevisions, m.forgetExpiredRows, m.forgetMessages, m.forgetFailedCalls, m.forgetRemovedFiles, m.sweepAll,
	}
	for _, step := range steps {
		if err := m.commitStep(); err != nil {
			return err
		}
		if err := step(); err != nil {
			return fmt.Errorf("leave out the history: %w", err)
		}
	}
	return nil
}

// commitStep commits what forgetHistory has done so far, and prepares for more.
func (m *Machine) commitStep() error {
	m.dirty = true
	if _, err := m.Commit(); err != nil {
		return err
	}
	m.dirty = true
	m.rows.Begin()
	return nil
}

// forgetChanges gives up the schema change in progress, and forgets how the last ones ended.
func (m *Machine) forgetChanges() error {
	if c := m.change; c != nil {
		c.discard(m.batch)
		m.reserveColumns(c)
		m.endChange(c)
	}
	if len(m.ends) > 0 {
		m.ends = nil
		m.batch.Set(changeEndsKey(), appendEnds(nil, m.begun, nil))
	}
	return nil
}

// forgetRevisions deletes the outcomes, the hashes of used ids, the feed, the replaced schemas and the drops.
func (m *Machine) forgetRevisions() error {
	m.outcomes.DropAll(m.batch)
	m.forgetUsedIDs()
	m.trimFeed(m.revision + 1)
	m.feedKept = feed.Retention{}
	m.giveUpDrops(m.drops.list, nil)
	return nil
}

// forgetExpiredRows removes the rows that have expired by the fork's time. No reader sees them, but a
// later sweep would put them into the feed. It leaves a row's key as the floor, so sweepAll must follow.
func (m *Machine) forgetExpiredRows() error {
	if m.compiled == nil {
		return nil
	}
	m.tx.Now = instant(m.nowMillis)
	m.parts.partItem = partItem{} // a fork has no prepared part that could hold a row
	for _, t := range m.compiled.Tables {
		if t.Expiry == nil {
			continue
		}
		err := m.inPieces(func() (done bool, err error) {
			removed, err := m.sweep(t, timer.MaxExpiredRows)
			return removed == 0, err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (m *Machine) forgetMessages() error {
	drop := func(prefix []byte) { m.rows.DropEntries(m.batch, prefix) }
	return topic.ForgetMessages(overlayRecords{&m.executor}, m.topicEnv(), drop)
}

func (m *Machine) forgetFailedCalls() error {
	for last := ""; ; {
		err := m.updateTimers(func(w *timer.Writer) (err error) {
			last, err = w.ForgetFailed(last, forgottenCalls)
			return err
		})
		if err != nil || last == "" {
			return err
		}
		if err := m.commitStep(); err != nil {
			return err
		}
	}
}

func (m *Machine) forgetRemovedFiles() error {
	env := file.Env{Revision: m.revision, NowMillis: m.nowMillis, GuardsTenants: m.format >= FormatTenants}
	for {
		more, err := file.ForgetSome(fileHost{overlayRecords{&m.executor}, m}, env)
		if err != nil {
			return err
		}
		if !more {
			return m.loadFiles()
		}
		if err := m.commitStep(); err != nil {
			return err
		}
	}
}
