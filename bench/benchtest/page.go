package benchtest

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/record"
	"lockstep/bench/report"
)

// CheckPage checks the report page of a made-up run, which must have a figure of 1234. The page must
// show that figure and the text want. If a check failed, it must not show the figure.
func CheckPage(t *testing.T, want string, results func(check.Results, record.Run) []report.Result) {
	t.Helper()
	var run record.Run
	synctest.Test(t, func(t *testing.T) {
		run.Course = record.NewCourse()
		var done int64
		stop := run.Course.Follow(t.Context(), func() int64 { done += 10; return done })
		defer stop()
		run.Course.Note(report.Event{What: "trouble", Fault: true}, time.Now().Add(time.Second), time.Now().Add(2*time.Second))
		await.Sleep(t.Context(), 3*time.Second)
	})
	for _, ok := range []bool{true, false} {
		page, err := report.Page(results(check.Results{{Name: "lockstep_money", OK: ok}, {Name: "till_money", OK: ok}}, run)...)
		if err != nil {
			t.Fatal(err)
		}
		if shown := strings.Contains(string(page), "1,234"); shown != ok || ok && !strings.Contains(string(page), want) {
			t.Errorf("checks OK: %v; page that must contain %q; it shows figures: %v", ok, want, shown)
		}
	}
}
