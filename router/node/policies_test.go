package node_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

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
	rq, err := http.NewRequest(method, "http://"+s.nodes[i].cfg.HTTP+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range lines[1:] {
		name, value, _ := strings.Cut(l, ": ")
		if v, ok := strings.CutPrefix(value, "v"); ok && name == "If-Match" {
			value = `"` + s.versions[v[0]-'1'] + `"`
		}
		rq.Header.Set(name, value)
	}
	rs, err := http.DefaultClient.Do(rq)
	if err != nil {
		t.Fatal(err)
	}
	defer rs.Body.Close()
	text, err := io.ReadAll(rs.Body)
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	fmt.Fprintln(&out, rs.StatusCode)
	if tag := rs.Header.Get("ETag"); tag != "" {
		fmt.Fprintln(&out, "ETag:", s.version(strings.Trim(tag, `"`)))
	}
	shown := written.ReplaceAllStringFunc(string(text), func(v string) string { return `"version":` + s.version(v[len(`"version":`):]) })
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
