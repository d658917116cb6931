package router

import (
	"encoding/json"
	"time"
)

// ceil is a duration in whole units, rounded up.
func ceil(d, unit time.Duration) int64 { return int64((d + unit - 1) / unit) }

// appendMember appends a member whose value is a plain structure.
func appendMember(dst []byte, name string, v any) []byte {
	raw, err := json.Marshal(v)
	if err != nil {
		return dst // unreachable for structs of strings and numbers
	}
	return append(append(dst, name...), raw...)
}

func comma(dst []byte, i int) []byte {
	if i > 0 {
		return append(dst, ',')
	}
	return dst
}
