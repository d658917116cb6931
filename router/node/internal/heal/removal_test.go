package heal

import (
	"slices"
	"testing"

	"lockstep/router/api"
	"lockstep/router/settings"
)

func TestArrivingCopiesTakeRoom(t *testing.T) {
	w := newWorld(t, newCompiler(t))
	w.addNode("n1", "")
	w.addNode("n2", "").DiskBytes = 4 * gib
	w.addGroup("a", settings.MovesHeal, []string{"n1"})
	w.addGroup("b", settings.MovesHeal, []string{"n1"})
	w.change(t, []string{"move", "b", "n1", "n2"})
	w.decide()
	if s := Destination(&w.Cluster, "a", "n1"); s.Do == Begin {
		t.Errorf("while b arrives: %v", s)
	}
	w.round(storyRound)
	if s := Destination(&w.Cluster, "a", "n1"); s.Do != Begin || s.To != "n2" {
		t.Errorf("after b has arrived: %v", s)
	}
}

// checkRemovals asks where each vote would go if its node were removed now. It changes nothing.
func (h *history) checkRemovals(drawnPolicy int) {
	h.decide()
	for i := range h.Groups {
		g := &h.Groups[i]
		if g.Mode == settings.MovesManual || len(g.Copies) != 3 {
			continue
		}
		for _, o := range g.Copies {
			h.checkRemoval(g, o.Node, drawnPolicy)
		}
	}
}

func (h *history) checkRemoval(g *Group, from string, drawnPolicy int) {
	fits := func(n Node) bool {
		keepsZones := g.Mode == settings.MovesBalance || h.zones(g, from, n.Name) >= h.zones(g, from, from)
		meetsRequire := drawnPolicy != 0 || n.Name != "n2"
		return n.Answers && !n.Drained && !n.DiskLow && g.on(n.Name) == nil && keepsZones && meetsRequire
	}
	s := Destination(&h.Cluster, g.Name, from)
	h.removals[s.Status()]++
	begins := s.Do == Begin
	for rule, isBroken := range map[string]bool{
		"no pause":                   begins && h.Halt.exists(),
		"a target that fits":         begins && !fits(*h.node(s.To)),
		"a reason for each wait":     !begins && !s.Obstacle.exists(),
		"no block while a node fits": s.Status() == api.MoveBlocked && slices.ContainsFunc(h.Nodes, fits),
	} {
		if isBroken {
			h.t.Errorf("the removal %v breaks the rule %q", s, rule)
		}
	}
}
