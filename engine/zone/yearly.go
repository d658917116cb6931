package zone

import (
	"regexp"
	"strconv"
	"strings"

	"lockstep/engine/value"
)

// yearly is a rule for summer time, from a POSIX TZ string such as CET-1CEST,M3.5.0,M10.5.0/3.
type yearly struct {
	standard, summer int32
	begin, end       moment
}

// moment is a local time in each year.
type moment struct {
	month, week, day int64 // week 5 is the last, and day 0 is Sunday; without a month, day counts from January 1
	skipsLeapDay     bool
	seconds          int32 // after midnight; may be negative, or several days
}

const (
	namePattern   = `(?:[A-Za-z]{3,}|<[-+A-Za-z0-9]+>)`
	clockPattern  = `([-+]?\d{1,3}(?::\d\d){0,2})`
	momentPattern = `,(M(?:[1-9]|1[0-2])\.[1-5]\.[0-6]|J?\d{1,3})(?:/` + clockPattern + `)?`
)

var footer = regexp.MustCompile(`^\n(?:` + namePattern + clockPattern + `(?:` + namePattern + clockPattern + `?` + momentPattern + momentPattern + `)?)?\n$`)

// parseYearly reads the footer of a TZif file. Without summer time it only repeats the last offset.
func parseYearly(text string) (y yearly, ok bool) {
	m := footer.FindStringSubmatch(text)
	if m == nil || m[3] == "" {
		return y, m != nil
	}
	behind := parseClock(m[1], 0) // POSIX counts westwards
	return yearly{-behind, -parseClock(m[2], behind-hourSeconds), parseMoment(m[3], m[4]), parseMoment(m[5], m[6])}, true
}

func parseClock(text string, omitted int32) int32 {
	if text == "" {
		return omitted
	}
	n := numbers(text, ":")
	seconds := int32(n[0]*hourSeconds + n[1]*60 + n[2])
	if text[0] == '-' {
		return -seconds
	}
	return seconds
}

func parseMoment(day, clock string) moment {
	n, seconds := numbers(day, "."), parseClock(clock, 2*hourSeconds)
	switch day[0] {
	case 'M':
		return moment{month: n[0], week: n[1], day: n[2], seconds: seconds}
	case 'J':
		return moment{day: n[0] - 1, skipsLeapDay: true, seconds: seconds}
	}
	return moment{day: n[0], seconds: seconds}
}

// numbers splits a text that footer has matched.
func numbers(text, separator string) (n [3]int64) {
	for i, digits := range strings.Split(strings.TrimLeft(text, "+-MJ"), separator) {
		n[i], _ = strconv.ParseInt(digits, 10, 64)
	}
	return n
}

// offset finds the last change up to an instant. It tries the neighbouring years too, because a
// year's change may fall into another year of UTC.
func (y *yearly) offset(unixSeconds int64) int32 {
	const yearSeconds = 31_556_952 // on average; the calendar repeats after 400 years
	unixSeconds %= 400 * yearSeconds
	about := 1970 + unixSeconds/yearSeconds
	last := change{at: -1 << 63}
	for year := about - 2; year <= about+1; year++ {
		for _, c := range [...]change{{y.begin.in(year) - int64(y.standard), y.summer}, {y.end.in(year) - int64(y.summer), y.standard}} {
			if last.at <= c.at && c.at <= unixSeconds {
				last = c
			}
		}
	}
	return last.offset
}

// in returns the moment in a year, in seconds of local time since 1970.
func (m *moment) in(year int64) int64 {
	const beforeMarch, thursday = 31 + 28, 4
	var day int64
	switch {
	case m.month > 0:
		first := firstDay(year, m.month)
		if day = first + ((m.day-thursday-first)%7+7)%7 + 7*(m.week-1); day >= firstDay(year, m.month+1) {
			day -= 7
		}
	case m.skipsLeapDay && m.day >= beforeMarch:
		day = firstDay(year, 3) + m.day - beforeMarch
	default:
		day = firstDay(year, 1) + m.day
	}
	return day*daySeconds + int64(m.seconds)
}

// firstDay returns the days from 1970-01-01 to a month, which may be the 13th.
func firstDay(year, month int64) int64 {
	first, _ := value.DateOf(year+(month-1)/12, (month-1)%12+1, 1) // offset keeps the years near 1970
	return first.Days()
}
