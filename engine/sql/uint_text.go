package sql

import (
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine/value"
)

// A uint above the largest int is text with a fixed number of digits, so that it sorts as a number.
// Its leading zero must not get into other text. So every function loses it, unless it is known to need it.

// unpaddedFunction removes that zero. Only adapted statements may call it.
const unpaddedFunction = "unpadded uint"

// paddedFunctions pass a value on, compare it, or read it as a number.
var paddedFunctions = slices.Concat(sumFunctions, mathFunctions, strings.Fields(`coalesce ifnull if iif nullif min max count
	first_value last_value nth_value lag lead likely unlikely likelihood typeof decimal div`))

// firstUnpadded has all digits by itself.
const firstUnpadded uint64 = 1e19

func needsPadding(v value.Value) bool {
	return v.Kind() == value.Uint && math.MaxInt64 < v.Uint() && v.Uint() < firstUnpadded
}

// hasPaddedParams reports whether SQLite gets a parameter with a leading zero.
func (r *Request) hasPaddedParams() bool {
	if len(r.Named) > 0 {
		return slices.ContainsFunc(slices.Collect(maps.Values(r.Named)), needsPadding)
	}
	return slices.ContainsFunc(r.Positional, needsPadding)
}

func (a *analysis) mayBePadded(f form) bool {
	return f.has(fromUint) || f.has(fromParam) && a.statement.hasPaddedParams
}

// unpad is for operands that become a part of a text.
func (a *analysis) unpad(list ...operand) {
	for _, o := range list {
		if a.mayBePadded(o.form) {
			a.wrap(o, " "+sqlite3.QuoteIdentifier(unpaddedFunction)+"(", ") ", true)
		}
	}
}

// withoutPadding returns the digits of a padded uint, or nil for any other value.
func withoutPadding(v sqlite3.Value) []byte {
	if v.Type() != sqlite3.TEXT || len(v.RawText()) != uintDigits {
		return nil
	}
	digits := v.RawText()[1:]
	if u, err := value.ParseUint(digits); v.RawText()[0] != '0' || err != nil || !needsPadding(u) {
		return nil
	}
	return digits
}

func unpadded(ctx sqlite3.Context, args ...sqlite3.Value) {
	if digits := withoutPadding(args[0]); digits != nil {
		ctx.ResultRawText(digits)
	} else {
		ctx.ResultValue(args[0])
	}
}
