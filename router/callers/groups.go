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
	case len(b) > len(a):
		return b, true
	}
	return a, true
}
