package engine

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"strconv"

	"lockstep/engine/keys"
	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// Page is a part of a table, in the order of its key or of an index.
type Page struct {
	Rows []value.Value
	Next string // token for the next page; empty at the end
}

// PageOptions selects the rows of a page.
type PageOptions struct {
	Index  string   // name of an index; empty: order by the key
	Prefix []string // values of the leading columns, as text
	Limit  int      // number of rows, 1 to MaxPageRows
	After  string   // Next of the previous page; empty: the first page
}

func badLimit(most int) *InputError {
	return &InputError{"limit", "it is a number from 1 to " + strconv.Itoa(most)}
}

// Page reads the rows whose leading key or index columns match a prefix, starting after
// the previous page.
func (v *View) Page(table string, o PageOptions) (Page, error) {
	t, err := v.table(table)
	if err != nil {
		return Page{}, err
	}
	if o.Limit < 1 || o.Limit > MaxPageRows {
		return Page{}, badLimit(MaxPageRows)
	}
	span, err := SpanOf(t, o.Index, o.Prefix)
	if err != nil {
		return Page{}, err
	}
	at := place{t, span.Index}
	var after []value.Value
	if o.After != "" {
		var ok bool
		if _, after, ok = at.read(at.prefixed(span.Prefix), o.After); !ok {
			return Page{}, &InputError{"after", "it is no `next` of a page with this prefix and index"}
		}
		span.From = after[len(span.Prefix):]
	}
	return v.gather(at, &span, o.Limit, after)
}

func (v *View) gather(at place, span *program.Span, limit int, after []value.Value) (p Page, err error) {
	size, more := 0, false
	var last value.Value
	err = v.guarded().Scan(at.table, span, func(row value.Value) bool {
		if after != nil {
			first := bytes.Equal(keys.AppendTuple(nil, at.of(row)), keys.AppendTuple(nil, after))
			if after = nil; first {
				return true
			}
		}
		if more = len(p.Rows) == limit || size > MaxPageBytes; more {
			return false
		}
		weight := row.Size()
		size += weight.Bytes + 8*weight.Nodes
		p.Rows, last = append(p.Rows, row), row
		return true
	})
	if err != nil {
		return Page{}, err
	}
	if more {
		p.Next = at.token(at.prefixed(span.Prefix), len(p.Rows), at.of(last))
	}
	return p, nil
}

// place is an order of rows for paging: by a table's key, or by an index and then the
// key.
type place struct {
	table *schema.Table
	index *schema.Index // nil: by the key
}

// columns returns the columns of the order.
func (p place) columns() []int {
	if p.index == nil {
		return p.table.Key
	}
	return append(append([]int(nil), p.index.Columns...), p.table.Key...)
}

// kinds returns the types of these columns.
func (p place) kinds() []value.Kind {
	if p.index == nil {
		return p.table.KeyKinds()
	}
	return append(append([]value.Kind(nil), p.index.Kinds(p.table)...), p.table.KeyKinds()...)
}

// of returns the position of a row in the order.
func (p place) of(row value.Value) []value.Value {
	var at []value.Value
	for _, c := range p.columns() {
		at = append(at, row.Field(c))
	}
	return at
}

// parse parses values for the leading columns.
func (p place) parse(field string, texts []string) ([]value.Value, error) {
	if p.index == nil {
		return parseTuple(p.table, field, texts)
	}
	return parseColumns(p.table, "the index "+p.index.Name+" and the key after it have", p.columns(), p.kinds(), field, texts)
}

// prefixed returns the bytes that bind a token to a prefix.
func (p place) prefixed(prefix []value.Value) []byte {
	return keys.AppendTuple([]byte("rows"), prefix)
}

// Parts of a token.
const (
	tokenVersion = 1
	tokenSum     = 8 // length of the checksum in bytes
)

