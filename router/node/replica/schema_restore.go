package replica

import (
	"cmp"
	"context"
	"fmt"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/router"
	"lockstep/router/order"
)

// restoreDrop brings back a dropped table or column. The entry names the schema's version,
// so that a late entry can't undo a later drop.
func (c *Replica) restoreDrop(ctx context.Context, put router.SchemaPut) (router.SchemaResult, error) {
	none := router.SchemaResult{}
	if _, err := c.Log.ReadIndex(ctx); err != nil {
		return none, &router.Problem{Code: "no_quorum", Group: c.Group, Detail: "no majority of the group's copies answers"}
	}
	at := c.State.Position()
	switch {
	case at.Schema == 0:
		return none, &router.Problem{Code: "not_found", Group: c.Group, Detail: "the group has no schema yet"}
	case at.Format < engine.FormatDrops:
		return none, &router.Problem{Code: "invalid", Group: c.Group, Detail: fmt.Sprintf(
			"the group keeps drops only after `lockstep cluster format %d`; for an earlier drop, use `lockstep group fork` or a backup", engine.FormatDrops)}
	}
	v, err := c.Order(ctx, &order.Request{Schema: &entry.Schema{Restore: put.Restore, IfMatch: cmp.Or(put.IfMatch, at.Schema)}})
	if err != nil {
		return none, err
	}
	if !v.Outcome.Committed {
		return none, c.refused(&v.Outcome)
	}
	return c.schemaApplied(ctx, &rehearsal{base: at.Schema}, v.Outcome.Revision)
}
