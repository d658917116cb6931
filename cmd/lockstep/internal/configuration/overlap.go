package configuration

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"lockstep/engine/access"
	"lockstep/engine/lang"
	"lockstep/engine/program"
)

// overlap finds what two versions of a role both permit. If in doubt, it leaves a rule out.
type overlap struct {
	env     *lang.Env
	schemas []*program.Compiled // each rule must fit those that are not nil

	boundMillis int64 // from when the role's names have their meaning
}

// CommonRole returns a role that permits no more than either of two canonical documents.
func CommonRole(env *lang.Env, was, is string) string {
	before, _ := access.Parse([]byte(was))
	if was == is || before == nil { // a role that can't be read permits nothing
		return was
	}
	if after, _ := access.Parse([]byte(is)); after != nil {
		doc, _ := overlap{env: env}.of(before, after).MarshalJSON() // it has only texts
		if valid, _ := access.Parse(doc); valid != nil {
			return string(doc)
		}
	}
	closed := closedForms(before)[0]
	closed.Users = false
	doc, _ := closed.MarshalJSON()
	return string(doc)
}

// of returns a role that permits no more than either version, under any schema. It may have no rules.
func (v overlap) of(was, is *access.Role) *access.Role {
	r := &access.Role{Name: was.Name, Group: was.Group, Users: was.Users && is.Users, Holds: was.Holds && is.Holds}
	if access.Covers(was.Group, is.Group) {
		r.Group = is.Group
	} else if !access.Covers(is.Group, was.Group) {
		return r
	}
	fits := func(part access.Role) bool { return v.fits(&part, was, is) }
	readable := slices.Concat(is.Read, only(is.Write, func(w access.Rule) bool { return w.Name != access.All }))
	r.Call = commonCalls(was.Call, is.Call, func(one access.Rule) bool { return fits(access.Role{Call: []access.Rule{one}}) })
	r.Read = only(commonRules(was.Read, readable), func(one access.Rule) bool { return fits(access.Role{Read: []access.Rule{one}}) })
	r.Write = only(commonRules(was.Write, is.Write), func(one access.Rule) bool { return fits(access.Role{Write: []access.Rule{one}}) })
	r.Emit = commonNames(was.Emit, is.Emit)
	r.Append = only(commonNames(was.Append, is.Append), func(name string) bool { return fits(access.Role{Append: []string{name}}) })
	r.Functions = only(commonNames(was.Functions, is.Functions), func(name string) bool { return fits(access.Role{Functions: []string{name}}) })
	r.Consume = only(was.Consume, func(one access.ConsumeRule) bool {
		return slices.Contains(is.Consume, one) && fits(access.Role{Consume: []access.ConsumeRule{one}})
	})
	files := access.FileRules{
		Read: commonNames(was.Files.Read, is.Files.Read), Write: commonNames(was.Files.Write, is.Files.Write), When: both(was.Files.When, is.Files.When),
	}
	if fits(access.Role{Files: files}) {
		r.Files = files
	}
	r.Lookups = v.used(r, was.Lookups)
	return r
}

// withoutBreaches removes the calls for which a node would refuse the role or one of the schemas. It returns r.
func (v overlap) withoutBreaches(r *access.Role) *access.Role {
	for i := v.breachedCall(r); i != access.NoRule; i = v.breachedCall(r) {
		r.Call = slices.Delete(r.Call, i, i+1)
		r.Lookups = v.used(r, r.Lookups)
	}
	return r
}

// breachedCall returns the index of a rule under call that has a breach in one of the schemas, or access.NoRule.
func (v overlap) breachedCall(r *access.Role) int {
	doc, _ := r.MarshalJSON() // it has only texts
	parsed, _ := access.Parse(doc)
	if parsed == nil { // it has no rules
		return access.NoRule
	}
	for _, s := range v.schemas {
		for _, b := range parsed.Breaches(s) {
			if b.Rule != access.NoRule {
				return b.Rule
			}
		}
	}
	return access.NoRule
}

// fits reports whether a part of a role is valid, and its lookups mean the same in both versions.
func (v overlap) fits(part, was, is *access.Role) bool {
	part.Name, part.Group = was.Name, was.Group
	part.Lookups = v.used(part, was.Lookups)
	if !reflect.DeepEqual(part.Lookups, v.used(part, is.Lookups)) {
		return false
	}
	doc, _ := part.MarshalJSON() // it has only texts
	parsed, _ := access.Parse(doc)
	if parsed == nil {
		return false
	}
	parsed.AppliedAt(v.boundMillis)
	return !slices.ContainsFunc(v.schemas, func(s *program.Compiled) bool { return s != nil && parsed.Check(s, s.Env()) != nil })
}

