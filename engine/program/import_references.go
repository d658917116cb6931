package program

import (
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// store writes the present row. References are checked at once, so the ends of batches don't decide
// what is accepted. A row that they reject leaves nothing for later rows to meet, not even a used number.
func (b *importRun) store(key []value.Value, old value.Value) (*Abort, error) {
	b.ledger.Mark()
	abort, err := b.write(importStep, b.table, key, b.fields, old, schema.RowSlot)
	if abort != nil && abort.stored {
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
