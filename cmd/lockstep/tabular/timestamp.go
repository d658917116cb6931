package tabular

import (
	"errors"
	"fmt"
	"os"
	"time"
	_ "time/tzdata" // for time.Local, because containers have no zone files

	"lockstep/engine/value"
	"lockstep/router/zones"
)

var errYear = errors.New("the year must be from 1 to 9999")

func loadZone(name string) (*time.Location, error) {
	s := scanner{[]byte(name)}
	if offset, ok := s.zone(); ok && len(s.rest) == 0 {
		return time.FixedZone(name, offset), nil
	}
	known := name
	if name == "Local" && os.Getenv("TZ") != "" {
		known = os.Getenv("TZ")
	}
	zone, err := zones.Current.Load(known)
	if err != nil { // the machine knows Local, and may have further names
		zone, err = time.LoadLocation(name)
	}
	if err != nil {
		return nil, fmt.Errorf("unknown --time-zone %q; examples are Europe/Berlin, UTC, Local and +02:00", name)
	}
	return zone, nil
}

// chooseDay reads a moment, and returns its day in the order of the column.
func (r *Reader) chooseDay(c *column, text []byte) (day time.Time, m moment, err error) {
	m, err = parseMoment(text)
	if err != nil {
		return day, m, err
	}
	i, j, err := c.choose(m.possible, func(i, j int) bool { return m.dates[i].Equal(m.dates[j]) })
	if err != nil {
		return day, m, err
	}
	if j >= 0 {
		return day, m, c.ambiguous(i, j, m.dates[i].Format("2 January 2006"), m.dates[j].Format("2 January 2006"))
	}
	r.announce(c, i)
	if m.shortYear {
		day, err = r.inCentury(m.dates[i])
		return day, m, err
	}
	return m.dates[i], m, nil
}

// inCentury moves a day whose year had two digits into the hundred years that the options name.
func (r *Reader) inCentury(day time.Time) (time.Time, error) {
	first, digits := r.options.FirstYear, day.Year()%100
	if first == 0 {
		return day, fmt.Errorf("the year may be 19%02d or 20%02[1]d; add --first-year with the earliest year that the input can have, such as 1950", digits)
	}
	moved := time.Date(first+(digits+100-first%100)%100, day.Month(), day.Day(), 0, 0, 0, 0, time.UTC)
	if moved.Month() != day.Month() {
		return day, errNoDay
	}
	return moved, nil
}

// appendDate accepts midnight, which programs add to dates. It takes the day as it is written.
func (r *Reader) appendDate(dst []byte, c *column, text []byte) ([]byte, error) {
	day, m, err := r.chooseDay(c, text)
	switch {
	case errors.Is(err, errDate):
		return nil, errors.New("expected a date, such as 2026-04-03 or 3 April 2026")
	case err != nil:
		return nil, err
	case m.clock != 0:
		return nil, errors.New("a date has no time of day; remove the time, or use a timestamp column")
	case day.Year() < 1:
		return nil, errYear
	}
	return append(day.AppendFormat(append(dst, '"'), time.DateOnly), '"'), nil
}

func (r *Reader) appendTimestamp(dst []byte, c *column, text []byte) ([]byte, error) {
	if v, err := value.ParseTimestamp(text); err == nil {
		if text[len(text)-1] == 'Z' {
			return append(append(append(dst, '"'), text...), '"'), nil
		}
		return value.AppendJSON(dst, v), nil
	}
	day, m, err := r.chooseDay(c, text)
	if err != nil {
		return nil, err
	}
	t := day.Add(m.clock)
	switch {
	case m.zoned:
		t = t.Add(-time.Duration(m.offset) * time.Second)
	case r.options.TimeZone == "" && (m.hasClock || c.hasLocalTimes):
		c.hasLocalTimes = true
		return nil, &AmbiguousError{
			Column:   c.name,
			Flags:    [2]string{"--time-zone UTC", "--time-zone Local"},
			Readings: [2]string{"a time in UTC", "this machine's zone; a name such as Europe/Berlin works too"},
		}
	case r.options.TimeZone == "":
		r.remark(c, "a day without a time is stored as its midnight in UTC; --time-zone changes this")
	default:
		if t, err = inZone(t, r.zone); err != nil {
			return nil, err
		}
	}
	if t.Year() < 1 || t.Year() > 9999 {
		return nil, errYear
	}
	return value.AppendJSON(dst, value.OfTimestamp(t.Unix(), int32(t.Nanosecond()))), nil
}

// inZone returns the instant at which a zone's clocks show wall. time.Date would silently pick one if
// there are two or none.
func inZone(wall time.Time, zone *time.Location) (time.Time, error) {
	withOffsetAt := func(d time.Duration) (time.Time, bool) {
		_, offset := wall.Add(d).In(zone).Zone()
		t := wall.Add(-time.Duration(offset) * time.Second)
		_, actual := t.In(zone).Zone()
		return t, actual == offset
	}
	early, earlyFits := withOffsetAt(-24 * time.Hour)
	late, lateFits := withOffsetAt(24 * time.Hour)
	switch {
	case earlyFits && lateFits && !early.Equal(late):
		return wall, fmt.Errorf("this time occurs twice in %s, because the clocks go back; write %s or %s",
			zone, early.In(zone).Format(time.RFC3339Nano), late.In(zone).Format(time.RFC3339Nano))
	case earlyFits:
		return early, nil
	case lateFits:
		return late, nil
	}
	return wall, fmt.Errorf("this time doesn't exist in %s, because the clocks go forward; correct it or add an offset", zone)
}
