package replica

import (
	"cmp"
	"context"
	"fmt"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/partition"
	"lockstep/router/api"
	"lockstep/router/node/internal/upgrade"
	"lockstep/router/order"
)

// restoreDrop brings back or purges a dropped table or column. The entry names the schema's version,
// so that a late entry can't undo a later drop.
func (c *Replica) restoreDrop(ctx context.Context, put api.SchemaPut) (api.SchemaResult, error) {
	none := api.SchemaResult{}
	if _, err := c.Log.ReadIndex(ctx); err != nil {
		return none, &api.Problem{Code: "no_quorum", Group: c.Group, Detail: "no majority of the group's copies answers"}
	}
	at := c.State.Position()
	switch {
	case at.Schema == 0:
		return none, &api.Problem{Code: "not_found", Group: c.Group, Detail: "the group has no schema yet"}
	case put.Restore.Purge && at.Format < engine.FormatGuards:
		return none, &api.Problem{Code: "invalid", Group: c.Group, Detail: upgrade.Refusal("purging needs", engine.FormatGuards)}
	case at.Format < engine.FormatDrops:
		return none, &api.Problem{Code: "invalid", Group: c.Group, Detail: fmt.Sprintf(
			"the group keeps drops only after `lockstep cluster format %d`; for an earlier drop, use `lockstep group fork` or a backup", engine.FormatDrops)}
	}
	version := cmp.Or(put.IfMatch, at.Schema)
	if put.Restore.Purge {
		return c.purgeDrop(ctx, put.Restore, version)
	}
	planned, err := c.rehearseWith(ctx, &put, version, func(v *partition.View) engine.Rehearsal {
		return v.RehearseRestore(put.Restore, c.language(), ctx.Done())
	})
	if err != nil {
		return none, err
	}
	v, err := c.Order(ctx, &order.Request{Command: &entry.Schema{Restore: put.Restore, IfMatch: version}})
	if err != nil {
		return none, err
	}
	if !v.Outcome.Committed {
		return none, c.refused(&v.Outcome)
	}
	return c.schemaApplied(ctx, &planned, v.Outcome.Revision)
}
