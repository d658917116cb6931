package auth

import (
	"context"
	"fmt"
	"time"

	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/node/catalog"
)

const (
	// maxCallerRate is the highest rate or concurrency limit. It is more than a node can serve.
	maxCallerRate = 1_000_000
	// maxCallerUnits is the highest limit on bytes, or on cost per second. Other request limits
	// apply long before it.
	maxCallerUnits = 1_000_000_000_000
	// spentAge is the age after which an entry is no longer charged to its caller. Replayed
	// entries were charged when they were new.
	spentAge = 10 * time.Second
)

// LimitCaller changes the limits of the tokens with this name or id. Routers enforce limits; the
// groups' logs don't contain them.
func (au *Authority) LimitCaller(ctx context.Context, name string, change api.LimitsChange) (api.CallersResult, error) {
	return au.changeCallers(ctx, func(cat *catalog.Catalog) (map[string]any, error) {
		if cat.Version < catalog.LimitsVersion {
			return nil, errLimitsUnsupported()
		}
		d := cat.Directory()
		ids := d.Named(name)
		if ids == nil {
			return nil, &api.Problem{Code: "not_found", Detail: fmt.Sprintf("there is no token with the name or id %q", name)}
		}
		var list []map[string]any
		for _, id := range ids {
			t := d.ByID(id)
			l := change.Over(t.Limits)
			if err := checkLimits(l); err != nil {
				return nil, err
			}
			if l != t.Limits {
				list = append(list, map[string]any{"id": id, "rate": l.Rate, "limits": otherLimits(l)})
			}
		}
		if list == nil {
			return nil, nil
		}
		return catalog.Call("limit_callers", map[string]any{"callers": list}), nil
	})
}

// Spent charges a transaction's cost to its caller's token. The apply goroutine calls it for each
// transaction.
func (au *Authority) Spent(token string, cost uint64, atMillis int64) {
	t := au.Directory().ByID(token)
	if t == nil || t.Cost <= 0 && t.Session.User.Cost <= 0 || au.Self.Clock.Now().UnixMilli()-atMillis > spentAge.Milliseconds() {
		return
	}
	au.Hooks.Charge(t, cost)
}

func checkLimits(l callers.Limits) error {
	for _, c := range []struct {
		name, what string
		is, most   int
	}{
		{callers.LimitRate, "the requests per second on each node", l.Rate, maxCallerRate},
		{callers.LimitConcurrency, "the concurrent requests on each node", l.Concurrency, maxCallerRate},
		{callers.LimitBytes, "the size of a request in bytes", l.MaxBytes, maxCallerUnits},
		{callers.LimitCost, "the cost units per second on each node", l.Cost, maxCallerUnits},
	} {
		if c.is < 0 || c.is > c.most {
			return invalidCaller("/"+c.name, fmt.Sprintf("write %s, %d at most; 0 is no limit", c.what, c.most))
		}
	}
	return nil
}

// otherLimits returns the limits that share one column. The rate has its own.
func otherLimits(l callers.Limits) map[string]any {
	return map[string]any{callers.LimitConcurrency: l.Concurrency, callers.LimitBytes: l.MaxBytes, callers.LimitCost: l.Cost}
}

func errLimitsUnsupported() error {
	return &api.Problem{Code: "unavailable", Detail: "the catalog's schema is too old for limits other than the rate: upgrade all nodes first"}
}
