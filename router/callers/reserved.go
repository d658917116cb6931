package callers

import (
	"maps"
	"slices"

	"lockstep/engine/access"
)

// A group with this label is reserved for the admins of the whole cluster. The label never changes, and
// recordings carry it, so the group stays reserved wherever its rows go.
const (
	ReservedLabel = "lockstep_access"
	reservedValue = "admins"
)

// IsReserved reports whether a group's labels reserve it for the admins of the cluster.
func IsReserved(labels map[string]string) bool { return labels[ReservedLabel] == reservedValue }

// ReservedLabels returns a copy of a group's labels that reserves it.
func ReservedLabels(labels map[string]string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, labels)
	all[ReservedLabel] = reservedValue
	return all
}

// reservedGroups is a set of names.
type reservedGroups map[string]bool

// covers reports whether a grant applies in a group. Every check of a grant's group goes through it.
func (reserved reservedGroups) covers(g Grant, group string) bool {
	if reserved[group] {
		return g == Grant{Role: access.Admin, Group: access.All}
	}
	return access.Covers(g.Group, group)
}

// Covers reports whether a grant applies in a group.
func (d *Directory) Covers(g Grant, group string) bool { return d.reserved.covers(g, group) }

// Reserves reports whether only the admins of the cluster have rights in a group.
func (d *Directory) Reserves(group string) bool { return d.reserved[group] }

// IsShutOutOf reports whether a group is reserved for others.
func (t *Token) IsShutOutOf(group string) bool { return t.reserved[group] && !t.May(Administer, "") }

// WithReserved returns a directory in which these groups are reserved too.
func (d *Directory) WithReserved(groups ...string) *Directory {
	if len(groups) == 0 {
		return d
	}
	next := *d
	next.reserved = reservedGroups{}
	maps.Copy(next.reserved, d.reserved)
	for _, name := range groups {
		next.reserved[name] = true
	}
	next.Tokens = slices.Clone(d.Tokens)
	next.byID = make(map[string]*Token, len(d.Tokens))
	for i := range next.Tokens {
		t := &next.Tokens[i]
		t.reserved = next.reserved
		next.byID[t.ID] = t
	}
	return &next
}
