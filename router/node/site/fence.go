package site

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/monitor"
	"lockstep/router/node/timing"
	"lockstep/txlog/loglimit"
)

// fence says which of this node's logs must not run.
type fence struct {
	// heard is the latest failover that the node knows of. confirmed is set once it knows that it
	// missed none while it was stopped.
	heard     datadir.Failover
	confirmed bool

	why fenceReason // why groups are fenced, or empty
	old []uint64    // the shards of earlier eras that still run
	// behind is set until the catalog has the era of heard.
	behind bool
	// exhausted has the names of the groups that have no headroom, by shard.
	exhausted map[uint64]string
}

// fenceReason is what has closed a fence, and what an operator can do.
type fenceReason struct{ what, do string }

func (r fenceReason) String() string {
	if r.what == "" {
		return ""
	}
	return r.what + ": " + r.do
}

// Run opens the fence when it may, and continues a failover that this node coordinates. It ends with the node.
func (k *Keeper) Run() {
	var last error
	for {
		k.confirm()
		exhausted, unmarked := k.watchHeadroom()
		k.mu.Lock()
		stops := len(exhausted) > len(k.fence.exhausted)
		k.fence.exhausted = exhausted
		k.mu.Unlock()
		if stops {
			k.Self.Log.Warn("groups have stopped", "reason", k.explainExhausted(k.exhaustedGroups()))
		}
		k.update()
		err := k.store(k.LastFailover(), nil)
		if err == nil {
			err = k.dropPromise()
		}
		if err == nil {
			err = k.flushCatalog()
		}
		if err == nil {
			err = cmp.Or(k.coordinate(), unmarked)
		}
		if err != nil && k.Self.Ctx.Err() == nil && (last == nil || last.Error() != err.Error()) {
			k.Self.Log.Warn("a change of sites doesn't get on yet; retrying", "reason", err)
		}
		last = err
		k.mu.Lock()
		k.stuck = err
		var again <-chan time.Time
		if err != nil || k.fence.why.what != "" || k.fence.old != nil || k.file.Promise.Era > 0 {
			again = time.After(timing.Poll)
		} else if k.Catalog.Current().Sites.On() {
			again = time.After(headroomEvery)
		}
		k.mu.Unlock()
		select {
		case <-again:
		case <-k.wake:
		case <-k.Self.Ctx.Done():
			return
		}
	}
}

// wakeUp ends Run's pause. Call it only where something has changed. Run sends messages to this node too,
// so if each message woke it, a step that fails would be repeated without a pause.
func (k *Keeper) wakeUp() {
	select {
	case k.wake <- struct{}{}:
	default:
	}
}

// CatalogChanged closes the fence before this node acts on a catalog with sites.
func (k *Keeper) CatalogChanged() {
	k.update()
	k.wakeUp()
}

// CatalogConfirmed notes that a majority has confirmed the catalog. Without sites, that is proof enough.
func (k *Keeper) CatalogConfirmed() {
	if cat := k.Catalog.Current(); !cat.Sites.On() {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.fence.confirmed = true
	}
}

// flushCatalog writes a catalog with sites to disk. After a crash, the node would otherwise need a
// leader to learn that it must be fenced, and which groups a failover must include.
func (k *Keeper) flushCatalog() error {
	cat := k.Catalog.Current()
	if cat.Revision == k.flushed || !cat.Sites.On() && cat.Sites.Revision <= k.flushed {
		return nil
	}
	if err := k.Replicas.System().State.Flush(); router.ReplicaClosed(err) {
		return nil // its successor brings the next change
	} else if err != nil {
		return fmt.Errorf("write the catalog to disk: %w", err)
	}
	k.flushed = cat.Revision
	return nil
}

// HeardFailover notes a failover that a peer has stored, and returns the latest era. A later one
// closes the fence before this returns.
func (k *Keeper) HeardFailover(f datadir.Failover) (era uint64) {
	k.mu.Lock()
	news := f.Era > k.fence.heard.Era
	if news {
		k.hear(f)
	}
	era = k.fence.heard.Era
	k.mu.Unlock()
	if news {
		k.CatalogChanged()
	}
	return era
}

// hear notes the latest failover. The caller holds mu.
func (k *Keeper) hear(f datadir.Failover) {
	k.fence.heard = f
	k.era.Store(f.Era)
}

// Era returns the era of LastFailover.
func (k *Keeper) Era() uint64 { return k.era.Load() }

// LastFailover returns the latest failover that this node has heard of.
func (k *Keeper) LastFailover() datadir.Failover {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.fence.heard
}

// AddToReport tells the peers of the latest failover, and whether this node may vouch for its site.
func (k *Keeper) AddToReport(r *monitor.NodeReport) {
	k.mu.Lock()
	defer k.mu.Unlock()
	r.Failover, r.Promised, r.Unconfirmed = k.fence.heard, k.file.Promise.Era, !k.fence.confirmed
}

// confirm looks for proof that this node has missed no failover. Any peer that knows of one has told it
// by the time that it counts as reachable.
func (k *Keeper) confirm() {
	cat := k.Catalog.Current()
	self, known := cat.Node(k.Self.ID)
	if !cat.Sites.On() || !known {
		return
	}
	own, other := cat.NodesIn(self.Site()), cat.NodesIn(cat.Sites.Other(self.Site()))
	serving, denying := 0, 0
	for _, row := range other {
		if r, ok := k.Monitor.PeerReport(row.ID); ok && r.Promised == 0 {
			denying++
		}
	}
	for _, row := range own {
		if r, ok := k.Monitor.PeerReport(row.ID); ok && !r.Unconfirmed {
			serving++
		}
	}
	if len(other) == 0 || 2*denying > len(other) || 2*serving >= len(own) {
		k.open()
	}
}

