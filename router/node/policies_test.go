package node_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/txlog/testkit/wait"
)

// policyStory sends a story's requests to nodes, and writes versions as v1, v2 …
type policyStory struct {
	nodes    []*member
	versions []string
}

var written = regexp.MustCompile(`"version":[1-9][0-9]*`)

// version maps a catalog version to the story's numbering.
func (s *policyStory) version(text string) string {
	i := slices.Index(s.versions, text)
	if i < 0 {
		i, s.versions = len(s.versions), append(s.versions, text)
	}
	return fmt.Sprintf("v%d", i+1)
}

// request sends a story's request: a line, headers, an empty line and a body.
func (s *policyStory) request(t *testing.T, at, input string) string {
	head, body, _ := strings.Cut(input, "\n\n")
	lines := strings.Split(head, "\n")
	method, path, _ := strings.Cut(lines[0], " ")
	i := slices.IndexFunc(s.nodes, func(m *member) bool { return m.cfg.Name == at })
	headers := lines[1:]
	for j, h := range headers {
		if v, ok := strings.CutPrefix(h, "If-Match: v"); ok {
			headers[j] = `If-Match: "` + s.versions[v[0]-'1'] + `"`
		}
	}
	m := *s.nodes[i]
	m.t = t // a subtest must not call Fatal on its parent
	a := m.send(method, path, body, headers...)
	var out bytes.Buffer
	fmt.Fprintln(&out, a.status)
	if tag := a.header.Get("ETag"); tag != "" {
		fmt.Fprintln(&out, "ETag:", s.version(strings.Trim(tag, `"`)))
	}
	shown := written.ReplaceAllStringFunc(a.body, func(v string) string { return `"version":` + s.version(v[len(`"version":`):]) })
	var indented bytes.Buffer
	if strings.Contains(path, "explain") && json.Indent(&indented, []byte(shown), "", "  ") == nil {
		shown = indented.String()
	}
	lined := bufio.NewScanner(strings.NewReader(shown))
	for lined.Scan() {
		fmt.Fprintln(&out, lined.Text())
	}
	return out.String()
}

// zoned is a cluster of three with the bank, n1 its primary, in two zones.
func zoned(t *testing.T) []*member {
	zones := map[string]string{"n1": "eu", "n2": "eu", "n3": "us"}
	nodes := cluster(t, 3, 0, func(cfg *node.Config) { cfg.Labels = map[string]string{"zone": zones[cfg.Name]} })
	n1 := nodes[0]
	n1.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1", "n2", "n3"]}`)
	awaits(t, "n1 leads the bank", func() bool {
		if strings.Contains(n1.must("GET", "/v1/groups/bank", ""), `"primary":"n1"`) && allAgree(nodes) {
			return true
		}
		_ = n1.Lead(t.Context(), "bank")
		return false
	})
	return nodes
}

// allAgree reports whether every node sees n1 as primary and all nodes as available.
func allAgree(nodes []*member) bool {
	for _, m := range nodes {
		_, _, text := m.ask("GET", "/v1/groups/bank", "", nil)
		if !strings.Contains(text, `"primary":"n1"`) || strings.Count(text, `"status":"available"`) < len(nodes) {
			return false
		}
	}
	return true
}

// The policy routes, dry runs and explanations work the same at every node.
func TestPolicyStories(t *testing.T) {
	t.Parallel()
	nodes := zoned(t)
	datadriven.Walk(t, "testdata/policies", func(t *testing.T, path string) {
		s := &policyStory{nodes: nodes}
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			return s.request(t, d.Cmd, d.Input)
		})
	})
}

