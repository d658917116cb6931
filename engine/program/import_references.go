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
		b.ledger.Undo()
	}
	return abort, err
}
