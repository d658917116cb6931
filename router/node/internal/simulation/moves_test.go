package simulation

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/router/api"
	"lockstep/router/client"
	"lockstep/router/settings"
)

// healAfter is shorter than some passing outages, so that moves begin in every kind of episode.
const healAfter = 8 * time.Second

func (y layout) heals() bool    { return y.Moves != "" && y.NodesPerSite > copiesPerGroup }
func (y layout) balances() bool { return y.Moves == settings.MovesBalance && y.NodesPerSite <= 4 }

// loseNodeUnattended destroys a machine while the operator only watches. Afterwards the status has it replaced.
func (l *life) loseNodeUnattended() {
	s := l.operator.status()
	lost := pick(l.dice, l.voters(s, pick(l.dice, groups)))
	// A recovery from a standby adds a vote, which may take the last spare machine.
	lacksSpare := func(group string) bool { return len(l.freeMachines(s, group, lost.site)) == 0 }
	if slices.ContainsFunc(groups, lacksSpare) {
		l.addMachine(lost.site, homeRegion)
		l.operator.watch("the new node has joined", l.operator.everyStatus(l.hasAllNodes))
	}
	lost.destroy()
	l.amidFewFaults(func() {})
	l.operator.watch("the groups have healed", l.operator.everyStatus(l.hasAllCopies))
}

// growUnattended adds a machine to each site, and lets the copies spread.
func (l *life) growUnattended() {
	for _, site := range l.layout.Sites {
		if len(l.homesIn(site)) <= l.layout.NodesPerSite {
			l.addMachine(site, homeRegion)
		}
	}
	l.amidFewFaults(func() {})
	l.operator.watch("the nodes are even", l.operator.everyStatus(l.hasAllNodes, l.hasAllCopies, l.isEven))
}

// gatherPrimaries gives both primaries to one node, and releases them. They must then spread without a policy or a command.
func (l *life) gatherPrimaries() {
	s := l.operator.status()
	shared := filter(l.voters(s, groups[0]), func(m *machine) bool { return slices.Contains(l.voters(s, groups[1]), m) })
	if len(shared) == 0 {
		return
	}
	to := pick(l.dice, shared)
	for _, group := range groups {
		l.operator.insist(fmt.Sprintf("group handover %s --to %s", group, to))
	}
	l.releasePrimaries()
	l.operator.watch("the primaries have spread", l.operator.everyStatus(hasSpreadPrimaries))
}

func (l *life) releasePrimaries() {
	for _, group := range groups {
		l.operator.insist("group release " + group)
	}
}

func hasSpreadPrimaries(s *api.ClusterStatus) error {
	leads := map[string]string{}
	for _, g := range s.Groups {
		if !slices.Contains(groups, g.Name) {
			continue
		}
		if g.Primary == "" {
			return fmt.Errorf("%s has no primary", g.Name)
		}
		if other := leads[g.Primary]; other != "" {
			return fmt.Errorf("%s leads both %s and %s", g.Primary, other, g.Name)
		}
		leads[g.Primary] = g.Name
	}
	return nil
}

// watch waits without a command. It also ends if only a rule holds the move back, which lasts an hour.
func (o *operator) watch(goal string, check func() error) {
	for deadline := time.Now().Add(patience); ; o.pause(lookEvery) {
		err := check()
		if err == nil || o.isBlockedByRest() {
			o.searchAbroad(goal)
			return
		}
		if time.Now().After(deadline) {
			o.printStatuses()
			o.fail(fmt.Errorf("waited %s until %s by themselves: %w", patience, goal, err))
		}
		o.tendEndedNodes()
	}
}

// isBlockedByRest reports whether a group must avoid a node, because a move to it was cancelled or it has left it twice.
func (o *operator) isBlockedByRest() bool {
	var all api.Moves
	err := o.request(func(ctx context.Context, c *client.Client) error {
		doc, err := c.Moves(ctx)
		if err != nil {
			return err
		}
		return json.Unmarshal(doc, &all)
	})
	return err == nil && len(all.Moves) > 0 && !slices.ContainsFunc(all.Moves, isDueSoon)
}

// isDueSoon reports whether a move has another obstacle than an hour's rest, or none.
func isDueSoon(m api.Move) bool {
	lostCopyRests := m.Status == api.MoveBlocked && strings.Contains(m.Detail, "was cancelled less than")
	return !lostCopyRests && !m.Rests
}

func (l *life) isEven(s *api.ClusterStatus) error {
	for _, site := range l.layout.Sites {
		counts := map[string]int{}
		for _, m := range l.homesIn(site) {
			counts[m.name] = 0
			for _, group := range groups {
				if !slices.Contains(l.freeMachines(s, group, site), m) {
					counts[m.name]++
				}
			}
		}
		all := slices.Collect(maps.Values(counts))
		if slices.Max(all)-slices.Min(all) > 1 {
			return fmt.Errorf("the nodes have these numbers of copies: %v", counts)
		}
	}
	return nil
}

// hasNoMoves also makes sure that moves end. Balancing may rest for an hour.
func hasNoMoves(s *api.ClusterStatus) error {
	for _, m := range s.Moves {
		if !m.Rests {
			return fmt.Errorf("a copy still moves: %+v", m)
		}
	}
	return nil
}
