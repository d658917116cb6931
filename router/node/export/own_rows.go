package export

import (
	"fmt"
	"slices"

	"lockstep/engine/access"
	"lockstep/engine/feed"
	"lockstep/engine/schema"
	"lockstep/engine/value"
	"lockstep/router/api"
	"lockstep/router/node/replica"
)

// ownRows applies a reader's conditions on rows to its feed. Each change is judged by its own values.
type ownRows struct {
	tables map[uint32]*access.OwnRows // by number, also those that were dropped since
	roles  string                     // from which the conditions come
}

// admit returns the reader's conditions for a table that it may not read whole, or nil.
func (o *ownRows) admit(v *replica.View, t *schema.Table) *access.OwnRows {
	own := v.Rules.OwnRows(v.Who, v.Now().UnixMilli(), t)
	if own != nil && own.Sees != nil {
		o.tables[t.ID] = own
	}
	return own
}

// checkRoles ends a feed whose reader may now see other rows, because no event would bring or remove them.
func (o *ownRows) checkRoles(v *replica.View) error {
	before := o.roles
	if o.roles = v.Roles(); len(o.tables) > 0 && o.roles != before {
		return &api.Problem{Code: access.Code, Detail: "the roles of " + v.Who.Name + " have changed, and may permit other rows: read the rows again, and follow from their revision"}
	}
	return nil
}

// apply removes what the reader may not see. So a row that enters its view is inserted, and one that
// leaves it is deleted. present is the version of the newest schema.
func (o *ownRows) apply(e *feed.Event, present uint64) error {
	for i := 0; len(o.tables) > 0 && i < len(e.Changes); i++ {
		c := &e.Changes[i]
		own := o.tables[c.Number]
		for _, row := range [...]*value.Value{&c.Old, &c.New} {
			if own == nil || row.IsNull() {
				continue
			}
			judged, ok := c.As(own.Table, own.Columns, *row)
			if !ok {
				return &api.Problem{Code: "compacted", Revision: present, Detail: fmt.Sprintf(
					"the reader's role uses a column of %s that changes before revision %d lack: read the current rows, then begin there with from=", own.Table.Name, present)}
			}
			if sees, err := own.Sees(judged); err != nil {
				return &api.Problem{Code: access.Code, Detail: fmt.Sprintf("a condition of the reader's role on %s costs too much: simplify it", own.Table.Name)}
			} else if !sees {
				*row = value.Value{}
			}
		}
	}
	e.Changes = slices.DeleteFunc(e.Changes, func(c feed.RowChange) bool { return c.Old.IsNull() && c.New.IsNull() })
	return nil
}
