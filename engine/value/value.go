package value

import (
	"math"
	"unsafe"
)

// Kind is the type of a Value at run time. The order of the constants is part of the
// binary format: append only.
type Kind uint8

const (
	Null Kind = iota
	Bool
	Int
	Uint
	Double
	String
	Bytes
	Timestamp
	Duration
	List
	Map
	Object
	Decimal
	Date
)

// String returns the name of the type in the language.
func (k Kind) String() string {
	switch k {
	case Null:
		return "null"
	case Bool:
		return "bool"
	case Int:
		return "int"
	case Uint:
		return "uint"
	case Double:
		return "double"
	case String:
		return "string"
	case Bytes:
		return "bytes"
	case Timestamp:
		return "timestamp"
	case Duration:
		return "duration"
	case List:
		return "list"
	case Map:
		return "map"
	case Object:
		return "object"
	case Decimal:
		return "decimal"
	case Date:
		return "date"
	}
	return "invalid"
}

// Value is an immutable value of the language. The zero Value is null. Values are passed
// by value and never boxed, so that scalars cause no allocation. They can't be compared
// with ==: use Equal or Same.
//
// A Value has three words. The compiler keeps structs of up to four words and four fields
// in registers, and copies larger ones through memory at every call and return. Therefore
// text is stored as the parts of a Go string, which is assembled on demand.
type Value struct {
	_    [0]func()      // prevents == and use as a map key, which would compare text by its address
	head uint64         // the type, the mark and additional data; see the constants below
	bits uint64         // Bool, Int, Uint, Double (IEEE bits), Timestamp (Unix seconds), Duration (nanoseconds), Date (days), Decimal (coefficient); otherwise 0
	ptr  unsafe.Pointer // String, Bytes: the first byte, nil if empty; List, Map, Object: the *Composite; a wide Decimal: the *wideCoefficient; otherwise nil
}

// The head of a Value, from its low end: eight bits of Kind, the mark, the scale, and from aside on
// a number of 48 bits, which is enough for the length of any text in memory.
const (
	markJSON   = 1 << 8 // Int beyond MaxSafeInt that is written as a JSON number; see OfJSONInt
	scaleShift = 9      // Decimal: seven bits of scale
	aside      = 16     // String, Bytes: length in bytes; Timestamp: nanoseconds within the second; otherwise 0
)

// OfBool makes a Bool.
func OfBool(b bool) Value {
	if b {
		return Value{head: uint64(Bool), bits: 1}
	}
	return Value{head: uint64(Bool)}
}

// OfInt makes an Int.
func OfInt(i int64) Value { return Value{head: uint64(Int), bits: uint64(i)} }

// OfJSONInt makes an Int that is part of a json value. AppendJSON writes it as a number,
// however large, because users expect to get their JSON back unchanged. Otherwise it is
// equivalent to OfInt(i). Typed columns and params use OfInt(v.Int()).
func OfJSONInt(i int64) Value {
	if i > MaxSafeInt || i < -MaxSafeInt {
		return Value{head: uint64(Int) | markJSON, bits: uint64(i)}
	}
	return OfInt(i)
}

// OfUint makes a Uint.
func OfUint(u uint64) Value { return Value{head: uint64(Uint), bits: u} }

// OfDouble makes a Double. It converts -0 to 0, so that equal numbers have equal bytes.
// The caller must reject NaN and infinities.
func OfDouble(f float64) Value {
	if f == 0 {
		f = 0
	}
	return Value{head: uint64(Double), bits: math.Float64bits(f)}
}

// OfString makes a String, which must be valid UTF-8.
func OfString(s string) Value { return ofText(String, s) }

// OfBytes makes a Bytes value from binary data in a string.
func OfBytes(b string) Value { return ofText(Bytes, b) }

// ofText makes a String or Bytes. Empty text has no pointer, so that it does not keep the
// memory alive that it was part of.
func ofText(kind Kind, s string) Value {
	if s == "" {
		return Value{head: uint64(kind)}
	}
	return Value{head: uint64(kind) | uint64(len(s))<<aside, ptr: unsafe.Pointer(unsafe.StringData(s))}
}

// OfTimestamp makes a Timestamp from Unix seconds and nanoseconds within the second,
// which must be valid (ValidTimestamp).
func OfTimestamp(seconds int64, nanos int32) Value {
	return Value{head: uint64(Timestamp) | uint64(uint32(nanos))<<aside, bits: uint64(seconds)}
}

// OfDuration makes a Duration in nanoseconds.
func OfDuration(nanos int64) Value { return Value{head: uint64(Duration), bits: uint64(nanos)} }

// Kind returns the type of the value.
func (v Value) Kind() Kind { return Kind(v.head) }

// IsNull reports whether the value is null.
func (v Value) IsNull() bool { return v.Kind() == Null }

// Bool returns the content of a Bool. Like the accessors below, it has no meaning for
// other types.
func (v Value) Bool() bool { return v.bits != 0 }

// Int returns the content of an Int.
func (v Value) Int() int64 { return int64(v.bits) }

// Uint returns the content of a Uint.
func (v Value) Uint() uint64 { return v.bits }

// Double returns the content of a Double.
func (v Value) Double() float64 { return math.Float64frombits(v.bits) }

// Str returns the content of a String or Bytes, and "" for other types.
func (v Value) Str() string {
	if v.ptr == nil {
		return ""
	}
	return unsafe.String((*byte)(v.ptr), v.head>>aside) // the length is 0 for the other types
}

// Seconds returns the Unix seconds of a Timestamp.
func (v Value) Seconds() int64 { return int64(v.bits) }

// Nanos returns the nanoseconds within the second of a Timestamp.
func (v Value) Nanos() int32 { return int32(v.head >> aside) }

// Duration returns the nanoseconds of a Duration.
func (v Value) Duration() int64 { return int64(v.bits) }

// fromJSON reports whether the value has the mark of OfJSONInt.
func (v Value) fromJSON() bool { return v.head&markJSON != 0 }

// GoString returns the type and the JSON form for test messages (%#v).
func (v Value) GoString() string { return v.Kind().String() + " " + string(AppendJSON(nil, v)) }

// IsNumber reports whether the value is an Int, a Uint or a Double.
func (v Value) IsNumber() bool { return v.Kind() >= Int && v.Kind() <= Double }

// IsKey reports whether the value may be a key of a map: a Bool, an Int, a Uint or a
// String.
func (v Value) IsKey() bool {
	return v.Kind() == String || v.Kind() == Int || v.Kind() == Bool || v.Kind() == Uint
}
