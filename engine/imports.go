package engine

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"lockstep/engine/access"
	"lockstep/engine/keyspace"
	"lockstep/engine/overlay"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// maxImports is the number of imports whose progress a group remembers. It is part of the
// meaning of the log.
const maxImports = 1000

// importsOf returns the prefix of one caller's imports into a table. The id follows it.
func importsOf(t *schema.Table, caller string) []byte {
	return append(append(binary.BigEndian.AppendUint32(keyspace.ImportsPrefix(), t.ID), caller...), 0)
}

// runImport runs a batch of an import on the rows that its caller may write.
func (e *executor) runImport(prog *program.Program, rows program.State, caller string) (value.Value, *program.Abort, error) {
	t := prog.ImportsInto()
	e.rows.ReadAhead(keyspace.Prefix(keyspace.Rows, t.ID))
	defer e.rows.EndReadAhead()
	l := &ledger{exec: e, caller: rows, table: t, rows: &e.rows, prefix: importsOf(t, caller)}
	if e.callers.format >= FormatUpkeep {
		result, abort, err := prog.RunImportWithCycles(&e.frame, rows, &e.limits, l)
		if l.held != "" && abort == nil && err == nil {
			names := slices.Clone(result.Shape().Fields)
			at, _ := slices.BinarySearch(names, "held")
			result = value.OfObject(value.NewShape("import", slices.Insert(names, at, "held")), slices.Insert(slices.Clone(result.Elems()), at, value.OfString(l.held)))
		}
		return result, abort, err
	}
	return prog.RunImport(&e.frame, rows, &e.limits, l, e.callers.guards())
}

// ledger implements program.Ledger. The overlay treats its records like index entries, so
// they are committed and undone together with the rows.
type ledger struct {
	exec   *executor
	caller program.State // has the caller's rights
	table  *schema.Table
	rows   *overlay.Overlay
	prefix []byte
	mark   overlay.Mark
	held   string // why the discarded writes would have had to wait
}

func (l *ledger) key(id string) []byte { return append(slices.Clip(l.prefix), id...) }

func (l *ledger) Discard() {
	l.held = l.exec.wouldWait()
	l.rows.Rollback()
}

func (l *ledger) Raise(column int, last value.Value) error {
	if err := access.CheckCounter(l.caller, l.table, column, last.Int()); err != nil {
		return err
	}
	return l.exec.raiseCounter(l.table, column, last)
}

func (l *ledger) Mark() { l.mark = l.rows.Mark() }

func (l *ledger) Undo() { l.rows.RollbackTo(l.mark) }

func (l *ledger) Progress(id string) (program.Progress, error) {
	raw, err := l.rows.Entry(l.key(id))
	if raw == nil {
		return program.Progress{}, err
	}
	return decodeImport(raw)
}

func (l *ledger) Record(p program.Progress) error {
	key := l.key(p.ID)
	before, err := l.rows.Entry(key)
	if before == nil && err == nil {
		err = l.makeRoom()
	}
	l.rows.SetEntry(key, encodeImport(&p))
	return err
}

// makeRoom forgets one import if the group has too many: the oldest complete one, or else
// the one that was idle for longest.
func (l *ledger) makeRoom() error {
	var oldest program.Progress
	var oldestKey []byte
	count := 0
	err := l.rows.ScanEntries(keyspace.ImportsPrefix(), keyspace.PrefixEnd(keyspace.ImportsPrefix()), false, func(key, raw []byte) (bool, error) {
		p, err := decodeImport(raw)
		if count++; count == 1 || p.Done && !oldest.Done || p.Done == oldest.Done && compareImports(p, oldest) < 0 {
			oldest, oldestKey = p, append(oldestKey[:0], key...)
		}
		return true, err
	})
	if count >= maxImports {
		l.rows.SetEntry(oldestKey, nil)
	}
	return err
}

// compareImports compares the times of the last batches.
func compareImports(a, b program.Progress) int {
	millis := func(t value.Value) int64 { return t.Seconds()*1000 + int64(t.Nanos())/1e6 }
	return cmp.Compare(millis(a.Time), millis(b.Time))
}

func encodeImport(p *program.Progress) []byte {
	fields := []value.Value{
		value.OfString(p.ID), value.OfInt(p.Position), value.OfInt(p.Inserted), value.OfInt(p.Updated), value.OfInt(p.Skipped),
		value.OfString(p.Note), value.OfBool(p.Done), p.Time,
	}
	if p.Drawn.First > 0 { // only with a sequence, so earlier formats keep their bytes
		fields = append(fields, value.OfInt(p.Drawn.First), value.OfInt(p.Drawn.Last))
	}
	return value.AppendBinary(nil, value.OfList(fields))
}

func decodeImport(raw []byte) (program.Progress, error) {
	v, _, err := value.DecodeBinary(raw)
	f := v.Elems()
	if err != nil || len(f) != 8 && len(f) != 10 {
		return program.Progress{}, fmt.Errorf("%w: progress of an import", keyspace.ErrCorrupt)
	}
	p := program.Progress{
		ID: f[0].Str(), Position: f[1].Int(), Inserted: f[2].Int(), Updated: f[3].Int(), Skipped: f[4].Int(),
		Note: f[5].Str(), Done: f[6].Bool(), Time: f[7],
	}
	if len(f) == 10 {
		p.Drawn = program.Drawn{First: f[8].Int(), Last: f[9].Int()}
	}
	return p, nil
}

// Imports returns a caller's imports into a table, newest first.
func (v *View) Imports(table, caller string) ([]program.Progress, error) {
	t, err := v.table(table)
	if err != nil {
		return nil, err
	}
	var list []program.Progress
	prefix := importsOf(t, caller)
	it := v.reader.NewIter(prefix, keyspace.PrefixEnd(prefix))
	for ok := it.First(); ok; ok = it.Next() {
		p, err := decodeImport(it.Value())
		if err != nil {
			return nil, keyspace.Close(it, err)
		}
		list = append(list, p)
	}
	slices.SortStableFunc(list, func(a, b program.Progress) int { return compareImports(b, a) })
	return list, keyspace.Close(it, it.Err())
}
