package program_test

import (
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

func (m *memory) Referred(f *schema.ForeignKey, key []value.Value) (value.Value, error) {
	return m.Get(f.Target, key)
}

func (m *memory) Referring(f *schema.ForeignKey, key []value.Value, visit func(value.Value) bool) error {
	return m.Scan(f.Table, &program.Span{Index: f.Index, Prefix: f.Prefix(key)}, visit)
}

// LastNumber forgets the numbers of deleted rows, unlike a group.
func (m *memory) LastNumber(t *schema.Table, column int) (last int64, err error) {
	for _, row := range m.rows[t.Name] {
		last = max(last, row.Field(column).Int())
	}
	return last, nil
}
