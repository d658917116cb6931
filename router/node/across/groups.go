package across

import (
	"cmp"
	"context"
	"errors"
	"time"

	"lockstep/engine/access"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/router"
	"lockstep/router/across/driver"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/router/order"
)

const (
	// patience is how long a call waits for a group that can't be reached. It ends before an
	// attempt's deadline, so that the client learns the reason.
	patience   = 4 * time.Second
	retryPause = 50 * time.Millisecond
)

// Groups reaches every group of the cluster. coordinator.Groups describes its methods.
type Groups struct{ Deps }

// Identity returns what identifies a group throughout its recoveries.
func Identity(g catalog.Group) coordinator.Group {
	if g.Origin != nil && len(g.Origin.Formers) > 0 {
		return coordinator.Group{Name: g.Name, Shard: g.Origin.Formers[0]}
	}
	return coordinator.Group{Name: g.Name, Shard: g.Shard}
}

// pinnedEra is the context key of Pin.
type pinnedEra struct{}

// Pin binds the calls with a context to the present era.
func (gs *Groups) Pin(ctx context.Context) context.Context {
	return context.WithValue(ctx, pinnedEra{}, gs.Era(ctx))
}

// Era returns the pinned era, or the present one.
func (gs *Groups) Era(ctx context.Context) uint64 {
	if era, ok := ctx.Value(pinnedEra{}).(uint64); ok {
		return era
	}
	return gs.Catalog.Current().Sites.Era
}

// Find returns the present group of a name.
func (gs *Groups) Find(ctx context.Context, name string) (coordinator.Group, error) {
	row, ok := gs.Catalog.Current().Group(name)
	if !ok {
		if err := gs.Catalog.CatchUp(ctx); err != nil {
			return coordinator.Group{}, err
		}
		row, ok = gs.Catalog.Current().Group(name)
	}
	if !ok || name == catalog.SystemGroup {
		return coordinator.Group{}, cmp.Or(gs.Catalog.Current().Restore.Incomplete(), error(api.UnknownGroup(name)))
	}
	return Identity(row), nil
}

// Position returns the position of any replica.
func (gs *Groups) Position(ctx context.Context, g coordinator.Group) (driver.Position, error) {
	a, err := gs.call(ctx, &question{Group: g})
	return a.Position, err
}

// Prepare checks a part against its group's schema and rules, and orders it.
func (gs *Groups) Prepare(ctx context.Context, g coordinator.Group, p *driver.Prepare) (outcome.Reply, error) {
	a, err := gs.call(ctx, &question{Group: g, Prepare: p})
	return a.Reply, err
}

// Operate orders one of a group's own operations.
func (gs *Groups) Operate(ctx context.Context, g coordinator.Group, op program.Typed) (outcome.Outcome, error) {
	a, err := gs.call(ctx, &question{Group: g, Operate: &op})
	return a.Reply.Outcome, err
}

// OperateAs orders an operation that the log refuses after a holder's epoch.
func (gs *Groups) OperateAs(ctx context.Context, g coordinator.Group, holder access.Who, op program.Typed) (outcome.Outcome, error) {
	a, err := gs.call(ctx, &question{Group: g, Operate: &op, Holder: holder})
	return a.Reply.Outcome, err
}

// Lookup reads the record of an id.
func (gs *Groups) Lookup(ctx context.Context, g coordinator.Group, id entry.ID) (*coordinator.Record, driver.Position, error) {
	a, err := gs.call(ctx, &question{Group: g, Lookup: &id})
	return a.Record, a.Position, err
}

// Inspect reads the state of an attempt's parts.
func (gs *Groups) Inspect(ctx context.Context, g coordinator.Group, attempt string) (driver.Inspection, error) {
	a, err := gs.call(ctx, &question{Group: g, Inspect: attempt})
	return a.Inspection, err
}

// Cover returns how far a caller's rights cover a part. Older programs answer CoversNothing.
func (gs *Groups) Cover(ctx context.Context, g coordinator.Group, who access.Who, document []byte) (api.Cover, error) {
	a, err := gs.call(ctx, &question{Group: g, Cover: &driver.Prepare{Who: who, Document: document}})
	return a.Cover, err
}

// The router looks for this at run time, when it decides who may see an outcome.
var _ router.ResultTyper = (*Groups)(nil)

// TypedResult returns the recorded result of a document as later parts saw it, as far as the schema tells.
func (gs *Groups) TypedResult(ctx context.Context, g coordinator.Group, document, result []byte) ([]byte, error) {
	a, err := gs.call(ctx, &question{Group: g, Cover: &driver.Prepare{Document: document, Needed: true, Typed: true}, Result: result})
	if a.Result == nil { // from an earlier node
		return result, err
	}
	return a.Result, err
}

// locate returns whether this node knows a group, and its replica if it has one that serves.
func (gs *Groups) locate(g coordinator.Group) (c *replica.Replica, known bool) {
	row, ok := gs.Catalog.Current().Group(g.Name)
	if !ok || Identity(row) != g {
		return nil, false
	}
	if c = gs.Replicas.Serving(g.Name); c == nil || c.Shard != row.Shard {
		return nil, true
	}
	return c, true
}

func (gs *Groups) incarnation(g coordinator.Group) uint64 {
	row, _ := gs.Catalog.Current().Group(g.Name)
	return row.Incarnation
}

// checkEra refuses a question from before a failover. Call it after locate, which may find a newer replica.
func (gs *Groups) checkEra(q *question) error {
	if q.Era < gs.Catalog.Current().Sites.Era {
		return &api.Problem{Code: "outcome_unknown", Detail: "the cluster has failed over to another site meanwhile: send the same document again under its id"}
	}
	return nil
}

// call passes a question to a replica of its group.
func (gs *Groups) call(ctx context.Context, q *question) (answer, error) {
	q.Era = gs.Era(ctx)
	for began, confirmed := time.Now(), false; ; {
		c, known := gs.locate(q.Group)
		if err := gs.checkEra(q); err != nil {
			return answer{}, err
		}
		switch {
		case c != nil:
			if a, err := gs.serve(ctx, c, q); !errors.Is(err, order.ErrDraining) {
				return a, err
			}
		case !known && confirmed:
			return answer{}, cmp.Or(gs.Catalog.Current().Restore.Incomplete(), driver.ErrGone)
		case !known:
			if err := gs.Catalog.CatchUp(ctx); err != nil {
				return answer{}, err
			}
			confirmed = true
			continue
		}
		q.Incarnation = gs.incarnation(q.Group)
		for _, node := range gs.Remote.Servers(gs.Catalog.Current(), q.Group.Name) {
			if a, err := gs.ask(ctx, node, q); !errors.Is(err, api.ErrNoCopy) && !errors.Is(err, order.ErrDraining) {
				return a, err
			}
		}
		if process.Sleep(ctx, retryPause); ctx.Err() != nil || time.Since(began) > patience {
			return answer{}, order.ErrNoPrimary
		}
	}
}