func (k *Keeper) open() {
	k.mu.Lock()
	wasConfirmed := k.fence.confirmed
	k.fence.confirmed = true
	k.mu.Unlock()
	k.update()
	if !wasConfirmed {
		k.wakeUp()
	}
}

// answering returns those nodes that were heard recently.
func (k *Keeper) answering(nodes []catalog.Node) []catalog.Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(row catalog.Node) bool { return row.ID != k.Self.ID && !k.Monitor.Reachable(row.ID) })
}

// Start sets the fence. Call it when the host of the logs is open, before any of them starts.
func (k *Keeper) Start() {
	k.mu.Lock()
	k.logs = k.Replicas.Logs()
	k.mu.Unlock()
	k.update()
}

// update fences the logs that must not run now.
func (k *Keeper) update() {
	k.mu.Lock()
	defer k.mu.Unlock()
	f, cat, logs := &k.fence, k.Catalog.Current(), k.logs
	if logs == nil {
		return
	}
	behind := f.heard.Era > cat.Sites.Era
	running := logs.Shards()
	if f.behind && !behind {
		// The new catalog has arrived, and package reconcile hasn't stopped the old replicas yet.
		f.old = slices.DeleteFunc(slices.Clone(running), func(shard uint64) bool { return shard == cat.Shard || cat.GroupOf(shard) != "" })
	}
	f.old = slices.DeleteFunc(slices.Clone(f.old), func(shard uint64) bool { return !slices.Contains(running, shard) })
	f.behind = behind
	self, known := cat.Node(k.Self.ID) // a node that joins must get the rest of the catalog
	var closed func(shard uint64) bool
	var why fenceReason
	switch {
	case behind:
		// Only the new catalog may run. It has another shard if it was recovered since.
		ordered, followed := f.heard.Shard, f.heard.Shard
		if t := k.Monitor.Entitlement(); t.Catalog >= f.heard.Catalog {
			followed = t.Shard
		}
		closed = func(shard uint64) bool { return shard != ordered && shard != followed }
		why.what = fmt.Sprintf("the cluster has failed over to site %s, and this node serves again when it follows the new catalog", f.heard.Site)
		why.do = "if this lasts, see lockstep site status at a node of that site"
	case !f.confirmed && cat.Sites.On() && known:
		closed = func(uint64) bool { return true }
		why.what = fmt.Sprintf("this node has started, and can't know whether site %s has taken over meanwhile", cat.Sites.Other(self.Site()))
		why.do = "it serves again when most nodes of that site deny it; if they are down and did not take over: lockstep site override " + self.Site()
		if self.Site() == cat.Sites.Standby {
			why.what = fmt.Sprintf("this node has started, and most nodes of the active site %s don't answer", cat.Sites.Active)
			why.do = fmt.Sprintf("start them; if the rest of that site serves: lockstep site override %s; only if it is lost: lockstep site failover %[1]s", self.Site())
		}
	case len(f.old) > 0:
		old := f.old
		closed = func(shard uint64) bool { return slices.Contains(old, shard) }
	case len(f.exhausted) > 0:
		exhausted := f.exhausted
		closed = func(shard uint64) bool { return exhausted[shard] != "" }
	default:
		f.old = nil
	}
	if why.what == "" && f.why.what != "" {
		k.Self.Log.Info("this node takes part in its groups again")
	} else if why != f.why {
		k.Self.Log.Info("this node is fenced", "reason", why.String())
	}
	f.why = why
	logs.Fence(closed)
}

// Fenced says why this node takes no part in its groups, or returns "".
func (k *Keeper) Fenced() (why string) { return k.whyFenced().String() }

func (k *Keeper) whyFenced() fenceReason {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.fence.why
}

// GroupFenced says why this node takes no part in a group, or returns "".
func (k *Keeper) GroupFenced(group string) (why string) {
	if why = k.Fenced(); why == "" && slices.Contains(k.exhaustedGroups(), group) {
		return k.explainExhausted([]string{group})
	}
	return why
}

// Override opens the fence of the site's nodes that answer. It doesn't help a node that knows of a failover.
func (k *Keeper) Override(ctx context.Context, site string) (api.Overridden, error) {
	cat := k.Catalog.Current()
	if err := k.checkOwnSite(cat, site); err != nil {
		return api.Overridden{}, err
	}
	k.Monitor.AskSilent(cat)
	if f := k.LastFailover(); f.Era > cat.Sites.Era {
		return api.Overridden{}, invalid("the cluster has failed over to site %s, so the old data must not serve again: this node continues by itself when it follows the new catalog", f.Site)
	}
	if site == cat.Sites.Standby && len(k.answering(cat.NodesIn(cat.Sites.Active))) == 0 {
		return api.Overridden{}, invalid("site %s is the standby, and takes no writes without site %s: start that site; only if it is lost: lockstep site failover %[1]s", site, cat.Sites.Active)
	}
	done := api.Overridden{Site: site}
	for _, row := range k.answering(cat.NodesIn(site)) {
		if err := k.tell(ctx, row.ID, message{}); err != nil {
			return done, &api.Problem{Code: "unavailable", Detail: fmt.Sprintf("node %s did not get the order (%v): repeat the command", row.Name, err)}
		}
		done.Nodes = append(done.Nodes, row.Name)
	}
	loglimit.Exempt(k.Self.Log).Warn("an operator lets this site serve without asking the other one", "site", site)
	return done, nil
}
