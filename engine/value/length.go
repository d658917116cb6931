package value

import "encoding/binary"

// tagLengths has the length of each encoding that its tag alone decides, and otherwise 0.
var tagLengths = func() (lengths [256]uint8) {
	for tag := range lengths {
		switch {
		case tag >= int(tagShortString):
			lengths[tag] = uint8(1 + tag&^int(tagShortString))
		case tag >= int(tagSmallInt) || tag <= int(tagTrue):
			lengths[tag] = 1
		case tag == int(tagDouble):
			lengths[tag] = 9
		}
	}
	return lengths
}()

// tagNumbers has the number of varints after each tag that is followed by nothing else.
var tagNumbers = [256]uint8{tagInt: 1, tagDate: 1, tagTimestamp: 2, tagDecimal: 2}

// LengthByTag returns the length of a value's binary form from its first byte. It is 0 if only
// Length can tell.
func LengthByTag(tag byte) int { return int(tagLengths[tag]) }

// Length returns the length of the value at the start of src. For scalars, it is faster than SkipBinary.
func Length(src []byte) (int, error) {
	if len(src) == 0 {
		return 0, ErrTruncated
	}
	if length := LengthByTag(src[0]); 0 < length && length <= len(src) {
		return length, nil
	}
	for at, left := 1, tagNumbers[src[0]]; left > 0 && at < min(len(src), binary.MaxVarintLen64); at++ {
		if src[at] >= 0x80 {
			continue
		}
		if left--; left == 0 {
			return at + 1, nil
		}
	}
	rest, err := SkipBinary(src)
	return len(src) - len(rest), err
}

// ShortText returns the text in the binary form of one value, if that is a short string.
func ShortText(encoded []byte) (text []byte, ok bool) {
	if len(encoded) == 0 || encoded[0] < tagShortString {
		return nil, false
	}
	return encoded[1:], true
}
