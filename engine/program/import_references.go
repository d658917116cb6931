package program

import (
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// RunImportWithCycles is RunImport, but rows may refer to later ones of their batch if the table then
// accepts all of it. Any other batch runs again in order, so that no accepted row needs a rejected one.
func (p *Program) RunImportWithCycles(f *lang.Frame, st State, lim *Limits, ledger Ledger) (value.Value, *Abort, error) {
	b := importRun{run: run{f: f, st: st, lim: lim}, importer: p.importer, ledger: ledger, ownDefaults: true}
	b.cycles = slices.ContainsFunc(b.table.References, func(f *schema.ForeignKey) bool { return f.Target == b.table })
	again, used, limits := b, f.Meter.Used, *lim
	b.hopeful = b.cycles
	result, abort, err := b.batch()
	if err != nil || len(b.early) == 0 || abort == nil && len(b.rejected) == 0 {
		return result, abort, err
	}
	ledger.Discard()
	f.Meter.Used, *lim = used, limits
	return again.batch()
}

// checkEarly checks the rows that came before their targets.
func (b *importRun) checkEarly() (abort *Abort, err error) {
	for i := 0; i < len(b.early) && abort == nil && err == nil; i++ {
		abort, err = b.checkReferences(importStep, b.table, b.early[i], value.Value{})
	}
	return abort, err
}

// store writes the present row. A row that references reject leaves nothing for later rows to meet,
// not even a used number.
func (b *importRun) store(key []value.Value, old value.Value) (*Abort, error) {
	b.ledger.Mark()
	abort, err := b.write(importStep, b.table, key, b.fields, old, schema.RowSlot)
	if abort != nil && abort.stored {
		if b.hopeful {
			b.early = append(b.early, abort.row)
			return nil, err
		}
		err = b.findMissing(abort.row, old)
		b.ledger.Undo()
	}
	return abort, err
}

// findMissing lists all references that reject a row. A dry run needs them, because only its client
// knows the targets that earlier batches would have written.
func (b *importRun) findMissing(row, old value.Value) error {
	for _, f := range b.table.References {
		key := newTarget(f, row, old)
		if key == nil {
			continue
		}
		found, _, err := b.referred(importStep, f, key) // the next charge ends a batch that is too large
		if err != nil {
			return err
		} else if !found {
			b.missing = append(b.missing, value.OfString(f.Name))
		}
	}
	return nil
}