// used returns the lookups that a role's conditions use.
func (v overlap) used(r *access.Role, lookups map[string]access.Lookup) map[string]access.Lookup {
	conditions, used := conditionsOf(r), map[string]access.Lookup{}
	for name := range lookups {
		if slices.ContainsFunc(conditions, func(text string) bool { return v.env.Uses(text, name) }) {
			used[name] = lookups[name]
		}
	}
	return used
}

func conditionsOf(r *access.Role) (all []string) {
	for _, rule := range slices.Concat(r.Call, r.Read, r.Write) {
		all = append(all, rule.When)
		for _, row := range slices.Concat(rule.Rows, rule.Writes) {
			all = append(all, row.When)
		}
	}
	return append(all, r.Files.When)
}

func only[T any](list []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(one T) bool { return !keep(one) })
}

func commonNames(was, is []string) []string {
	switch {
	case slices.Contains(is, access.All):
		return was
	case slices.Contains(was, access.All):
		return is
	}
	return only(was, func(name string) bool { return slices.Contains(is, name) })
}

// commonCalls keeps the rules of a procedure with conditions on rows all or not at all, because the
// first that matches decides.
func commonCalls(was, is []access.Rule, fits func(access.Rule) bool) []access.Rule {
	return only(commonRules(was, is), func(rule access.Rule) bool {
		namesake := func(other access.Rule) bool { return other.Name == rule.Name }
		before, after := only(was, namesake), only(is, namesake)
		if len(before) <= 1 && len(after) <= 1 || limits(rule) == limits(access.Rule{}) {
			return fits(rule)
		}
		equal := slices.EqualFunc(before, after, sameConditions)
		return equal && len(only(before, fits)) == len(before)
	})
}

// commonRules combines each rule of was with those of is for the same thing. Their conditions on a
// procedure's rows must be equal, because hiding more rows from its checks can let it do more.
func commonRules(was, is []access.Rule) (all []access.Rule) {
	for _, old := range was {
		var parts []access.Rule
		for _, next := range is {
			meet := old.Name == next.Name || old.Name == access.All || next.Name == access.All
			if !meet || limits(old) != limits(next) {
				continue
			}
			part := old
			part.When = both(old.When, next.When)
			if old.Name == access.All {
				part.Name = next.Name
			}
			if part.Name == old.Name && part.When == old.When {
				parts = []access.Rule{old}
				break
			}
			parts = append(parts, part)
		}
		all = append(all, parts...)
	}
	return all
}

func sameConditions(a, b access.Rule) bool { return a.When == b.When && limits(a) == limits(b) }

// limits returns all that a rule says besides its name and its condition, in a form for comparisons.
func limits(rule access.Rule) string {
	rule.Name, rule.When = "", ""
	doc, _ := (&access.Role{Call: []access.Rule{rule}}).MarshalJSON() // it has only texts
	return string(doc)
}

// both joins conditions, which may be empty. The result doesn't grow when an apply is repeated.
func both(was, is string) string {
	if was == "" || is == "" || was == is {
		return cmp.Or(was, is)
	}
	tail := "\n) && (" + is + "\n) // " + interimMark // the line ends close comments
	if strings.HasSuffix(was, tail) {
		return was
	}
	return "(" + was + tail
}

// closedForms returns versions of a role that permit nothing. A role needs a rule, and deleting it would
// forget what its names meant. The forms after the first are for formats without files.
func closedForms(was *access.Role) []*access.Role {
	forms := []*access.Role{{Files: access.FileRules{Read: []string{interimMark + "//"}}}} // no path has an empty segment
	for _, rule := range was.Call {
		forms = append(forms, &access.Role{Call: []access.Rule{{Name: rule.Name, When: "false"}}})
	}
	for _, rule := range slices.Concat(was.Read, was.Write) {
		forms = append(forms, &access.Role{Read: []access.Rule{{Name: rule.Name, When: "false"}}})
	}
	for _, r := range forms {
		r.Name, r.Group, r.Users = was.Name, was.Group, was.Users
	}
	return forms
}
