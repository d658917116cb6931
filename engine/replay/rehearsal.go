package replay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/feed"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

// Limits of the examples in a report.
const (
	// DefaultExamples is the default number of examples for each kind of difference.
	DefaultExamples = 3
	// MaxExamples is the maximum that can be requested.
	MaxExamples = 1000
)

// ErrRefused reports that the schema to be rehearsed was rejected. The wrapped error has
// the reason.
var ErrRefused = errors.New("the schema is refused")

// rehearsal has the replica with the new schema, and the report.
type rehearsal struct {
	run      *run
	document *schema.Document // canonical
	copy     *replica         // nil until the recorded replica is where the new schema should be activated
	index    uint64           // of the last entry for this replica
	holds    bool             // the new schema is active
	needs    uint32           // the language of the new schema, if the group had an earlier one at its activation
	typer    typer
	diffs    outcomeDiffs
	report   Rehearsal
}

func newRehearsal(r *run) (*rehearsal, error) {
	doc, problems := schema.ParseFile(r.opt.SchemaFile, r.opt.Schema)
	if problems != nil {
		return nil, refusedSchema(problemLines(problems))
	}
	h := &rehearsal{run: r, document: doc}
	h.diffs.examples = min(max(r.opt.Examples, 0), MaxExamples)
	h.report.From = max(r.opt.At, r.report.From.Revision)
	if r.opt.FromMillis > 0 {
		h.report.From = math.MaxUint64 // until an entry has this timestamp
	}
	return h, nil
}

func refusedSchema(why string) error { return fmt.Errorf("%w: %s", ErrRefused, why) }

func problemLines(problems []schema.Problem) string {
	lines := make([]string, len(problems))
	for i := range problems {
		lines[i] = problems[i].String()
	}
	return strings.Join(lines, "\n")
}

func (h *rehearsal) close() {
	if h.copy != nil {
		_ = h.copy.Close()
	}
}

// special applies an entry without transactions to the replica, before the recorded one
// applies it. If the replica has its own schema, it ignores schema changes.
func (h *rehearsal) special(kind entry.Kind, raw entry.Raw) error {
	// A new group gets its format, its language and its first revision before its schema.
	if h.copy == nil && h.run.recorded.Compiled() == nil && kind != entry.KindSchema {
		return nil
	}
	if err := h.reach(0); err != nil || h.copy == nil {
		return err
	}
	if kind == entry.KindCheckpoint || h.holds && changesSchema(kind) {
		return nil
	}
	h.stand()
	_, err := h.apply(raw.Cmd)
	h.typer.next = h.copy.Compiled()
	return err
}

// changesSchema reports whether an entry is part of a schema change.
func changesSchema(kind entry.Kind) bool {
	return kind == entry.KindSchema || kind == entry.KindLanguage || kind == entry.KindBackfill || kind == entry.KindFinish
}

// reach creates the replica if the next entry, with so many transactions, may pass the
// revision after which the new schema should be active. It activates the schema once the
// recorded replica has reached that revision.
func (h *rehearsal) reach(transactions uint64) error {
	pos := h.run.recorded.Position()
	if h.copy == nil && (pos.Revision >= h.report.From || transactions >= h.report.From-pos.Revision) {
		if err := h.clone(); err != nil {
			return fmt.Errorf("copy the state at revision %d: %w", pos.Revision, err)
		}
	}
	if h.copy != nil && !h.holds && pos.Revision >= h.report.From {
		return h.change(pos.Revision, pos.NowMillis)
	}
	return nil
}

// clone copies the state of the recorded replica.
func (h *rehearsal) clone() (err error) {
	if h.copy, err = h.run.openReplica("rehearsed"); err != nil {
		return err
	}
	f, err := h.run.recorded.Freeze()
	if err != nil {
		return err
	}
	defer f.Close()
	pr, pw := io.Pipe()
	go func() { _ = pw.CloseWithError(f.Save(pw, nil)) }()
	err = h.copy.RecoverFromSnapshot(pr, nil)
	_ = pr.Close()
	h.index = h.copy.Position().Index
	return err
}

// apply executes an entry with the replica's own index.
func (h *rehearsal) apply(cmd []byte) ([]engine.Applied, error) {
	h.index++
	return h.copy.apply(entry.Raw{Index: h.index, Cmd: cmd})
}

