// Package keys encodes the columns of a key so that the encoded bytes have the same order as
// the values. So the store, which only compares bytes, keeps rows and index entries in the
// order of their keys.
//
// The encoding of a column is never a prefix of another encoding of the same column. So a
// tuple can simply be the concatenation of its columns, and the tuples with given first
// columns are exactly those with the corresponding prefix.
//
// # The encoding
//
// All values of a column have the same type or are null. The type is not encoded.
//
//	null       00 00, before everything else
//	bool       01 false, 02 true
//	int        one byte 09..f6 for -119..118; otherwise a byte with the number of
//	           bytes that follow, f7..fe for positive and 08..01 for negative ints,
//	           big-endian
//	uint       one byte 01..f6 for 0..245; otherwise f7..fe and one to eight bytes
//	double     IEEE 754 with the sign bit inverted; all bits inverted if negative
//	string     its bytes with 00 as 00 ff, followed by 00 01
//	bytes      like string
//	timestamp  its Unix seconds as an int, its nanoseconds as a uint
//	duration   its nanoseconds as an int
//	date       its days since 1970 as an int
//	decimal    80 for zero; otherwise a byte for the exponent and one for each pair of
//	           digits, all inverted if negative. The scale is not encoded.
//
// Every value has exactly one encoding, and Decode rejects all others.
//
// # What it never does
//
// It does not enforce MaxKey: callers do, with an error that fits the situation.
package keys
