package replica

import (
	"fmt"

	"lockstep/engine"
	"lockstep/engine/program"
)

// checkBatches refuses imports and runs as long as older programs may have to execute the group's log.
func (c *Replica) checkBatches(what string) *program.Refusal {
	if c.State.Position().Format >= engine.FormatImports {
		return nil
	}
	return &program.Refusal{Status: 422, Code: program.CodeInvalid,
		Detail: fmt.Sprintf("%s need format %d: upgrade all nodes, then run: lockstep cluster format %[2]d", what, engine.FormatImports)}
}

// Imports lists the caller's imports into a table.
func (v *View) Imports(table string) ([]program.Progress, *program.Refusal, error) {
	if refusal := v.guardTable(table); refusal != nil {
		return nil, refusal, nil
	}
	caller := v.Who.Name
	if !v.Directory.On && v.Position().Access == 0 {
		caller = "" // transactions don't name their callers yet: see Judge
	}
	list, err := v.View.Imports(table, caller)
	refusal, err := readRefusal(table, err)
	return list, refusal, err
}
