package heal

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/settings"
)

var seeds = flag.Int("heal.seeds", 12, "the number of random histories")

// drawnPolicies has one that depends on nothing that moves, one that settles, and two that would never end.
var drawnPolicies = []string{
	`{policy: p, task: copy, require: ["node.name != 'n2'"]}`,
	`{policy: p, task: copy, prefer: [{expr: "1.0 / double(1 + group.zones[node.labels.zone])", weight: 10}, {expr: "1.0 / double(1 + node.partitions)"}]}`,
	`{policy: p, task: copy, prefer: [{expr: "node.name != task.holder"}]}`,
	`{policy: p, task: copy, prefer: [{expr: "(node.name < 'n4') == (now.getMinutes() % 2 == 0)"}]}`,
}

// history is a world with random events. It keeps its own account of what the invariants rest on.
type history struct {
	*world
	t      *testing.T
	random *rand.Rand
	// changed is when each node last began or ceased to answer, or a new leader began to watch.
	changed map[string]time.Time
	begun   []begunMove
	// forbidsN2 is set under the first of drawnPolicies.
	forbidsN2 bool
	// removals counts the answers of Destination, by their status.
	removals map[string]int
}

type begunMove struct {
	Step
	at time.Time
}

func TestSlowTheInvariantsHoldAndMovesEnd(t *testing.T) {
	compiler := newCompiler(t)
	moves, removals := map[string]int{}, map[string]int{}
	for seed := range *seeds {
		h := &history{world: newWorld(t, compiler), t: t, random: rand.New(rand.NewPCG(uint64(seed), 0)), changed: map[string]time.Time{}}
		h.onBegin, h.removals = h.checkBeginning, removals
		h.live()
		if t.Failed() {
			t.Fatalf("seed %d, after these moves:\n%v", seed, h.begun)
		}
		for _, m := range h.begun {
			moves[m.Cause]++
		}
	}
	hasFewMends := moves[api.CausePolicy] < *seeds/2 // only histories with several zones or a require have any
	if hasFewMends || min(moves[api.CauseHeal], moves[api.CauseBalance], removals[api.MoveNext], removals[api.MoveBlocked]) < *seeds {
		t.Errorf("the histories prove little: %v, and the removals %v", moves, removals)
	}
}

func (h *history) live() {
	zones := 1 + h.random.IntN(3)
	for range 3 + h.random.IntN(4) {
		h.join(zones)
	}
	allBalance := h.random.IntN(2) == 0
	for i := range 1 + h.random.IntN(8) {
		mode := settings.MovesBalance
		if !allBalance {
			mode = draw(h, []string{settings.MovesManual, settings.MovesHeal, settings.MovesBalance})
		}
		var nodes []string
		for _, k := range h.random.Perm(len(h.Nodes))[:3] {
			nodes = append(nodes, h.Nodes[k].Name)
		}
		h.addGroup(fmt.Sprint("g", i), mode, nodes)
	}
	drawn := h.random.IntN(2 * len(drawnPolicies))
	h.forbidsN2 = drawn == 0
	if drawn < len(drawnPolicies) {
		h.apply(h.t, drawnPolicies[drawn])
	}
	for range 30 {
		h.disturb(zones)
		h.pass(time.Duration(h.random.IntN(15*60))*time.Second, 30*time.Second)
		h.checkRemovals(drawn)
	}
	h.checkHealing(drawn)
	h.calmDown()
	h.checkEnd(drawn, allBalance && zones == 1 && h.node("spare").Labels == nil)
}

func draw[T any](h *history, from []T) T { return from[h.random.IntN(len(from))] }

func (h *history) join(zones int) {
	n := h.addNode(fmt.Sprint("n", len(h.Nodes)+1), fmt.Sprint("z", h.random.IntN(zones)))
	h.changed[n.Name] = h.Now
}

