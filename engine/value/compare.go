package value

import (
	"cmp"
	"math"
	"strings"
)

// Equal implements the equality of CEL. Numbers of different types are equal if their
// exact values are: ints are not rounded to doubles. Other values of different types are
// not equal. Lists are equal if their elements are, and maps if they have equal keys with
// equal values. Objects must also have the same shape. A decimal never equals a double.
func Equal(a, b Value) bool {
	if a.Kind() != b.Kind() {
		order, ok := Compare(a, b)
		return ok && order == 0
	}
	switch a.Kind() {
	case Null:
		return true
	case String, Bytes:
		return a.Str() == b.Str()
	case Timestamp:
		return a.bits == b.bits && a.Nanos() == b.Nanos()
	case Decimal:
		return compareDecimals(a, b) == 0
	case List, Map, Object:
		return equalComposites(a.Comp(), b.Comp())
	}
	return a.bits == b.bits // sufficient for doubles, because OfDouble normalizes zero and there is no NaN
}

// Same reports whether a and b are identical, which is stricter than Equal. They must
// have the same type, the same mark (OfJSONInt), scale and content. Lists, maps and
// objects must share the same body.
func Same(a, b Value) bool {
	return a.head == b.head && a.bits == b.bits && (a.ptr == b.ptr || (a.Comp() == nil && Equal(a, b)))
}

// equalComposites compares two bodies of the same type. The keys of maps are sorted, so
// equal maps have equal keys at equal positions.
func equalComposites(a, b *Composite) bool {
	if a == b {
		return true
	}
	if a.shape != b.shape || len(a.elems) != len(b.elems) {
		return false
	}
	for i := range a.keys {
		if CompareKeys(a.keys[i], b.keys[i]) != 0 {
			return false
		}
	}
	for i := range a.elems {
		if !Equal(a.elems[i], b.elems[i]) {
			return false
		}
	}
	return true
}

// Compare orders two numbers of any types by value. It also orders two bools (false
// first), strings or bytes (by bytes), timestamps, dates, or durations. ok is false for other
// values, and for a decimal with a double.
func Compare(a, b Value) (order int, ok bool) {
	if a.Kind() != b.Kind() {
		if a.IsNumber() && b.IsNumber() {
			return compareNumbers(a, b), true
		}
		if a.IsExact() && b.IsExact() {
			return compareDecimals(a, b), true
		}
		return 0, false
	}
	switch a.Kind() {
	case Int, Duration, Date:
		return cmp.Compare(int64(a.bits), int64(b.bits)), true
	case Bool, Uint:
		return cmp.Compare(a.bits, b.bits), true
	case Decimal:
		return compareDecimals(a, b), true
	case Double:
		return compareDoubles(a.Double(), b.Double()), true
	case String, Bytes:
		return strings.Compare(a.Str(), b.Str()), true
	case Timestamp:
		if c := cmp.Compare(a.Seconds(), b.Seconds()); c != 0 {
			return c, true
		}
		return cmp.Compare(a.Nanos(), b.Nanos()), true
	}
	return 0, false
}

// CompareKeys defines the order of keys in a map: false, true, numbers by value
// regardless of their types, strings by bytes. It includes doubles, because they can be
// looked up, although they are never keys.
func CompareKeys(a, b Value) int {
	if a.Kind() == String && b.Kind() == String {
		return strings.Compare(a.Str(), b.Str())
	}
	if c := cmp.Compare(keyRank(a.Kind()), keyRank(b.Kind())); c != 0 {
		return c
	}
	c, _ := Compare(a, b)
	return c
}

// keyRank groups the types of keys. Only keys of the same rank can be compared directly.
func keyRank(k Kind) int {
	switch k {
	case Bool:
		return 0
	case Int, Uint, Double:
		return 1
	case String:
		return 2
	}
	return 3
}

// compareNumbers compares the exact values of two numbers.
func compareNumbers(a, b Value) int {
	switch {
	case a.Kind() == b.Kind():
		c, _ := Compare(a, b)
		return c
	case a.Kind() > b.Kind(): // leaves (Int, Uint), (Int, Double) and (Uint, Double)
		return -compareNumbers(b, a)
	case b.Kind() == Uint:
		if a.Int() < 0 {
			return -1
		}
		return cmp.Compare(a.bits, b.bits)
	case a.Kind() == Int:
		return compareIntDouble(a.Int(), b.Double())
	}
	return compareUintDouble(a.Uint(), b.Double())
}

// compareIntDouble does not round i to 53 bits, so that equality stays transitive: 2^53
// and 2^53+1 can't both equal the same double.
func compareIntDouble(i int64, d float64) int {
	if d >= 1<<63 {
		return -1
	}
	if d < -(1 << 63) {
		return 1
	}
	whole := int64(d) // rounded towards zero, exact in this range
	if c := cmp.Compare(i, whole); c != 0 {
		return c
	}
	return compareDoubles(0, d-float64(whole))
}

// compareUintDouble is compareIntDouble for unsigned integers.
func compareUintDouble(u uint64, d float64) int {
	if d >= 1<<64 {
		return -1
	}
	if d < 0 {
		return 1
	}
	whole := uint64(math.Floor(d))
	if c := cmp.Compare(u, whole); c != 0 {
		return c
	}
	return compareDoubles(0, d-float64(whole))
}

// compareDoubles compares two doubles that are not NaN.
func compareDoubles(a, b float64) int {
	if a < b {
		return -1
	}
	if a > b {
		return 1
	}
	return 0
}
