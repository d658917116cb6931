package auth

import (
	"context"
	"fmt"

	"lockstep/router"
	"lockstep/router/callers"
	"lockstep/router/node/catalog"
)

// otherLimits are those that the catalog keeps together, beside the rate.
func otherLimits(l callers.Limits) map[string]any {
	return map[string]any{callers.LimitConcurrency: l.Concurrency, callers.LimitBytes: l.MaxBytes, callers.LimitCost: l.Cost}
}

func checkLimits(l callers.Limits) error {
	for _, c := range []struct {
		name, what string
		is, most   int
	}{
		{callers.LimitRate, "how many requests each node takes a second", l.Rate, maxCallerRate},
		{callers.LimitConcurrency, "how many requests may be under way at each node", l.Concurrency, maxCallerRate},
		{callers.LimitBytes, "how many bytes a request may have", l.MaxBytes, maxCallerUnits},
		{callers.LimitCost, "how many units its transactions and queries may cost each node a second", l.Cost, maxCallerUnits},
	} {
		if c.is < 0 || c.is > c.most {
			return invalidCaller("/"+c.name, fmt.Sprintf("write %s, %d at most; 0 is no limit", c.what, c.most))
		}
	}
	return nil
}

func errEarlierLimits() error {
	return &router.Problem{Code: "unavailable", Detail: "the cluster's catalog is still that of an earlier program, which knows no limits but the rate: it takes them when all nodes run this one"}
}

// LimitCaller changes what the tokens of a name are held to, or the one that has it as its
// id. Routers hold them to it; the groups' logs are not concerned.
func (au *Authority) LimitCaller(ctx context.Context, name string, change router.LimitsChange) (router.CallersResult, error) {
	return au.changeCallers(ctx, func(cat *catalog.Catalog) (map[string]any, error) {
		if cat.Version < catalog.LimitsVersion {
			return nil, errEarlierLimits()
		}
		d := cat.Directory()
		ids := d.Named(name)
		if ids == nil {
			return nil, &router.Problem{Code: "not_found", Detail: fmt.Sprintf("there is no token of the name or id %q", name)}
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

// Spent counts what a transaction cost this node for the token that its caller presented.
// It is called by the goroutine that applies, for each transaction.
func (au *Authority) Spent(token string, cost uint64, atMillis int64) {
	t := au.Directory().ByID(token)
	if t == nil || t.Cost <= 0 || au.Self.Clock.Now().UnixMilli()-atMillis > spentAge.Milliseconds() {
		return
	}
	au.Hooks.Charge(t, cost)
}
