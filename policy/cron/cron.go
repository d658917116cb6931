package cron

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

// Expression is a parsed expression. It knows only what clocks show, and nothing of zones, because the
// library leaves out or repeats runs when clocks change.
type Expression struct {
	mu         sync.Mutex // the library's Next changes the expression
	expression *cronexpr.Expression
	everyHour  bool
}

// Parse reads an expression. Its errors are meant for the user.
func Parse(text string) (*Expression, error) {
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
			entries[j] = mend(entries[j], i)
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
	return &Expression{expression: expression, everyHour: hours.NextN(start.Add(-time.Second), 24)[23].Day() == 1}, nil
}

// bounds has the lowest and the highest value of each field. It is read-only.
var bounds = [...]struct{ low, high int }{{0, 59}, {0, 23}, {1, 31}, {1, 12}, weekdays: {0, 6}}

const weekdays = 4

// mend rewrites an entry of a field that the library accepts but gets wrong. The library finds
// nothing in a range that runs backwards, and may panic then. Among weekdays, it leaves Sunday out
// of 5-7, and takes 01 for Sunday.
func mend(entry string, field int) string {
	if field == weekdays && len(entry) > 1 && entry[0] == '0' && entry[1] >= '0' && entry[1] <= '7' {
		entry = entry[1:]
	}
	span, step, _ := strings.Cut(entry, "/")
	from, to, isRange := strings.Cut(span, "-")
	if !isRange {
		return entry
	}
	low, size := bounds[field].low, bounds[field].high-bounds[field].low+1
	first, last := number(from), number(to)
	if last < first {
		last += size
	}
	var values []string
	for n := first; n <= last; n += max(number(step), 1) {
		values = append(values, strconv.Itoa(low+(n-low)%size))
	}
	return strings.Join(values, ",")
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

// EveryHour reports whether the field of hours has all 24.
func (c *Expression) EveryHour() bool { return c.everyHour }

// Next returns the first matching time after one. Both are what a clock shows, counted like UTC.
func (c *Expression) Next(shownMillis int64) (int64, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.expression.Next(time.UnixMilli(shownMillis).UTC())
	return t.UnixMilli(), !t.IsZero()
}