// token encodes a position for the request for the next page. The parameter of identifies
// the query or prefix. The checksum covers it, so that altered tokens and tokens of other
// queries are rejected. The format is opaque to clients: base64url of
//
//	version:1 given tuple sum:8
//
// given, a varint, is the number of rows on the previous pages. tuple is the position in
// the form of package keys. sum is a part of the SHA-256 of these fields, of, and the ids
// of table and index.
func (p place) token(of []byte, given int, at []value.Value) string {
	raw := keys.AppendTuple(binary.AppendUvarint([]byte{tokenVersion}, uint64(given)), at)
	return base64.RawURLEncoding.EncodeToString(append(raw, p.sum(of, raw)...))
}

func (p place) sum(of, raw []byte) []byte {
	h := sha256.New()
	ids := binary.AppendUvarint(nil, uint64(p.table.ID))
	if p.index != nil {
		ids = binary.AppendUvarint(ids, uint64(p.index.ID))
	}
	for _, part := range [][]byte{ids, of, raw} {
		h.Write(binary.AppendUvarint(nil, uint64(len(part))))
		h.Write(part)
	}
	return h.Sum(nil)[:tokenSum]
}

// read decodes a token. ok is false if it is invalid or belongs to another order or
// query.
func (p place) read(of []byte, token string) (given int, at []value.Value, ok bool) {
	raw, err := base64.RawURLEncoding.Strict().DecodeString(token)
	if err != nil || len(raw) <= tokenSum || raw[0] != tokenVersion {
		return 0, nil, false
	}
	raw, sum := raw[:len(raw)-tokenSum], raw[len(raw)-tokenSum:]
	if !bytes.Equal(sum, p.sum(of, raw)) {
		return 0, nil, false
	}
	n, width := binary.Uvarint(raw[1:])
	if width <= 0 || n > 1<<62 {
		return 0, nil, false
	}
	at, rest, err := keys.Decode(raw[1+width:], p.kinds(), nil)
	return int(n), at, err == nil && len(rest) == 0
}

// SpanOf returns the rows whose leading columns have a prefix, given as text. They are in the order
// of an index, or of the key if index is empty. Its errors are of type *InputError.
func SpanOf(t *schema.Table, index string, prefix []string) (span program.Span, err error) {
	if index != "" {
		if span.Index = t.Index(index); span.Index == nil {
			return span, &InputError{"index", "the table " + t.Name + " has no index " + prose.Quote(clip(index))}
		}
	}
	span.Prefix, err = place{t, span.Index}.parse("prefix", prefix)
	return span, err
}

// Limits of a page of rows.
const (
	DefaultPageRows = 100
	MaxPageRows     = 1000
	// MaxPageBytes ends a page early, by the estimated size of its rows.
	MaxPageBytes = 4 << 20
)

// parseTuple parses values for the leading columns of a table's key, in the form that
// URLs use (value.ParseText).
func parseTuple(t *schema.Table, field string, texts []string) ([]value.Value, error) {
	return parseColumns(t, "the key of "+t.Name+" has", t.Key, t.KeyKinds(), field, texts)
}

// parseColumns parses values for the first of some columns. whose is the beginning of the
// error message about their number.
func parseColumns(t *schema.Table, whose string, columns []int, kinds []value.Kind, field string, texts []string) ([]value.Value, error) {
	if len(texts) > len(columns) {
		return nil, &InputError{field, fmt.Sprintf("%s %d columns and %d were given", whose, len(columns), len(texts))}
	}
	tuple := make([]value.Value, len(texts))
	size := 0
	for i, text := range texts {
		column := &t.Columns[columns[i]]
		v, err := value.ParseText(kinds[i], text)
		if err != nil {
			return nil, &InputError{field, prose.Sprintf("%q is no %s, which column %s is", clip(text), column.Type.String(), column.Name)}
		}
		tuple[i] = v
		size += len(text)
	}
	if size > keys.MaxKey {
		return nil, &InputError{field, fmt.Sprintf("it is longer than any key: %d bytes", keys.MaxKey)}
	}
	return tuple, nil
}

func clip(s string) string {
	const most = 64
	if len(s) > most {
		return s[:most] + "…"
	}
	return s
}
