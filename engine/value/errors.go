package value

import "errors"

// Errors of text that can't be converted to a value. Users see them after the place in
// their document, as in "amount: out of range".
var (
	// ErrSyntax: the text does not have the form of the type.
	ErrSyntax = errors.New("wrong form")
	// ErrFraction: an integer was expected, but the number has a fractional part.
	ErrFraction = errors.New("number with a fractional part where a whole one is wanted")
	// ErrNegative: an unsigned integer was expected, but the number is negative.
	ErrNegative = errors.New("negative number where an unsigned one is wanted")
	// ErrRange: the form is correct, but the value is out of range.
	ErrRange = errors.New("out of range")
	// ErrRounding: a decimal has more digits after its point than the scale allows.
	ErrRounding = errors.New("more digits after the point than the scale allows")
)

// Errors of encoded values. The bytes come from the log or from rows, so these mean
// damage or a newer writer, never a mistake of a user.
var (
	// ErrTruncated: the bytes end within a value.
	ErrTruncated = errors.New("value: encoding is cut short")
	// ErrEncoding: AppendBinary never writes these bytes.
	ErrEncoding = errors.New("value: not an encoding of a value")
	// ErrShape: there is an object where none is expected, or the other way round, or it
	// has the wrong number of fields.
	ErrShape = errors.New("value: object does not have the shape expected")
)