func (h *history) disturb(zones int) {
	n := &h.Nodes[h.random.IntN(len(h.Nodes))]
	switch h.random.IntN(12) {
	case 0, 1:
		h.setAnswers(n, false)
	case 2, 3, 4, 5:
		h.setAnswers(n, true)
	case 6:
		n.Drained = !n.Drained && h.random.IntN(2) == 0
	case 7:
		n.DiskLow = !n.DiskLow && h.random.IntN(2) == 0
	case 8:
		h.frozen[n.Name] = !h.frozen[n.Name]
	case 9:
		h.Halt = Obstacle{Why: draw(h, []string{"", "", "paused"})}
	case 10:
		h.watch = Watch{}
		for name := range h.changed {
			h.changed[name] = h.Now
		}
	case 11:
		h.join(zones)
	}
}

func (h *history) setAnswers(n *Node, answers bool) {
	if n.Answers != answers {
		n.Answers, h.changed[n.Name] = answers, h.Now
	}
}

func (h *history) pass(length, every time.Duration) {
	h.round(0)
	for ; length > 0; length -= every {
		h.round(every)
		h.checkCopies()
	}
}

func (h *history) endTroubles() {
	h.Halt = Obstacle{}
	clear(h.frozen)
	for i := range h.Nodes {
		h.Nodes[i].Drained, h.Nodes[i].DiskLow = false, false
	}
}

// checkHealing leaves the silent nodes dead, and adds one in a new zone. Every group that may heal must do so.
func (h *history) checkHealing(drawnPolicy int) {
	h.endTroubles()
	if drawnPolicy == 0 || len(h.Nodes)%2 == 0 { // the other histories keep their zones
		return
	}
	h.addNode("spare", "spare")
	h.changed["spare"] = h.Now
	h.pass(90*time.Minute, time.Minute)
	for i := range h.Groups {
		g := &h.Groups[i]
		mayHeal := g.Mode != settings.MovesManual && g.hasMajority() && g.on("spare") == nil && !h.splitSites()[""]
		isDead := func(o Copy) bool { return !o.Works }
		if mayHeal && slices.ContainsFunc(g.Copies, isDead) {
			h.t.Errorf("%s has not healed: %v", g.Name, h.decide())
		}
		if r := g.running(); r != nil && g.hasMajority() && r.Age > time.Hour {
			h.t.Errorf("%s still moves: %+v", g.Name, r)
		}
	}
}

func (h *history) calmDown() {
	for i := range h.Nodes {
		h.setAnswers(&h.Nodes[i], true)
	}
	h.pass(4*time.Hour, time.Minute)
}

func (h *history) checkBeginning(s Step) {
	g, from, to := h.group(s.Group), h.node(s.From), h.node(s.To)
	working, silent := 0, 0
	for _, o := range g.Copies {
		if h.node(o.Node).Answers {
			working++
		}
	}
	for _, n := range h.Nodes {
		hasVote := slices.ContainsFunc(h.Groups, func(g Group) bool { return g.on(n.Name) != nil && g.on(n.Name).Votes && !g.on(n.Name).Leaving })
		if !n.Answers && hasVote {
			silent++
		}
	}
	isHeal := s.Cause == api.CauseHeal
	isBalance, isMend := s.Cause == api.CauseBalance, s.Cause == api.CausePolicy
	isForbidden := h.forbidsN2 && s.From == "n2"
	keepsZones := isHeal && g.Mode == settings.MovesHeal || !isHeal && !isForbidden
	for rule, isBroken := range map[string]bool{
		"only the modes that ask for it":     g.Mode == settings.MovesManual || g.Mode == settings.MovesHeal && isBalance,
		"2: a majority":                      2*working <= len(g.Copies),
		"3: silent for heal_after":           isHeal && (from.Answers || h.Now.Sub(h.changed[s.From]) < g.HealAfter),
		"4: no split":                        silent > 1 && 3*silent > len(h.Nodes),
		"5: one move in a group":             len(g.Copies) != 3,
		"5: one move to a target":            h.receives(s.To),
		"6: a steady target with room":       !to.Answers || to.DiskLow || h.Now.Sub(h.changed[s.To]) < time.Minute || g.on(s.To) != nil,
		"7: no fewer zones":                  keepsZones && h.zones(g, s.From, s.To) < h.zones(g, s.From, s.From),
		"9: no pause, and no drained node":   h.Halt.exists() || from.Drained || to.Drained,
		"6: no forbidden target":             h.forbidsN2 && s.To == "n2",
		"10: forbidden, or one more zone":    isMend && !isForbidden && h.zones(g, s.From, s.To) <= h.zones(g, s.From, s.From),
		"10: misplaced for heal_after":       isMend && g.on(s.From).Misplaced < g.HealAfter,
		"balancing only without lost copies": isBalance && silent > 0,
		"balancing only one copy at a time":  isBalance && slices.ContainsFunc(h.Groups, func(o Group) bool { return len(o.Copies) != 3 }),
		"no third return within the hour":    isBalance && h.departures(s.Group, s.To) > 1,
	} {
		if isBroken {
			h.t.Errorf("%v breaks the rule %q", s, rule)
		}
	}
	h.begun = append(h.begun, begunMove{s, h.Now})
}

