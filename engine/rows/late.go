package rows

import (
	"encoding/binary"
	"slices"
)

// flagLate in the format marks a row that appeared after the revision that wrote it.
const flagLate = 0x10

// Late reports whether a stored row appeared after the revision that wrote it.
func Late(row []byte) bool { return len(row) > 0 && row[0]&flagLate != 0 }

// Appeared returns the first revision at which readers saw a row.
func Appeared(row []byte) (uint64, error) {
	rev, err := Revision(row)
	if err == nil && Late(row) {
		rev, _ = binary.Uvarint(row[1:])
	}
	return rev, err
}

// AppearingAt returns a copy of a stored row that readers see from a later revision on.
//
// Only groups of format 4 or later may store the result.
func AppearingAt(row []byte, revision uint64) ([]byte, error) {
	if _, err := Revision(row); err != nil {
		return nil, err
	}
	late := append(make([]byte, 0, len(row)+binary.MaxVarintLen64), row[0]|flagLate)
	return append(binary.AppendUvarint(late, revision), row[revisionOffset(row):]...), nil
}

// revisionOffset returns where the revision begins in a row with a valid header.
func revisionOffset(row []byte) int {
	if !Late(row) {
		return 1
	}
	_, n := binary.Uvarint(row[1:])
	return 1 + n
}

// WrittenOnAppearing returns a stored row as if the revision at which it appeared had written it. A
// damaged row is returned as it is.
func WrittenOnAppearing(row []byte) []byte {
	if !Late(row) {
		return row
	}
	if _, err := Revision(row); err != nil {
		return row
	}
	at := revisionOffset(row)
	_, n := binary.Uvarint(row[at:])
	return slices.Concat([]byte{row[0] &^ flagLate}, row[1:at], row[at+n:])
}
