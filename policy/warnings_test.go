package policy

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
)

func (s *story) mustRead(t *testing.T, document string) *Policy {
	t.Helper()
	p, problems := s.compiler.Read([]byte(document))
	if problems != nil {
		t.Fatal(problems)
	}
	return p
}

func TestVersionsCompareByTheirNumbers(t *testing.T) {
	s := newStory(t)
	set := s.set.With(s.mustRead(t, `{policy: p, task: copy, require: ["version(node.version) >= version(group.name)"]}`))
	judge := func(a, b string) CandidateExplanation {
		_, e := set.Explain(&Input{Group: Group{Name: b}, Task: Task{Name: TaskCopy}, Candidates: []Candidate{{Node: Node{Version: a}}}})
		return e.Candidates[0]
	}
	ascending := [][]string{
		{"0.0.0-20270102030405-0123456789ab+dirty"}, {"0.9.0"}, {"0.10.0-rc1", "0.10-dev"}, {"0.10.0", "v0.10", "0.10.0+build-7"},
		{"0.10.11"}, {"1", "v1.0.0"}, {"22.04", "22.4"}, {"22.10"}, {"999999.999999.999999"},
	}
	for i, equal := range ascending {
		for k, others := range ascending {
			for _, a := range equal {
				if got := judge(a, others[0]); got.Eligible != (cmp.Compare(i, k) >= 0) {
					t.Errorf("%s >= %s gives %+v", a, others[0], got)
				}
			}
		}
	}
	for _, wrong := range []string{"", "latest", "1.2.3.4", "1.1000000", "1..2", "1234567"} {
		if got := judge(wrong, "0"); got.Require[0].Error == "" {
			t.Errorf("%q is taken for a version", wrong)
		}
	}
}

func TestAPolicyThatTakesAwayARequireIsNamed(t *testing.T) {
	const strict = `{policy: strict, task: primary, groups: "group.labels.tier == 'gold'", require: ["node.labels.region == 'eu'"]}`
	gold := []Group{{Name: "orders", Labels: map[string]string{"tier": "gold"}}}
	for _, c := range []struct {
		other  string
		groups []Group
		warns  bool
	}{
		{`task: primary, priority: 1`, nil, true},
		{`task: "*", priority: 1, require: ["node.labels.zone == 'a'"]`, nil, true},
		{`task: primary, priority: 1, groups: "group.name == 'orders'"`, gold, true},
		{`task: primary, priority: 1, groups: "group.name == 'other'"`, gold, false},
		{`task: primary, priority: 1, require: ["node.labels.region in ['eu', 'uk']"]`, nil, false},
		{`task: primary, priority: 1, require: ["node.labels.region == 'eu' || true"]`, nil, false},
		{`task: primary, priority: 1, enabled: false`, nil, false},
		{`task: primary`, nil, false},
		{`task: backup, priority: 1`, nil, false},
	} {
		s := newStory(t)
		set := s.set.With(s.mustRead(t, strict)).With(s.mustRead(t, fmt.Sprintf("{policy: other, %s}", c.other)))
		for _, name := range []string{"strict", "other"} {
			got := strings.Join(set.Displacements(name, c.groups), "\n")
			if strings.Contains(got, "repeat node.labels.region == 'eu' in other") != c.warns {
				t.Errorf("with %s, the warnings for %s are %q", c.other, name, got)
			}
		}
	}
}

func TestAMisleadingExpressionIsAMistakeUnlessItIsStored(t *testing.T) {
	for expr, isMistake := range map[string]bool{
		"node.labels.cores > '16'":         true,
		"string(node.labels.cores) > '16'": false,
		"node.disk_free > 20":              true,
		"version(node.version) > 1":        true,
		"node.uptime > duration('abc')":    true,
		"node.disk_free > 0.2":             false,
	} {
		document := fmt.Sprintf(`{"policy": "p", "task": "primary", "require": [%q]}`, expr)
		p := newStory(t).mustRead(t, document)
		if got := p.Mistakes(""); (got != nil) != isMistake || p.Mistakes(document) != nil {
			t.Errorf("%s: got %v", expr, got)
		}
	}
}
