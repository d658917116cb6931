package program

import (
	"lockstep/engine/keys"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// selfReference is a reference of an imported row to its own table.
type selfReference struct {
	*schema.ForeignKey
	position int // in the batch
	row      value.Value
	inserted bool
	target   []value.Value
}

// store writes the present row. If a reference rejects it, later rows don't meet it.
func (b *importRun) store(key []value.Value, old value.Value) (*Abort, error) {
	t := b.table
	abort, err := b.write(importStep, t, key, b.fields, old, schema.RowSlot)
	switch row := b.f.Slots[schema.RowSlot]; {
	case err != nil:
	case abort == nil:
		for _, f := range t.References {
			if f.Target != t {
				continue
			}
			if target := newTarget(f, row, old); target != nil {
				b.unchecked = append(b.unchecked, selfReference{f, b.tried - 1, row, old.IsNull(), target})
			}
		}
	case abort.stored && old.IsNull():
		err = b.st.Delete(t, key, row)
	case abort.stored:
		_, err = b.st.Put(t, key, old, row) // the batch is discarded in any case
	}
	return abort, err
}

// selfReferences checks the references within the table at the end of the batch, so that the order
// of its rows doesn't matter. It also rejects the rows that need a rejected one, and returns both.
func (b *importRun) selfReferences() (late []selfReference, _ *Abort, _ error) {
	var broken []selfReference
	byTarget := map[string][]selfReference{}
	for _, s := range b.unchecked {
		switch found, abort, err := b.referred(importStep, s.ForeignKey, s.target); {
		case abort != nil || err != nil:
			return nil, batchTooLarge(s.position), err
		case found:
			key := string(keys.AppendTuple(nil, s.target))
			byTarget[key] = append(byTarget[key], s)
		default:
			broken = append(broken, s)
		}
	}
	for rejected := map[int]bool{}; len(broken) > 0; broken = broken[1:] {
		s := broken[0]
		if rejected[s.position] {
			continue
		}
		rejected[s.position], late = true, append(late, s)
		if b.reject(s.position, dangling(importStep, s.ForeignKey, s.row)); !s.inserted {
			continue
		}
		broken = append(broken, byTarget[string(keys.AppendTuple(nil, b.table.KeyOf(nil, s.row)))]...)
	}
	return late, nil, nil
}

// uncount takes the rows that selfReferences has rejected from the counts.
func (b *importRun) uncount(late []selfReference) {
	for _, s := range late {
		switch {
		case s.position >= b.tried:
		case s.inserted:
			b.inserted--
		default:
			b.updated--
		}
	}
}
