package program

import (
	"cmp"
	"maps"
	"slices"

	"lockstep/engine/lang"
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

// importCounters reads the field sequences.
func (p *parser) importCounters() (map[string]int64, *Refusal) {
	if kind := nextToken(&p.dec).Kind(); kind != '{' {
		return nil, refusal(CodeMalformed, "/import/sequences", "an object with a number for each sequence is wanted here, not "+kindText(kind))
	}
	counters := map[string]int64{}
	for p.dec.PeekKind() == '"' {
		name := nextToken(&p.dec).String()
		last, problem := lang.DecodeJSON(&p.dec, lang.Type{Kind: lang.KInt})
		if problem != nil {
			return nil, refusal(CodeMalformed, "/import"+problem.Pointer, problem.Reason)
		}
		counters[name] = last.Int()
	}
	nextToken(&p.dec)
	return counters, nil
}

// appendCounters writes counters in the form of the log.
func appendCounters(dst []byte, t *schema.Table, counters map[string]int64) ([]byte, *Refusal) {
	for _, name := range slices.Sorted(maps.Keys(counters)) {
		at, ok := t.Column(name)
		if !ok || !t.Columns[at].Sequence {
			return nil, refusal(CodeInvalid, "/import/sequences/"+escapePointer(name), t.Name+" has no sequence "+quote(name)+"; leave it out, or give that column sequence: true")
		}
		dst = appendParams(append(dst, 0), []value.Value{value.OfString(t.Columns[at].Name), value.OfInt(counters[name])})
	}
	return dst, nil
}

// takeCounters removes the counters from the start of the rows, and returns them by column.
func (b *importRun) takeCounters() (counters []value.Value) {
	for len(b.rest) > 0 && b.rest[0] == 0 {
		name, rest, _ := value.DecodeBinary(b.rest[1:])
		last, rest, err := value.DecodeBinary(rest)
		if err != nil || name.Kind() != value.String || last.Kind() != value.Int {
			break // it is a row
		}
		at, ok := b.table.Column(name.Str())
		if !ok || !b.table.Columns[at].Sequence {
			break // decode aborts the batch
		}
		if counters == nil {
			counters = make([]value.Value, len(b.table.Columns))
		}
		counters[at], b.rest = last, rest
	}
	return counters
}
