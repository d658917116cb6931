package speed

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"lockstep/bench/benchtest"
	"lockstep/bench/check"
	"lockstep/bench/record"
	"lockstep/bench/report"
	"lockstep/bench/stats"
)

// The report has the figures of each run, and the percentiles.
func TestAResultIsReported(t *testing.T) {
	rates := []float64{5, 1, 9}
	r := Throughput{Workload: "transfer", Checks: check.Results{{Name: "money_conserved", OK: true}}}
	w := &measurement{Meter: stats.NewMeter(time.Now(), time.Now())}
	for i := range rates {
		r.Runs = append(r.Runs, stats.Figures{PerSecond: &rates[i]})
		_ = w.Latency.RecordValue(int64(1000 * (i + 1)))
	}
	r.Figures = stats.Medians(r.Runs)
	r.record.Latency = latencyCurve([]*measurement{w, w})
	all := r.Report(context.Background())
	if !all.OK() || len(all.Figures) != 1 || all.Figures[0].Value != 5 || len(all.Figures[0].Runs) != 3 {
		t.Errorf("%+v", all)
	}
	if last := all.Latency[len(all.Latency)-1]; last.Millis < 2.99 || last.Millis > 3.01 {
		t.Errorf("the longest request took %v ms", last.Millis)
	}
}

func TestEveryRunHasAPage(t *testing.T) {
	figure := 1234.0
	benchtest.CheckPage(t, "other than conflicts", func(checks check.Results, run record.Run) []report.Result {
		return []report.Result{(&Certify{PerSecond: &figure, Errors: 7, Checks: checks, record: run}).Report(t.Context())}
	})
	benchtest.CheckPage(t, "time until the change took effect", func(checks check.Results, run record.Run) []report.Result {
		return []report.Result{(&SchemaChange{Seconds: &figure, Checks: checks, record: run}).Report(t.Context())}
	})
}

// If a check failed, the result has no figures.
func TestNoFiguresWithoutChecks(t *testing.T) {
	failed := check.Results{{Name: "money_conserved", Detail: "gone"}}
	for _, result := range []any{&Throughput{Checks: failed}, &Failover{Checks: failed}} {
		doc, err := json.Marshal(result)
		if err != nil {
			t.Fatal(err)
		}
		for _, figure := range []string{"per_second", "_ms"} {
			if strings.Contains(string(doc), figure) {
				t.Errorf("%s contains the figure %s", doc, figure)
			}
		}
	}
}
