package rolling

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/client"
	"lockstep/router/tasks"
)

// bootTime is how long a fake node is away when it restarts, and catchUpTime how long it lags after that.
const (
	bootTime    = 3 * time.Second
	catchUpTime = 4 * time.Second
)

type fakeNode struct {
	name    string
	began   time.Time // in the future while it boots
	dead    bool
	drained bool
	serves  time.Time // when its holder of the task web is healthy, unless it is drained
	labels  map[string]string
}

func (n *fakeNode) up() bool { return !n.dead && !time.Now().Before(n.began) }

// fake is a cluster in format 1, on the clock of synctest. Its first node answers. Like a new node among
// those of the first release, it reports that no group tolerates a failure.
type fake struct {
	t       *testing.T
	nodes   []*fakeNode
	groups  map[string][]string // the nodes of each group; a witness ends with "*"
	differ  bool
	refusal error // of drains
	denial  error // of all changes
	// warmUp, if set, gives bank the task web. Each node holds it, and is healthy this long after an undrain.
	warmUp time.Duration
	events []string
	// changes counts the requests that change something, and the commands. After that with the number
	// killAt, kill is called and nothing more has an effect.
	changes, killAt int
	kill            func()
}

func newFake(t *testing.T, names ...string) *fake {
	f := &fake{t: t, groups: map[string][]string{"bank": names[:min(3, len(names))]}}
	for _, name := range names {
		f.nodes = append(f.nodes, &fakeNode{name: name, began: time.Now().Add(-time.Hour), labels: map[string]string{}})
	}
	return f
}

func (f *fake) node(name string) *fakeNode {
	return f.nodes[slices.IndexFunc(f.nodes, func(n *fakeNode) bool { return n.name == name })]
}

func (f *fake) answers(ctx context.Context) error {
	if ctx.Err() == nil && f.nodes[0].up() {
		return nil
	}
	return &client.Unavailable{Last: errors.New("connection refused")}
}

func (f *fake) change(ctx context.Context, apply func()) (json.RawMessage, error) {
	if err := cmp.Or(f.answers(ctx), f.denial); err != nil {
		return nil, err
	}
	apply()
	if f.changes++; f.changes == f.killAt {
		f.kill()
	}
	return nil, nil
}

func (f *fake) Nodes(ctx context.Context) (json.RawMessage, error) {
	var list []client.NodeDetail
	for _, n := range f.nodes {
		d := client.NodeDetail{Name: n.name, Status: "available", HTTP: "10.0.0.1:7400", Labels: n.labels}
		if !n.up() {
			d.Status = "unavailable"
		} else if n.drained {
			d.Status = "drained"
		}
		list = append(list, d)
	}
	doc, err := json.Marshal(map[string]any{"nodes": list})
	return doc, errors.Join(err, f.answers(ctx))
}

