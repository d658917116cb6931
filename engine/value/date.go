package value

// The range of dates in days since 1970-01-01: the years 1 to 9999, like timestamps.
const (
	MinDate = MinTimestamp / secondsPerDay
	MaxDate = MaxTimestamp / secondsPerDay

	maxYear = 9999
)

// OfDate makes a Date from the days since 1970-01-01, which must be valid (ValidDate).
func OfDate(days int64) Value { return Value{head: uint64(Date), bits: uint64(days)} }

// ValidDate reports whether a day is in the range of the language.
func ValidDate(days int64) bool { return days >= MinDate && days <= MaxDate }

// Days returns the days since 1970-01-01 of a Date.
func (v Value) Days() int64 { return int64(v.bits) }

// Civil returns the parts of a Date.
func (v Value) Civil() Civil { return CivilOf(v.Days() * secondsPerDay) }

// DateOf makes a Date from its parts. ok is false if there is no such day.
func DateOf(year, month, day int64) (date Value, ok bool) {
	if year < 1 || year > maxYear || month < 1 || month > 12 || day < 1 || day > int64(daysIn(int(year), int(month))) {
		return Value{}, false
	}
	return OfDate(daysOf(int(year), int(month), int(day))), true
}

// DateOfSeconds returns the day of a Unix second, to which the caller has added the offset of a
// zone. ok is false if it is out of range.
func DateOfSeconds(seconds int64) (date Value, ok bool) {
	return AddDays(OfDate(0), floorDiv(seconds, secondsPerDay))
}

// AddDays returns a later or an earlier day. ok is false if it is out of range.
func AddDays(date Value, days int64) (sum Value, ok bool) {
	if days < MinDate-date.Days() || days > MaxDate-date.Days() {
		return Value{}, false
	}
	return OfDate(date.Days() + days), true
}

// AddMonths returns the same day of another month, or its last day if it is shorter. ok is false
// if it is out of range.
func AddMonths(date Value, months int64) (sum Value, ok bool) {
	if magnitudeOf(months) > 12*maxYear {
		return Value{}, false
	}
	year, month, day := dateOf(date.Days())
	total := 12*year + month - 1 + int(months)
	year, month = total/12, total%12+1
	return DateOf(int64(year), int64(month), int64(min(day, daysIn(year, month))))
}

// StartOfMonth returns the first day of the date's month.
func StartOfMonth(date Value) Value {
	_, _, day := dateOf(date.Days())
	return OfDate(date.Days() - int64(day-1))
}

// ParseDate parses a date such as 2026-03-01. Errors are ErrSyntax, and ErrRange if there is no
// such day.
func ParseDate[T Text](text T) (Value, error) {
	p := timeParser[T]{text: text}
	year, month, day := p.date()
	if p.bad || p.at != len(text) {
		return Value{}, ErrSyntax
	}
	date, ok := DateOf(int64(year), int64(month), int64(day))
	if !ok {
		return Value{}, ErrRange
	}
	return date, nil
}

// AppendDate appends a date in the form of ParseDate.
func AppendDate(dst []byte, date Value) []byte { return appendDay(dst, date.Civil()) }

func appendDay(dst []byte, c Civil) []byte {
	dst = append(appendDigits(dst, c.Year, 4), '-')
	dst = append(appendDigits(dst, c.Month, 2), '-')
	return appendDigits(dst, c.Day, 2)
}
