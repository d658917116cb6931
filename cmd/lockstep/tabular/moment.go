package tabular

import (
	"bytes"
	"errors"
	"strings"
	"time"
	"unicode"
)

var (
	errDate  = errors.New("expected a date, such as 2026-04-03, 3 April 2026 14:30 or 2026-04-03T14:30:00+02:00")
	errNoDay = errors.New("this date doesn't exist")
	errZone  = errors.New("the text after the time isn't understood; write a time zone as an offset, such as +02:00")
)

// monthNames has the English, German, French and Spanish names.
var monthNames = [][]string{
	{"january", "januar", "janvier", "enero"}, {"february", "februar", "février", "febrero"},
	{"march", "märz", "mrz", "mars", "marzo"}, {"april", "avril", "abril"}, {"may", "mai", "mayo"},
	{"june", "juni", "juin", "junio"}, {"july", "juli", "juillet", "julio"}, {"august", "août", "agosto"},
	{"september", "septembre", "septiembre"}, {"october", "oktober", "octobre", "octubre"},
	{"november", "novembre", "noviembre"}, {"december", "dezember", "décembre", "diciembre"},
}

// moment is a date and time as it was written.
type moment struct {
	dates     [3]time.Time // for each of dateOrders
	possible  readings
	shortYear bool
	clock     time.Duration
	hasClock  bool // the text has a time, even if that is midnight
	zoned     bool
	offset    int // in seconds
}

// field is a number. A month's name has no digits.
type field struct{ n, digits int }

type scanner struct{ rest []byte }

const spaces = " \u00a0\u202f"

func (s *scanner) skip(set string) {
	if len(s.rest) > 0 && !isDigit(s.rest[0]) {
		s.rest = bytes.TrimLeft(s.rest, set)
	}
}

func (s *scanner) accept(words ...string) bool {
	for _, w := range words {
		if len(s.rest) >= len(w) && isOneOf(s.rest[:len(w)], w) {
			s.rest = s.rest[len(w):]
			return true
		}
	}
	return false
}

func (s *scanner) number(maxDigits int) (f field) {
	for f.digits < maxDigits && len(s.rest) > 0 && isDigit(s.rest[0]) {
		f, s.rest = field{10*f.n + int(s.rest[0]-'0'), f.digits + 1}, s.rest[1:]
	}
	return f
}

// month reads a month's name or its unique start. It returns 0 for other words.
func (s *scanner) month() (month int) {
	rest := bytes.TrimLeftFunc(s.rest, unicode.IsLetter)
	word := s.rest[:len(s.rest)-len(rest)]
	s.rest = rest
	for i, names := range monthNames {
		for _, name := range names {
			if len(word) >= 3 && len(word) <= len(name) && strings.EqualFold(name[:len(word)], string(word)) {
				if month != 0 && month != i+1 {
					return 0
				}
				month = i + 1
			}
		}
	}
	return month
}

func (s *scanner) date() (f [3]field, ok bool) {
	switch countDigits(s.rest) {
	case 8, 14:
		f = [3]field{s.number(4), s.number(2), s.number(2)}
		return f, f[0].n >= 1900 && f[0].n < 2200 // otherwise the year is probably at the end
	case 0:
		if s.accept("mon", "tue", "wed", "thu", "fri", "sat", "sun") {
			s.rest = bytes.TrimLeftFunc(s.rest, unicode.IsLetter)
			s.skip(".," + spaces)
		}
	}
	for i := range f {
		if i > 0 {
			s.skip("-/.,年月" + spaces)
		}
		if f[i] = s.number(9); f[i].digits > 0 {
			s.accept("st", "nd", "rd", "th", "日")
		} else if f[i].n = s.month(); f[i].n == 0 {
			return f, false
		}
	}
	return f, true
}

func (s *scanner) clock() (time.Duration, bool) {
	var minute, second, fraction field
	compact := countDigits(s.rest) == 6
	hour := s.number(2)
	ok := true
	if compact || s.accept(":", ".") {
		minute = s.number(2)
		ok = minute.digits == 2
		if compact || s.accept(":", ".") {
			second = s.number(2)
			ok = ok && second.digits == 2
			if s.accept(".", ",") {
				for fraction = s.number(9); fraction.digits < 9; fraction.digits++ {
					fraction.n *= 10
				}
			}
		}
	}
	s.skip(spaces)
	if pm := s.accept("pm", "p.m."); pm || s.accept("am", "a.m.") {
		ok = ok && hour.n >= 1 && hour.n <= 12
		if hour.n %= 12; pm {
			hour.n += 12
		}
	} else if minute.digits == 0 {
		return 0, false
	}
	d := time.Duration(3600*hour.n+60*minute.n+second.n)*time.Second + time.Duration(fraction.n)
	return d, ok && hour.digits > 0 && d <= 24*time.Hour && minute.n < 60 && second.n < 60
}

// zone reads an offset. Abbreviations such as CST have several meanings, so it doesn't accept them.
func (s *scanner) zone() (seconds int, ok bool) {
	utc := s.accept("z", "utc", "gmt")
	sign := 1
	if s.accept("-", "−") {
		sign = -1
	} else if !s.accept("+") {
		return 0, utc
	}
	hour := s.number(2)
	s.accept(":")
	minute := s.number(2)
	ok = hour.digits > 0 && hour.n < 24 && minute.digits != 1 && minute.n < 60
	var second field
	if minute.digits == 2 && s.accept(":") { // PostgreSQL writes local mean times, such as +00:19:32
		second = s.number(2)
		ok = ok && second.digits == 2 && second.n < 60
	}
	return sign * (3600*hour.n + 60*minute.n + second.n), ok
}

func parseMoment(text []byte) (m moment, err error) {
	s := scanner{text}
	f, ok := s.date()
	if !ok {
		return m, errDate
	}
	if s.skip("," + spaces); len(s.rest) > 0 {
		s.accept("t", "at ")
		if m.clock, m.hasClock = s.clock(); !m.hasClock {
			return m, errDate
		}
	}
	if s.skip(spaces); len(s.rest) > 0 {
		if m.offset, m.zoned = s.zone(); !m.zoned || len(s.rest) > 0 {
			return m, errZone
		}
	}
	// These are the positions of year, month and day. If the text shows its order, it fits any column.
	dmy, mdy, ymd := [3]int{2, 1, 0}, [3]int{2, 0, 1}, [3]int{0, 1, 2}
	switch {
	case f[0].digits == 4:
		dmy, mdy = ymd, ymd
	case f[0].digits == 0:
		dmy, ymd = mdy, mdy
	case f[1].digits == 0 && f[2].digits == 4:
		mdy, ymd = dmy, dmy
	case f[1].digits == 0:
		mdy = dmy
	}
	for i, at := range [...][3]int{dmy, mdy, ymd} {
		m.try(i, f[at[0]], f[at[1]], f[at[2]])
	}
	if m.possible == 0 {
		return m, errNoDay
	}
	return m, nil
}

// try adds reading i if the date exists.
func (m *moment) try(i int, year, month, day field) {
	if year.digits != 2 && year.digits != 4 || month.digits > 2 || day.digits == 0 || day.digits > 2 {
		return
	}
	if year.digits == 2 {
		year.n, m.shortYear = 2000+year.n, true // until inCentury moves it
	}
	m.dates[i] = time.Date(year.n, time.Month(month.n), day.n, 0, 0, 0, 0, time.UTC)
	if int(m.dates[i].Month()) == month.n {
		m.possible |= 1 << i
	}
}
