package salvage

import (
	"fmt"
	"slices"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/txlog"
)

// AddToReport adds the data that this node has set aside, except what it will delete by itself.
func (s *Salvager) AddToReport(r *monitor.NodeReport) {
	r.SetAside = 0
	r.AsideOf = nil
	r.Revoked = false
	for _, latest := range s.holds() {
		for _, h := range latest.needed() {
			r.SetAside++
			// It names all groups, because this report is all that the cluster knows once the node is removed.
			if !slices.Contains(r.AsideOf, h.Group) {
				r.AsideOf = append(r.AsideOf, h.Group)
			}
			if c := h.compared.Load(); c != nil && len(c.notes) > 0 {
				r.Revoked = true
			}
		}
	}
}

// reportOf returns what a node has last said of its set-aside data, however long ago.
func (s *Salvager) reportOf(id txlog.NodeID) (r monitor.NodeReport) {
	if id == s.Self.ID {
		s.AddToReport(&r)
		return r
	}
	r, _ = s.Monitor.PeerReport(id)
	return r
}

// Troubles tells of the set-aside data that the nodes have reported, and of the revocations in it.
func (s *Salvager) Troubles() (troubles []api.Trouble) {
	cat := s.Catalog.Current()
	var holders, groups []string
	var revoked bool
	for _, row := range cat.Nodes {
		r := s.reportOf(row.ID)
		if r.SetAside == 0 {
			continue
		}
		holders = append(holders, row.Name)
		groups = append(groups, r.AsideOf...)
		revoked = revoked || r.Revoked
	}
	if revoked {
		troubles = append(troubles, revocationsTrouble())
	}
	if len(holders) > 0 {
		troubles = append(troubles, setAsideTrouble(cat, holders, groups))
	}
	if removed := s.removedCopies(cat); len(removed) > 0 {
		troubles = append(troubles, removedTrouble(removed))
	}
	return troubles
}

// revocationsTrouble names no token or role, because every viewer sees the status.
func revocationsTrouble() api.Trouble {
	return api.Trouble{
		Severity: api.Warning,
		What:     "the catalog may have lost revocations",
		Affects:  "callers may have had revoked rights again for a while",
		Do: "lockstep group salvage system lists them; lockstep audit shows what those callers changed; " +
			"lockstep group salvage system --discard ends this warning",
	}
}

func setAsideTrouble(cat *catalog.Catalog, holders, groups []string) api.Trouble {
	what := "data"
	example := "GROUP"
	if len(groups) > 0 { // earlier versions don't name them
		what = "data of " + someGroups(groups)
		example = slices.Min(groups)
	}
	look := fmt.Sprintf("lockstep group salvage %s --as %[1]s-lost opens it as a paused fork", example)
	if !mayFork(cat, example) {
		look = "lockstep group salvage system shows the lost actions"
	}
	return api.Trouble{
		Severity: api.Notice,
		What:     what + " is set aside on " + someNodes(holders),
		Affects:  "it may have transactions that the cluster lacks, and uses disk space",
		Do:       fmt.Sprintf("lockstep group salvage lists it; %s; lockstep group salvage %s --discard deletes it", look, example),
	}
}
