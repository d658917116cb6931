package engine

import (
	"lockstep/engine/across/participant"
	"lockstep/engine/keyspace"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// Package program applies references. No stored row refers to a missing one, not even an expired
// row: a schema change can make that visible again.

// Referred reads the target of a reference. A prepared part thereby keeps others from deleting it.
func (e *executor) Referred(f *schema.ForeignKey, key []value.Value) (value.Value, error) {
	return e.Get(f.Target, key)
}

// Referring visits the live rows that refer to a deleted key, and removes the expired ones. Unlike a
// scan it marks only these rows, because whoever adds another must read the deleted one.
func (e *executor) Referring(f *schema.ForeignKey, key []value.Value, visit func(value.Value) bool) error {
	t := f.Table
	var gone [][]value.Value
	expired := func(row value.Value) (bool, error) { return e.expired(t, row), nil }
	err := scanLive(t, expired, &e.meter, visit, func(visit func(value.Value) bool) error {
		return e.scanStored(t, referringSpan(f, key), func(row value.Value) bool {
			if e.expired(t, row) {
				gone = append(gone, t.KeyOf(nil, row))
			} else if e.parts.tracked {
				e.parts.read(participant.OnRow, keyspace.AppendRowKey(nil, t, t.KeyOf(nil, row)))
			}
			return visit(row)
		})
	})
	if err != nil {
		return err
	}
	for _, key := range gone {
		s, err := e.slot(t, key)
		if err != nil {
			return err
		}
		e.removeExpired(t, s)
	}
	return nil
}

func referringSpan(f *schema.ForeignKey, key []value.Value) *program.Span {
	return &program.Span{Index: f.Index, Prefix: f.Prefix(key)}
}

// Referred returns an error, because queries have no steps that write.
func (v *View) Referred(*schema.ForeignKey, []value.Value) (value.Value, error) {
	return value.Value{}, errReadOnly
}

// Referring returns an error, because queries have no steps that write.
func (v *View) Referring(*schema.ForeignKey, []value.Value, func(value.Value) bool) error {
	return errReadOnly
}
