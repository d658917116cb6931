package site

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/process"
	"lockstep/router/node/timing"
	"lockstep/txlog"
	"lockstep/txlog/loglimit"
)

// order is the coordinator's part of a failover.
type order struct {
	By            string    `json:"by"`
	Time          time.Time `json:"time"`
	Resume        bool      `json:"resume"`
	KeepSequences bool      `json:"keep_sequences,omitempty"`
	// Renewal is stored before the node At gets it. So no second node can get one with the same shard.
	Renewal *datadir.Renewal `json:"renewal,omitempty"`
	At      txlog.NodeID     `json:"at,omitempty"`
}

// FailoverPlan reports what a site would keep if it took over now.
func (k *Keeper) FailoverPlan(ctx context.Context, site string) (api.FailoverPlan, error) {
	p := api.FailoverPlan{Site: site, Groups: []api.KeptGroup{}, Warnings: []string{}, TakesChoices: true}
	cat := k.Catalog.Current()
	f, nodes, err := k.propose(cat, site)
	if p.Token = f.Token; err != nil || f.Era == 0 {
		return p, err
	}
	if nodes == nil {
		p.Warnings = append(p.Warnings, "this failover was ordered before, and continues as it was ordered then", api.RevokedTokensWarning)
		return p, nil
	}
	p.MayReviveAccess = cat.HasTokens()
	found, err := k.Recovery.Survey(ctx, nodes)
	for _, s := range found.Sources {
		kept := api.KeptGroup{Group: s.Group, Node: s.Node, Revision: s.Revision, Unapplied: s.Unapplied}
		if s.TimeMillis > 0 {
			kept.Time = time.UnixMilli(s.TimeMillis).UTC()
		}
		for _, lost := range s.MayBeLost {
			kept.Heard = max(kept.Heard, lost.To)
		}
		p.Groups = append(p.Groups, kept)
	}
	other := cat.Sites.Other(site)
	if found.Lacking != nil {
		p.Warnings = append(p.Warnings, fmt.Sprintf("no node that answers has a copy of %s: these groups stay unavailable until site %s is back, or until you delete and restore them", api.JoinNames(found.Lacking, "and"), other))
	}
	if away := k.away(cat.NodesIn(site)); away != nil {
		p.Warnings = append(p.Warnings, fmt.Sprintf("no answer from %s in site %s, whose copies may have more: if possible, start them first", api.JoinNames(away, "and"), site))
	}
	if k.Self.Config.MayBackUpCluster() {
		p.Warnings = append(p.Warnings,
			"the cluster's backup may have more than these revisions: lockstep backup list GROUP shows how far it reaches; "+
				"its folder stays, so you can restore from it after the failover")
	}
	p.Warnings = append(p.Warnings,
		fmt.Sprintf("what site %s acknowledged after these revisions is lost; if it returns with its disks, lockstep group salvage finds it", other),
		fmt.Sprintf("if site %s is only cut off, it can't know of this failover and keeps acknowledging writes until it reaches site %s: stop it, or keep all clients away from it", other, site),
		api.RevokedTokensWarning)
	return p, err
}

// propose returns the failover that an operator could order now, and the nodes that would store it.
// It returns no nodes for a failover that is under way, and era 0 if the site is active already.
func (k *Keeper) propose(cat *catalog.Catalog, site string) (f datadir.Failover, nodes []catalog.Node, err error) {
	last := k.LastFailover()
	underWay := func() bool {
		return last.Era > cat.Sites.Era && last.Site == site && !slices.ContainsFunc(last.Nodes, func(id txlog.NodeID) bool { return id != k.Self.ID && !k.Monitor.Reachable(id) })
	}
	if underWay() {
		return last, nil, nil
	}
	if err := checkSite(cat, site); err != nil {
		return f, nil, err
	}
	answering := k.ask(cat.Nodes)
	if last = k.LastFailover(); underWay() {
		return last, nil, nil
	}
	if cat.Sites.Active == site && last.Era <= cat.Sites.Era && k.hasAllVotes(cat) {
		if !slices.ContainsFunc(answering, func(row catalog.Node) bool { return row.Site() == site }) {
			return f, nil, invalid("site %s is the active site, and doesn't answer: name the site that should take over, %s", site, cat.Sites.Standby)
		}
		if why := k.Fenced(); why != "" {
			return f, nil, invalid("site %s is the active site already, but %s", site, why)
		}
		return f, nil, nil
	}
	all := cat.NodesIn(site)
	in := func(site string) []catalog.Node {
		return slices.DeleteFunc(slices.Clone(answering), func(row catalog.Node) bool { return row.Site() != site })
	}
	others := in(cat.Sites.Other(site))
	switch nodes = in(site); {
	case len(others) > 0:
		return f, nil, &api.Problem{Code: "quorum_present", Detail: fmt.Sprintf(
			"site %s still answers (%s): lockstep site switch %s changes sites and loses nothing; if that site has lost its majority for good, stop these nodes, and give this command to a node of site %[3]s",
			others[0].Site(), api.JoinNames(names(others), "and"), site)}
	case 2*len(nodes) <= len(all):
		return f, nil, &api.Problem{Code: "node_unavailable", Detail: fmt.Sprintf(
			"a failover must be stored on most nodes of site %s, and only %d of %d answer: start the others", site, len(nodes), len(all))}
	}
	if err := k.checkOwnSite(cat, site); err != nil {
		return f, nil, err
	}
	known := max(cat.Sites.Era, last.Era)
	era := known + 1
	for _, row := range nodes {
		r, _ := k.Monitor.ReportOf(row.ID)
		era = max(era, r.Promised+1)
	}
	f = datadir.Failover{Era: era, Site: site, Catalog: max(cat.Incarnation, last.Catalog) + era - known, Shard: catalog.RenewedShard + rand.Uint64N(catalog.RenewedShard)}
	for _, row := range nodes {
		f.Nodes = append(f.Nodes, row.ID)
	}
	// The revisions aren't part of the token. As long as the same nodes answer, they can only grow.
	sum := sha256.Sum256(fmt.Append(nil, known, site, f.Nodes))
	f.Token = hex.EncodeToString(sum[:16])
	return f, nodes, nil
}

