package engine

import (
	"cmp"
	"encoding/binary"
	"math"

	"lockstep/engine/file"
	"lockstep/engine/keyspace"
	"lockstep/engine/outcome"
	"lockstep/engine/overlay"
	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/timer"
	"lockstep/engine/value"
)

// A quota limits the size of a group: the bytes of its rows, index entries, messages, timers and files, before
// compression. Outcomes, the feed, the state of consumers and the tables that only earlier revisions have
// don't count, because no delete could free them.
//
// Only a group with a quota counts. Each item adds its own growth. Data that was there before, or that goes
// by whole ranges, escapes that. So the primary measures a snapshot now and then, and logs the difference.
//
// A full group refuses what would add to its size. That leaves no outcome, so the id stays free:
//
//	transactions, SQL, imports, appends, uploads  get the reply Held with outcome.CodeFull
//	parts of transactions across groups           likewise at the prepare; the decision always passes
//	delayed calls, runs of schedules              wait as if they were held, and use up no attempt
//	schema changes that build or convert          fail, and discard what they have built
//
// All other operations pass, and so do items that restore lost data. A program that acknowledges a message may
// exceed the limit by a tenth. Beyond that its message stays, and uses up no attempt.
// A fork or a restored group starts without a quota, until its own settings arrive.

const (
	quotaSpace = 0x12

	opSetQuota    = "quota.set"
	opCorrectSize = "quota.correct"

	quotaFormat = 1 // of the record

	// overdraftShare limits what acknowledging programs may add. A consumer could otherwise feed itself for ever.
	overdraftShare = 10
	// prefixBytes is the length of a keyspace.Prefix.
	prefixBytes = 5
	// stillFull is quotaState.fullUntil while the group is full.
	stillFull = math.MaxInt64

	fullMessage = "the group has reached its quota, and takes nothing that adds data; delete some, or raise quota in the group's settings"
)

// Quota is the limit of a group's size. The zero value means that there is none.
type Quota struct {
	Limit, Size int64
	// Measured is false while Size lacks the data that is older than the quota.
	Measured bool
}

// Full reports whether the group refuses what adds data.
func (q Quota) Full() bool { return q.Limit > 0 && q.Size >= q.Limit }

// quotaState is the stored record.
type quotaState struct {
	limit    int64
	counted  int64
	building int64 // the part of counted that the backfills of the present schema change have indexed
	measured bool
	serial   uint64 // rises when counted gets a new base, so that no correction applies twice

	fullUntil uint64 // the last revision at which the group was full; it outlasts the quota
}

// quotaItem is what the quota knows of the present item.
type quotaItem struct {
	restores     bool // see entry.Item
	acknowledges bool // its present program has run an ack step
	overQuota    bool // it is an operation that the quota has refused
}

func quotaSubject() subject {
	return subject{
		name: "quota", since: FormatSafety, spaces: []byte{quotaSpace},
		operations: program.Operations{
			opSetQuota:    {Params: []program.Param{program.IntParam("limit")}},
			opCorrectSize: {Params: []program.Param{program.IntParam("bytes"), program.UintParam("serial")}},
		},
		passesMarks: func(string) bool { return true }, // they change no data
		run: func(m *Machine, c *opCall) (value.Value, *program.Abort, error) {
			p := c.Params.Elems()
			if c.Name == opSetQuota {
				m.setQuota(p[0].Int())
				return value.Value{}, nil, nil
			}
			return m.endOperation(value.Value{}, 0, m.correctSize(p[0].Int(), p[1].Uint()))
		},
		load: (*Machine).loadQuota,
		forked: func(m *Machine) error {
			m.setQuota(0)
			return nil
		},
	}
}

// SetQuota returns the operation that sets the limit. 0 removes it.
func SetQuota(limit int64) program.Typed {
	return program.NewOperation(opSetQuota, nil, value.OfInt(limit)).Own()
}

