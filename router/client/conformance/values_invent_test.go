//go:build clients

package conformance

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

// typedValue is a value, which each driver turns into its language's own type.
type typedValue struct {
	// Type is a type of column, or "null". It is "any" for a value that clients don't decode.
	Type string `json:"type"`
	// Text is the value as the API writes it, without quotes. For json and any, it is JSON.
	Text string `json:"text"`
}

// valueColumn has different values of one type.
type valueColumn struct {
	typeName string
	values   []typedValue
}

// decimalScale leaves 20 of a decimal's 38 digits before the point.
const decimalScale = 18

// inventor draws values that a language can hold.
type inventor struct {
	*rand.Rand
	tick time.Duration // the resolution of its timestamps and durations
}

// column returns the extreme values of a type, and up to count others. It is empty for an unknown type.
func (in inventor) column(typeName string, count int) valueColumn {
	column := valueColumn{typeName: typeName}
	texts := in.extremes(typeName)
	if texts == nil {
		return column
	}
	for range count {
		texts = append(texts, in.draw(typeName))
	}
	for _, text := range texts {
		if value := (typedValue{typeName, text}); !slices.Contains(column.values, value) {
			column.values = append(column.values, value)
		}
	}
	return column
}

func (in inventor) extremes(typeName string) []string {
	switch typeName {
	case "bool":
		return []string{"true", "false"}
	case "int":
		return strings.Fields(`0 -1 9007199254740991 9007199254740992 9007199254740993 -9007199254740993
			9223372036854775807 -9223372036854775808`)
	case "uint":
		return strings.Fields(`0 9007199254740993 9223372036854775807 9223372036854775808
			18446744073709551614 18446744073709551615`)
	case "double":
		return strings.Fields(`0 1 0.30000000000000004 5e-324 -2.2250738585072014e-308 1.7976931348623157e+308
			9007199254740992 -1234567890123456800 12345678901234567000 1e+21`)
	case "decimal":
		return strings.Fields(`0.000000000000000000 0.000000000000000001 19.900000000000000000 9007199254740993.000000000000000000
			99999999999999999999.999999999999999999 -99999999999999999999.999999999999999999`)
	case "string": // most of them look like another type
		return []string{"", "007", "1e3", "1.50", "null", "true", "90s", "aGk=", "18446744073709551615", `{"b": 1, "a": 2}`,
			"2026-03-01", "2026-03-01T08:00:00.000000000Z", "a\x00b", " it's \"größer\",\n\\ \u2028😀"}
	case "bytes":
		return []string{"", "AA==", "/w==", "+/8A", "MTIz"}
	case "date": // on the last two, the clocks of valueZones change
		return strings.Fields(`0001-01-01 9999-12-31 1582-10-10 1969-12-31 2024-02-29 2026-03-08 2026-09-27`)
	case "timestamp":
		return []string{
			"0001-01-01T00:00:00Z", in.timestamp(time.Date(9999, 12, 31, 23, 59, 59, 999_999_999, time.UTC)),
			"1850-06-01T12:00:00Z", // the offsets of zones had seconds then
			"1969-12-31T23:59:59.5Z", "1970-01-01T00:00:00Z",
			"2026-04-04T13:30:00Z", "2026-04-04T14:30:00Z", // the same time on Chatham's clocks
			"2026-11-01T04:00:00Z", "2026-11-01T05:00:00Z", // and on those of St. John's
		}
	case "duration":
		return []string{"0s", "5400s", in.duration(in.tick), in.duration(-in.tick), in.duration(math.MaxInt64), in.duration(math.MinInt64)}
	case "json":
		return strings.Fields(`true false 0 -1.5 1e+21 9007199254740993 "" "12" "null" "é😀" [] {} [null]
			{"__proto__":1,"a":[-9223372036854775808,9223372036854775807,0.1]}`)
	}
	return nil
}

func (in inventor) draw(typeName string) string {
	switch typeName {
	case "bool":
		return strconv.FormatBool(in.IntN(2) == 0)
	case "int":
		return strconv.FormatInt(in.signed(), 10)
	case "uint":
		return strconv.FormatUint(in.Uint64()>>in.IntN(16), 10)
	case "double":
		exponent := []int{in.IntN(80), in.IntN(2000) - 1000}[in.IntN(2)]
		return jsonText(math.Ldexp(in.NormFloat64(), exponent))
	case "decimal":
		return fmt.Sprintf("%d.%0*d", in.signed(), decimalScale, in.Int64N(1e18))
	case "string":
		return string([]rune{in.Int32N(0x80), in.Int32N(0xD800), 0x10000 + in.Int32N(0x100000)})
	case "bytes":
		data := make([]byte, 1+in.IntN(20))
		for i := range data {
			data[i] = byte(in.Uint32())
		}
		return base64.StdEncoding.EncodeToString(data)
	case "date":
		return in.instant().Format(time.DateOnly)
	case "timestamp": // JavaScript's Date has only milliseconds
		return in.timestamp(in.instant().Truncate([]time.Duration{1, time.Millisecond}[in.IntN(2)]))
	case "duration":
		return in.duration(time.Duration(in.signed()))
	}
	return jsonText([]any{in.document(3)})
}

func (in inventor) signed() int64 { return int64(in.Uint64()) >> in.IntN(64) }

func (in inventor) instant() time.Time {
	first, end := time.Time{}.Unix(), time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC).Unix()
	return time.Unix(first+in.Int64N(end-first), in.Int64N(1e9)).UTC()
}

func (in inventor) timestamp(t time.Time) string {
	return t.Truncate(in.tick).Format(time.RFC3339Nano)
}

func (in inventor) duration(d time.Duration) string {
	d = d.Truncate(in.tick)
	sign := ""
	if d < 0 {
		sign = "-"
	}
	seconds := fmt.Sprintf("%s%d.%09d", sign, (d / time.Second).Abs(), (d % time.Second).Abs())
	return strings.TrimSuffix(strings.TrimRight(seconds, "0"), ".") + "s"
}

func (in inventor) document(depth int) any {
	if depth == 0 || in.IntN(4) == 0 {
		return []any{nil, true, in.signed(), in.Float64(), "text"}[in.IntN(5)]
	}
	members := map[string]any{}
	for range in.IntN(4) {
		members[string('a'+in.Int32N(26))] = in.document(depth - 1)
	}
	return members
}

func jsonText(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(text)
}
