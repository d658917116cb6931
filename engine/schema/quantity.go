package schema

import (
	"math/big"
	"regexp"
	"strconv"

	"lockstep/engine/schema/tree"
)

const (
	dayMillis = 24 * 60 * 60 * 1000
	// maxDurationMillis is a hundred years, whose nanoseconds still fit into an int64.
	maxDurationMillis = 100 * 366 * dayMillis
	maxSizeBytes      = 1 << 50
)

var (
	quantity      = regexp.MustCompile(`^([0-9]{1,18}(?:\.[0-9]{1,9})?) ?([a-zA-Z]*)`)
	durationUnits = map[string]int64{"ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000, "d": dayMillis}
	sizeUnits     = map[string]int64{
		"": 1, "B": 1, "kB": 1e3, "KB": 1e3, "MB": 1e6, "GB": 1e9, "TB": 1e12,
		"KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30, "TiB": 1 << 40,
	}
)

// cutQuantity reads a number with a unit, and rounds it up. It uses no floating point, because
// all replicas must agree.
func cutQuantity(text string, units map[string]int64, limit int64) (n int64, rest string, ok bool) {
	match := quantity.FindStringSubmatch(text)
	if match == nil || units[match[2]] == 0 {
		return 0, "", false
	}
	r, ok := new(big.Rat).SetString(match[1])
	if !ok || r.Mul(r, big.NewRat(units[match[2]], 1)).Cmp(big.NewRat(limit, 1)) > 0 {
		return 0, "", false
	}
	if n = new(big.Int).Quo(r.Num(), r.Denom()).Int64(); !r.IsInt() {
		n++
	}
	return n, text[len(match[0]):], true
}

// ParseDuration reads a duration like 500ms, 1h30m or 7d, of at most a hundred years.
func ParseDuration(text string) (millis int64, ok bool) {
	if text == "0" {
		return 0, true
	}
	if len(text) > MaxNameBytes {
		return 0, false
	}
	for text != "" {
		var n int64
		if n, text, ok = cutQuantity(text, durationUnits, maxDurationMillis-millis); !ok {
			return 0, false
		}
		millis += n
	}
	return millis, ok
}

// readAge reads a duration. It returns 0 only if that is missing or wrong.
func readAge(c tree.Cursor) int64 {
	if !c.Here() {
		return 0
	}
	millis, ok := ParseDuration(c.Node.Text)
	if !ok {
		c.Fail(tree.Invalid, "a duration of at most 100 years is wanted here, such as 90s, 12h or 7d")
		return 0
	}
	return max(millis, 1)
}

// readSize reads a number of bytes. It returns 0 only if that is missing or wrong.
func readSize(c tree.Cursor) int64 {
	if !c.Here() {
		return 0
	}
	n, rest, ok := cutQuantity(c.Node.Text, sizeUnits, maxSizeBytes)
	if !ok || rest != "" || n == 0 {
		c.Fail(tree.Invalid, "a size from 1 byte to 1024TiB is wanted here, such as 500MB or 1GiB")
		return 0
	}
	return n
}

// durationText writes a duration in the largest unit that divides it.
func durationText(millis int64) string {
	for _, unit := range []string{"d", "h", "m", "s"} {
		if one, _ := ParseDuration("1" + unit); millis%one == 0 {
			return strconv.FormatInt(millis/one, 10) + unit
		}
	}
	return strconv.FormatInt(millis, 10) + "ms"
}
