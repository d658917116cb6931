package replica

import (
	"strings"

	"lockstep/engine"
	"lockstep/engine/partition"
	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/router/api"
)

// DryRun executes a transaction on the snapshot, now and with the caller's present rights.
func (v *View) DryRun(t *program.Typed, o engine.DryRunOptions) (*engine.DryRun, *program.Refusal, error) {
	d, err := v.View.DryRun(t, v.withCaller(o))
	refusal, err := readRefusal("", err)
	return d, refusal, err
}

// Try executes the statements of a transaction function with the caller's rights.
func (v *View) Try(d *engine.Draft) (shown []engine.Shown, cost uint64, err error) {
	return d.Try(v.withCaller(engine.DryRunOptions{}))
}

func (v *View) withCaller(o engine.DryRunOptions) engine.DryRunOptions {
	o.Who, o.TimeMillis = v.Who, v.Now().UnixMilli()
	if v.Rules != nil {
		o.Judge = v.Rules.Judge
	}
	return o
}

// schemaHeld returns what in the group's state would make a schema document wait, or "".
func (c *Replica) schemaHeld(view *partition.View, put api.SchemaPut, changed bool) (held string, err error) {
	status, coming, err := view.Change()
	if err == nil && changed {
		held, err = view.SchemaHeld()
	}
	if err != nil || status == nil {
		return held, err
	}
	first := status.Sentence()
	if c.join(new(rehearsal), put, status, coming) == nil {
		first = prose.ChangeUnderWay
	}
	return strings.TrimSuffix(first+"; "+held, "; "), nil
}
