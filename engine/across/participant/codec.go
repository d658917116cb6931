package participant

import (
	"errors"

	"lockstep/engine/record"
)

// version is the first byte of every record.
const version = 1

var errDamaged = errors.New("a record of a transaction across groups is damaged")

// Record is anything that is logged or stored. One method lists its fields for both directions.
type Record interface{ fields(*record.Codec) }

// Encode returns the stored form of a record.
func Encode(r Record) []byte {
	c := record.Codec{Buf: append(make([]byte, 0, 256), version), Form: record.Signed}
	r.fields(&c)
	return c.Buf
}

// Decode fills a record. Its byte slices refer to src.
func Decode(src []byte, r Record) error {
	if len(src) == 0 || src[0] != version || !record.Decode(src[1:], record.Signed, r.fields) {
		return errDamaged
	}
	return nil
}

// flag differs from record.Flags: it reads every number but 0 as true.
func flag(c *record.Codec, f *bool) {
	n := 0
	if *f {
		n = 1
	}
	record.Numbers(c, &n)
	*f = n != 0
}
