package replica

import (
	"lockstep/engine"
	"lockstep/engine/program"
)

// DryRun executes a transaction on the snapshot, now and with the caller's present rights.
func (v *View) DryRun(t *program.Typed, o engine.DryRunOptions) (*engine.DryRun, *program.Refusal, error) {
	o.Who, o.TimeMillis = v.Who, v.Now().UnixMilli()
	if v.Rules != nil {
		o.Judge = v.Rules.Judge
	}
	d, err := v.View.DryRun(t, o)
	refusal, err := readRefusal("", err)
	return d, refusal, err
}
