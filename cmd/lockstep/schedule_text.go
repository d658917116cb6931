package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"lockstep/router/client"
)

// timersPaused says that a group makes no calls by itself, and how to change that.
func timersPaused(group string) string {
	return "Timers are paused: no schedule or delayed call runs, and expired files and messages stay. Rows still expire. To continue: lockstep schedule resume " + plain(group)
}

func timersTable(w io.Writer, group string, info *client.TimersInfo) error {
	if info.Paused {
		fmt.Fprint(w, timersPaused(group), "\n\n")
	}
	if err := schedulesTable(w, info.Schedules); err != nil {
		return err
	}
	fmt.Fprintln(w)
	t := newTable(w)
	calls := fmt.Sprintf("%d pending, %d failed, %d made", info.Calls.Pending, info.Calls.Failed, info.Calls.Made)
	if info.Calls.Pending > 0 {
		calls += "; the next is due at " + dueText(info.Calls.Next)
	}
	t.add("delayed calls", calls)
	if info.Calls.Failed > 0 {
		t.add("", "to see the failed ones: lockstep later list "+group+" --failed")
	}
	t.add("expired rows", fmt.Sprintf("%d removed", info.Expiry.Removed))
	for _, table := range info.Expiry.Tables {
		if table.Next.IsZero() {
			t.add("", table.Name+": no row will expire")
		} else {
			t.add("", table.Name+": the next row expires at "+dueText(table.Next))
		}
	}
	return t.write(w)
}

func schedulesTable(w io.Writer, schedules []client.ScheduleInfo) error {
	if len(schedules) == 0 {
		_, err := fmt.Fprintln(w, "The schema has no schedules.")
		return err
	}
	t := newTable(w, "SCHEDULE", "WHEN", "CALLS", "NEXT", "COMMITTED", "FAILED", "MISSED", "LAST", "OUTCOME")
	for _, s := range schedules {
		last, outcome := "-", "-"
		// Missed runs have their own column, and must not hide a failure.
		if i := slices.IndexFunc(s.Runs, func(r client.ScheduleRun) bool { return r.Missed == 0 }); i >= 0 {
			r := &s.Runs[i]
			if last, outcome = dueText(r.Due), r.Outcome; r.Error != nil {
				outcome += ": " + r.Error.Code
			}
		}
		t.add(s.Name, timingText(&s), s.Procedure, nextRunText(&s), s.Committed, s.Failed, s.Missed, last, outcome)
	}
	return t.write(w)
}

func scheduleTable(w io.Writer, group string, s *client.ScheduleInfo) error {
	if s.AllPaused {
		fmt.Fprint(w, timersPaused(group), "\n\n")
	}
	t := newTable(w)
	t.add("schedule", s.Name)
	t.add("when", timingText(s))
	t.add("calls", s.Procedure)
	t.add("if missed", s.MissedPolicy)
	t.add("next", nextRunText(s))
	t.add("runs", fmt.Sprintf("%d committed, %d failed, %d missed", s.Committed, s.Failed, s.Missed))
	if err := t.write(w); err != nil || len(s.Runs) == 0 {
		return err
	}
	fmt.Fprintln(w)
	t = newTable(w, "DUE", "OUTCOME", "AT", "REVISION", "ABORTS", "DETAIL")
	for _, r := range s.Runs {
		detail, revision := callFailureText(r.Error), "-"
		if r.Missed > 1 {
			detail = fmt.Sprintf("%d runs up to this one", r.Missed)
		}
		if r.Revision > 0 {
			revision = fmt.Sprint(r.Revision)
		}
		t.add(dueText(r.Due), r.Outcome, dueText(r.Time), revision, r.Aborted, detail)
	}
	return t.write(w)
}

func timingText(s *client.ScheduleInfo) string {
	if s.Cron != "" {
		return s.Cron + " " + s.TimeZone
	}
	return "every " + strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(s.Every.String())
}

func nextRunText(s *client.ScheduleInfo) string {
	switch {
	case s.Paused:
		return "paused by name"
	case s.AllPaused:
		return "paused"
	case s.Unreadable != "":
		return "unknown: " + s.Unreadable
	}
	return dueText(s.Next)
}

func dueText(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.UTC().Format(time.RFC3339)
}

func callFailureText(f *client.CallFailure) string {
	if f == nil {
		return "-"
	}
	text := f.Code
	if f.Step != "" {
		text += " at " + f.Step
	}
	if f.Message != "" {
		text += ": " + f.Message
	}
	return text
}
