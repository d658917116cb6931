package engine

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"
	"strings"

	"lockstep/engine/across/participant"
	"lockstep/engine/keyspace"
	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/value"
)

func lossSubject() subject {
	return subject{
		name: "loss", since: FormatServices, operations: participant.LossOperations(), passesMarks: endsBarriers,
		run: func(m *Machine, c *opCall) (value.Value, *program.Abort, error) {
			return m.endOperation(value.Value{}, 0, m.runLoss(c.Name))
		},
	}
}

func lossesPrefix() []byte { return []byte{keyspace.Parts, 'l'} }
func searchedKey() []byte  { return []byte{keyspace.Parts, 's'} }

func lossKey(revision uint64) []byte { return binary.BigEndian.AppendUint64(lossesPrefix(), revision) }

// reportedKey outlives the repair, because another group may report the same loss later.
func reportedKey(revision uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{keyspace.Parts, 'k'}, revision)
}

// appliedKey holds the lossKey of each loss with an id that a repair has applied, one after the other.
func appliedKey(mark lossMark) []byte { return append([]byte{keyspace.Parts, 'a'}, mark.id...) }

// appliedRevisions decodes the value of an appliedKey.
func appliedRevisions(stored []byte) (revisions []uint64) {
	for key := range slices.Chunk(stored, len(lossKey(0))) {
		revisions = append(revisions, binary.BigEndian.Uint64(key[len(lossesPrefix()):]))
	}
	return revisions
}

// runLoss executes the operations that follow a recovery. The error may be a *program.Abort.
func (e *executor) runLoss(name string) error {
	var report participant.Report
	var repair participant.Repair
	var attempts participant.Attempts
	switch params := e.frame.Slots[0]; {
	case name == participant.OpReport && participant.DecodeRequest(params, &report) == nil:
		return listLosses(overlayRecords{e}, report, e.machine.format)
	case name == participant.OpList && participant.DecodeRequest(params, &attempts) == nil:
		return listLosses(overlayRecords{e}, participant.Report{Losses: attempts}, e.machine.format)
	case name == participant.OpRepair && participant.DecodeRequest(params, &repair) == nil:
		return e.repairLoss(repair, oncePerID)
	case name == participant.OpRepairAgain && participant.DecodeRequest(params, &repair) == nil:
		return e.repairLoss(repair, evenIfRepeated)
	case name == participant.OpWithdraw && participant.DecodeRequest(params, &attempts) == nil && len(attempts) == 1:
		return withdrawLoss(overlayRecords{e}, attempts[0], markOf(attempts[0], e.machine.format))
	case name == participant.OpMerge && participant.DecodeRequest(params, &attempts) == nil && len(attempts) == 2:
		return mergeLosses(overlayRecords{e}, attempts[0], attempts[1], e.machine.format)
	}
	return partAbort(program.CodeInvalid, "the request is damaged")
}

func listLosses(records overlayRecords, r participant.Report, format uint32) error {
	for _, l := range r.Losses {
		if err := listLoss(records, l, markOf(l, format)); err != nil {
			return err
		}
	}
	if r.Searched != 0 {
		records.Set(searchedKey(), binary.AppendUvarint(nil, r.Searched))
	}
	return nil
}

// anyLoss is the mark of older formats. It stands for every loss with its revision.
const anyLoss = "\x01"

// lossMark tells a loss from others with the same revision. An outvoted copy's group has used such revisions twice.
type lossMark struct {
	id      string // a hash of fixed length, or anyLoss
	attempt string // empty if the reporter didn't know yet that the group's format takes it
}

func markOf(l participant.Loss, format uint32) lossMark {
	if format < FormatTenants {
		return lossMark{id: anyLoss}
	}
	sum := sha256.Sum256(record.AppendTexts(nil, l.Coordinator, l.ID.Key, l.ID.Caller))
	return lossMark{id: string(sum[:16]), attempt: l.Attempt}
}

func (m lossMark) encode() []byte { return []byte(m.id + m.attempt) }

// matches compares a mark with a stored one. A mark without an attempt stands for every attempt with its id.
func (m lossMark) matches(stored []byte) bool {
	attempt, isSameID := strings.CutPrefix(string(stored), m.id)
	return isSameID && (attempt == m.attempt || attempt == "" || m.attempt == "")
}

// placeOf returns the revision under which a loss was reported, or else the one that it would get.
// If another loss has its own revision, that is the next free one.
func placeOf(records record.Source, own uint64, mark lossMark) (revision uint64, wasReported bool, err error) {
	for revision = own; ; revision++ {
		reported, err := records.Get(reportedKey(revision))
		wasReported = mark.matches(reported) || string(reported) == anyLoss && revision == own
		if err != nil || wasReported || reported == nil {
			return revision, wasReported, err
		}
	}
}

// listLoss lists a loss unless it was reported before.
func listLoss(records overlayRecords, l participant.Loss, mark lossMark) error {
	revision, wasReported, err := placeOf(records, l.Revision, mark)
	if wasReported || err != nil {
		return err
	}
	l.Revision = revision
	records.Set(reportedKey(revision), mark.encode())
	records.Set(lossKey(revision), participant.Encode(&l))
	return nil
}

