package policy

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

const inTheEU = "node.labels.region == 'eu'"

var noon = time.Date(2027, 1, 4, 12, 0, 0, 0, time.UTC)

func regionNode(name, region string) Node {
	return Node{Name: name, Status: Available, Labels: map[string]string{"region": region}}
}

func (s *story) copyPolicy(t *testing.T, name, more string, require ...string) *Policy {
	t.Helper()
	return s.mustRead(t, fmt.Sprintf(`{policy: %s, task: copy, %s require: ["%s"]}`, name, more, strings.Join(require, `", "`)))
}

func TestForbidsIgnoresHowANodeIsDoing(t *testing.T) {
	s := newStory(t)
	for require, want := range map[string]string{
		inTheEU:                "us",
		"node.disk_free > 0.2": "",
		"node.cpu < 0.5 && " + inTheEU + " && node.status == 'available'":                  "us",
		"!(node.labels.region == 'us' || node.cpu > 0.5)":                                  "us",
		"node.cpu > 0.5 ? false : " + inTheEU:                                              "us",
		inTheEU + " || node.cpu < 0.5":                                                     "",
		"node.disk_free > (" + inTheEU + " ? 0.2 : 1.0)":                                   "us",
		"['eu'].exists(r, node.labels.region == r && node.cpu < 0.5)":                      "us",
		"group.zones[node.labels.zone] == 0 && group.size < 3 && " + inTheEU:               "us",
		"double(node.labels.cores) > 4.0 && node.cpu < 0.5":                                "eu us",
		"now.getHours() < 6 && " + inTheEU:                                                 "us",
		inTheEU + " || now < timestamp('2027-01-01T00:00:00Z')":                            "us",
		inTheEU + " || now < timestamp('2028-01-01T00:00:00Z')":                            "",
		"node.labels.region == group.labels.home && version('1') <= version('1.0.1')":      "eu",
		"node.cpu < 0.5 && version(node.labels.region == 'eu' ? '2' : '1') > version('1')": "us",
	} {
		set := s.set.With(s.copyPolicy(t, "p", "", require))
		var got []string
		for _, region := range []string{"eu", "us"} {
			n := regionNode("n", region)
			n.Status, n.CPU = Unavailable, 1
			if set.Forbids(Group{Name: "g", Labels: map[string]string{"home": "us"}}, n, noon) != nil {
				got = append(got, region)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s forbids %q, want %q", require, got, want)
		}
	}
}

func TestOnlyAWiderRequireIsLifted(t *testing.T) {
	s := newStory(t)
	g, nodes := Group{Name: "g"}, []Node{regionNode("n1", "eu")}
	set := s.set.With(s.copyPolicy(t, "p", "", inTheEU, "node.disk_free > 0.2"))
	for require, want := range map[string]bool{
		inTheEU:                              false,
		"node.labels.region in ['eu']":       false,
		inTheEU + " && node.name == 'n1'":    false,
		"node.labels.region in ['eu', 'us']": true,
		"node.labels.region != ''":           true,
		inTheEU + " || true":                 true,
		"node.disk_free > 0.2":               true,
	} {
		if got := set.Lifted(set.With(s.copyPolicy(t, "p", "", require)), g, g, nodes, noon); (got != nil) != want {
			t.Errorf("%s lifts %v", require, got)
		}
	}
}

func TestARequireWithTooManyCasesCountsAsLifted(t *testing.T) {
	s := newStory(t)
	const many = "node.labels.a == 'a' && node.labels.b == 'b' && node.labels.c == 'c' && node.labels.d == 'd' && node.labels.e == 'e'"
	g, set := Group{Name: "g"}, s.set.With(s.copyPolicy(t, "p", "", many, inTheEU))
	if set.Lifted(set.With(s.copyPolicy(t, "p", "", many)), g, g, nil, noon) == nil {
		t.Error("the region is no longer required, but nothing is lifted")
	}
	if ban := set.Lifted(set.With(s.copyPolicy(t, "p", "hold: 1s,", many, inTheEU)), g, g, nil, noon); ban != nil {
		t.Errorf("a new hold lifts %v", ban)
	}
}

func TestATakeoverIsFoundBeforeItsGroupExists(t *testing.T) {
	s := newStory(t)
	set := s.set.With(s.copyPolicy(t, "eu", `groups: "group.labels.home == 'eu'",`, inTheEU))
	for _, c := range []struct {
		groups, require string
		want            int
	}{
		{"group.labels.tier == 'gold'", "has(node.labels.ssd)", 1},
		{"group.labels.home == 'eu'", "node.labels.region != ''", 1},
		{"group.labels.home == 'us'", "node.labels.region == 'us'", 0},
		{"group.labels.tier == 'gold'", "has(node.labels.ssd) && node.labels.region in ['eu']", 0},
		{"group.labels.tier == 'gold'", inTheEU + " || true", 0},
	} {
		first := s.copyPolicy(t, "first", fmt.Sprintf("priority: 1, groups: %q,", c.groups), c.require)
		if got := set.With(first).Takeovers("first", nil, nil, noon); len(got) != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestALabelThatNoNodeHasIsFoundInEveryForm(t *testing.T) {
	s := newStory(t)
	nodes := []Node{regionNode("n1", "eu")}
	for _, fields := range []string{
		`require: ["node.labels.regoin != 'us'"]`, `require: ["!has(node.labels.regoin)"]`, `require: ["node.labels['regoin'] != 'us'"]`,
		`require: ["!('regoin' in node.labels)"]`, `prefer: [{expr: "node.labels.regoin.startsWith('e')"}]`, `spread: regoin`,
	} {
		p := s.mustRead(t, "{policy: p, task: copy, "+fields+"}")
		if got := p.UnknownLabels(nodes, nil); len(got) != 1 || !strings.Contains(got[0].Detail, "regoin (they have region)") {
			t.Errorf("%s: %v", fields, got)
		}
		meant := s.mustRead(t, "{policy: p, task: copy, future_labels: [regoin], "+fields+"}")
		if p.UnknownLabels(nodes, p) != nil || meant.UnknownLabels(nodes, nil) != nil {
			t.Errorf("%s is refused although it is stored or meant", fields)
		}
	}
}

func TestAMajorityIsMisplacedOnlyIfTheNodesAllowBetter(t *testing.T) {
	s := newStory(t)
	set := s.set.With(s.copyPolicy(t, "p", "spread: host,", "node.labels.host != 'x'"))
	for _, c := range []struct{ votes, free, want string }{
		{"aab", "c", "n0>n3 n1>n3"},
		{"aab", "ab", ""},
		{"aab", "x", ""},
		{"aaa", "ab", "n0>n4 n1>n4 n2>n4"},
		{"abc", "d", ""},
		{"a", "b", ""},
		{"abx", "", "n2>"},
	} {
		in := &Input{Group: Group{Name: "g"}, Task: Task{Name: TaskCopy}}
		for i, host := range c.votes + c.free {
			x := Candidate{Node: Node{Name: fmt.Sprint("n", i), Status: Available, Labels: map[string]string{"host": string(host)}}}
			if i < len(c.votes) {
				x.Partition = &Partition{Role: RoleSubscriber}
			}
			in.Candidates = append(in.Candidates, x)
		}
		var got []string
		for _, m := range set.Misplaced(in) {
			got = append(got, m.Node+">"+m.To)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
