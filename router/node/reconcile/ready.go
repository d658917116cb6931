package reconcile

import (
	"fmt"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/timing"
)

// primaryPatience is how long a newly opened replica without a primary keeps the node unready.
// A request waits just as long for a primary.
const primaryPatience = 5 * time.Second

// Unready returns the reasons why the node should get no traffic.
func (rc *Reconciler) Unready() []api.Unready {
	var out []api.Unready
	if rc.Self.Draining.Load() {
		out = append(out, api.Unready{Code: "draining", Detail: "the node is stopping"})
	}
	if why := rc.Hooks.Fenced(); why != "" {
		out = append(out, api.Unready{Code: "starting", Detail: why})
	}
	cat := rc.Catalog.Current()
	if _, ok := cat.Node(rc.Self.ID); !ok {
		out = append(out, api.Unready{Code: "starting", Detail: "the node has not found itself in the catalog yet"})
	} else if cat.Version == 0 { // requests that need a newer schema would briefly fail
		out = append(out, api.Unready{Code: "starting", Detail: "the cluster's catalog is being created"})
	}
	for _, p := range cat.AllReplicas {
		if p.Node != rc.Self.ID || rc.Replicas.Get(p.Group) != nil || p.Away || p.Kind == catalog.KindWitness && rc.Replicas.WitnessRuns(p) {
			continue
		}
		if rc.holdsBack(cat, p) {
			continue // the node's other groups need it
		}
		if g, _ := cat.Group(p.Group); rc.isFormer(g.Shard) {
			out = append(out, api.Unready{Code: "starting", Group: p.Group, Detail: "the group was rebuilt; the copy opens when this node's catalog has caught up"})
		} else if e := rc.Replicas.Rebuilding(p.Group); e != nil {
			out = append(out, api.Unready{Code: "diverged", Group: p.Group, Detail: "the copy differs from the others and is being rebuilt: " + e.Reason})
		} else {
			out = append(out, api.Unready{Code: "starting", Group: p.Group, Detail: "the copy is not open yet"})
		}
	}
	if len(out) == 0 && !isClosed(rc.opened) { // the catalog on disk may lack the newest copies
		out = append(out, api.Unready{Code: "starting", Detail: "the node is catching up with the catalog"})
	}
	for _, c := range rc.Replicas.All() {
		leader, _, ok := c.Log.Leader()
		switch {
		case !ok && time.Since(c.Opened) > primaryPatience:
			// The group has lost its majority. Stay ready: otherwise load balancers would remove
			// all remaining nodes, which local reads, the status and other groups still need.
		case !ok:
			out = append(out, api.Unready{Code: "no_primary", Group: c.Group, Detail: "no primary is known"})
		case leader != rc.Self.ID && c.Lag() > timing.ReadyLag:
			out = append(out, api.Unready{Code: "behind", Group: c.Group, Detail: fmt.Sprintf("the copy is %d revisions behind", c.Lag())})
		}
	}
	return out
}

// Ready is closed when the node is first ready for traffic.
func (rc *Reconciler) Ready() <-chan struct{} { return rc.ready }

func (rc *Reconciler) isReady() bool { return isClosed(rc.ready) }

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
