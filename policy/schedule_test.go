package policy

import (
	"testing"
	"time"
)

// Schedules have cron's five fields, in UTC.
func TestNextRun(t *testing.T) {
	berlin := time.FixedZone("CET", 3600)
	for _, tt := range []struct{ schedule, after, want string }{
		{"0 3 * * *", "2026-01-01T02:59:59Z", "2026-01-01T03:00:00Z"},
		{"0 3 * * *", "2026-01-01T03:00:00Z", "2026-01-02T03:00:00Z"},
		{"*/15 * * * *", "2026-01-01T00:07:30Z", "2026-01-01T00:15:00Z"},
		{"30 2 * * SUN", "2026-01-01T00:00:00Z", "2026-01-04T02:30:00Z"},
		{"0 0 29 2 *", "2026-01-01T00:00:00Z", "2028-02-29T00:00:00Z"},
		{"0 0 13 * 5", "2026-01-01T00:00:00Z", "2026-01-02T00:00:00Z"}, // the 13th or a Friday, as in a crontab
		{"0 22-2 * * *", "2026-01-01T23:00:00Z", "2026-01-02T00:00:00Z"},
		{"0 22-2 * * *", "2026-01-01T02:00:00Z", "2026-01-01T22:00:00Z"},
		{"0 0 1 nov-feb *", "2026-02-01T00:00:00Z", "2026-11-01T00:00:00Z"},
		{"0 0 30-2/2 * *", "2026-01-30T00:00:00Z", "2026-02-01T00:00:00Z"},
		{"0 0 * * 5-7", "2026-01-03T00:00:00Z", "2026-01-04T00:00:00Z"},
		{"0 0 * * 01", "2026-01-01T00:00:00Z", "2026-01-05T00:00:00Z"},
		{"0 0 31 2 *", "2026-01-01T00:00:00Z", ""},
		{"0 3 * *", "2026-01-01T00:00:00Z", ""},
		{"0 0 3 * * *", "2026-01-01T00:00:00Z", ""}, // a crontab has no seconds
		{"", "2026-01-01T00:00:00Z", ""},
	} {
		after, err := time.Parse(time.RFC3339, tt.after)
		if err != nil {
			t.Fatal(err)
		}
		next, ok := NextRun(tt.schedule, after.In(berlin))
		got := ""
		if ok {
			got = next.Format(time.RFC3339)
		}
		if got != tt.want {
			t.Errorf("%s after %s: %s, want %s", tt.schedule, tt.after, got, tt.want)
		}
	}
}
