package salvage

import (
	"context"
	"fmt"
	"slices"

	"lockstep/router/api"
	"lockstep/router/internal/advice"
	"lockstep/router/node/catalog"
)

// A removed node never answers again, but its folder keeps what it had set aside. So the other nodes copy its last
// report into the catalog, and list that data until an operator discards it. Folder reads it.

// unrecorded returns the data of removed nodes that only their last reports have.
func (s *Salvager) unrecorded(cat *catalog.Catalog) (found []catalog.RemovedData) {
	if cat.Version < catalog.StandbyVersion {
		return nil // such a catalog couldn't record a discard
	}
	for id := range cat.Removed {
		report, _ := s.Monitor.PeerReport(id)
		for _, group := range report.AsideOf {
			d := catalog.RemovedData{Node: id, Group: group}
			if _, isRecorded := cat.RemovedData[d]; !isRecorded {
				found = append(found, d)
			}
		}
	}
	return found
}

// recordRemoved makes the data of removed nodes outlive this node's memory. Run repeats it while any is unrecorded.
func (s *Salvager) recordRemoved(ctx context.Context, cat *catalog.Catalog) {
	for _, d := range s.unrecorded(cat) {
		if err := s.raiseCounter(ctx, cat, d.Counter(), uint64(catalog.RemovedDataListed)); err != nil {
			s.Self.Log.Info("the set-aside data of a removed node is not recorded yet; retrying", "at", cat.NodeName(d.Node), "reason", err)
			return
		}
	}
}

// discardRemoved takes a removed node's data off the list. Only an operator can delete its folder.
func (s *Salvager) discardRemoved(ctx context.Context, c foundCopy) error {
	d := catalog.RemovedData{Node: c.At, Group: c.Group}
	return s.raiseCounter(ctx, s.Catalog.Current(), d.Counter(), uint64(catalog.RemovedDataDiscarded))
}

// removedCopies lists the data of removed nodes that nobody has discarded.
func (s *Salvager) removedCopies(cat *catalog.Catalog) (found []foundCopy) {
	listed := s.unrecorded(cat)
	for d, state := range cat.RemovedData {
		if state == catalog.RemovedDataListed {
			listed = append(listed, d)
		}
	}
	for _, d := range listed {
		found = append(found, foundCopy{
			At:      d.Node,
			removed: true,
			SetAside: api.SetAside{
				Group:   d.Group,
				Node:    cat.NodeName(d.Node),
				ID:      "removed-" + d.Node.String(),
				AtLeast: true,
				Error:   "the node was removed, and the data stays in its folder; " + advice.ReadFolder + " reads it there",
			},
		})
	}
	slices.SortFunc(found, bestFirst)
	return found
}

func removedTrouble(copies []foundCopy) api.Trouble {
	var nodes, groups []string
	for _, c := range copies {
		groups = append(groups, c.Group)
		if !slices.Contains(nodes, c.Node) {
			nodes = append(nodes, c.Node)
		}
	}
	return api.Trouble{
		Severity: api.Notice,
		What:     fmt.Sprintf("data of %s is set aside on %s, which left the cluster", someGroups(groups), someNodes(nodes)),
		Affects:  "it may have transactions or revocations that the cluster lacks",
		Do: fmt.Sprintf("keep the data folder, and read it on its machine with %s; "+
			"afterwards, or if the folder is lost, lockstep group salvage %s --id %s --discard takes it off the list",
			advice.ReadFolder, copies[0].Group, copies[0].ID),
	}
}