// Applying a policy moves the primary, and the log says why. Deleting a policy moves nothing.
func TestAPolicyMovesThePrimary(t *testing.T) {
	t.Parallel()
	nodes := zoned(t)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	// On a busy machine, an election may move it instead. The test then begins again.
	wait.Until(t, "the policy moves the primary", func() (any, bool) {
		n1.lead()
		n1.untilTask("primary", "held by n1", func(s *api.TaskStatus) bool { return s.Holder == "n1" }) // n3 may have been first
		n2.must("PUT", "/v1/policies/near", `{"policy": "near", "task": "primary", "prefer": [{"expr": "node.labels.zone == 'us'", "weight": 10}]}`)
		s := n1.untilTask("primary", "held by n3", func(s *api.TaskStatus) bool { return s.Holder == "n3" })
		last := s.History[len(s.History)-1]
		if last.Reason == "normal" && last.Why == "n3 scores 10, n1 0" {
			return last, true
		}
		n2.must("DELETE", "/v1/policies/near", "")
		return last, false
	})
	n3.must("DELETE", "/v1/policies/near", "")
	if text := n1.must("POST", "/v1/placements/explain", `{"group": "bank", "task": "primary"}`); !strings.Contains(text, `"choice":"n3"`) || !strings.Contains(text, `"policy":"default"`) {
		t.Errorf("without the policy: %s", text)
	}
}

// FIG. 7 of the patent (paragraphs 64 to 67): the primary fails, another takes over, and a fourth
// node joins. The first returns and catches up, but doesn't take the task back. Then a policy moves
// the primary under load. All replicas end up equal, with every acknowledged transaction.
func TestSlowFigure7(t *testing.T) {
	t.Parallel()
	nodes := three(t)
	n4 := newMember(t, "n4", nodes[0].cfg.Raft)
	by := map[string]*member{"n4": n4}
	for _, n := range nodes {
		by[n.cfg.Name] = n
	}
	opened := 0
	open := func(at *member) {
		t.Helper()
		opened++
		at.must("POST", "/v1/groups/bank/transactions", fmt.Sprintf(`{"procedure": "open", "params": {"id": "a%d", "owner": "A", "balance": 1}}`, opened))
	}
	led := func(s *api.ClusterStatus) string { return s.Groups[0].Primary }
	first := by[led(ptr(nodes[0].status()))]
	var witness *member
	for _, n := range nodes {
		if n != first {
			witness = n
		}
	}
	open(witness)
	first.stop()
	open(witness)
	s := witness.untilStatus("another leads, and is recorded", func(s *api.ClusterStatus) bool {
		return led(s) != "" && led(s) != first.cfg.Name && primaryOf(&s.Groups[0]).Holder == led(s)
	})
	second, epoch := led(&s), primaryOf(&s.Groups[0]).Epoch
	n4.cfg.Join = []string{witness.cfg.Raft}
	n4.start()
	witness.must("POST", "/v1/groups/bank/partitions", `{"node": "n4"}`)
	open(witness)
	first.start()
	s = witness.untilStatus("all four have all of it", func(s *api.ClusterStatus) bool {
		g := s.Groups[0]
		for _, p := range g.Partitions {
			if p.Status != "available" || p.Role == "joining" || p.Lag != 0 {
				return false
			}
		}
		return len(g.Partitions) == 4 && g.GroupHealth.Status == api.HealthAvailable
	})
	if p := primaryOf(&s.Groups[0]); led(&s) != second || p.Holder != second || p.Epoch != epoch {
		t.Errorf("%s led under epoch %d, and when the first was back %s did: %+v", second, epoch, led(&s), p)
	}
	// A policy wants n4.
	witness.must("PUT", "/v1/policies/to-four", `{"policy": "to-four", "task": "primary", "prefer": [{"expr": "node.name == 'n4'", "weight": 10}]}`)
	s = first.untilStatus("the policy is obeyed", func(s *api.ClusterStatus) bool {
		open(witness)
		return led(s) == "n4" && primaryOf(&s.Groups[0]).Holder == "n4"
	})
	if p := primaryOf(&s.Groups[0]); p.Reason != "normal" || !strings.Contains(p.Why, "n4 scores 10") {
		t.Errorf("n4 is recorded as %+v", p)
	}
	if r := witness.verify(); !r.Equal || len(r.Partitions) != 4 {
		t.Errorf("the replicas differ: %+v", r)
	}
	for i := range opened {
		witness.must("GET", fmt.Sprintf("/v1/groups/bank/tables/accounts/rows?key=a%d", i+1), "")
	}
}

func ptr[T any](v T) *T { return &v }

