package policy

import "testing"

func TestARequireMayBindAGroupWhoseLabelsAreUnknown(t *testing.T) {
	const byLabel = `groups: "group.labels.home == 'eu'",`
	s := newStory(t)
	for _, c := range []struct {
		groups, require string
		binds           bool
	}{
		{byLabel, inTheEU, true},
		{byLabel, "node.labels.region != 'us'", true},
		{"", "group.labels.home != 'eu' || " + inTheEU, true},
		{byLabel, "node.disk_free > 0.2", false},
		{"", inTheEU, false},
		{`groups: "group.name == 'bank'",`, inTheEU, false},
	} {
		ban := s.set.With(s.copyPolicy(t, "p", c.groups, c.require)).BindsByLabel()
		if (ban != nil) != c.binds {
			t.Errorf("%s require: %s gives the ban %v, want one: %v", c.groups, c.require, ban, c.binds)
		}
	}
}
