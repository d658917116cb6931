package replica

import (
	"errors"
	"fmt"

	"lockstep/engine"
	"lockstep/engine/partition"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
	"lockstep/router/node/internal/upgrade"
)

// checkBatches refuses imports and runs as long as older programs may have to execute the group's log.
func (c *Replica) checkBatches(what string) *program.Refusal {
	if c.State.Position().Format >= engine.FormatImports {
		return nil
	}
	return &program.Refusal{Status: 422, Code: program.CodeInvalid,
		Detail: upgrade.Refusal(what+" need", engine.FormatImports)}
}

// checkDefaults refuses a batch of an import whose rows would share a default that each needs for itself.
// The status makes lockstep import send smaller batches.
func (c *Replica) checkDefaults(batch *program.Typed) *program.Refusal {
	if !program.IsImport(batch.Source) || c.State.Position().Format >= engine.FormatGuards {
		return nil
	}
	compiled := c.State.Compiled()
	var view *partition.View // most batches need none
	column := compiled.SharedDefault(*batch, func(t *schema.Table, key []value.Value) bool {
		if view == nil {
			view, _ = c.State.View()
		}
		if view == nil || view.Compiled().Version != compiled.Version {
			return false // in doubt, smaller batches are right
		}
		row, err := view.Get(t, key)
		return err == nil && !row.IsNull()
	})
	if view != nil {
		view.Close()
	}
	if column == "" {
		return nil
	}
	return &program.Refusal{Status: 413, Code: program.CodeTooLarge, Detail: fmt.Sprintf(
		"the rows of this batch would all get the same default for %s: send one row at a time, or upgrade all nodes and run: lockstep cluster format %d",
		column, engine.FormatGuards)}
}

// Imports lists the caller's imports into a table.
func (v *View) Imports(table string) ([]program.Progress, *program.Refusal, error) {
	if refusal := v.guardTable(table); refusal != nil {
		return nil, refusal, nil
	}
	caller := v.Who
	if !v.Directory.Restricts(v.Who) && v.Position().Access == 0 && !v.Who.IsTask() {
		caller.Name = "" // transactions don't name their callers yet: see Judge
	}
	list, err := v.View.ImportsOf(table, caller)
	refusal, err := readRefusal(table, err)
	return list, refusal, err
}

// Counters returns the counters of a table's sequences. They tell how many rows others have, so the
// caller must see all rows.
func (v *View) Counters(table string) (map[string]int64, *program.Refusal, error) {
	filter, err := v.RowFilter(table)
	if refusal, ok := errors.AsType[*program.Refusal](err); ok {
		return nil, refusal, nil
	} else if err != nil {
		return nil, nil, err
	} else if filter != nil {
		return nil, &program.Refusal{Status: 403, Code: "forbidden", Detail: "the counters of " + table + " need the right to read all its rows"}, nil
	}
	counters, err := v.View.Counters(table)
	refusal, err := readRefusal(table, err)
	return counters, refusal, err
}