func (f *fake) Status(ctx context.Context) (*client.Status, error) {
	v := view{Catalog: api.CatalogStatus{Status: "available"}}
	for i, n := range f.nodes {
		s := api.NodeStatus{Name: n.name}
		if n.up() {
			s.UptimeSeconds = max(0, int64(time.Since(n.began)/time.Second)-1) // reports are late
		}
		if v.Nodes = append(v.Nodes, s); i < 3 {
			if v.Catalog.Voters = append(v.Catalog.Voters, n.name); !n.up() {
				v.Catalog.Away = append(v.Catalog.Away, n.name)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(f.groups)) {
		g := group{Name: name, Primary: "some", Revision: 100, Status: "available", Tolerates: new(0)}
		for _, member := range f.groups[name] {
			node, witness := strings.CutSuffix(member, "*")
			p := api.PartitionStatus{Node: node, Kind: "data", Votes: true, Status: "available", Revision: 100}
			switch n := f.node(node); {
			case !n.up():
				p.Status = "unavailable"
			case witness:
				p.Revision = 0
			case time.Since(n.began) < catchUpTime:
				p.Revision, p.Lag = 90, 10
			}
			if witness {
				p.Kind = "witness"
			}
			g.Partitions = append(g.Partitions, p)
		}
		v.Groups = append(v.Groups, g)
	}
	doc, err := json.Marshal(v)
	return &client.Status{Raw: doc}, errors.Join(err, f.answers(ctx))
}

func (f *fake) SetNode(ctx context.Context, node string, change client.NodeChange) (json.RawMessage, error) {
	return f.change(ctx, func() {
		for name, value := range change.Labels {
			if delete(f.node(node).labels, name); value != nil {
				f.node(node).labels[name] = *value
			}
		}
	})
}

func (f *fake) DrainNode(ctx context.Context, node string, _, _ bool) (json.RawMessage, error) {
	if f.refusal != nil {
		return nil, f.refusal
	}
	for _, other := range f.nodes {
		if time.Now().Before(other.serves) {
			f.events = append(f.events, "web starts on "+other.name)
		}
	}
	return f.change(ctx, func() { f.node(node).drained, f.events = true, append(f.events, "drain "+node) })
}

func (f *fake) UndrainNode(ctx context.Context, node string) (json.RawMessage, error) {
	n := f.node(node)
	return f.change(ctx, func() {
		n.drained, n.serves, f.events = false, time.Now().Add(f.warmUp), append(f.events, "undrain "+node)
	})
}

func (f *fake) Tasks(ctx context.Context, _ string) ([]client.Task, json.RawMessage, error) {
	web := api.TaskStatus{Task: "web", Definition: &tasks.Definition{Health: &tasks.Health{HTTP: "http://localhost/"}}}
	for _, n := range f.nodes {
		var h api.TaskHolder
		if f.warmUp > 0 && n.up() && !n.drained {
			if h.Execution = (&tasks.State{Phase: tasks.PhaseRunning}); !time.Now().Before(n.serves) {
				h.Execution.Health = "healthy"
			}
		}
		web.Holders = append(web.Holders, h)
	}
	doc, err := json.Marshal(map[string]any{"tasks": []api.TaskStatus{web}})
	return nil, doc, errors.Join(err, f.answers(ctx))
}

func (f *fake) Verify(ctx context.Context, group string, _ time.Duration) (*client.Verification, error) {
	v := &client.Verification{Group: group, Equal: !f.differ}
	for _, member := range f.groups[group] {
		p := client.VerifiedPartition{Node: strings.TrimSuffix(member, "*"), Digest: "same"}
		if f.differ {
			p.Digest = member
		}
		if !f.node(p.Node).up() {
			p.Digest, p.Error, v.Equal = "", "no answer", false
		}
		v.Partitions = append(v.Partitions, p)
	}
	f.events = append(f.events, "verify "+group)
	return v, f.answers(ctx)
}

// exec knows the commands restart, nothing, fail, hang and break. All but the first do that only to n2.
func (f *fake) exec(ctx context.Context, call Call) error {
	verb, n := call.Words[0], f.node(call.Words[1])
	if n.name != "n2" {
		verb = "restart"
	}
	switch verb {
	case "nothing":
		return nil
	case "fail":
		return errors.New("exit status 1")
	case "hang":
		<-ctx.Done()
		return ctx.Err()
	}
	for _, other := range f.nodes {
		if other != n && !other.dead && time.Since(other.began) < catchUpTime {
			f.t.Errorf("%s was restarted before %s had caught up", n.name, other.name)
		}
	}
	_, err := f.change(ctx, func() {
		n.began, n.dead, f.events = time.Now().Add(bootTime), verb == "break", append(f.events, "restart "+n.name)
	})
	return err
}

func (f *fake) newRun(verb string) *Run {
	return &Run{Cluster: f, Command: Command{verb, "{node}"}, StepTimeout: 10 * time.Minute, AnswerTimeout: 10 * time.Second,
		Exec: f.exec, Say: func(string) {}, Waiting: func(string) {}}
}

// run plans and restarts, as the command does.
func (f *fake) run(r *Run) error {
	ctx, cancel := context.WithCancel(f.t.Context())
	defer cancel()
	f.kill = cancel
	turns, err := r.Plan(ctx)
	if err == nil {
		_, err = r.Restart(ctx, turns)
	}
	return err
}

// want checks the error of a run, and the events since the last check.
func (f *fake) want(err error, text, events string) {
	f.t.Helper()
	if (err == nil) != (text == "") || err != nil && !strings.Contains(err.Error(), text) {
		f.t.Errorf("got the error %v, want %q", err, text)
	}
	if got := strings.Join(f.events, ", "); got != events {
		f.t.Errorf("got the events %q, want %q", got, events)
	}
	f.events = nil
}

// wantClean checks that no mark is left, and that only the given nodes are drained.
func (f *fake) wantClean(drained ...string) {
	f.t.Helper()
	for _, n := range f.nodes {
		if len(n.labels) > 0 || n.drained != slices.Contains(drained, n.name) {
			f.t.Errorf("%s has the labels %v, drained: %t", n.name, n.labels, n.drained)
		}
	}
}
