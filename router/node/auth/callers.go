package auth

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/program"
	"lockstep/router"
	"lockstep/router/callers"
	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
	"lockstep/router/node/timing"
)

// changeCallers changes who may do what by a transaction of the catalog, and waits until
// the logs of all groups have it.
func (au *Authority) changeCallers(ctx context.Context, decide func(cat *catalog.Catalog) (map[string]any, error)) (router.CallersResult, error) {
	_, err := au.Admin.Change(ctx, func(cat *catalog.Catalog) (map[string]any, error) {
		if cat.Version < catalog.RateVersion {
			return nil, &router.Problem{Code: "unavailable", Detail: "the cluster's catalog is still that of an earlier program, which knows no callers: it takes them when all nodes run this one"}
		}
		return decide(cat)
	})
	if err != nil {
		return router.CallersResult{}, err
	}
	au.Supervisor.Reassess()
	r := router.CallersResult{Status: "done"}
	if r.Pending = au.awaitTold(ctx); r.Pending != nil {
		r.Status = "pending"
	}
	return r, nil
}

// RequireCallers says whether who asks has to be known. Only a caller who will then still
// be allowed to turn it off may turn it on.
func (au *Authority) RequireCallers(ctx context.Context, required bool, by *callers.Token) (router.CallersResult, error) {
	if required && (!by.May(callers.Administer, "") || by.ID == au.recovery.token.ID) {
		return router.CallersResult{}, &router.Problem{Code: "invalid", Detail: "whoever turns authentication on must be an admin afterwards, or nobody could turn it off: " +
			"send the token of one with this request; lockstep auth enable makes one in the same step"}
	}
	return au.changeCallers(ctx, func(cat *catalog.Catalog) (map[string]any, error) {
		if cat.Directory().On == required {
			return nil, nil
		}
		if !required {
			return catalog.Call("require_callers", map[string]any{"required": 0, "by": ""}), nil
		}
		if behind := au.knowNoCallers(cat); behind != nil {
			return nil, &router.Problem{Code: "unavailable", Detail: "authentication needs a program that knows callers on every node, and " + strings.Join(behind, ", ") + " did not say so: upgrade and start them first"}
		}
		return catalog.Call("require_callers", map[string]any{"required": 1, "by": by.ID}), nil
	})
}

// knowNoCallers are the nodes that did not say that their programs know callers: a copy
// there would stop at the first entry about them.
func (au *Authority) knowNoCallers(cat *catalog.Catalog) (names []string) {
	for _, row := range cat.Nodes {
		if row.ID == au.Self.ID {
			continue
		}
		if r, ok := au.Monitor.ReportOf(row.ID); !ok || !r.Callers {
			names = append(names, row.Name)
		}
	}
	return names
}

// AddCaller makes a token, which is told once.
func (au *Authority) AddCaller(ctx context.Context, spec router.CallerSpec) (router.NewCaller, error) {
	t := callers.Token{Name: spec.Name, Made: au.Self.Clock.Now().UTC()}
	made := router.NewCaller{}
	if spec.Certificate {
		t.ID = callers.NewID()
	} else {
		made.Token, t.ID, t.Hash = callers.NewSecret()
	}
	if err := fillCaller(&t, spec); err != nil {
		return made, err
	}
	result, err := au.changeCallers(ctx, func(cat *catalog.Catalog) (map[string]any, error) {
		d := cat.Directory()
		if len(d.Tokens) >= access.MaxCallers {
			return nil, &router.Problem{Code: "invalid", Detail: fmt.Sprintf("the cluster has %d tokens, which is the most: lockstep token revoke takes some away", access.MaxCallers)}
		}
		for i, g := range t.Grants {
			if _, known := d.Role(g.Role); !known && !slices.Contains(callers.Builtins(), g.Role) {
				return nil, invalidCaller("/roles/"+strconv.Itoa(i), fmt.Sprintf("there is no role %q; built in are %s, and lockstep role apply makes others", g.Role, strings.Join(callers.Builtins(), ", ")))
			}
		}
		row := map[string]any{"id": t.ID, "name": t.Name, "hash": t.Hash, "grants": spec.Roles, "expires": t.Expires, "rate": t.Rate}
		if cat.Version < catalog.LimitsVersion {
			if t.Limits != (callers.Limits{Rate: t.Rate}) {
				return nil, errEarlierLimits()
			}
			return catalog.Call("add_caller", row), nil
		}
		row["limits"] = otherLimits(t.Limits)
		return catalog.Call("enter_caller", row), nil
	})
	made.CallerStatus, made.CallersResult = router.StatusOf(&t, au.Self.Clock.Now()), result
	return made, err
}