// ask returns the nodes that answer now. The last heartbeats of a lost site look recent for a while.
func (k *Keeper) ask(nodes []catalog.Node) (answering []catalog.Node) {
	answered := make([]bool, len(nodes))
	var asking sync.WaitGroup
	for i, row := range nodes {
		asking.Go(func() { answered[i] = row.ID == k.Self.ID || k.Monitor.AskStatus(row.ID) })
	}
	asking.Wait()
	for i, row := range nodes {
		if answered[i] {
			answering = append(answering, row)
		}
	}
	return answering
}

// hasAllVotes reports whether the active site has all votes of the catalog, and of the groups that it has.
func (k *Keeper) hasAllVotes(cat *catalog.Catalog) bool {
	passive := func(name string) bool {
		row, _ := cat.NodeNamed(name)
		return cat.Passive(row)
	}
	return !slices.ContainsFunc(k.Monitor.CatalogHealth(cat).Voters, passive) && !slices.ContainsFunc(cat.Groups, func(g catalog.Group) bool {
		s := k.Monitor.GroupStatus(cat, g)
		return s.Revision > 0 && slices.ContainsFunc(s.Partitions, func(p api.PartitionStatus) bool { return p.Votes && passive(p.Node) })
	})
}

// Failover makes a site take over, and waits until its groups have their votes.
func (k *Keeper) Failover(ctx context.Context, site string, given api.FailoverOrder) (api.SiteStatus, error) {
	f := k.LastFailover()
	if f.Token != given.Token || f.Site != site {
		var err error
		if f, _, err = k.propose(k.Catalog.Current(), site); err != nil {
			return api.SiteStatus{}, err
		}
		if f.Era == 0 {
			return api.SiteStatus{}, invalid("site %s is the active site already", site)
		}
		if f.Token != given.Token {
			return api.SiteStatus{}, &api.Problem{Code: "changed", Detail: "other nodes answer than when this plan was made: look at the plan again (GET) and confirm the new one"}
		}
		if f.Era > k.LastFailover().Era {
			if err := given.CheckRevival(k.Catalog.Current().HasTokens()); err != nil {
				return api.SiteStatus{}, err
			}
			if err := k.checkSequences(f, given); err != nil {
				return api.SiteStatus{}, err
			}
			o := &order{By: given.By, Time: time.Now().UTC(), Resume: given.Resume, KeepSequences: given.KeepSequences}
			if err := k.order(ctx, f, o); err != nil {
				return api.SiteStatus{}, err
			}
		}
	}
	if f.Era > k.Catalog.Current().Sites.Era {
		// Nodes that have started again since the order wait for the lost site.
		if err := k.tellAll(ctx, f); err != nil {
			return api.SiteStatus{}, &api.Problem{Code: "outcome_unknown", Detail: err.Error()}
		}
	}
	return k.await(ctx, func(s *api.SiteStatus) bool { return s.Failovers >= f.Era })
}

