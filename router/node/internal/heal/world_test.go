package heal

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"go.uber.org/goleak"

	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/settings"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const gib = 1 << 30

// world carries out the steps as the catalog and the primaries would. A copy catches up in one round.
type world struct {
	Cluster
	compiler *policy.Compiler
	watch    Watch
	revision uint64
	// frozen has the nodes whose new copies never catch up.
	frozen map[string]bool
	// closed has the nodes that don't open their new copies.
	closed map[string]bool
	// heard has the silent nodes that only the catalog's leader misses. Other nodes also miss those in cut.
	heard map[string]bool
	cut   map[string][]string
	// onBegin sees each move before it changes the cluster.
	onBegin func(Step)
}

func newWorld(t testing.TB, compiler *policy.Compiler) *world {
	set, err := compiler.NewSet()
	if err != nil {
		t.Fatal(err)
	}
	w := &world{
		compiler: compiler, onBegin: func(Step) {},
		frozen: map[string]bool{}, closed: map[string]bool{}, heard: map[string]bool{}, cut: map[string][]string{},
	}
	w.Now, w.Policies = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC), set
	return w
}

func newCompiler(t testing.TB) *policy.Compiler {
	c, err := policy.NewCompiler()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func (w *world) addNode(name, zone string) *Node {
	n := Node{Name: name, Labels: map[string]string{"zone": zone}, Version: "1.0.0", MemoryFree: 1, Answers: true}
	n.Disk.Total = 100 * gib
	w.Nodes = append(w.Nodes, n)
	return &w.Nodes[len(w.Nodes)-1]
}

func (w *world) addGroup(name, mode string, nodes []string) *Group {
	g := Group{Name: name, Mode: mode, HealAfter: settings.Defaults().HealAfter, Bytes: gib}
	for _, n := range nodes {
		g.Copies = append(g.Copies, Copy{Node: n, Kind: api.KindData, Votes: true})
	}
	w.Groups = append(w.Groups, g)
	return &w.Groups[len(w.Groups)-1]
}

func (w *world) group(name string) *Group {
	return &w.Groups[slices.IndexFunc(w.Groups, func(g Group) bool { return g.Name == name })]
}

func (w *world) apply(t testing.TB, document string) {
	p, problems := w.compiler.Read([]byte(document))
	if problems != nil {
		t.Fatal(problems)
	}
	w.revision++
	w.Policies, w.PolicyVersions = w.Policies.With(p), map[string]uint64{p.Name: w.revision}
}

// measure derives what the nodes would report.
func (w *world) measure() {
	for i := range w.Nodes {
		n := &w.Nodes[i]
		n.Status, n.Partitions = policy.Available, 0
		n.Misses = slices.Clone(w.cut[n.Name])
		for _, other := range w.Nodes {
			if !other.Answers && !w.heard[other.Name] {
				n.Misses = append(n.Misses, other.Name)
			}
		}
		free := n.Disk.Total
		for k := range w.Groups {
			if w.Groups[k].on(n.Name) != nil {
				n.Partitions++
				free -= w.Groups[k].Bytes
			}
		}
		n.Disk.Room, n.DiskFree = max(free, 0), float64(max(free, 0))/float64(n.Disk.Total)
		switch {
		case n.Drained:
			n.Status = policy.Drained
		case !n.Answers:
			n.Status = policy.Unavailable
		}
	}
	for i := range w.Groups {
		g := &w.Groups[i]
		g.Primary = ""
		for k := range g.Copies {
			o := &g.Copies[k]
			o.Works = w.node(o.Node).Answers && !(o.Joining && w.closed[o.Node])
			if o.Kind == api.KindStandby && o.Replaces != "" { // as in the status
				o.Joining = o.Works
			}
		}
		first := slices.IndexFunc(g.Copies, func(o Copy) bool { return o.Votes && o.Works })
		if g.hasMajority() {
			g.Primary = g.Copies[first].Node
		}
	}
}

// decide is the first half of a round.
func (w *world) decide() []Step {
	w.measure()
	w.watch = w.watch.After(w.Now, &w.Cluster)
	w.watch.Fill(w.Now, &w.Cluster)
	return Next(&w.Cluster)
}

// round lets the running moves advance and the time pass, decides, and returns the steps that changed something.
func (w *world) round(passed time.Duration) (changes []Step) {
	w.Now = w.Now.Add(passed)
	w.measure()
	for i := range w.Groups {
		g := &w.Groups[i]
		for k := range g.Moves {
			g.Moves[k].Age += passed
		}
		if g.hasMajority() {
			w.advance(g)
		}
	}
	for _, s := range w.decide() {
		if s.Do != Wait && s.Do != Run {
			w.carryOut(s)
			changes = append(changes, s)
		}
	}
	return changes
}

func (w *world) advance(g *Group) {
	g.Copies = slices.DeleteFunc(g.Copies, func(o Copy) bool { return o.Leaving })
	for i := range g.Copies {
		o := &g.Copies[i]
		if o.Joining && w.frozen[o.Node] { // its transfer keeps starting again
			o.Progress.ReceivedBytes = (o.Progress.ReceivedBytes + 1) % 2
		}
		if !o.Joining || !o.Works || w.frozen[o.Node] {
			continue
		}
		if old := g.on(o.Replaces); old != nil {
			old.Leaving = true
		}
		o.Joining, o.Votes, o.Replaces = false, o.Kind == api.KindData, ""
	}
}

func (w *world) carryOut(s Step) {
	g := w.group(s.Group)
	w.revision++
	if s.Do == Begin {
		w.onBegin(s)
		g.Copies = append(g.Copies, Copy{Node: s.To, Kind: g.on(s.From).Kind, Joining: true, Replaces: s.From})
		g.Moves = append(g.Moves, Record{ID: w.revision, From: s.From, To: s.To, Cause: s.Cause, Reason: s.Reason, Status: api.MoveRunning})
		return
	}
	r := g.running()
	if s.Do == Withdraw && g.on(s.To).Votes {
		panic("a vote is withdrawn")
	}
	r.Status, r.Age = api.MoveCancelled, 0
	switch s.Do {
	case Finish:
		r.Status = api.MoveDone
	case Withdraw:
		g.on(s.To).Leaving, g.on(s.To).Replaces = true, ""
	}
}

func (s Step) String() string {
	text := fmt.Sprintf("%s %s %s>%s (%s: %s)", s.Do, s.Group, s.From, s.To, s.Cause, s.Reason)
	if s.Obstacle.Why != "" {
		text += "\n    " + s.Obstacle.Why
	}
	if s.Obstacle.Left > 0 {
		text += fmt.Sprintf("; %s left", s.Obstacle.Left)
	}
	if s.Obstacle.Do != "" {
		text += "\n    do: " + s.Obstacle.Do
	}
	return text
}
