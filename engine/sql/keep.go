package sql

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/ncruces/go-sqlite3"
	"github.com/sqlc-dev/meyer/ast"

	"lockstep/engine/value"
)

// min, max and nullif return a value that they compare, and a collation can't compare text with a
// number. So their arguments become blobs that begin with the converted value, in a form that sorts
// by its bytes, and end with the original.

// unpackFunction returns the original in such a blob. With two, it is nullif.
const unpackFunction = "compared_original"

const (
	// inKey marks the type of an original that the key has.
	inKey = 0x80
	// groupBytes is the size of the parts of a text in a key. Each is followed by its length, and the last isn't full.
	groupBytes = 32
)

// extreme adapts the aggregates min and max.
func (a *analysis) extreme(e *ast.FuncCall, o operand) {
	if c, needed := o.sortKey(); needed {
		c.packs = true
		a.convert(o, c)
		a.edits.wrap(e, " "+unpackFunction+"(", ") ")
	} else if a.collateSorted(o); o.hasMixedTimes() {
		a.collations++
	}
}

// compareAndKeep adapts nullif, or min and max with several arguments.
func (a *analysis) compareAndKeep(e *ast.FuncCall, ordered bool, args []operand) {
	switch packed := a.compare(ordered, args, true); {
	case packed && ordered:
		a.edits.wrap(e, " "+unpackFunction+"(", ") ")
	case packed:
		a.edits.replace(e.Name, " "+unpackFunction)
	case union(args).hasMixedTimes():
		a.collate(args[0])
		a.collations++
	}
}

// pack returns the sorted form of key, the original, and the position of the original. A text or a
// blob that is its own key is there only once, because twice a large one would be too large.
func pack(key value.Value, original sqlite3.Value) []byte {
	typ, converted := original.Type(), !key.IsNull()
	if typ == sqlite3.BLOB {
		key = value.OfBytes(string(original.RawBlob()))
	} else if !converted {
		key = valueOf(original)
	}
	b := sortedForm(key)
	at := len(b)
	switch b = append(b, byte(typ)); typ {
	case sqlite3.INTEGER:
		b = binary.BigEndian.AppendUint64(b, uint64(original.Int64()))
	case sqlite3.FLOAT:
		b = binary.BigEndian.AppendUint64(b, math.Float64bits(original.Float()))
	default:
		if converted {
			b = append(b, original.RawBlob()...)
		} else {
			b[at] |= inKey
		}
	}
	return binary.BigEndian.AppendUint32(b, uint32(at))
}

// sortedForm returns bytes that sort as SQLite sorts the value: numbers, then text, then blobs.
func sortedForm(v value.Value) []byte {
	number := func(f float64, rest int64) []byte {
		bits := math.Float64bits(math.Abs(f)) | 1<<63
		if f < 0 {
			bits = ^bits
		}
		return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte{'0'}, bits), uint64(rest)^1<<63)
	}
	integer := func(i int64) []byte { // a double has its upper bits exactly
		if -value.MaxSafeInt <= i && i <= value.MaxSafeInt {
			return number(float64(i), 0)
		}
		const lower = 1<<11 - 1
		return number(float64(i&^lower), i&lower)
	}
	text := func(class, s string) []byte {
		b := []byte(class)
		for ; len(s) >= groupBytes; s = s[groupBytes:] {
			b = append(append(b, s[:groupBytes]...), groupBytes)
		}
		return append(append(append(b, s...), make([]byte, groupBytes-len(s))...), byte(len(s)))
	}
	switch v.Kind() {
	case value.Int:
		return integer(v.Int())
	case value.Duration:
		return integer(v.Duration())
	case value.Uint:
		if v.Uint() > math.MaxInt64 {
			return text("1", uintText(v.Uint()))
		}
		return integer(int64(v.Uint()))
	case value.Double:
		if f := v.Double(); f == math.Trunc(f) && math.Abs(f) < 1<<63 {
			return integer(int64(f))
		}
		return number(v.Double(), 0)
	case value.Timestamp:
		return text("1", string(appendTimestamp(nil, v)))
	case value.Bytes:
		return text("2", v.Str())
	}
	return text("1", v.Str())
}

func split(v sqlite3.Value) (key, original []byte) {
	b := v.RawBlob()
	if len(b) == 0 {
		return nil, nil
	}
	end := len(b) - 4
	at := binary.BigEndian.Uint32(b[end:])
	return b[:at], b[at:end]
}

func unpack(ctx sqlite3.Context, args ...sqlite3.Value) {
	key, original := split(args[0])
	if len(args) > 1 {
		if other, _ := split(args[1]); bytes.Equal(key, other) {
			return
		}
	}
	if original == nil {
		return
	}
	content := bytes.Clone(original[1:]) // a result may move SQLite's memory
	if original[0]&inKey != 0 {
		for group := range slices.Chunk(key[1:], groupBytes+1) {
			content = append(content, group[:group[groupBytes]]...)
		}
	}
	switch sqlite3.Datatype(original[0] &^ inKey) {
	case sqlite3.INTEGER:
		ctx.ResultInt64(int64(binary.BigEndian.Uint64(content)))
	case sqlite3.FLOAT:
		ctx.ResultFloat(math.Float64frombits(binary.BigEndian.Uint64(content)))
	case sqlite3.TEXT:
		ctx.ResultText(string(content))
	default:
		ctx.ResultBlob(content)
	}
}