func invalidCaller(pointer, detail string) *router.Problem {
	return &router.Problem{Code: "invalid", Detail: pointer + ": " + detail, Errors: []program.PointerDetail{{Pointer: pointer, Detail: detail}}}
}

// fillCaller reads what is asked for.
func fillCaller(t *callers.Token, spec router.CallerSpec) error {
	switch {
	case !access.IsName(spec.Name):
		return invalidCaller("/name", "a caller's name has letters, digits, '-', '_' and '.', at most 64, and begins with a letter or digit")
	case len(spec.Roles) == 0 || len(spec.Roles) > access.MaxCallerRoles:
		return invalidCaller("/roles", fmt.Sprintf("name 1 to %d roles: without one a caller may do nothing", access.MaxCallerRoles))
	}
	t.Limits = spec.Limits
	if err := checkLimits(t.Limits); err != nil {
		return err
	}
	for i, text := range spec.Roles {
		g, err := callers.ParseGrant(text)
		if err != nil {
			return invalidCaller("/roles/"+strconv.Itoa(i), err.Error())
		}
		t.Grants = append(t.Grants, g)
	}
	if spec.Expires == "" {
		return nil
	}
	span, err := parseSpan(spec.Expires)
	if err != nil {
		return invalidCaller("/expires", err.Error())
	}
	t.Expires = t.Made.Add(span).UnixMilli()
	return nil
}

// parseSpan reads for how long a token counts: days, or what Go writes.
func parseSpan(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if days, ok := strings.CutSuffix(text, "d"); ok {
		var n int
		if n, err = strconv.Atoi(days); err == nil && n <= maxCallerDays {
			d = time.Duration(n) * 24 * time.Hour
		}
	}
	if err != nil || d <= 0 || d > maxCallerDays*24*time.Hour {
		return 0, fmt.Errorf("write for how long it counts, such as 90d, 12h or 30m, %d days at most; without it there is no end", maxCallerDays)
	}
	return d, nil
}

// RevokeCaller takes the tokens of a name away, or the one that has it as its id. The last
// admin stays while authentication is on.
func (au *Authority) RevokeCaller(ctx context.Context, name string) (router.CallersResult, error) {
	return au.changeCallers(ctx, func(cat *catalog.Catalog) (map[string]any, error) {
		d := cat.Directory()
		ids := d.Named(name)
		if ids == nil {
			return nil, &router.Problem{Code: "not_found", Detail: fmt.Sprintf("there is no token of the name or id %q", name)}
		}
		left := slices.DeleteFunc(slices.Clone(d.Tokens), func(t callers.Token) bool { return slices.Contains(ids, t.ID) })
		if d.On && len(callers.NewDirectory(true, left, nil).Admins(au.Self.Clock.Now())) == 0 {
			return nil, &router.Problem{Code: "invalid", Detail: "it is the last admin's, and nobody could make another: make that one first, or turn authentication off"}
		}
		return catalog.Call("revoke_callers", map[string]any{"ids": ids}), nil
	})
}

// awaitTold waits until every group's log has what the catalog says of callers, and
// names those that do not in time: a revocation counts from then on, on every copy.
func (au *Authority) awaitTold(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, timing.PropagateWait)
	defer cancel()
	pending, _ := process.Await(ctx, au.Self, func() ([]string, bool) {
		var pending []string
		cat := au.Catalog.Current()
		for _, g := range cat.Groups {
			if !au.wasTold(cat, g) {
				pending = append(pending, g.Name)
			}
		}
		return pending, pending == nil
	})
	return pending
}

// wasTold tells whether a copy of the group is known to have applied what the catalog
// says of callers.
func (au *Authority) wasTold(cat *catalog.Catalog, g catalog.Group) bool {
	table := cat.Directory().Table(g.Name)
	print := engine.AccessPrint(table.Append(nil))
	follows := func(at, has uint64) bool { return has == print || at == 0 && !table.On }
	if c := au.Replicas.Get(g.Name); c != nil && c.Shard == g.Shard && c.CaughtUp() {
		if pos := c.State.Position(); follows(pos.Access, pos.AccessPrint) {
			return true
		}
	}
	for _, p := range cat.DataReplicas(g.Name) {
		if p.Node == au.Self.ID {
			continue
		}
		au.Monitor.AskStatus(p.Node)
		if r, ok := au.Monitor.PeerReport(p.Node); ok {
			if at, there := r.Groups[g.Name]; there && follows(at.Access, at.AccessPrint) && at.Revision > 0 {
				return true
			}
		}
	}
	return false
}
