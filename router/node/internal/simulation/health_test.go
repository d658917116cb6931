package simulation

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/router/api"
)

// restoreService follows the remedies until all groups work without the machines that are out of reach.
func (o *operator) restoreService() {
	o.until("the groups work again", o.everyStatus(o.isServing))
}

// heal follows the remedies until no node finds anything wrong, and the backup has a new point.
func (o *operator) heal() {
	o.until("the cluster is healthy", o.everyStatus(hasNoTroubles, o.hasAllNodes, o.isServing, o.hasAllCopies, hasNoMoves, isBackedUpTo(time.Now())))
	for _, m := range o.machinesThatAre(inService) {
		m.mayBeShutOut = false
	}
}

// everyStatus returns a check of the status of each node in service.
func (o *operator) everyStatus(checks ...func(*api.ClusterStatus) error) func() error {
	return func() error {
		for _, m := range o.servers() {
			s, err := o.statusAt(m)
			if err != nil {
				return fmt.Errorf("%s has no status: %w", m, err)
			}
			for _, check := range checks {
				if err := check(s); err != nil {
					return fmt.Errorf("at %s: %w", m, err)
				}
			}
		}
		return nil
	}
}

func hasNoTroubles(s *api.ClusterStatus) error {
	for _, t := range s.Troubles {
		if t.Severity != api.Notice && !offersSalvage(t) {
			return fmt.Errorf("%s: %s; do: %s", t.Severity, t.What, t.Do)
		}
	}
	if len(s.InDoubt) > 0 {
		return fmt.Errorf("in doubt: %+v", s.InDoubt[0])
	}
	return nil
}

func offersSalvage(t api.Trouble) bool { return strings.Contains(t.Do, "lockstep group salvage") }

func (l *life) hasAllNodes(s *api.ClusterStatus) error {
	available := filter(s.Nodes, func(n api.NodeStatus) bool { return n.Status == "available" })
	switch wanted := len(l.machinesThatAre(inService)); {
	case len(available) != wanted || len(s.Nodes) != wanted:
		return fmt.Errorf("%d of %d nodes are available, and there should be %d", len(available), len(s.Nodes), wanted)
	case len(s.Catalog.Voters) < copiesPerGroup:
		return fmt.Errorf("only %v vote on the catalog", s.Catalog.Voters)
	case s.Format.Version < s.Format.Newest:
		return errors.New("the cluster doesn't have its format yet")
	}
	return nil
}

func (l *life) isServing(s *api.ClusterStatus) error {
	for _, t := range s.Troubles {
		if t.Severity == api.Critical {
			return fmt.Errorf("%s; do: %s", t.What, t.Do)
		}
	}
	for _, group := range append([]string{catalogName}, groups...) {
		if !l.hasMajority(s, group) {
			return fmt.Errorf("%s has no majority in service among %v", group, l.voters(s, group))
		}
	}
	return nil
}

func (l *life) hasMajority(s *api.ClusterStatus, group string) bool {
	voters := l.voters(s, group)
	present := filter(voters, func(m *machine) bool { return m.fate == inService })
	return 2*len(present) > len(voters)
}

func (l *life) hasAllCopies(s *api.ClusterStatus) error {
	for _, g := range s.Groups {
		isUnsettled := slices.ContainsFunc(g.Partitions, func(p api.PartitionStatus) bool {
			return p.Status != "available" || p.Role == "joining" || p.Leaving
		})
		isComplete := len(g.Partitions) >= copiesPerGroup*len(l.layout.Sites) && g.Tolerates >= 1
		if isUnsettled || !isComplete {
			return fmt.Errorf("%s tolerates %d failures, with the copies %+v", g.Name, g.Tolerates, g.Partitions)
		}
	}
	return nil
}

func isBackedUpTo(t time.Time) func(*api.ClusterStatus) error {
	return func(s *api.ClusterStatus) error {
		if s.Backup == nil || s.Backup.Point.Before(t) {
			return fmt.Errorf("the backup has no new point: %+v", s.Backup)
		}
		return nil
	}
}