// checkSequences refuses a failover to a node of an earlier release, which moves no sequence, unless the operator wants that.
func (k *Keeper) checkSequences(f datadir.Failover, given api.FailoverOrder) error {
	for _, id := range f.Nodes {
		r, isKnown := k.Monitor.ReportOf(id)
		if isKnown && r.Format < engine.FormatSafety && !given.KeepSequences {
			return invalid("node %s runs an earlier version, so sequences would issue lost numbers again: upgrade it, or give --keep-sequences", r.Name)
		}
	}
	return nil
}

// order collects the promises for a failover, and then decides it by storing it here.
func (k *Keeper) order(ctx context.Context, f datadir.Failover, o *order) error {
	ctx, cancel := context.WithTimeout(ctx, timing.AskWait)
	defer cancel()
	for _, id := range f.Nodes {
		name := k.Catalog.Current().NodeName(id)
		err := errHalted
		if !k.Self.Halted("promise of " + name) {
			err = k.tell(ctx, id, message{Promise: promise{f.Era, f.Shard, k.Self.ID}})
		}
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return &api.Problem{Code: "unavailable", Detail: fmt.Sprintf("node %s has not stored the failover (%v), and nothing has changed: try again", name, err)}
		}
	}
	if err := k.store(f, o); err != nil {
		return err
	}
	loglimit.Exempt(k.Self.Log).Warn("an operator orders a failover", "site", f.Site, "era", f.Era, "by", o.By)
	return nil
}

// tellAll stores a failover on its nodes.
func (k *Keeper) tellAll(ctx context.Context, f datadir.Failover) error {
	for _, id := range f.Nodes {
		if k.Self.Halted("tell " + k.Catalog.Current().NodeName(id)) {
			return errHalted
		}
		if err := k.tell(ctx, id, message{Failover: f}); err != nil {
			return fmt.Errorf("node %s has not stored the failover (%w): start it, or plan the failover again without it", k.Catalog.Current().NodeName(id), err)
		}
	}
	return nil
}

var errHalted = errors.New("halted")

// coordinate takes the next steps of the failover that an operator has ordered at this node.
func (k *Keeper) coordinate() error {
	k.mu.Lock()
	f, o := k.file.Failover, k.file.Order
	k.mu.Unlock()
	if o == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(k.Self.Ctx, timing.DefaultWait)
	defer cancel()
	if o.Renewal == nil {
		// The replicas are chosen only now, when the fence keeps them from changing.
		if err := k.tellAll(ctx, f); err != nil {
			return err
		}
		next, err := k.choose(ctx, f, *o)
		if err != nil {
			return err
		}
		if err := k.store(f, next); err != nil {
			return err
		}
		o = next
	}
	if k.Self.Halted("order the renewal") {
		return errHalted
	}
	// That node may crash before it has stored the order, so it is repeated until the new catalog is here.
	for k.Catalog.Current().Sites.Era < f.Era {
		if err := k.Recovery.OrderRenewal(ctx, o.At, o.Renewal); err != nil {
			return fmt.Errorf("node %s has the best copy of the catalog and doesn't rebuild it (%w): start it, or plan the failover again without it", k.Catalog.Current().NodeName(o.At), err)
		}
		k.update()
		if process.Sleep(ctx, timing.Poll); ctx.Err() != nil || k.LastFailover().Era > f.Era {
			return nil
		}
	}
	k.storing.Lock()
	defer k.storing.Unlock()
	k.mu.Lock()
	next := k.file
	k.mu.Unlock()
	next.Order = nil
	if next.Failover.Era != f.Era {
		return nil // a later one has replaced it
	}
	return k.write(next)
}

// choose finds the best replicas, and completes the order with them.
func (k *Keeper) choose(ctx context.Context, f datadir.Failover, o order) (*order, error) {
	cat := k.Catalog.Current()
	nodes := slices.DeleteFunc(slices.Clone(cat.Nodes), func(row catalog.Node) bool { return !slices.Contains(f.Nodes, row.ID) })
	if len(nodes) < len(f.Nodes) {
		return nil, errors.New("this node has not read its catalog yet")
	}
	found, err := k.Recovery.Survey(ctx, nodes)
	if err != nil {
		return nil, err
	}
	system := found.Sources[0]
	o.At, o.Renewal = system.At, &datadir.Renewal{Catalog: f.Catalog, Shard: f.Shard, Replica: system.Replica, Token: f.Token, By: o.By, Time: o.Time, Era: f.Era}
	if o.Renewal.Plan, err = system.Record(f.Site, 0); err != nil {
		return nil, err
	}
	o.Renewal.Failover, err = json.Marshal(takeover{
		Site: f.Site, Other: cat.Sites.Other(f.Site), Pause: !o.Resume, KeepSequences: o.KeepSequences, Groups: found.Sources[1:],
	})
	return &o, err
}
