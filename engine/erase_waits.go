package engine

import (
	"cmp"
	"slices"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/dedup"
	"lockstep/engine/feed"
	"lockstep/engine/file"
	"lockstep/engine/internal/erase"
	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/topic"
)

// keptPast has what an erasure waits for. The primary asks a view's, and the operation asks the machine's
// again, so both follow the same rules. It keeps the first error of its reads.
type keptPast struct {
	records     record.Source
	compiled    *program.Compiled
	topics      *topic.Reader
	retention   *dedup.Retention
	feed        *feed.Retention
	drops       drops
	schemas     []pastSchema
	change      uint64 // the number of the running schema change, or 0
	prepared    []*participant.Prepared
	coordinated []*coordinator.Record

	err error
}

func (m *Machine) keptPast() *keptPast {
	records := overlayRecords{&m.executor}
	p := &keptPast{
		records: records, compiled: m.compiled, topics: topic.NewReader(records, m.topicEnv()), retention: &m.retention, feed: &m.feedKept,
		drops: m.drops, schemas: m.history.schemas, prepared: m.parts.All(), coordinated: m.coordinator.Open(),
	}
	if m.change != nil {
		p.change = m.change.id
	}
	return p
}

func (v *View) keptPast() (p *keptPast, err error) {
	p = &keptPast{records: v.Records(), compiled: v.compiled, topics: v.Topics(), retention: &v.retention, feed: &v.feedKept}
	if p.drops, err = loadDrops(v.reader); err != nil {
		return nil, err
	}
	h, err := loadHistory(v.reader)
	if err != nil {
		return nil, err
	}
	change, _, err := loadProgress(v.reader)
	if err != nil {
		return nil, err
	}
	p.schemas, p.change = h.schemas, change.id
	if p.prepared, err = v.Prepared(); err != nil {
		return nil, err
	}
	p.coordinated, err = v.Coordinated()
	return p, err
}

const waitsForParts = "transactions across groups"

// nextStep is View.NextErasureStep. An erasure must be waiting.
func (p *keptPast) nextStep(s *erase.State) (op *program.Typed, waitsFor []string) {
	oldest := &s.Waiting[0]
	if oldest.Swept != 0 {
		if waitsFor = p.retained(oldest); len(waitsFor) == 0 {
			return new(erase.Ready()), nil
		}
	}
	if p.allowsStep(s) {
		return new(erase.Step()), nil
	}
	switch {
	case oldest.Swept != 0:
		return nil, waitsFor
	case !oldest.IsSettled():
		return nil, p.underWay(oldest)
	case s.Sweep != nil:
		return nil, []string{waitsForParts}
	}
	return nil, p.readable(oldest.Settled)
}

func (p *keptPast) allowsStep(s *erase.State) bool {
	unsettled := slices.IndexFunc(s.Waiting, func(w erase.Waiting) bool { return !w.IsSettled() })
	if unsettled >= 0 && len(p.underWay(&s.Waiting[unsettled])) == 0 {
		return true
	}
	if s.Sweep != nil {
		return !p.holdsSweep(s.Sweep)
	}
	_, found := p.sweepable(s)
	return found
}

func (p *keptPast) hasPartsUntil(revision uint64) bool {
	return slices.ContainsFunc(p.prepared, func(part *participant.Prepared) bool { return part.Revision <= revision })
}

// underWay names the work from before a mark that will still copy data to outcomes or the change feed.
func (p *keptPast) underWay(w *erase.Waiting) (what []string) {
	coordinates := slices.ContainsFunc(p.coordinated, func(r *coordinator.Record) bool { return r.Revision <= w.Mark })
	if coordinates || p.hasPartsUntil(w.Mark) {
		what = append(what, waitsForParts)
	}
	return append(what, p.expired(w.BeganMillis)...)
}

// expired names the tables that still store rows which had expired by a time.
func (p *keptPast) expired(untilMillis int64) (what []string) {
	expiries, err := firstExpiries(p.records, p.compiled)
	p.err = cmp.Or(p.err, err)
	for _, e := range expiries {
		if e.AtMillis <= untilMillis {
			what = append(what, "the removal of expired rows of "+e.Table)
		}
	}
	return what
}

// readable names what can still bring back or show data that was dropped up to a point. A sweep would have to spare that.
func (p *keptPast) readable(until erase.Point) (what []string) {
	for _, d := range p.drops.list {
		switch {
		case d.revision > until.Revision:
		case d.Column == "":
			what = append(what, "the dropped table "+p.drops.name(d, p.compiled))
		default:
			what = append(what, "the dropped column "+p.drops.name(d, p.compiled))
		}
	}
	keepsData := func(s pastSchema) bool {
		return s.until <= until.Revision && len(s.tables)+len(s.indexes)+len(s.narrowed) > 0
	}
	if slices.ContainsFunc(p.schemas, keepsData) {
		what = append(what, "revisions with an earlier schema")
	}
	if p.change != 0 && p.change <= until.Changes {
		what = append(what, "the schema change in progress")
	}
	return append(what, p.expired(until.NowMillis)...) // a restored table can bring some back
}

// sweepable returns the point of the latest erasure that needs a sweep and can have it.
func (p *keptPast) sweepable(s *erase.State) (through erase.Point, found bool) {
	for _, w := range s.Waiting {
		if w.Swept != 0 {
			continue
		}
		if !w.IsSettled() || len(p.readable(w.Settled)) > 0 {
			break
		}
		through, found = w.Settled, true
	}
	return through, found
}

// holdsSweep reports whether a prepared part may have rows with columns that are dead by now. Its commit
// could write them behind the sweep's cursor.
func (p *keptPast) holdsSweep(s *erase.Sweep) bool {
	return len(s.Tables) > 0 && p.hasPartsUntil(s.Began)
}

// retained names what time has not ended yet, for an erasure that is swept.
func (p *keptPast) retained(w *erase.Waiting) (what []string) {
	// Until the sweep had passed a row, its changes could carry dead columns into the feed.
	if p.feed.HasUntil(w.Swept) {
		what = append(what, "the change feed")
	}
	if p.retention.Earliest() <= w.Settled.Revision { // receipts and coordinators' records end with them
		what = append(what, "ids and outcomes")
	}
	untidy, err := p.topics.Untidy(w.Settled.ClockMillis)
	for _, name := range untidy {
		what = append(what, "message ids and former deliveries of the topic "+name)
	}
	files := file.Reader{Source: p.records}
	if files.HasRemoved(w.Settled.NowMillis) {
		what = append(what, "removed files and ended uploads")
	}
	p.err = cmp.Or(p.err, err, files.Err())
	return what
}
