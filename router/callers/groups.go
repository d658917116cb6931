package callers

import (
	"slices"
	"strings"

	"lockstep/engine/access"
)

// GroupsOf returns the names and patterns of the groups that a token's roles are for. It doesn't
// expand patterns, because the groups that match may be other tenants'.
func (d *Directory) GroupsOf(t *Token) []string {
	var groups []string
	for _, g := range t.Grants {
		ofRole := access.All
		if custom, ok := d.Role(g.Role); ok {
			ofRole = custom.Group
		}
		if group, ok := narrower(g.Group, ofRole); ok {
			groups = append(groups, group)
		}
	}
	slices.Sort(groups)
	return slices.Compact(groups)
}

// narrower returns the one of two patterns that says more. ok is false if no group can match both.
func narrower(a, b string) (pattern string, ok bool) {
	switch {
	case !strings.Contains(a, "*"):
		return a, access.Covers(b, a)
	case !strings.Contains(b, "*"):
		return b, access.Covers(a, b)
	case !mayOverlap(a, b):
		return "", false
	case len(b) > len(a):
		return b, true
	}
	return a, true
}

// mayOverlap reports whether a name can match two patterns with stars. Only their ends can rule that out.
func mayOverlap(a, b string) bool {
	startA, endA := ends(a)
	startB, endB := ends(b)
	startsAgree := strings.HasPrefix(startA, startB) || strings.HasPrefix(startB, startA)
	endsAgree := strings.HasSuffix(endA, endB) || strings.HasSuffix(endB, endA)
	return startsAgree && endsAgree
}

// ends returns what a pattern has before its first star, and after its last.
func ends(pattern string) (start, end string) {
	return pattern[:strings.Index(pattern, "*")], pattern[strings.LastIndex(pattern, "*")+1:]
}