// stand sets the replica's revision and time to those of the recorded one.
func (h *rehearsal) stand() {
	pos := h.run.recorded.Position()
	h.copy.StandAt(pos.Revision, pos.NowMillis)
}

// change activates the new schema, in as many steps as necessary. A change in progress is
// abandoned, because the rest of it in the recording will be ignored.
func (h *rehearsal) change(revision uint64, nowMillis int64) error {
	if err := h.copy.Settle(); err != nil {
		return err
	}
	if h.copy.Position().Prepared > 0 {
		h.report.From = revision + 1 // a schema change waits for prepared parts
		return nil
	}
	h.copy.StandAt(revision, nowMillis)
	if under, _ := h.copy.Change(); under != nil {
		if _, err := h.apply(entry.Encode(&entry.Finish{TimeMillis: nowMillis, Change: under.ID, Abandon: true})); err != nil {
			return err
		}
	}
	if err := h.attachZones(); err != nil {
		return err
	}
	if err := h.anticipate(nowMillis); err != nil {
		return err
	}
	if err := h.applyChange(entry.Encode(&entry.Schema{TimeMillis: nowMillis, Document: h.document.Meaning()})); err != nil {
		return h.withLines(err, nowMillis)
	}
	if err := h.steps(nowMillis); err != nil {
		return err
	}
	h.holds = true
	h.typer = typer{next: h.copy.Compiled()}
	h.copy.StandAt(revision, nowMillis)
	return h.copy.ReviseAs(h.run.recorded.Compiled())
}

// recordedSchema is called when the recorded replica has a new schema.
func (h *rehearsal) recordedSchema() error {
	if !h.holds {
		return nil
	}
	if err := h.followLanguage(); err != nil {
		return err
	}
	return h.copy.ReviseAs(h.run.recorded.Compiled())
}

// applyChange applies an entry that changes the schema or the language, and must not be refused.
func (h *rehearsal) applyChange(cmd []byte) error {
	done, err := h.apply(cmd)
	switch {
	case err != nil:
		return err
	case len(done) == 0 || len(done[0].Replies) == 0:
		return errors.New("apply the schema: the engine reported no result")
	case !done[0].Replies[0].Outcome.Committed:
		return refusedSchema(done[0].Replies[0].Outcome.Message)
	}
	return nil
}

// steps completes the change, as a primary would.
func (h *rehearsal) steps(nowMillis int64) error {
	var id uint64
	var before engine.ChangeStatus
	for {
		c, _ := h.copy.Change()
		if c == nil {
			break
		}
		if c.ID == before.ID && c.Phase == before.Phase && c.Step == before.Step {
			return errors.New("apply the schema: a step of it changes nothing")
		}
		id, before = c.ID, *c
		cmd := entry.Encode(&entry.Finish{TimeMillis: nowMillis, Change: c.ID})
		if c.Phase == engine.PhaseBuilding {
			cmd = entry.Encode(&entry.Backfill{TimeMillis: nowMillis, Change: c.ID, Step: c.Step})
		}
		if _, err := h.apply(cmd); err != nil {
			return err
		}
	}
	if id == 0 {
		return nil // the change took only one step
	}
	end, err := h.copy.WaitChangeEnd(context.Background(), id) // the change has ended, so this does not wait
	if err != nil || end == nil || end.Version != 0 {
		return err
	}
	lines := []string{fmt.Sprintf("%d rows break it", end.Broken)}
	for _, v := range end.First {
		lines = append(lines, v.String())
	}
	return refusedSchema(strings.Join(lines, "\n"))
}

