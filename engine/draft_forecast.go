package engine

import (
	"bytes"
	"errors"

	"lockstep/engine/keyspace"
	"lockstep/engine/overlay"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

const (
	// maxForecastBytes is the memory of a forecast, like that of a statement's sorts. It holds about two million deleted rows.
	maxForecastBytes = 128 << 20
	// scratchChanges is the number of changes after which a forecast frees the decoded rows of its scratch state.
	scratchChanges = 500
	// revisionsAhead puts the writes of a forecast beyond any _revision that a statement names. The real ones are unknown.
	revisionsAhead = 1 << 40
)

// ErrForecastFull means that a run changes more rows than a Forecast can hold.
var ErrForecastFull = errors.New("the run changes too many rows to try it in memory")

// Forecast makes the writes of a run in a node's memory, with the code that the log uses. It checks no rights.
type Forecast struct {
	// Charge gets the cost of each batch. Its error ends the forecast.
	Charge func(cost uint64) error
	// Changed gets each write, also those that are undone later. The rows are valid during the call. A deleted one becomes null.
	Changed func(t *schema.Table, was, is value.Value)
	// Passed is called for each changed key that a scan passes. No cursor sees those, so none counts that work.
	Passed func()

	options DraftOptions
	table   *program.SQLTable
	rows    *forecastRows
	view    *View  // of rows
	scratch *Draft // on view; nil if the next batch needs a new one
	changes int    // in scratch
	escapes []escape
}

// escape is a row whose cascade a set_null has cut, because both references share a column.
type escape struct {
	from        *schema.ForeignKey
	row, target []byte
}

// Another returns an empty draft on the same snapshot, to compare a Forecast with. It must not be logged.
func (d *Draft) Another() *Draft { return d.baseAhead().Draft(d.DraftOptions) }

func (d *Draft) baseAhead() *View {
	v := d.base.Clone()
	v.pos.Revision += revisionsAhead
	v.pos.NowMillis = max(v.pos.NowMillis, d.TimeMillis) // a row that expires 'now' is gone for the next batch
	return v
}

// Forecast begins to try the run of the present statement.
func (d *Draft) Forecast() *Forecast {
	t := d.present().table
	f := &Forecast{options: d.DraftOptions, view: d.baseAhead()}
	f.rows = newForecastRows(d.base.reader, func() { f.Passed() })
	f.table = &program.SQLTable{Table: t.Table, Writes: true, Deletes: t.Deletes}
	f.view.reader = f.rows
	return f
}

// Draft returns an empty draft that always reads the forecast's present rows.
func (f *Forecast) Draft() *Draft {
	after := f.view.Clone()
	after.pos.Revision++
	return after.Draft(f.options)
}

// Write changes the next row, in as many batches as its cascade needs. If the row fails, all of them are undone.
func (f *Forecast) Write(w program.Write, fields []value.Value, given []bool) (*program.Abort, error) {
	w.Cells = f.table.Cells(fields, given)
	var key []value.Value
	for _, column := range f.table.Key {
		key = append(key, fields[column])
	}
	escapes := len(f.escapes)
	for progress := new(program.RunProgress); !progress.Done; {
		abort, err := f.batch(w, key, progress)
		if abort != nil || err != nil {
			f.rows.undo()
			f.scratch, f.escapes = nil, f.escapes[:escapes]
			return abort, err
		}
	}
	f.rows.keep()
	return nil, nil
}

func (f *Forecast) batch(w program.Write, key []value.Value, progress *program.RunProgress) (_ *program.Abort, err error) {
	if f.rows.bytes > maxForecastBytes {
		return nil, ErrForecastFull
	}
	if f.scratch == nil || f.changes > scratchChanges {
		f.scratch, f.changes = f.view.Draft(f.options), 0
	}
	e := f.scratch.scratchState()
	e.rows.Begin()
	e.limits, e.meter.Used = program.DefaultLimits(), 0
	if w.Revision, err = e.LastWriter(f.table.Table, key); err != nil {
		return nil, err
	}
	progress.Chosen = false // or a failure would say that the row is half deleted
	ev := program.Evaluation{Tables: []*program.SQLTable{f.table}, Statements: []program.Statement{{Writes: []program.Write{w}}}, Batch: new(program.Batch)}
	failed, abort, err := f.scratch.run.RunBatch(&ev, progress)
	if err != nil {
		return nil, err
	}
	if len(failed) > 0 {
		abort = failed[0].Abort
	}
	f.collect(&e.rows)
	return abort, f.Charge(e.meter.Used)
}

// collect takes the changes of a batch from the scratch state.
func (f *Forecast) collect(rows *overlay.Overlay) {
	f.changes++
	for _, u := range rows.Changes(overlay.Mark{}) {
		t := f.view.compiled.TableByID(keyspace.NumberOf(u.Slot.Key))
		f.changes++
		f.rows.set(u.Slot.Key, u.Slot.Stored)
		f.Changed(t, u.Old, u.Slot.Row)
		if f.table.Deletes && !u.Slot.Row.IsNull() {
			f.noteEscapes(t, &u)
		}
	}
	for _, u := range rows.EntryChanges(overlay.Mark{}) {
		if u.Key()[0] == keyspace.Indexes {
			f.rows.set(u.Key(), u.Value())
		}
	}
}

func (f *Forecast) noteEscapes(t *schema.Table, u *overlay.Change) {
	for _, reference := range t.References {
		target := reference.TargetKey(nil, u.Old)
		if reference.OnDelete == schema.Cascade && target != nil && reference.TargetKey(nil, u.Slot.Row) == nil {
			f.escapes = append(f.escapes, escape{reference, []byte(u.Slot.Key), keyspace.AppendRowKey(nil, reference.Target, target)})
			f.rows.bytes += 4*hiddenKeyBytes + len(u.Slot.Key)
		}
	}
}

// Escaped returns a cascade that has missed a row which it deletes in one transaction, or nil.
func (f *Forecast) Escaped() *schema.ForeignKey {
	for _, x := range f.escapes {
		if f.rows.deleted(x.target) && !f.rows.deleted(x.row) {
			return x.from
		}
	}
	return nil
}

// Deleted reports whether the row of the run's table with an encoded key is gone.
func (f *Forecast) Deleted(key string) bool {
	return f.rows.deleted(append(keyspace.Prefix(keyspace.Rows, f.table.ID), key...))
}

// Equals reports whether a flushed draft of the same snapshot has the same rows.
func (f *Forecast) Equals(d *Draft) bool {
	unmatched, equal := 0, true
	for _, isRow := range f.rows.hidden {
		if isRow {
			unmatched++
		}
	}
	d.changes.values.Scan(func(key string, stored []byte) bool {
		if key[0] == keyspace.Rows {
			own, _ := f.rows.written.Get(key)
			equal = f.rows.hides([]byte(key)) && bytes.Equal(own, stored)
			unmatched--
		}
		return equal
	})
	return equal && unmatched == 0
}
