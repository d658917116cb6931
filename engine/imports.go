package engine

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"lockstep/engine/access"
	"lockstep/engine/entry"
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
func (e *executor) runImport(prog *program.Program, rows program.State, it *entry.Item) (value.Value, *program.Abort, error) {
	t := prog.ImportsInto()
	e.rows.ReadAhead(keyspace.Prefix(keyspace.Rows, t.ID))
	defer e.rows.EndReadAhead()
	l := &ledger{exec: e, caller: rows, table: t, rows: &e.rows, prefix: importsOf(t, it.ID.Caller), claims: e.callers.claimsOf(it)}
	if e.callers.format >= FormatUpkeep {
		result, abort, err := prog.RunImportWithCycles(&e.frame, rows, &e.limits, l)
		if refused, ok := errors.AsType[*program.Abort](err); ok && refused.Code == access.CodeReused {
			return value.Value{}, refused, nil
		}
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
	claims string // of the caller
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
	p, claims, err := decodeImport(raw)
	if access.ClaimsDiffer(claims, l.claims) {
		return program.Progress{}, access.OtherClaims("the import " + id)
	}
	return p, err
}

func (l *ledger) Record(p program.Progress) error {
	key := l.key(p.ID)
	before, err := l.rows.Entry(key)
	if before == nil && err == nil {
		err = l.makeRoom()
	}
	l.rows.SetEntry(key, encodeImport(&p, l.claims))
	return err
}

// makeRoom forgets one import if the group has too many: the oldest complete one, or else
// the one that was idle for longest.
func (l *ledger) makeRoom() error {
	var oldest program.Progress
	var oldestKey []byte
	count := 0
	err := l.rows.ScanEntries(keyspace.ImportsPrefix(), keyspace.PrefixEnd(keyspace.ImportsPrefix()), false, func(key, raw []byte) (bool, error) {
		p, _, err := decodeImport(raw)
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

func encodeImport(p *program.Progress, claims string) []byte {
	fields := []value.Value{
		value.OfString(p.ID), value.OfInt(p.Position), value.OfInt(p.Inserted), value.OfInt(p.Updated), value.OfInt(p.Skipped),
		value.OfString(p.Note), value.OfBool(p.Done), p.Time,
	}
	if p.Drawn.First > 0 { // only with a sequence, so earlier formats keep their bytes
		fields = append(fields, value.OfInt(p.Drawn.First), value.OfInt(p.Drawn.Last))
	}
	if claims != "" {
		fields = append(fields, value.OfString(claims))
	}
	return value.AppendBinary(nil, value.OfList(fields))
}

func decodeImport(raw []byte) (p program.Progress, claims string, err error) {
	v, _, err := value.DecodeBinary(raw)
	f := v.Elems()
	if last := len(f) - 1; last >= 0 && f[last].Kind() == value.String {
		f, claims = f[:last], f[last].Str()
	}
	if err != nil || len(f) != 8 && len(f) != 10 {
		return p, "", fmt.Errorf("%w: progress of an import", keyspace.ErrCorrupt)
	}
	p = program.Progress{
		ID: f[0].Str(), Position: f[1].Int(), Inserted: f[2].Int(), Updated: f[3].Int(), Skipped: f[4].Int(),
		Note: f[5].Str(), Done: f[6].Bool(), Time: f[7],
	}
	if len(f) == 10 {
		p.Drawn = program.Drawn{First: f[8].Int(), Last: f[9].Int()}
	}
	return p, claims, nil
}

// Imports returns a caller's imports into a table, newest first.
func (v *View) Imports(table, caller string) ([]program.Progress, error) {
	return v.ImportsOf(table, access.Who{Name: caller})
}

// ImportsOf is like Imports. For a user's session, it leaves out the imports that had other claims.
func (v *View) ImportsOf(table string, who access.Who) ([]program.Progress, error) {
	t, err := v.table(table)
	if err != nil {
		return nil, err
	}
	var list []program.Progress
	prefix, own := importsOf(t, who.Name), who.User().ClaimsDigest()
	it := v.reader.NewIter(prefix, keyspace.PrefixEnd(prefix))
	for ok := it.First(); ok; ok = it.Next() {
		p, claims, err := decodeImport(it.Value())
		if err != nil {
			return nil, keyspace.Close(it, err)
		}
		if own == "" || !access.ClaimsDiffer(claims, own) {
			list = append(list, p)
		}
	}
	slices.SortStableFunc(list, func(a, b program.Progress) int { return compareImports(b, a) })
	return list, keyspace.Close(it, it.Err())
}