func withdrawLoss(records overlayRecords, l participant.Loss, mark lossMark) error {
	revision, fate, err := fateOfLoss(records, l, mark)
	switch {
	case err != nil:
		return err
	case fate == lossUnreported:
		records.Set(reportedKey(revision), mark.encode())
	case fate == lossListed:
		records.Set(lossKey(revision), nil)
	}
	return nil
}

func mergeLosses(records overlayRecords, first, second participant.Loss, format uint32) error {
	firstMark, secondMark := markOf(first, format), markOf(second, format)
	firstPlace, ofFirst, err := fateOfLoss(records, first, firstMark)
	if err != nil {
		return err
	}
	secondPlace, ofSecond, err := fateOfLoss(records, second, secondMark)
	switch {
	case err != nil || max(ofFirst, ofSecond) < lossListed:
		return err
	case firstPlace == secondPlace: // one loss stands for both
		return nil
	case ofFirst >= ofSecond:
		return withdrawLoss(records, second, secondMark)
	default:
		return withdrawLoss(records, first, firstMark)
	}
}

// lossFate says what has become of a loss. A merge keeps the loss with the higher value.
type lossFate byte

const (
	lossUnreported lossFate = iota
	lossDropped             // withdrawn, discarded, or applied in an earlier format
	lossListed
	lossApplied
)

// fateOfLoss also returns the loss's place.
func fateOfLoss(records record.Source, l participant.Loss, mark lossMark) (revision uint64, fate lossFate, err error) {
	revision, wasReported, err := placeOf(records, l.Revision, mark)
	if !wasReported || err != nil {
		return revision, lossUnreported, err
	}
	applied, err := records.Get(appliedKey(mark))
	if err != nil || slices.Contains(appliedRevisions(applied), revision) {
		return revision, lossApplied, err
	}
	stored, err := records.Get(lossKey(revision))
	if stored == nil {
		return revision, lossDropped, err
	}
	var listed participant.Loss
	err = participant.Decode(stored, &listed)
	if listed.ID != l.ID || listed.Coordinator != l.Coordinator { // the mark anyLoss may stand for another loss
		return revision, lossDropped, err
	}
	return revision, lossListed, err
}

// repairRule says whether a repair may apply a second loss with one id.
type repairRule bool

const (
	oncePerID      repairRule = true
	evenIfRepeated repairRule = false
)

func (e *executor) repairLoss(r participant.Repair, rule repairRule) error {
	records := overlayRecords{e}
	listed, err := records.Get(lossKey(r.Revision))
	switch {
	case err != nil:
		return err
	case listed == nil:
		return partAbort(participant.CodeRepaired, "the part is not missing")
	case r.Attempt != "" && e.parts.Find(r.Attempt) == nil:
		return partAbort(participant.CodeDecided, "the repair took too long")
	case r.Attempt != "":
		if err := e.noteApplied(listed, rule); err != nil {
			return err
		}
		_, err = e.decide(participant.Decide{Attempt: r.Attempt, Commit: true})
	}
	records.Set(lossKey(r.Revision), nil)
	return err
}

// noteApplied remembers the id of a loss that a repair applies. The error may be a *program.Abort.
func (e *executor) noteApplied(listed []byte, rule repairRule) error {
	if e.machine.format < participant.WithdrawFormat {
		return nil
	}
	var l participant.Loss
	if err := participant.Decode(listed, &l); err != nil {
		return err
	}
	records, key := overlayRecords{e}, appliedKey(markOf(l, e.machine.format))
	earlier, err := records.Get(key)
	if err != nil {
		return err
	}
	if earlier != nil && rule == oncePerID {
		return partAbort(participant.CodeIDRepaired, "a repair has applied another part with this id")
	}
	records.Set(key, slices.Concat(earlier, lossKey(l.Revision)))
	return nil
}

// Losses visits the losses that await repair in their original order, until visit returns false.
func (v *View) Losses(visit func(participant.Loss) bool) (err error) {
	scanErr := v.Records().Scan(lossesPrefix(), lossesPrefix(), func(_, stored []byte) bool {
		var l participant.Loss
		err = participant.Decode(bytes.Clone(stored), &l)
		return err == nil && visit(l)
	})
	return errors.Join(err, scanErr)
}

// WasReported reports whether a loss is listed, or was before its repair.
func (v *View) WasReported(l participant.Loss) (bool, error) {
	_, wasReported, err := placeOf(v.Records(), l.Revision, markOf(l, v.pos.Format))
	return wasReported, err
}

// TimesRepaired returns how many parts with a loss's id repairs have applied. Earlier formats don't remember that.
func (v *View) TimesRepaired(l participant.Loss) (int, error) {
	stored, err := v.Records().Get(appliedKey(markOf(l, v.pos.Format)))
	return len(appliedRevisions(stored)), err
}

// Searched returns the incarnation before which all losses have been reported.
func (v *View) Searched() (uint64, error) {
	raw, err := v.Records().Get(searchedKey())
	incarnation, _ := binary.Uvarint(raw)
	return incarnation, err
}
