package heal

import (
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/settings"
)

func TestARemovalWaitsForArrivingCopiesOnATightDisk(t *testing.T) {
	for what, tight := range map[string]struct {
		disk   int64
		policy string
	}{
		"room":    {4 * gib, `{policy: p, task: copy}`},
		"require": {10 * gib, `{policy: p, task: copy, require: ["node.disk_free > 0.85"]}`},
	} {
		w := newWorld(t, newCompiler(t))
		w.change(t, strings.Fields("nodes n1:x n2:x n3:y n4:y"))
		w.node("n2").Disk.Total = tight.disk
		w.apply(t, tight.policy)
		w.change(t, strings.Fields("groups a,b balance n1 n3"))
		w.change(t, strings.Fields("move b n1 n2"))
		w.decide()
		if s := Destination(&w.Cluster, "a", "n1"); s.Status() != api.MoveWaiting {
			t.Errorf("%s, while b arrives: %v", what, s)
		}
		w.group("b").on("n2").Stalled = 24 * time.Hour
		if s := Destination(&w.Cluster, "a", "n1"); s.Do != Begin {
			t.Errorf("%s, while b is stuck: %v", what, s)
		}
		w.advance(w.group("b"))
		w.decide()
		if s := Destination(&w.Cluster, "a", "n1"); s.Do != Begin || s.To != "n2" {
			t.Errorf("%s, after b has arrived: %v", what, s)
		}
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
