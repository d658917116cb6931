package trial

import (
	"fmt"

	"lockstep/bench/check"
	"lockstep/bench/internal/harness"
	"lockstep/bench/report"
)

// perSecond is the unit of the only figures for which more is better.
const perSecond = "tx/s"

// Figure is a measured value. Missing a goal doesn't fail a run, because it depends on the machine.
type Figure struct {
	Scenario string    `json:"scenario"`
	Name     string    `json:"figure"`
	Value    float64   `json:"value"`
	Unit     string    `json:"unit"`
	Goal     string    `json:"goal,omitempty"`
	Verdict  string    `json:"verdict,omitempty"` // met or missed
	Runs     []float64 `json:"runs,omitempty"`
}

func (f *Figure) atMost(limit float64) { f.judge(fmt.Sprint("at most ", limit), f.Value <= limit) }
func (f *Figure) below(limit float64)  { f.judge(fmt.Sprint("below ", limit), f.Value < limit) }

func (f *Figure) judge(goal string, met bool) {
	if f.Goal, f.Verdict = goal, "missed"; met {
		f.Verdict = "met"
	}
}

// withGoals adds figures to a report, and those with a goal once more as a table.
func withGoals(all report.Result, figures []Figure) report.Result {
	table := report.Table{Title: "Goals", Columns: []string{"scenario", "figure", "value", "unit", "goal", "verdict"}}
	for _, f := range figures {
		all.Figures = append(all.Figures, report.Figure{Name: f.Scenario + ": " + f.Name, Unit: f.Unit, Value: f.Value, Runs: f.Runs, More: f.Unit == perSecond})
		if f.Goal != "" {
			table.Rows = append(table.Rows, []any{f.Scenario, f.Name, f.Value, f.Unit, f.Goal, f.Verdict})
		}
	}
	all.Tables = []report.Table{table}
	return all
}

// figures are those of one scenario.
type figures []*Figure

func (all *figures) note(name string, value float64, unit string) *Figure {
	f := &Figure{Name: name, Value: value, Unit: unit}
	*all = append(*all, f)
	return f
}

// hand adds a scenario's checks to a result, and its figures if they have passed.
func (all figures) hand(scenario string, checks check.Results, allChecks *check.Results, allFigures *[]Figure, onGoal func(string)) error {
	checks = harness.OfPart(scenario, checks)
	*allChecks = append(*allChecks, checks...)
	if err := checks.Failure(); err != nil {
		return err
	}
	for _, f := range all {
		f.Scenario = scenario
		if *allFigures = append(*allFigures, *f); f.Goal != "" {
			onGoal(fmt.Sprintf("%s: %s: %.2f %s; the goal is %s: %s", f.Scenario, f.Name, f.Value, f.Unit, f.Goal, f.Verdict))
		}
	}
	return nil
}
