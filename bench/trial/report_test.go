package trial

import (
	"testing"

	"lockstep/bench/benchtest"
	"lockstep/bench/check"
	"lockstep/bench/load"
	"lockstep/bench/record"
	"lockstep/bench/report"
)

func TestEveryTrialHasAPage(t *testing.T) {
	span := load.Span{PerSecond: 1234, Gap: 1234}
	benchtest.CheckPage(t, "killed", func(checks check.Results, run record.Run) []report.Result {
		return []report.Result{(&Chaos{Transfers: 1234, gaps: []float64{5, 6}, Checks: checks, record: run}).Report(t.Context())}
	})
	benchtest.CheckPage(t, "flood", func(checks check.Results, run record.Run) []report.Result {
		return []report.Result{(&Network{Faults: []NetworkEffect{{Fault: "flood", Span: span}}, Checks: checks, record: run}).Report(t.Context())}
	})
	benchtest.CheckPage(t, "dawn", func(checks check.Results, run record.Run) []report.Result {
		return []report.Result{(&Day{Events: []DayEvent{{Event: "dawn", Span: span}}, Checks: checks, record: run}).Report(t.Context())}
	})
}