// batch makes both replicas execute an entry of transactions.
func (h *rehearsal) batch(raw entry.Raw) error {
	b, items := h.items(raw.Cmd)
	if h.report.From == math.MaxUint64 && b.TimeMillis >= h.run.opt.FromMillis {
		h.report.From = h.run.recorded.Position().Revision
	}
	if err := h.reach(uint64(len(items))); err != nil {
		return err
	}
	before := h.run.recorded.Compiled()
	at := h.run.recorded.Position().Revision
	done, err := h.run.recorded.apply(raw)
	if err != nil || len(done) == 0 {
		return err
	}
	replies := done[0].Replies
	h.run.count(replies)
	if h.copy == nil {
		return nil
	}
	emitted, err := h.emittedSince(at)
	if err != nil {
		return err
	}
	for i := range replies {
		if replies[i].Kind != outcome.Executed || i >= len(items) {
			continue
		}
		o := &replies[i].Outcome
		if !h.holds && at >= h.report.From {
			if err := h.change(at, o.TimeMillis); err != nil {
				return err
			}
		}
		if err := h.item(b, &items[i], o, before, emitted[o.Revision]); err != nil {
			return fmt.Errorf("rehearse transaction %s: %w", items[i].ID, err)
		}
		at = o.Revision
	}
	return h.copy.Settle()
}

// items decodes a batch. A corrupt one has no items, and the recorded replica skips it as
// well.
func (h *rehearsal) items(cmd []byte) (entry.Batch, []entry.Item) {
	r := &h.run.reader
	if _, err := r.Reset(cmd); err != nil {
		return entry.Batch{}, nil
	}
	b, err := r.Batch()
	if err != nil {
		return entry.Batch{}, nil
	}
	var items []entry.Item
	var it entry.Item
	for r.Next(&it) {
		items = append(items, it)
	}
	return b, items
}

// item makes the replica execute a transaction that the recorded one has executed, and
// compares the outcomes.
func (h *rehearsal) item(b entry.Batch, it *entry.Item, o *outcome.Outcome, c *program.Compiled, emitted []feed.Message) error {
	typed, refusal := *it, (*program.Refusal)(nil)
	if h.holds {
		typed, refusal = h.typer.retype(c, it)
	}
	if h.holds && refusal == nil && o.Committed {
		if err := h.continueSchedule(&typed, o); err != nil {
			return err
		}
	}
	var v outcome.Reply
	if refusal == nil {
		var err error
		if v, err = h.copy.ExecuteAt(b, &typed, o.Revision, o.TimeMillis); err != nil {
			return err
		}
		if v.Kind != outcome.Executed && v.Kind != outcome.Held {
			return errors.New("the new schema accepted it, but didn't execute it")
		}
		if v.Kind == outcome.Held && v.Outcome.Code == outcome.CodeStale {
			refusal = &program.Refusal{Code: v.Outcome.Code, Detail: "the SQL transaction would read other rows, or an index that is gone"}
			if program.IsDirect(it.Source) {
				refusal.Detail = "a value of the SQL transaction would not fit, or it would meet a limit"
			}
		}
	}
	if !h.holds {
		return nil
	}
	h.report.Transactions++
	p := pair{item: it, compiled: c, before: o, after: &v.Outcome, refusal: refusal, emittedBefore: emitted}
	if v.Outcome.Committed {
		p.emittedAfter = h.copy.LastEmitted()
	}
	if err := p.unwrap(); err != nil {
		return err
	}
	h.diffs.compare(p)
	if refusal != nil {
		return nil
	}
	return h.finishRun(b, typed, o)
}

// finish compares the states and completes the report.
func (h *rehearsal) finish() error {
	if err := h.reach(0); err != nil {
		return err
	}
	last := h.run.recorded.Position().Revision
	if !h.holds {
		return fmt.Errorf("the new schema should apply after revision %d, but the recording ends at revision %d", h.report.From, last)
	}
	if err := h.checkLanguage(); err != nil {
		return err
	}
	if err := h.compareState(); err != nil {
		return fmt.Errorf("compare the state at the end: %w", err)
	}
	h.diffs.addTo(&h.report)
	h.report.Equal = h.report.Different == 0 && h.report.Untyped == 0 && len(h.report.Others) == 0
	for _, t := range h.report.Tables {
		h.report.Equal = h.report.Equal && t.same()
	}
	h.run.report.Rehearsal = &h.report
	return nil
}

func (h *rehearsal) compareState() error {
	before, err := h.run.recorded.View()
	if err != nil {
		return err
	}
	defer before.Close()
	after, err := h.copy.View()
	if err != nil {
		return err
	}
	defer after.Close()
	if h.report.Tables, err = h.compareTables(before, after); err != nil {
		return err
	}
	h.report.Others, err = h.compareOthers(before, after)
	return err
}
