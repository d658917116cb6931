package timetable

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/cronexpr"
)

const cronForm = `five fields are wanted, minute, hour, day of month, month and day of week, as "0 3 * * *" (daily at 03:00)`

// cron is a parsed expression. It knows only what clocks show, and nothing of zones, because the
// library leaves out or repeats runs when clocks change.
type cron struct {
	mu         sync.Mutex // the library's Next changes the expression
	expression *cronexpr.Expression
	everyHour  bool
}

func parseCron(text string) (*cron, error) {
	// The library also accepts seconds, years and keywords.
	fields := strings.Fields(strings.ToLower(text))
	if len(fields) != 5 || strings.Contains(text, "@") {
		return nil, errors.New("not a schedule: " + cronForm)
	}
	if _, err := cronexpr.Parse(strings.Join(fields, " ")); err != nil {
		return nil, fmt.Errorf("not a schedule: %w; %s", err, cronForm)
	}
	for i := range fields {
		entries := strings.Split(fields[i], ",")
		for j := range entries {
			var err error
			if entries[j], err = mend(entries[j], i == 4); err != nil {
				return nil, err
			}
		}
		fields[i] = strings.Join(entries, ",")
	}
	expression, err := cronexpr.Parse(strings.Join(fields, " "))
	hours, hoursErr := cronexpr.Parse("0 " + fields[1] + " * * *")
	if err := errors.Join(err, hoursErr); err != nil {
		return nil, fmt.Errorf("not a schedule: %w; %s", err, cronForm)
	}
	start := time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC)
	if expression.Next(start).IsZero() {
		return nil, errors.New("this time never comes; check the day of the month and the month")
	}
	return &cron{expression: expression, everyHour: hours.NextN(start.Add(-time.Second), 24)[23].Day() == 1}, nil
}

// mend rewrites or refuses an entry that the library accepts but gets wrong. The library finds
// nothing in a range that runs backwards, and may panic then. Among weekdays, it leaves Sunday out
// of 5-7, and takes 01 for Sunday.
func mend(entry string, weekdays bool) (string, error) {
	if weekdays && len(entry) > 1 && entry[0] == '0' && entry[1] >= '0' && entry[1] <= '7' {
		entry = entry[1:]
	}
	span, stepText, _ := strings.Cut(entry, "/")
	from, to, isRange := strings.Cut(span, "-")
	if !isRange {
		return entry, nil
	}
	first, last := number(from), number(to)
	if weekdays && last == 0 && first > 0 {
		last = 7
	}
	if first > last {
		return "", fmt.Errorf("the range %s runs backwards; write two ranges, as 22-23,0-2", span)
	}
	if !weekdays {
		return entry, nil
	}
	var days []string
	for day := first; day <= last; day += max(number(stepText), 1) {
		days = append(days, strconv.Itoa(day%7))
	}
	return strings.Join(days, ","), nil
}

var (
	monthNames   = []string{"jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"}
	weekdayNames = []string{"sun", "mon", "tue", "wed", "thu", "fri", "sat"}
)

// number returns the value of a number or name that the library has accepted, and 0 for no text.
func number(text string) int {
	if n, err := strconv.Atoi(text); err == nil {
		return n
	}
	name := text[:min(len(text), 3)]
	return max(slices.Index(monthNames, name)+1, slices.Index(weekdayNames, name))
}

// next returns the first matching time after one. Both are what a clock shows, counted like UTC.
func (c *cron) next(shownMillis int64) (int64, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.expression.Next(time.UnixMilli(shownMillis).UTC())
	return t.UnixMilli(), !t.IsZero()
}
