package program

import (
	"cmp"
	"slices"

	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// Drawn spans the numbers that sequences have given to the keys of an import's rows. The input can't
// have known them, so a row that names one is another row. The zero value is empty.
type Drawn struct{ First, Last int64 }

func (d Drawn) with(n int64) Drawn { return Drawn{min(cmp.Or(d.First, n), n), max(d.Last, n)} }

// mayHave reports whether the import may have numbered a stored row.
func (d Drawn) mayHave(t *schema.Table, row value.Value) bool {
	return d.First > 0 && slices.ContainsFunc(t.Sequences, func(c int) bool {
		return t.IsKey(c) && d.First <= row.Field(c).Int() && row.Field(c).Int() <= d.Last
	})
}

// meetsDrawn doesn't say already_exists, because the remedies for that would lose one of the rows.
func meetsDrawn(t *schema.Table, key []value.Value) *Abort {
	return &Abort{Code: CodeConflict, Columns: t.Names(t.Key), Message: "the sequence of " + t.Name + " may have given the key " + KeyText(key) +
		" to an earlier row of this import; give this row another key or none"}
}
