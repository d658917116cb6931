package units

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
)

var (
	durationPart = regexp.MustCompile(`^(\d+(?:\.\d+)?) *(\pL+) *`)
	sizeWithUnit = regexp.MustCompile(`^\d+(\.\d+)? *[A-Za-z]+$`)
)

// Duration parses Go's durations, and also days, weeks, spaces and words: 30d, 1d 12h, 5 minutes.
// A day has 24 hours.
func Duration(text string) (time.Duration, error) {
	rest := strings.TrimSpace(text)
	if d, err := time.ParseDuration(rest); err == nil {
		return d, nil
	}
	var sum time.Duration
	for {
		part := durationPart.FindStringSubmatch(rest)
		if part == nil {
			break
		}
		unit, times := timeUnit(part[2])
		d, err := time.ParseDuration(part[1] + unit)
		if err != nil || d > (math.MaxInt64-sum)/times {
			break
		}
		sum += d * times
		if rest = rest[len(part[0]):]; rest == "" {
			return sum, nil
		}
	}
	return 0, fmt.Errorf("%q is not a duration: write a number and a unit, such as 100ms, 10s, 5m, 24h or 30d", text)
}

// timeUnit returns a unit as a multiple of one of Go's. "M" stays unknown: it may mean months.
func timeUnit(word string) (string, time.Duration) {
	switch strings.ToLower(word) {
	case "ms", "millisecond", "milliseconds":
		return "ms", 1
	case "s", "sec", "secs", "second", "seconds":
		return "s", 1
	case "min", "mins", "minute", "minutes":
		return "m", 1
	case "h", "hr", "hrs", "hour", "hours":
		return "h", 1
	case "d", "day", "days":
		return "h", 24
	case "w", "week", "weeks":
		return "h", 7 * 24
	}
	return word, 1
}

// Bytes parses a size. As in Kubernetes, G and GB are powers of 1000, Gi and GiB powers of 1024.
func Bytes(text string) (int64, error) {
	size := strings.TrimSpace(text)
	if n, err := strconv.ParseInt(size, 10, 64); err == nil && n >= 0 {
		return n, nil
	}
	if n, err := humanize.ParseBytes(size); err == nil && n <= math.MaxInt64 && sizeWithUnit.MatchString(size) {
		return int64(n), nil
	}
	return 0, fmt.Errorf("%q is not a size: write a number of bytes, or a number and a unit, such as 512MiB or 1.5GB", text)
}

// Bool parses true and false, yes and no, on and off, 1 and 0, in any case.
func Bool(text string) (bool, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "t", "yes", "y", "on", "1":
		return true, nil
	case "false", "f", "no", "n", "off", "0":
		return false, nil
	}
	return false, fmt.Errorf("%q is neither true nor false", text)
}
