package rows_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"lockstep/engine/rows"
	"lockstep/engine/value"
)

func TestWithChangesOnlyItsColumns(t *testing.T) {
	all := []rows.ColumnID{1, 2, 3, 4, 5, 6}
	fills := slices.Repeat([]value.Value{value.OfString("fill")}, len(all))
	values := rapid.SampledFrom([]value.Value{{}, value.OfInt(7), value.OfString("text")})
	rapid.Check(t, func(t *rapid.T) {
		first := rapid.SliceOfN(values, 1, len(all)).Draw(t, "row")
		row, want := rows.Append(nil, 9, all[:len(first)], first), slices.Concat(first, fills[len(first):])
		for range 3 {
			cols := rapid.SliceOfDistinct(rapid.SampledFrom(all), rapid.ID).Draw(t, "columns")
			slices.Sort(cols)
			var vals []value.Value
			for _, id := range cols {
				want[id-1] = values.Draw(t, "value")
				vals = append(vals, want[id-1])
			}
			var err error
			if row, err = rows.With(nil, row, cols, vals); err != nil {
				t.Fatal(err)
			}
			got := make([]value.Value, len(all))
			if rev, err := rows.Decode(row, all, fills, got); err != nil || rev != 9 || !slices.EqualFunc(got, want, same) {
				t.Fatalf("got %v at revision %d (%v), want %v", got, rev, err, want)
			}
		}
	})
}
