package engine

import (
	"strconv"

	"lockstep/engine/program"
	"lockstep/engine/schema"
)

// SpanOf returns the rows whose leading columns have a prefix, given as text. They are in the order
// of an index, or of the key if index is empty. Its errors are of type *InputError.
func SpanOf(t *schema.Table, index string, prefix []string) (span program.Span, err error) {
	if index != "" {
		if span.Index = t.Index(index); span.Index == nil {
			return span, &InputError{"index", "the table " + t.Name + " has no index " + strconv.Quote(clip(index))}
		}
	}
	span.Prefix, err = place{t, span.Index}.parse("prefix", prefix)
	return span, err
}
