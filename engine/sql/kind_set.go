package sql

import (
	"math/bits"

	"lockstep/engine/lang"
	"lockstep/engine/value"
)

// kindSet describes the values of a result's column. It has a bit for each lang.Kind among them, and two about its ints.
type kindSet uint32

const (
	hasNegativeInt kindSet = 1 << 30
	hasLargeInt    kindSet = 1 << 31 // a double might round it
	aboutInts              = hasNegativeInt | hasLargeInt
)

func (s *kindSet) add(kind lang.Kind, v value.Value) {
	*s |= 1 << kind
	if kind != lang.KInt {
		return
	}
	if v.Int() < 0 {
		*s |= hasNegativeInt
	}
	if v.Int() < -value.MaxSafeInt || v.Int() > value.MaxSafeInt {
		*s |= hasLargeInt
	}
}

// hasOnly is also true if the set is empty.
func (s kindSet) hasOnly(kind lang.Kind) bool { return s&^aboutInts&^(1<<kind) == 0 }

// common returns a type that holds each value exactly, or KNull.
func (s kindSet) common() lang.Kind {
	switch kinds := s &^ aboutInts; {
	case bits.OnesCount32(uint32(kinds)) == 1:
		return lang.Kind(bits.TrailingZeros32(uint32(kinds)))
	case kinds == 1<<lang.KInt|1<<lang.KDouble && s&hasLargeInt == 0:
		return lang.KDouble
	case kinds == 1<<lang.KInt|1<<lang.KUint && s&hasNegativeInt == 0: // SQLite has a small uint as an int
		return lang.KUint
	}
	return lang.KNull
}
