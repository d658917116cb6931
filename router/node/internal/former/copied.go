package former

import (
	"slices"

	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/txlog"
)

// Peers is what the other nodes have last reported. It is implemented by monitor.Monitor.
type Peers interface {
	PeerReport(id txlog.NodeID) (monitor.NodeReport, bool)
	Reachable(id txlog.NodeID) bool
}

// HasSecondCopy reports whether a node other than a rebuilt group's source says that it has the group's data.
func HasSecondCopy(cat *catalog.Catalog, g catalog.Group, peers Peers) bool {
	isCurrent := func(p catalog.Replica) bool {
		if !peers.Reachable(p.Node) {
			return false
		}
		node, _ := peers.PeerReport(p.Node)
		r, reported := node.Groups[g.Name]
		isThatReplica := reported && r.Replica == p.ID && r.Incarnation == g.Incarnation
		hasTheData := !r.CatchingUp && !r.Witness && r.Diverged == nil
		return isThatReplica && hasTheData
	}
	return slices.ContainsFunc(secondCopies(cat, g), isCurrent)
}

// secondCopies returns the replicas that are to get a rebuilt group's data from its source, and to keep it.
func secondCopies(cat *catalog.Catalog, g catalog.Group) (found []catalog.Replica) {
	if g.Origin == nil {
		return nil
	}
	for _, p := range cat.Replicas(g.Name) {
		keepsData := p.Kind != catalog.KindWitness && !p.Leaving
		if keepsData && p.Node != g.Origin.NodeID {
			found = append(found, p)
		}
	}
	return found
}