func (m *Machine) setQuota(limit int64) {
	switch {
	case limit > 0:
		m.quota.limit = limit
	case m.quota.limit > 0:
		m.quota = quotaState{serial: m.quota.serial + 1, fullUntil: m.quota.fullUntil}
	default:
		return
	}
	m.saveQuota()
}

func (m *Machine) correctSize(bytes int64, serial uint64) error {
	q := &m.quota
	if q.limit == 0 || q.serial != serial {
		return &program.Abort{Code: "stale", Message: "the size was corrected meanwhile, or the quota was removed"}
	}
	q.counted += bytes
	q.measured = true
	q.serial++
	m.saveQuota()
	return nil
}

func (m *Machine) saveQuota() {
	q, measured := &m.quota, uint64(0)
	if q.measured {
		measured = 1
	}
	if m.isFull() {
		q.fullUntil = stillFull
	} else if q.fullUntil == stillFull {
		q.fullUntil = m.revision
	}
	stored := record.AppendNumbers([]byte{quotaFormat}, uint64(q.limit), uint64(q.counted), uint64(q.building), measured, q.serial, q.fullUntil)
	overlayRecords{&m.executor}.Set([]byte{quotaSpace}, stored)
}

func (m *Machine) loadQuota() (err error) {
	m.quota, err = readQuota(overlayRecords{&m.executor})
	return err
}

func readQuota(from record.Source) (quotaState, error) {
	stored, err := from.Get([]byte{quotaSpace})
	if stored == nil {
		return quotaState{}, err
	}
	d := openRecord(stored, quotaFormat)
	q := quotaState{
		limit: int64(d.Number()), counted: int64(d.Number()), building: int64(d.Number()),
		measured: d.UpTo(1) == 1, serial: d.Number(), fullUntil: d.Number(),
	}
	return q, endRecord(&d, "quota")
}

func (m *Machine) presentQuota() Quota {
	return Quota{Limit: m.quota.limit, Size: max(m.quota.counted, 0), Measured: m.quota.measured}
}

func (m *Machine) isFull() bool { return m.presentQuota().Full() }

// countedSpaces returns the key spaces that make up the size.
func countedSpaces() [5]byte {
	return [...]byte{keyspace.Rows, keyspace.Indexes, keyspace.Messages, timer.Space, file.Space}
}

func isCounted(key string) bool {
	for _, space := range countedSpaces() {
		if key[0] == space {
			return true
		}
	}
	return false
}

// weight leaves out the revision of a row. Otherwise an update that changes no length could count as growth.
func weight[K string | []byte](key K, stored []byte) int64 {
	if stored == nil || key[0] == keyspace.Rows && len(stored) == 0 {
		return 0
	}
	size := len(key) + len(stored)
	if key[0] == keyspace.Rows {
		_, revisionBytes := binary.Uvarint(stored[1:])
		size -= revisionBytes
	}
	return int64(size) + file.ContentBytes(key, stored)
}

func (e *executor) growthSince(mark overlay.Mark) (int64, error) {
	return e.rows.Growth(mark, isCounted, weight[string])
}

// refusesGrowth reports whether the present program must not add data.
func (e *executor) refusesGrowth() bool {
	q := e.machine.presentQuota()
	switch {
	case e.restores || !q.Full():
		return false
	case e.acknowledges:
		return q.Size-q.Limit >= q.Limit/overdraftShare
	}
	return true
}

// exceedsQuota reports whether the present item has added to a full group since a mark.
func (e *executor) exceedsQuota(since overlay.Mark) (bool, error) {
	if !e.refusesGrowth() {
		return false, nil
	}
	growth, err := e.growthSince(since)
	return growth > 0, err
}

// refuseAsFull ends an operation that can't be judged afterwards.
func (e *executor) refuseAsFull() *program.Abort {
	e.overQuota = true
	return partAbort(outcome.CodeFull, fullMessage)
}

