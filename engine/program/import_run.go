package program

import (
	"encoding/binary"
	"slices"
	"strconv"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// importStep is the step in the aborts of an import.
const importStep = "import"

// Progress is what a group records about an import.
type Progress struct {
	ID                         string
	Position                   int64
	Inserted, Updated, Skipped int64
	Note                       string
	Done                       bool
	Time                       value.Value // of the last batch
	Drawn                      Drawn
}

// Ledger keeps the progress of one caller's imports into one table.
type Ledger interface {
	// Progress returns the zero value for an unknown import.
	Progress(id string) (Progress, error)
	Record(p Progress) error
	// Raise makes the counter of a column's sequence at least last.
	Raise(column int, last value.Value) error
	// Discard undoes the writes of this transaction.
	Discard()
	// Undo undoes those since the last Mark.
	Mark()
	Undo()
}

// The shapes of a batch's result. They are read-only.
var (
	importResultShape = value.NewShape("import", []string{"inserted", "more", "rejected", "skipped", "updated"})
	// ownDefaultsShape tells a client that it needn't send the rows one by one.
	ownDefaultsShape = value.NewShape("import", []string{"inserted", "more", "own_defaults", "rejected", "skipped", "updated"})
	rejectedRowShape = value.NewShape("rejected", []string{"code", "columns", "message", "row"})
	danglingRowShape = value.NewShape("rejected", []string{"code", "columns", "message", "references", "row"})
)

// RunImport executes a batch of an import. It tries every row. If any is rejected, it
// discards all writes, and the result lists the rejected rows. So the client can save them
// before a later batch moves the position past them.
//
// With ownDefaults, the defaults of each row see their own tx.id, tx.uuid and tx.random.
func (p *Program) RunImport(f *lang.Frame, st State, lim *Limits, ledger Ledger, ownDefaults bool) (value.Value, *Abort, error) {
	b := importRun{run: run{f: f, st: st, lim: lim}, importer: p.importer, ledger: ledger, ownDefaults: ownDefaults}
	return b.batch()
}

func (b *importRun) batch() (value.Value, *Abort, error) {
	f, ledger := b.f, b.ledger
	params := f.Slots[schema.ParamsSlot].Elems()
	id, from, to, dry := params[importID].Str(), params[importFrom].Int(), params[importTo].Int(), params[importDryRun].Bool()
	recorded := id != "" && !dry
	b.existing, b.rest, b.given = params[importExisting].Str(), []byte(params[importRows].Str()), make([]bool, len(b.table.Columns))
	counters := b.takeCounters()
	var before Progress
	if recorded {
		var err error
		if before, err = ledger.Progress(id); err != nil {
			return value.Value{}, nil, err
		}
		if abort := before.admit(id, from, to, len(b.rest) > 0); abort != nil {
			return value.Value{}, abort, nil
		}
	}
	b.drawn = before.Drawn
	for column, last := range counters {
		if last.IsNull() {
			continue
		}
		if err := ledger.Raise(column, last); err != nil {
			return value.Value{}, nil, err
		}
	}
	abort, err := b.rows()
	if abort == nil && err == nil && len(b.rejected) == 0 {
		abort, err = b.checkEarly()
	}
	switch {
	case abort != nil || err != nil:
		return value.Value{}, abort, err
	case dry || len(b.rejected) > 0:
		ledger.Discard()
	case recorded:
		err = ledger.Record(Progress{
			ID: id, Position: to, Note: params[importNote].Str(), Done: params[importDone].Bool(), Time: f.Tx.Now, Drawn: b.drawn,
			Inserted: before.Inserted + b.inserted, Updated: before.Updated + b.updated, Skipped: before.Skipped + b.skipped,
		})
	}
	shape, fields := importResultShape, []value.Value{
		value.OfInt(b.inserted), value.OfBool(b.more), value.OfList(b.rejected), value.OfInt(b.skipped), value.OfInt(b.updated),
	}
	if b.ownDefaults && slices.ContainsFunc(b.table.Columns, draws) {
		shape, fields = ownDefaultsShape, slices.Insert(fields, 2, value.OfBool(true))
	}
	if b.cycles && dry {
		shape, fields = value.NewShape("import", append([]string{"cycles"}, shape.Fields...)), slices.Insert(fields, 0, value.OfBool(true))
	}
	return value.OfObject(shape, fields), nil, err
}

// admit aborts a batch that would repeat or leave out rows. A finished import may continue,
// because a pipe that closed early looks like a complete input.
func (p *Progress) admit(id string, from, to int64, hasRows bool) *Abort {
	switch {
	case p.Position != from:
		return &Abort{Code: CodeConflict, Step: importStep,
			Message: "the import " + id + " is at position " + strconv.FormatInt(p.Position, 10) + ", not " + strconv.FormatInt(from, 10)}
	case hasRows && to == from:
		return &Abort{Code: CodeInvalid, Step: importStep, Message: "a batch with rows must move the position: to must be greater than from"}
	}
	return nil
}

// importRun is the execution of one batch.
type importRun struct {
	run
	*importer
	ledger   Ledger
	existing string
	rest     []byte // the rows that were not tried yet
	given    []bool // by column, for the present row

	ownDefaults bool
	tried       int   // rows, with the present one
	drawn       Drawn // also by earlier batches

	cycles  bool          // a dry run says that the group accepts them
	hopeful bool          // a row may come before its target in the same table
	early   []value.Value // the rows that did

	inserted, updated, skipped int64
	missing                    []value.Value // names of the references that reject the present row
	rejected                   []value.Value
	more                       bool // rows after the last rejected one may be wrong too
}

// rows tries the rows. An abort concerns the whole batch.
func (b *importRun) rows() (*Abort, error) {
	for n := 0; len(b.rest) > 0 && len(b.rejected) < maxRejectedRows; n++ {
		b.tried++
		abort, err := b.row()
		switch {
		case err != nil:
			return nil, err
		case abort == nil:
			continue
		case abort == errImportRows:
			return &Abort{Code: CodeInvalid, Step: importStep, Message: "the rows do not fit the columns of " + b.table.Name}, nil
		case b.overLimits(abort):
			return batchTooLarge(n), nil
		}
		b.reject(n, abort)
	}
	b.more = len(b.rest) > 0
	return nil, nil
}

func batchTooLarge(rows int) *Abort {
	return &Abort{Code: CodeCostExceeded, Step: importStep,
		Message: "the batch exceeds the limits of a transaction after " + strconv.Itoa(rows) + " rows; send fewer rows at once"}
}

func (b *importRun) reject(position int, why *Abort) {
	columns := make([]value.Value, len(why.Columns))
	for i, name := range why.Columns {
		columns[i] = value.OfString(name)
	}
	shape, fields := rejectedRowShape, []value.Value{
		value.OfString(why.Code), value.OfList(columns), value.OfString(why.Message), value.OfInt(int64(position)),
	}
	if b.missing != nil {
		shape, fields, b.missing = danglingRowShape, slices.Insert(fields, 3, value.OfList(b.missing)), nil
	}
	b.rejected = append(b.rejected, value.OfObject(shape, fields))
}

// row writes the next row, or says why the table rejects it.
func (b *importRun) row() (*Abort, error) {
	t := b.table
	if abort := b.decode(); abort != nil {
		return abort, nil
	}
	key, drawn := b.key[:0], b.drawn
	for _, c := range t.Key {
		numbered := t.Columns[c].Sequence && !b.given[c]
		if abort, err := b.complete(c, value.Value{}); abort != nil || err != nil {
			return abort, err
		}
		if key = append(key, b.fields[c]); numbered {
			drawn = drawn.with(b.fields[c].Int())
		}
	}
	if abort := b.checkKey(importStep, key); abort != nil {
		abort.Columns = t.Names(t.Key)
		return abort, nil
	}
	old, abort, err := b.read(importStep, t, key)
	count := &b.inserted
	switch {
	case abort != nil || err != nil:
		return abort, err
	case old.IsNull():
	case b.drawn.mayHave(t, old):
		return meetsDrawn(t, key), nil
	case b.existing == existingSkip:
		b.skipped++
		return nil, nil
	case b.existing == existingUpdate:
		count = &b.updated
	default:
		return &Abort{Code: CodeAlreadyExists, Columns: t.Names(t.Key), Message: t.Name + " already has a row with the key " + KeyText(key)}, nil
	}
	for c := range t.Columns {
		if abort, err := b.complete(c, old); abort != nil || err != nil {
			return abort, err
		}
	}
	if abort, err = b.store(key, old); abort == nil {
		*count++
		b.drawn = drawn
	}
	return abort, err
}

func (b *importRun) complete(column int, old value.Value) (*Abort, error) {
	own := 0
	if b.ownDefaults {
		own = b.tried
	}
	return b.run.complete(importStep, b.table, column, b.given, old, own)
}

// errImportRows means that the rows were typed against another schema, or are damaged.
var errImportRows = &Abort{}

// decode reads the next row into b.fields and b.given.
func (b *importRun) decode() *Abort {
	fields := b.resetFields(len(b.given) + 1)
	clear(b.given)
	count, ok := b.number()
	if !ok {
		return errImportRows
	}
	if count == 0 {
		return b.decodeRejection()
	}
	for range count - 1 {
		at, ok := b.number()
		if !ok || at >= uint64(len(b.columns)) {
			return errImportRows
		}
		c := b.columns[at]
		if fields[c], b.given[c] = b.value(b.table.Columns[c].Type); !b.given[c] {
			return errImportRows
		}
	}
	return nil
}

func (b *importRun) decodeRejection() *Abort {
	column, named := b.value(lang.Type{Kind: lang.KString})
	message, explained := b.value(lang.Type{Kind: lang.KString})
	if !named || !explained {
		return errImportRows
	}
	abort := &Abort{Code: CodeInvalid, Message: message.Str()}
	if column.Str() != "" {
		abort.Columns = []string{column.Str()}
	}
	return abort
}

func (b *importRun) number() (uint64, bool) {
	u, n := binary.Uvarint(b.rest)
	b.rest = b.rest[max(n, 0):]
	return u, n > 0
}

// value copies its text, so that a cached row does not keep the whole batch in memory.
func (b *importRun) value(t lang.Type) (value.Value, bool) {
	v, rest, err := value.DecodeBinary(b.rest)
	b.rest = rest
	return v, err == nil && fits(v, t)
}
