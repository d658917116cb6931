package backup

import (
	"context"
	"encoding/json"

	"lockstep/cmd/lockstep/cli"
	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/client"
)

// fitSequencesToNode refuses a restore at a node of an earlier release, which moves no sequence, unless the operator wants that.
// It then takes the option back, because that node would refuse it.
func fitSequencesToNode(ctx context.Context, cl *client.Client, o *client.RestoreOptions) error {
	var f api.FormatStatus
	doc, err := cl.Format(ctx)
	if err != nil || json.Unmarshal(doc, &f) != nil { // the restore reports a node that doesn't answer
		return nil
	}
	isOlder := f.Newest > 0 && max(f.Newest, f.OfNode) < engine.FormatSafety
	forksPresent := o.From != "" && o.At == ""
	if !isOlder {
		return nil
	}
	if !o.KeepSequences && !forksPresent {
		return cli.Usagef("the node runs a version before 0.2.0, so sequences would issue lost numbers again: ask an upgraded node, or give --keep-sequences")
	}
	o.KeepSequences = false
	return nil
}
