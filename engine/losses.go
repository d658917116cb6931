package engine

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"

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

// runLoss executes the operations that follow a recovery. The error may be a *program.Abort.
func (e *executor) runLoss(name string) error {
	var report participant.Report
	var repair participant.Repair
	var withdrawn participant.Loss
	switch params := e.frame.Slots[0]; {
	case name == participant.OpReport && participant.DecodeRequest(params, &report) == nil:
		return listLosses(overlayRecords{e}, report, e.machine.format)
	case name == participant.OpRepair && participant.DecodeRequest(params, &repair) == nil:
		return e.repairLoss(repair)
	case name == participant.OpWithdraw && participant.DecodeRequest(params, &withdrawn) == nil:
		return withdrawLoss(overlayRecords{e}, withdrawn, lossMark(withdrawn, e.machine.format))
	}
	return partAbort(program.CodeInvalid, "the request is damaged")
}

func listLosses(records overlayRecords, r participant.Report, format uint32) error {
	for _, l := range r.Losses {
		if err := listLoss(records, l, lossMark(l, format)); err != nil {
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
func lossMark(l participant.Loss, format uint32) string {
	if format < FormatTenants {
		return anyLoss
	}
	sum := sha256.Sum256(record.AppendTexts(nil, l.Coordinator, l.ID.Key, l.ID.Caller))
	return string(sum[:16])
}

// placeOf returns the revision under which a loss was reported, or else the one that it would get.
// If another loss has its own revision, that is the next free one.
func placeOf(records record.Source, own uint64, mark string) (revision uint64, wasReported bool, err error) {
	for revision = own; ; revision++ {
		reported, err := records.Get(reportedKey(revision))
		wasReported = string(reported) == mark || string(reported) == anyLoss && revision == own
		if err != nil || wasReported || reported == nil {
			return revision, wasReported, err
		}
	}
}

// listLoss lists a loss unless it was reported before.
func listLoss(records overlayRecords, l participant.Loss, mark string) error {
	revision, wasReported, err := placeOf(records, l.Revision, mark)
	if wasReported || err != nil {
		return err
	}
	l.Revision = revision
	records.Set(reportedKey(revision), []byte(mark))
	records.Set(lossKey(revision), participant.Encode(&l))
	return nil
}

func withdrawLoss(records overlayRecords, l participant.Loss, mark string) error {
	revision, wasReported, err := placeOf(records, l.Revision, mark)
	if err != nil {
		return err
	}
	if !wasReported {
		records.Set(reportedKey(revision), []byte(mark))
		return nil
	}
	stored, err := records.Get(lossKey(revision))
	if stored == nil {
		return err
	}
	var listed participant.Loss
	if err := participant.Decode(stored, &listed); err != nil {
		return err
	}
	if listed.ID == l.ID && listed.Coordinator == l.Coordinator { // the mark anyLoss may stand for another loss
		records.Set(lossKey(revision), nil)
	}
	return nil
}

func (e *executor) repairLoss(r participant.Repair) error {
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
		_, err = e.decide(participant.Decide{Attempt: r.Attempt, Commit: true})
	}
	records.Set(lossKey(r.Revision), nil)
	return err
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
	_, wasReported, err := placeOf(v.Records(), l.Revision, lossMark(l, v.pos.Format))
	return wasReported, err
}

// Searched returns the incarnation before which all losses have been reported.
func (v *View) Searched() (uint64, error) {
	raw, err := v.Records().Get(searchedKey())
	incarnation, _ := binary.Uvarint(raw)
	return incarnation, err
}
