package rows_test

import (
	"bytes"
	"testing"

	"lockstep/engine/rows"
	"lockstep/engine/value"
)

func TestOnlyGivesTheOneEncodingOfTheRemainingColumns(t *testing.T) {
	encode := func(kept uint) []byte {
		values, later := make([]value.Value, 3), []rows.ColumnID{}
		for i := range values {
			if kept&(1<<i) != 0 {
				values[i] = value.OfString("value")
			}
		}
		if kept&8 != 0 {
			later = append(later, 300)
		}
		row, err := rows.With(nil, rows.Append(nil, 7, []rows.ColumnID{1, 2, 200}, values), later, []value.Value{{}})
		if err == nil {
			row, err = rows.AppearingAt(row, 9)
		}
		if err != nil {
			t.Fatal(err)
		}
		return row
	}
	const all = 15
	for kept := range uint(all + 1) {
		var ids []rows.ColumnID
		for i, id := range []rows.ColumnID{1, 2, 200, 300} {
			if kept&(1<<i) != 0 {
				ids = append(ids, id)
			}
		}
		var c rows.Columns
		if err := c.Open(encode(all)); err != nil {
			t.Fatal(err)
		}
		want := encode(kept)
		if kept == all {
			want = nil
		}
		if got, err := c.Only(ids); err != nil || !bytes.Equal(got, want) {
			t.Errorf("columns %v: got %x (%v), want %x", ids, got, err, want)
		}
	}
}
