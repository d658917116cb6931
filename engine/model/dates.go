package model

import (
	"cmp"
	"fmt"
	"math/big"
	"regexp"
	"strings"
	"time"
)

// Date is a day, as its midnight in UTC.
type Date struct{ time.Time }

func (d Date) String() string { return d.Format(time.DateOnly) }

func midnight(year int, month time.Month, day int) time.Time {
	return time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
}

// dateResult returns the day that a clock shows.
func dateResult(op string, at time.Time) Date {
	return Date{moved(op, midnight(at.Date()), 0).(time.Time)}
}

func parseDate(s string) (Date, bool) {
	at, err := time.Parse(time.DateOnly, s)
	return Date{at}, err == nil && inRange(at)
}

func (x *evaluator) zone(name any) *time.Location {
	zone := x.schema.zones[name.(string)]
	if zone == nil {
		fail("evaluation_error", "the time zone "+show(name)+" is not among the time_zones of the schema")
	}
	return zone
}

// local returns what the clocks of a zone show. That must be a date too.
func (x *evaluator) local(op string, timestamp, zone any) time.Time {
	at := timestamp.(time.Time).In(x.zone(zone))
	dateResult(op, at)
	return at
}

// signature returns a call as in date(timestamp, string).
func signature(name string, args []any) string {
	var kinds []string
	for _, a := range args {
		kinds = append(kinds, kindName(a))
	}
	return name + "(" + strings.Join(kinds, ", ") + ")"
}

// dates implements the functions of dates and time zones.
func (x *evaluator) dates(name string, args []any) (any, bool) {
	d, _ := args[0].(Date)
	// Any step that is clamped leaves the calendar.
	steps := func() int { return int(max(-1e7, min(args[1].(int64), 1e7))) }
	switch signature(name, args) {
	case "date(date)":
		return d, true
	case "date(string)":
		if d, ok := parseDate(args[0].(string)); ok {
			return d, true
		}
		return unconvertible("date", args[0]), true
	case "date(int, int, int)":
		d, ok := parseDate(fmt.Sprintf("%04d-%02d-%02d", args...))
		if !ok {
			fail("evaluation_error", fmt.Sprintf("%04d-%02d-%02d is no date", args...))
		}
		return d, true
	case "date(timestamp, string)":
		return dateResult(name, x.local(name, args[0], args[1])), true
	case "addDays(date, int)":
		return dateResult(name, d.AddDate(0, 0, steps())), true
	case "addMonths(date, int)":
		last := midnight(d.Year(), d.Month()+time.Month(steps())+1, 0)
		return dateResult(name, midnight(last.Year(), last.Month(), min(d.Day(), last.Day()))), true
	case "startOfMonth(date)":
		return Date{midnight(d.Year(), d.Month(), 1)}, true
	case "endOfMonth(date)":
		return Date{midnight(d.Year(), d.Month()+1, 0)}, true
	case "startOfDay(date, string)":
		at := firstShown(d.Time, x.zone(args[1]))
		if at.Hour() != 0 {
			x.count("a day without midnight")
		}
		return moved(name, at.UTC(), 0), true
	case "at(date, string, string)":
		clock := args[1].(string)
		want, err := time.Parse(time.DateTime, d.String()+" "+(clock + ":00")[:min(len(clock)+3, len(time.TimeOnly))])
		if err != nil || !timeOfDay.MatchString(clock) {
			return unconvertible("time of day like '09:30'", clock), true
		}
		at := firstShown(want, x.zone(args[2]))
		x.note("at")
		x.countIf(!shown(at).Equal(want), "at a time that is left out")
		return moved(name, at.UTC(), 0), true
	case "year(date)":
		return int64(d.Year()), true
	case "month(date)":
		return int64(d.Month()), true
	case "day(date)":
		return int64(d.Day()), true
	case "weekday(date)":
		return int64(cmp.Or(d.Weekday(), 7)), true
	case name + "(timestamp, string)":
		if strings.HasPrefix(name, "get") {
			return parts(name, []any{x.local(name, args[0], args[1])})
		}
	}
	return nil, false
}

var timeOfDay = regexp.MustCompile(`^\d\d:\d\d(:\d\d)?$`)

// shown returns what the clock of a time's zone shows, as if that were UTC.
func shown(at time.Time) time.Time {
	_, offset := at.Zone()
	return at.UTC().Add(time.Duration(offset) * time.Second)
}

// firstShown watches the clock until it shows a time or a later one. time.Date doesn't say
// what it returns for a time that is left out or comes twice.
func firstShown(want time.Time, zone *time.Location) time.Time {
	at := want.Add(-24 * time.Hour).In(zone)
	// Long steps could miss a time just before the clock is set back.
	if unchanged := at.Add(want.Sub(shown(at))); shown(unchanged).Equal(want) {
		return unchanged
	}
	for _, step := range []time.Duration{15 * time.Minute, time.Minute, time.Second} {
		for shown(at.Add(step)).Before(want) {
			at = at.Add(step)
		}
	}
	return at.Add(time.Second)
}

var daysInDuration = regexp.MustCompile(`[0-9]*\.?[0-9]+d`)

// parseDuration turns days into hours for package time.
func parseDuration(s string) (time.Duration, error) {
	return time.ParseDuration(daysInDuration.ReplaceAllStringFunc(s, func(days string) string {
		r, _ := new(big.Rat).SetString(strings.TrimSuffix(days, "d"))
		return r.Mul(r, big.NewRat(24, 1)).FloatString(len(days)) + "h"
	}))
}
