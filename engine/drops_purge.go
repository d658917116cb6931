package engine

import (
	"slices"

	"lockstep/engine/entry"
	"lockstep/engine/outcome"
)

// purgeDrop gives up a kept drop, and with a table those of its columns. Like the end of a drop by
// age it has no revision and passes holds, because it changes nothing that a transaction can read.
func (m *Machine) purgeDrop(r entry.Restore, ifMatch uint64) outcome.Outcome {
	found, refusal := m.drops.find(r, ifMatch, m.compiled)
	if refusal != nil {
		return refusedChange(refusal.Code, r.Name+" can't be purged: "+refusal.Detail, m.schema)
	}
	goes := func(d *drop) bool { return d == found || found.Column == "" && d.Table.ID == found.Table.ID }
	gone := slices.DeleteFunc(slices.Clone(m.drops.list), func(d *drop) bool { return !goes(d) })
	m.giveUpDrops(gone, slices.DeleteFunc(slices.Clone(m.drops.list), goes))
	return outcome.Outcome{Committed: true, Revision: m.schema}
}
