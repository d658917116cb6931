package engine

import (
	"encoding/json"
	"slices"

	"lockstep/engine/across/participant"
	"lockstep/engine/feed"
	"lockstep/engine/keyspace"
	"lockstep/engine/outcome"
	"lockstep/engine/overlay"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/timer"
	"lockstep/engine/value"
)

// The statuses of a dry run. They differ from those of outcomes, so that no client takes one for a commit.
const (
	WouldCommit = "would_commit"
	WouldAbort  = "would_abort"
)

// A list of a dry run ends when it reaches one of these limits.
const (
	dryRunEntries = 1_000
	dryRunBytes   = 1 << 20
)

// DryRun is what a transaction would do.
type DryRun struct {
	DryRun   bool            `json:"dry_run"`
	Status   string          `json:"status"`
	Revision uint64          `json:"revision"` // of the snapshot
	Result   json.RawMessage `json:"result,omitempty"`
	Code     string          `json:"code,omitempty"`
	Step     string          `json:"step,omitempty"`
	Message  string          `json:"message,omitempty"`
	Held     string          `json:"held,omitempty"` // why it would have to wait

	Rows     []DryRunRow           `json:"rows"`
	Messages []DryRunMessage       `json:"messages"`
	Calls    []DryRunCall          `json:"delayed_calls"`
	Acks     int                   `json:"acks,omitempty"`
	Trace    []*program.StepValues `json:"trace,omitempty"`
	Omitted  DryRunOmitted         `json:"omitted,omitzero"`
	Withheld []string              `json:"withheld,omitempty"` // why entries are omitted, if the caller lacks a right

	Cost         uint64 `json:"cost"`
	CostLimit    uint64 `json:"cost_limit"`
	Steps        int    `json:"steps_executed"`
	RowsRead     int    `json:"rows_read"`
	BytesWritten int    `json:"bytes_written"`
}

// DryRunRow is a row before and after the transaction.
type DryRunRow struct {
	Table string          `json:"table"`
	Op    string          `json:"op"` // insert, update or delete
	Key   json.RawMessage `json:"key"`
	Old   json.RawMessage `json:"old,omitempty"`
	New   json.RawMessage `json:"new,omitempty"`
}

// DryRunMessage is the message of an emit step.
type DryRunMessage struct {
	Topic       string          `json:"topic"`
	Value       json.RawMessage `json:"value"`
	Key         string          `json:"key,omitempty"`
	DelayMillis int64           `json:"delay_ms,omitempty"`
}

// DryRunCall is what a later or forget step does.
type DryRunCall struct {
	ID        string          `json:"id"`
	Op        string          `json:"op"` // later or forget
	Procedure string          `json:"procedure,omitempty"`
	Params    json.RawMessage `json:"params,omitempty"`
	Due       string          `json:"due,omitempty"`
	Paused    bool            `json:"paused,omitempty"` // the call would wait until the timers are resumed
}

// DryRunOmitted counts the entries that each list lacks: they are beyond its end, or withheld.
type DryRunOmitted struct {
	Rows     int `json:"rows,omitempty"`
	Messages int `json:"messages,omitempty"`
	Calls    int `json:"delayed_calls,omitempty"`
	Trace    int `json:"trace,omitempty"`
}

// describe fills in the item that an executor has just attempted.
func (d *DryRun) describe(e *executor, o *outcome.Outcome) (err error) {
	all := program.DefaultLimits()
	d.Cost, d.Steps, d.RowsRead, d.BytesWritten = e.meter.Used, all.Steps-e.limits.Steps, all.Rows-e.limits.Rows, all.Bytes-e.limits.Bytes
	listed := e.parts.prepared
	if d.Status, d.Result = WouldCommit, o.Result; !o.Committed {
		d.Status, d.Code, d.Step, d.Message, listed = WouldAbort, o.Code, o.Step, o.Message, new(participant.Prepared)
	}
	d.Acks = len(listed.Acks)
	d.describeRows(e)
	d.describeMessages(e, listed.Messages)
	paused, err := pausedIn(overlayRecords{e})()
	d.Calls, d.Omitted.Calls = firstOf(listed.Timers, func(w participant.Write) (DryRunCall, int) {
		shown := DryRunCall{ID: string(w.Key), Op: "forget"}
		if c, failed := timer.DecodeCall(shown.ID, w.Value); failed != nil {
			err = failed
		} else if c != nil {
			shown.Op, shown.Procedure, shown.Paused = "later", c.Procedure, paused
			shown.Params, shown.Due = value.AppendJSON(nil, c.Params), string(outcome.AppendTime(nil, c.DueMillis))
		}
		return shown, len(shown.Params)
	})
	return err
}

// firstOf describes the start of a list, and counts the rest. show also returns a size in bytes.
func firstOf[T, Shown any](all []T, show func(T) (Shown, int)) (list []Shown, omitted int) {
	list = []Shown{}
	for size := 0; len(list) < min(len(all), dryRunEntries) && size < dryRunBytes; {
		shown, n := show(all[len(list)])
		list, size = append(list, shown), size+n
	}
	return list, len(all) - len(list)
}

func (d *DryRun) describeRows(e *executor) {
	tableOf := func(c overlay.Change) *schema.Table {
		return e.machine.compiled.TableByID(keyspace.NumberOf(c.Slot.Key))
	}
	existed := func(c overlay.Change) bool { return !c.Old.IsNull() && !e.expired(tableOf(c), c.Old) }
	changes := slices.DeleteFunc(slices.Clone(e.rows.Changes(overlay.Mark{})), func(c overlay.Change) bool {
		return !c.First || !existed(c) && c.Slot.Row.IsNull()
	})
	d.Rows, d.Omitted.Rows = firstOf(changes, func(c overlay.Change) (DryRunRow, int) {
		t, row := tableOf(c), c.Slot.Row
		shown := DryRunRow{Table: t.Name, Op: "insert"}
		if existed(c) {
			shown.Op, shown.Old = "update", value.AppendJSON(nil, c.Old)
		}
		if row.IsNull() {
			shown.Op, row = "delete", c.Old
		} else {
			shown.New = value.AppendJSON(nil, row)
		}
		shown.Key = value.AppendJSON(nil, value.OfList(t.KeyOf(nil, row)))
		return shown, len(shown.Key) + len(shown.Old) + len(shown.New)
	})
}

// describeMessages lists the feed's messages. declared has those of declared topics again, with more fields.
func (d *DryRun) describeMessages(e *executor, declared []participant.Message) {
	d.Messages, d.Omitted.Messages = firstOf(e.emitted.Messages(), func(m feed.Message) (DryRunMessage, int) {
		shown := DryRunMessage{Topic: m.Topic, Value: m.Value}
		if len(declared) > 0 && declared[0].Topic == m.Topic {
			shown.Key, shown.DelayMillis, declared = declared[0].Key, declared[0].DelayMillis, declared[1:]
		}
		return shown, len(shown.Key) + len(shown.Value)
	})
}
