package node_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/engine"
	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/monitor"
)

// bellSubject is a whole service. An operator rings the bell of one node, and all nodes warn of it.
func bellSubject() subject.Subject {
	const name = "bells"
	var rings atomic.Int64
	ring := func(rq *router.Request) *api.Problem { return rq.Reply(rings.Add(1), nil) }
	return subject.Subject{
		Name: name, Since: engine.FormatUpkeep,
		Routes: []router.Route{{Name: "bell", Path: "/v1/bell", Methods: []router.Method{
			{Verb: router.POST, Needs: router.MayOperate, Serve: ring},
		}}},
		Report: func(r *monitor.NodeReport) { r.Subjects[name], _ = json.Marshal(rings.Load()) },
		Troubles: func(c subject.Cluster) (out []api.Trouble) {
			for _, r := range c.Reports {
				var times int // a node of an earlier version reports nothing
				if json.Unmarshal(r.Subjects[name], &times) == nil && times > 0 {
					out = append(out, api.Trouble{Severity: api.Warning, Node: r.Name, What: fmt.Sprintf("its bell rang %d times", times)})
				}
			}
			return out
		},
	}
}

func withRow(row subject.Subject) func(subject.List) subject.List {
	return func(rows subject.List) subject.List { return append(rows, row) }
}

func (m *member) startWithSubject(row subject.Subject) {
	m.t.Helper()
	m.startWithSubjects(withRow(row))
}

func (m *member) startWithSubjects(change func(subject.List) subject.List) {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(m.t.Context(), patience)
	defer cancel()
	var err error
	if m.Node, err = node.StartWithSubjects(ctx, m.cfg, change); err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(m.stop)
	m.awaitReady()
}

func TestOneRowAddsAService(t *testing.T) {
	t.Parallel()
	n1 := newMember(t, "n1")
	n1.startWithSubject(bellSubject())
	n2 := newMember(t, "n2", n1.cfg.Raft)
	n2.startWithSubject(bellSubject())
	n1.must("POST", "/v1/bell", "")
	n1.must("POST", "/v1/bell", "")
	want := api.Trouble{Severity: api.Warning, Node: "n1", What: "its bell rang 2 times"}
	for _, m := range []*member{n1, n2} {
		m.untilStatus("the bell of n1 rang", func(s *api.ClusterStatus) bool { return slices.Contains(s.Troubles, want) })
	}
}

func TestAServiceIsRefusedUntilItsFormat(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0, func(cfg *node.Config) { node.KnowFormat(cfg, engine.FormatGuards) })[0]
	m.stop()
	node.KnowFormat(&m.cfg, engine.NewestFormat)
	m.startWithSubject(bellSubject())
	const want = "bells need format 8: upgrade all nodes, then run: lockstep cluster format 8"
	if status, _, text := m.ask("POST", "/v1/bell", "application/json", nil); status != 422 || !strings.Contains(text, want) {
		t.Fatalf("in format 7: %d %s", status, text)
	}
	m.must("PUT", "/v1/format", `{"version": 8}`)
	if rings := m.must("POST", "/v1/bell", ""); strings.TrimSpace(rings) != "1" {
		t.Errorf("the bell rang %s times, want 1", rings)
	}
}

func TestTheHolderOfAServiceIsRunAndStopped(t *testing.T) {
	t.Parallel()
	var held, stopped atomic.Bool
	m := newMember(t, "n1")
	node.Alone(&m.cfg)
	m.startWithSubject(subject.Subject{Name: "chores", Holder: subject.Holder{
		Hold: func() { held.Store(true) },
		Stop: func(context.Context) { stopped.Store(true) },
	}})
	awaits(t, "the workload calls the holder", held.Load)
	if m.stop(); !stopped.Load() {
		t.Error("the node has stopped, but not the holder")
	}
}

func TestServicesAreDistinctAndInTheTableOfFormats(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../docs/upgrading.md")
	if err != nil {
		t.Fatal(err)
	}
	names, answeredBy := map[string]bool{}, map[string]string{}
	for _, s := range cluster(t, 1, 0)[0].Subjects() {
		if s.Name == "" || names[s.Name] {
			t.Errorf("the subject %q needs a name of its own", s.Name)
		}
		names[s.Name] = true
		for op := range s.Questions {
			if other, taken := answeredBy[op]; taken {
				t.Errorf("%s and %s both answer %q: rename the new question", other, s.Name, op)
			}
			answeredBy[op] = s.Name
		}
		row := regexp.MustCompile(fmt.Sprintf(`(?m)^\| %d \|.*`, s.Since)).Find(page)
		if s.Since != 0 && !strings.Contains(strings.ToLower(string(row)), s.Name) {
			t.Errorf("upgrading.md: add %q to format %d in the table of formats", s.Name, s.Since)
		}
	}
}