// A group can refuse updates at set times (patent, paragraph 59). Other groups and administration
// are not affected.
func TestAGroupHasItsOwnWindows(t *testing.T) {
	t.Parallel()
	n := cluster(t, 1, 0)[0]
	now := time.Now().UTC()
	window := fmt.Sprintf(`{"deny": "updates", "from": %q, "to": %q, "name": "closing"}`, now.Add(-time.Hour).Format("15:04"), now.Add(time.Hour).Format("15:04"))
	n.must("POST", "/v1/groups", `{"name": "open", "nodes": ["n1"]}`)
	n.must("POST", "/v1/groups", `{"name": "shut", "nodes": ["n1"], "settings": {"update_windows": [`+window+`]}}`)
	const insert = `{"steps": [{"insert": {"table": "notes", "row": {"id": "1"}}}]}`
	for _, group := range []string{"open", "shut"} {
		n.must("PUT", "/v1/groups/"+group+"/schema", "tables: {notes: {columns: {id: {type: int}}, key: [id]}}")
	}
	n.must("POST", "/v1/groups/open/transactions", insert)
	status, header, body := n.ask("POST", "/v1/groups/shut/transactions", "application/json", []byte(insert))
	if status != 503 || !strings.Contains(body, `"code":"held"`) || !strings.Contains(body, "closing: updates are denied daily") || header.Get("Retry-After") == "" {
		t.Errorf("%d %s", status, body)
	}
	if page := n.must("GET", "/v1/groups/shut/tables/notes/rows", ""); !strings.Contains(page, `"rows":[]`) {
		t.Errorf("it holds %s", page)
	}
}

// If-None-Match: * creates a versioned resource only if it doesn't exist. If-Match replaces or
// deletes it only if the version matches.
func TestDocumentsAreChangedUnderPreconditions(t *testing.T) {
	t.Parallel()
	n := cluster(t, 1, 0)[0]
	n.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"]}`)
	for path, doc := range map[string]string{
		"/v1/groups/bank/schema": `{"tables": {"t%d": {"columns": {"id": {"type": "int"}}, "key": ["id"]}}}`,
		"/v1/tasks/sweep":        `{"group": "bank", "payload": %d}`,
		"/v1/policies/near":      `{"policy": "near", "task": "primary", "prefer": [{"expr": "node.name == 'n1'", "weight": %d}]}`,
		"/v1/roles/teller":       `{"role": "teller", "group": "shop%d", "call": [{"procedure": "sell"}]}`,
	} {
		first, second, third := fmt.Sprintf(doc, 1), fmt.Sprintf(doc, 2), fmt.Sprintf(doc, 3)
		expect := func(want int, header, value, method, body string) {
			t.Helper()
			if status := n.send(method, path, body, header+": "+value).status; status != want {
				t.Errorf("%s %s with %s: %s got %d, not %d", method, path, header, value, status, want)
			}
		}
		expect(412, "If-Match", "*", "PUT", first)
		expect(201, "If-None-Match", "*", "PUT", first)
		expect(412, "If-None-Match", "*", "PUT", first)
		expect(412, "If-None-Match", "*", "PUT", second)
		_, head, _ := n.ask("GET", path, "", nil)
		before := head.Get("ETag")
		expect(200, "If-Match", before, "PUT", second)
		expect(412, "If-Match", before, "PUT", third)
		_, head, _ = n.ask("GET", path, "", nil)
		expect(412, "If-Match", before+`, "a", W/`+head.Get("ETag"), "PUT", third)
		expect(412, "If-Match", before+`, "999999"`, "PUT", second)
		expect(200, "If-Match", before+`, "a", `+head.Get("ETag")+strings.Repeat(`, "999999"`, 30), "PUT", first)
		expect(200, "If-Match", "*", "PUT", third)
		if _, head, text := n.ask("GET", path, "", nil); head.Get("ETag") == before || strings.Contains(text, "derived") && !strings.Contains(text, "t3") {
			t.Errorf("%s is %s, %s", path, head.Get("ETag"), text)
		}
		if strings.HasSuffix(path, "schema") {
			continue
		}
		expect(412, "If-Match", before, "DELETE", "")
		_, head, _ = n.ask("GET", path, "", nil)
		expect(200, "If-Match", before+", "+head.Get("ETag"), "DELETE", "")
		expect(404, "If-Match", "*", "GET", "")
	}
}