func (h *history) receives(node string) bool {
	return slices.ContainsFunc(h.Groups, func(g Group) bool {
		o := g.on(node)
		return g.hasMajority() && o != nil && g.isArriving(o) && !g.isStuck(o)
	})
}

// zones counts those of a group if the copy on one node were on another.
func (h *history) zones(g *Group, from, to string) int {
	all := map[string]bool{h.node(to).Labels["zone"]: true}
	for _, o := range g.Copies {
		if o.Node != from {
			all[h.node(o.Node).Labels["zone"]] = true
		}
	}
	return len(all)
}

func (h *history) departures(group, node string) (count int) {
	for _, r := range h.group(group).Moves {
		if r.From == node && r.Status == api.MoveDone && r.Age < time.Hour {
			count++
		}
	}
	return count
}

// checkCopies checks invariant 1.
func (h *history) checkCopies() {
	for _, g := range h.Groups {
		staying := 0
		for _, o := range g.Copies {
			if o.Votes && !o.Leaving {
				staying++
			}
		}
		if staying != 3 {
			h.t.Errorf("%s has the copies %+v", g.Name, g.Copies)
		}
	}
}

// checkEnd checks that a calm cluster comes to rest, unless its policy never settles, and is even if nothing else matters.
func (h *history) checkEnd(drawnPolicy int, mustBeEven bool) {
	neverSettles := drawnPolicy == 2 || drawnPolicy == 3
	if steps := h.decide(); steps != nil && !neverSettles && drawnPolicy != 0 {
		h.t.Errorf("moves have not ended: %v", steps)
	}
	if last := len(h.begun) - 1; last >= 0 && !neverSettles && h.Now.Sub(h.begun[last].at) < time.Hour {
		h.t.Errorf("a copy still moved after three hours: %v", h.begun[last])
	}
	for i := range h.Groups {
		g := &h.Groups[i]
		hasOtherNode := len(h.Nodes) > len(g.Copies)
		if left := h.Misplaced(g); left != nil && hasOtherNode && !neverSettles {
			h.t.Errorf("%s still has misplaced copies: %+v", g.Name, left)
		}
	}
	var counts []int64
	for _, n := range h.Nodes {
		counts = append(counts, n.Partitions)
	}
	if mustBeEven && drawnPolicy >= len(drawnPolicies) && slices.Max(counts)-slices.Min(counts) > 1 {
		h.t.Errorf("the nodes have %v copies", counts)
	}
}

func BenchmarkARoundWith100BalancedGroups(b *testing.B) {
	w := newWorld(b, newCompiler(b))
	for i := range 5 {
		w.addNode(fmt.Sprint("n", i), "")
	}
	for i := range 100 {
		w.addGroup(fmt.Sprint("g", i), settings.MovesBalance, []string{w.Nodes[i%5].Name, w.Nodes[(i+1)%5].Name, w.Nodes[(i+2)%5].Name})
	}
	w.round(0)
	w.round(time.Hour)
	for b.Loop() {
		w.decide()
	}
}