// undoIfFull undoes the present item if the quota refuses it.
func (m *Machine) undoIfFull(prog *program.Program) (refused bool, err error) {
	refused = m.overQuota
	if !refused && (prog.Operation == nil || prog.Operation.AddsData) {
		refused, err = m.exceedsQuota(overlay.Mark{})
	}
	if refused {
		m.rows.Rollback()
		m.emitted.Reset()
		m.revision--
	}
	return refused, err
}

// countItem adds the growth of the present item, which has committed.
func (m *Machine) countItem() error {
	growth, err := m.growthSince(overlay.Mark{})
	if growth != 0 {
		m.quota.counted += growth
		m.saveQuota()
	}
	return err
}

// QuotaViolation returns the reason of a schema change that has failed for the quota, and not for a row.
func QuotaViolation() Violation {
	return Violation{Detail: "the new indexes or columns don't fit into the group's quota; delete some data, or raise quota in the group's settings"}
}

// countBackfill adds the index entries since a mark, and the growth of converted rows. In a full group it fails the change.
func (m *Machine) countBackfill(since overlay.Mark, converted int64) error {
	indexed, err := m.growthSince(since)
	if err != nil || indexed == 0 && converted == 0 {
		return err
	}
	m.quota.counted += indexed + converted
	m.quota.building += indexed
	m.saveQuota()
	if indexed+converted > 0 && m.isFull() {
		m.change.addViolation(QuotaViolation())
	}
	return nil
}

// endBuilding frees the room of discarded indexes at once, so that a failed change doesn't stop writes until the next measurement.
func (m *Machine) endBuilding(discarded bool) {
	if m.quota.building == 0 {
		return
	}
	if discarded {
		m.quota.counted -= m.quota.building
	}
	m.quota.building = 0
	m.saveQuota()
}

// MeasureSize reads all data of the view, and returns the operation that corrects the group's count. needed is false if
// the count is right, or if there is no quota. pace is called as by PacedDigest.
func (v *View) MeasureSize(pace func(bytes int) error) (correction program.Typed, needed bool, err error) {
	q, err := readQuota(v.Records())
	if err != nil || q.limit == 0 {
		return correction, false, err
	}
	past, err := v.keptForThePast()
	if err != nil {
		return correction, false, err
	}
	const paceBytes = 64 << 10
	var size int64
	read := 0
	for _, space := range countedSpaces() {
		var stop error
		err := v.Records().Scan([]byte{space}, []byte{space}, func(key, stored []byte) bool {
			if stored == nil {
				stored = []byte{} // the store may return nil for an empty value
			}
			if !past[string(key[:min(len(key), prefixBytes)])] {
				size += weight(key, stored)
			}
			read += len(key) + len(stored)
			if read >= paceBytes {
				stop, read = pace(read), 0
			}
			return stop == nil
		})
		if err := cmp.Or(err, stop); err != nil {
			return correction, false, err
		}
	}
	correction = program.NewOperation(opCorrectSize, nil, value.OfInt(size-q.counted), value.OfUint(q.serial)).Own()
	return correction, size != q.counted || !q.measured, nil
}

// keptForThePast returns the prefixes of the tables and indexes that stay only for reads of earlier revisions.
func (v *View) keptForThePast() (map[string]bool, error) {
	h, err := loadHistory(v.reader)
	if err != nil || len(h.schemas) == 0 {
		return nil, err
	}
	kept := map[string]bool{}
	for _, past := range h.schemas {
		for _, id := range past.tables {
			kept[string(keyspace.Prefix(keyspace.Rows, id))] = true
		}
		for _, id := range past.indexes {
			kept[string(keyspace.Prefix(keyspace.Indexes, id))] = true
		}
	}
	dropped, err := loadDrops(v.reader)
	for _, t := range dropped.tablesBeside(v.compiled) {
		delete(kept, string(keyspace.Prefix(keyspace.Rows, t.ID)))
		for _, x := range t.Indexes {
			delete(kept, string(keyspace.Prefix(keyspace.Indexes, x.ID)))
		}
	}
	return kept, err
}
