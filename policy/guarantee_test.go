package policy

import (
	"fmt"
	"strings"
	"testing"
)

func TestALabelThatBindsNothingIsAMistakeUnlessItIsStored(t *testing.T) {
	for _, c := range []struct {
		task, require string
		isMistake     bool
	}{
		{"copy", inTheEU + " || node.cpu < 0.5", true},
		{"*", inTheEU + " || node.cpu < 0.5", true},
		{"copy", "has(node.labels.ssd) && (group.size < 3 || " + inTheEU + ")", true},
		{"copy", "!(node.labels.region == 'us' && node.disk_free < 0.5)", true},
		{"copy", "node.cpu > 0.5 ? " + inTheEU + " : true", true},
		{"copy", inTheEU + " || group.zones[node.labels.zone] == 0", true},
		{"primary", inTheEU + " || node.cpu < 0.5", false},
		{"copy", inTheEU + " && node.cpu < 0.5", false},
		{"copy", inTheEU + " && node.cpu < 0.5 || true", false},
		{"copy", inTheEU + " || node.labels.region == 'uk' && node.cpu < 0.5", false},
		{"copy", inTheEU + " ? true : node.cpu < 0.5", false},
		{"copy", "node.cpu > 0.5 ? false : " + inTheEU, false},
		{"copy", "group.zones[node.labels.zone] == 0 || group.size >= 3", false},
	} {
		document := fmt.Sprintf(`{"policy": "p", "task": %q, "require": [%q]}`, c.task, c.require)
		p := newStory(t).mustRead(t, document)
		got := p.Mistakes("")
		if (got != nil) != c.isMistake || got != nil && !strings.Contains(got[0].Detail, "guarantees nothing") {
			t.Errorf("%+v: got %v", c, got)
		}
		if stored := p.Mistakes(document); stored != nil {
			t.Errorf("%+v is refused although it is stored: %v", c, stored)
		}
	}
}

// No made-up node tells these conditions apart.
func TestARequireThatCannotBeSearchedEndsOnlyIfItIsKept(t *testing.T) {
	const (
		large = "double(node.labels.cores) >= 16.0"
		many  = "node.labels.a == 'a' && node.labels.b == 'b' && node.labels.c == 'c' && node.labels.d == 'd' && node.labels.e == 'e'"
	)
	s := newStory(t)
	for _, c := range []struct {
		before, after string
		ends          bool
	}{
		{large, "double(node.labels.cores) >= 8.0", true},
		{inTheEU, "node.labels.region.startsWith('eu')", true},
		{inTheEU, inTheEU + " || node.labels.region == 'us'", true},
		{"node.os == 'linux'", "node.os != 'windows'", true},
		{many + " && " + inTheEU, many, true},
		{large, large + " && has(node.labels.ssd) || node.os == 'linux'", true},
		{large, large, false},
		{large, large + " && " + inTheEU, false},
		{inTheEU, large + " && " + inTheEU, false},
	} {
		g, set := Group{Name: "g"}, s.set.With(s.copyPolicy(t, "p", "", c.before))
		if got := set.Lifted(set.With(s.copyPolicy(t, "p", "", c.after)), g, g, nil, noon); (got != nil) != c.ends {
			t.Errorf("%+v lifts %v", c, got)
		}
		if got := set.With(s.copyPolicy(t, "q", "priority: 1,", c.after)).Takeovers("q", nil, nil, noon); (got != nil) != c.ends {
			t.Errorf("%+v takes over %q", c, got)
		}
	}
}

func TestPoliciesWithTooManyKindsOfGroupsAreTakenToMeet(t *testing.T) {
	const many = "group.labels.a == 'a' && group.labels.b == 'b' && group.labels.c == 'c' && group.labels.d == 'd' && group.labels.e == 'e'"
	s := newStory(t)
	set := s.set.With(s.copyPolicy(t, "eu", `groups: "group.labels.home == 'eu'",`, inTheEU))
	for require, want := range map[string]int{"has(node.labels.ssd)": 1, inTheEU + " || true": 0} {
		first := s.copyPolicy(t, "first", fmt.Sprintf("priority: 1, groups: %q,", many), require)
		if got := set.With(first).Takeovers("first", nil, nil, noon); len(got) != want {
			t.Errorf("%s: %q", require, got)
		}
	}
}

func TestAForkDoesNotEscapeToANodeThatJoinsLater(t *testing.T) {
	s := newStory(t)
	nodes := []Node{regionNode("n1", "eu")}
	for _, p := range []*Policy{
		s.copyPolicy(t, "p", `groups: "group.name.startsWith('bank')",`, "node.labels.region != 'us'"),
		s.copyPolicy(t, "p", "", "!group.name.startsWith('bank') || node.labels.region != 'us'"),
	} {
		set := s.set.With(p)
		if ban := set.Lifted(set, Group{Name: "bank"}, Group{Name: "staging"}, nodes, noon); ban == nil || ban.Unproven {
			t.Errorf("%s: the fork staging gets %v", p.Require, ban)
		}
		if ban := set.Lifted(set, Group{Name: "bank"}, Group{Name: "bank-copy"}, nodes, noon); ban != nil {
			t.Errorf("%s: the fork bank-copy gets %v", p.Require, ban)
		}
	}
}

func TestOnlyWhatARequireReadsOfAGroupCanEndIt(t *testing.T) {
	const large = "double(node.labels.cores) >= 8.0"
	s := newStory(t)
	tenant := func(name, home string) Group {
		return Group{Name: name, Labels: map[string]string{"example.com/home": home, "tenant": name}}
	}
	for _, c := range []struct {
		require  string
		from, to Group
		ends     bool
	}{
		{"node.labels.region == group.name.split('-')[0]", tenant("eu-bank", ""), tenant("us-bank", ""), true},
		{"node.labels.region == group.labels['example.com/home']", tenant("a", "eu"), tenant("b", "eu"), false},
		{"node.labels.region == group.labels['example.com/home']", tenant("a", "eu"), tenant("b", "us"), true},
		{"node.labels.region == group.labels['example.com/' + 'home']", tenant("a", "eu"), tenant("b", "us"), true},
	} {
		for _, require := range [][]string{{c.require}, {c.require, large}} {
			set := s.set.With(s.copyPolicy(t, "p", "", require...))
			if got := set.Lifted(set, c.from, c.to, nil, noon); (got != nil) != c.ends {
				t.Errorf("%s from %v to %v lifts %v", require, c.from, c.to, got)
			}
		}
	}
}
