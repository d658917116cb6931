package exporter

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/client"
)

// unfinishedRun has handled only some rows of a table.
type unfinishedRun struct {
	table, name string
	abandon     string // the command that gives it up, if there is one
}

func (r unfinishedRun) warning() string {
	text := fmt.Sprintf("the run of %s is unfinished, and the export lacks its progress, "+
		"so a copy would start at the first row again; finish it first, or restore a backup", r.name)
	if r.abandon != "" {
		text += "; if it can't finish, give it up with " + r.abandon
	}
	return text
}

// UnfinishedRuns warns of the runs over the exported tables that are unfinished now.
func (e *Export) UnfinishedRuns(ctx context.Context) (warnings []string) {
	for _, find := range []func(context.Context) ([]unfinishedRun, error){e.runsOfCommands, e.runsOfSchedules} {
		runs, err := find(ctx)
		// An older server has none, and the reader of a few tables need not know of them.
		if err != nil && !client.HasCode(err, "not_found") && !client.HasCode(err, "forbidden") {
			return append(warnings, "it is unknown whether the group has unfinished runs: "+err.Error())
		}
		for _, r := range runs {
			if slices.ContainsFunc(e.Tables, func(t *Table) bool { return t.Name == r.table }) {
				warnings = append(warnings, r.warning())
			}
		}
	}
	return warnings
}

func (e *Export) runsOfCommands(ctx context.Context) (runs []unfinishedRun, err error) {
	s, err := e.client.TypedSchema(ctx, e.group)
	if err != nil {
		return nil, err
	}
	var document struct {
		Derived struct {
			Runs       []engine.Run                 `json:"runs"`
			Statements []engine.UnfinishedStatement `json:"unfinished_statements"`
		} `json:"derived"`
	}
	if err := json.Unmarshal(s.Document, &document); err != nil {
		return nil, err
	}
	for _, r := range document.Derived.Runs {
		if !r.Done && !r.Dropped {
			runs = append(runs, unfinishedRun{table: r.Table, name: r.Procedure + " over " + r.Table})
		}
	}
	for _, statement := range document.Derived.Statements {
		abandon := api.NameGroup(statement.AbandonCommand(), e.group)
		runs = append(runs, unfinishedRun{statement.Table, statement.String(), abandon})
	}
	return runs, nil
}

func (e *Export) runsOfSchedules(ctx context.Context) (runs []unfinishedRun, err error) {
	timers, err := e.client.Timers(e.group).Info(ctx)
	if err != nil {
		return nil, err
	}
	goesOn := func(r client.ScheduleRun) bool {
		return r.Rows != nil && (r.Outcome == "running" || r.Outcome == "retrying")
	}
	for _, s := range timers.Schedules {
		if slices.ContainsFunc(s.Runs, goesOn) {
			runs = append(runs, unfinishedRun{table: s.Over, name: "the schedule " + s.Name + " over " + s.Over})
		}
	}
	return runs, nil
}
