package policy

import (
	"fmt"
	"strings"
	"time"

	"lockstep/engine/schema/tree"
	"lockstep/policy/cron"
)

// readSchedule reads a schedule with cron's five fields.
func readSchedule(f tree.Cursor, task string) string {
	text, ok := f.Text()
	if !ok {
		return ""
	}
	if !matchesTask(task, TaskBackup) && !matchesTask(task, TaskVerify) {
		f.Fail(tree.Invalid, "only backup and verify run on a schedule, not %s", task)
		return text
	}
	if _, err := parseSchedule(text); err != nil {
		f.Fail(tree.Invalid, "%s", err)
	}
	return text
}

func parseSchedule(text string) (*cron.Expression, error) {
	if len(text) > MaxNameBytes || strings.ContainsAny(text, "\n\r") {
		return nil, fmt.Errorf("not a schedule: it is one line of at most %d bytes", MaxNameBytes)
	}
	return cron.Parse(text)
}

// NextRun returns the next time of a schedule in UTC, and false if there is none.
func NextRun(schedule string, after time.Time) (time.Time, bool) {
	s, err := parseSchedule(schedule)
	if err != nil {
		return time.Time{}, false
	}
	next, ok := s.Next(after.UnixMilli())
	return time.UnixMilli(next).UTC(), ok
}
