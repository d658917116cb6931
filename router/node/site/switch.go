package site

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"lockstep/router/api"
	"lockstep/router/node/admin"
	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
)

// shownPending limits the steps that an error lists.
const shownPending = 3

func invalid(format string, args ...any) error {
	return &api.Problem{Code: "invalid", Detail: fmt.Sprintf(format, args...)}
}

func setSites(active, standby string) map[string]any {
	return catalog.Call("set_sites", map[string]any{"active": active, "standby": standby})
}

// SetStandby makes a site the standby of the one that has all other nodes.
func (k *Keeper) SetStandby(ctx context.Context, site string, wait bool) (api.SiteStatus, error) {
	return k.change(ctx, wait, func(cat *catalog.Catalog) (map[string]any, error) {
		switch sites := cat.Sites; {
		case sites.Standby == site && 2*len(k.answering(cat.NodesIn(site))) <= len(cat.NodesIn(site)):
			return nil, k.checkAnswers(cat, site) // it could not take over, so it hasn't caught up
		case sites.Standby == site:
			return nil, nil
		case sites.Active == site:
			return nil, invalid("site %s is the active site: lockstep site switch %s exchanges the two", site, sites.Standby)
		case sites.On() && cat.NodesIn(site) == nil:
			return nil, checkSite(cat, site)
		case sites.On():
			return nil, invalid("site %s is the standby, and a cluster has only one: end that first with lockstep site standby %[1]s --off", sites.Standby)
		}
		active, err := onlyOtherSite(cat, site)
		if err != nil {
			return nil, err
		}
		for _, name := range []string{site, active} {
			if err := k.checkAnswers(cat, name); err != nil {
				return nil, err
			}
		}
		return setSites(active, site), admin.CheckStandbys(cat)
	})
}

// onlyOtherSite returns the site of all nodes outside the given one.
func onlyOtherSite(cat *catalog.Catalog, site string) (other string, err error) {
	if cat.NodesIn(site) == nil {
		return "", &api.Problem{Code: "not_found", Detail: fmt.Sprintf("no node is in a site %q: start its nodes with --labels site=%[1]s, or use lockstep node set NODE --label site=%[1]s", site)}
	}
	if unnamed := cat.NodesIn(""); unnamed != nil {
		return "", invalid("every node must name its site, and %s can't: lockstep node set %s --label site=NAME", api.JoinNames(names(unnamed), "and"), unnamed[0].Name)
	}
	for _, row := range cat.Nodes {
		switch {
		case row.Site() == site, row.Site() == other:
		case other == "":
			other = row.Site()
		default:
			return "", invalid("the other nodes must be in one site, but they are in %s and %s: name places within a site with the label zone", other, row.Site())
		}
	}
	if other == "" {
		return "", invalid("all nodes are in site %s, so no site would be active: add nodes with another label site first", site)
	}
	return other, nil
}

// checkAnswers refuses a planned change while nodes of a site are away. It couldn't be completed.
func (k *Keeper) checkAnswers(cat *catalog.Catalog, site string) error {
	if away := k.away(cat.NodesIn(site)); away != nil {
		return &api.Problem{Code: "node_unavailable", Detail: fmt.Sprintf("no answer from %s in site %s: start what is stopped, and remove what won't come back (lockstep node remove %s)", api.JoinNames(away, "and"), site, away[0])}
	}
	return nil
}

// EndStandby lets the standby's nodes get votes again. Their replicas stay as they are.
func (k *Keeper) EndStandby(ctx context.Context, site string) (api.SiteStatus, error) {
	return k.change(ctx, false, func(cat *catalog.Catalog) (map[string]any, error) {
		switch {
		case !cat.Sites.On():
			return nil, nil
		case cat.Sites.Standby != site:
			return nil, invalid("the standby is site %s, not %s", cat.Sites.Standby, site)
		}
		return setSites("", ""), nil
	})
}

// Switch exchanges the active site and its standby.
func (k *Keeper) Switch(ctx context.Context, site string, wait bool) (api.SiteStatus, error) {
	return k.change(ctx, wait, func(cat *catalog.Catalog) (map[string]any, error) {
		if err := checkSite(cat, site); err != nil || cat.Sites.Active == site {
			return nil, err
		}
		if err := k.checkAnswers(cat, site); err != nil {
			return nil, err
		}
		for _, g := range cat.Groups {
			if !slices.ContainsFunc(cat.DataReplicas(g.Name), func(p catalog.Replica) bool {
				row, _ := cat.Node(p.Node)
				return row.Site() == site && row.State == "" && !p.Leaving
			}) {
				return nil, invalid("group %s has no copy on a node of site %s that is in service: see lockstep site status and lockstep node list", g.Name, site)
			}
		}
		return setSites(site, cat.Sites.Active), nil
	})
}

// checkSite refuses a name that is neither the active site's nor the standby's.
func checkSite(cat *catalog.Catalog, site string) error {
	switch sites := cat.Sites; {
	case !sites.On():
		return invalid("the cluster has no standby site: lockstep site standby SITE makes one")
	case site != sites.Active && site != sites.Standby:
		return &api.Problem{Code: "not_found", Detail: fmt.Sprintf("the cluster's sites are %s and %s, not %q", sites.Active, sites.Standby, site)}
	}
	return nil
}

// checkOwnSite also refuses a site that this node isn't in.
func (k *Keeper) checkOwnSite(cat *catalog.Catalog, site string) error {
	if err := checkSite(cat, site); err != nil {
		return err
	}
	if self, _ := cat.Node(k.Self.ID); self.Site() != site {
		return invalid("node %s is not in site %s, but in %s: correct the name, or give this command to %s with --server",
			self.Name, site, cmp.Or(self.Site(), "none"), api.JoinNames(names(cat.NodesIn(site)), "or"))
	}
	return nil
}

// change writes to the catalog. With wait, it returns when the cluster matches that.
func (k *Keeper) change(ctx context.Context, wait bool, decide func(*catalog.Catalog) (map[string]any, error)) (api.SiteStatus, error) {
	if _, err := k.Admin.Change(ctx, decide); err != nil || !wait {
		return k.SiteStatus(), err
	}
	return k.await(ctx, func(*api.SiteStatus) bool { return true })
}

// await waits until a change has arrived in the catalog, and nothing is pending.
func (k *Keeper) await(ctx context.Context, arrived func(*api.SiteStatus) bool) (api.SiteStatus, error) {
	s, err := process.Await(ctx, k.Self, func() (api.SiteStatus, bool) {
		s := k.SiteStatus()
		return s, arrived(&s) && len(s.Pending) == 0
	})
	if err != nil {
		left := strings.Join(s.Pending[:min(len(s.Pending), shownPending)], "; ")
		if s.Fenced != "" {
			left += "; " + s.Fenced
		}
		return s, &api.Problem{Code: "outcome_unknown", Detail: left + "; the change continues: repeat the request to wait for it"}
	}
	return s, nil
}
