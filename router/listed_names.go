package router

import (
	"slices"
	"strings"
	"sync"

	"lockstep/engine/access"
	"lockstep/engine/lang"
	"lockstep/engine/prose"
	"lockstep/router/api"
	"lockstep/router/callers"
)

var builtInFunctions = sync.OnceValue(func() []string {
	env, err := lang.NewEnv()
	if err == nil {
		env, err = env.At(lang.NewestVersion)
	}
	if err != nil {
		return nil // then no function is suggested
	}
	return env.Functions()
})

// hideFunction removes the suggestion of a function that is one of the schema.
func hideFunction(suggestion string) string {
	if match := prose.NearFunction.FindStringSubmatch(suggestion); !slices.Contains(builtInFunctions(), match[2]) {
		return match[1]
	}
	return suggestion
}

// hideNames reduces the lists in a refusal to the names in the caller's roles, unless the caller may
// see the schema. The engine doesn't know who asks. An abort is a recorded result, and stays as it is.
//
// It finds the lists by the words in package prose. A refusal may be relayed from a released node, which
// sends only its text, so a typed list could only be a second way to the same result.
func (rq *Request) hideNames(p *api.Problem) {
	v, group := rq.viewer(), p.Group
	if p.Aborted || group == "" || !v.restricted() || v.token.May(callers.View, group) {
		return
	}
	var roles []*access.Role
	hide := func(list string) string {
		if roles == nil {
			roles = v.customRoles(group)
		}
		match := prose.SchemaList.FindStringSubmatch(list)
		start, names, more := match[1], strings.Split(match[2], ", "), match[3]
		if names = slices.DeleteFunc(names, func(name string) bool { return !hasRuleFor(roles, start, name) }); len(names) == 0 {
			return start[:strings.Index(start, ";")]
		}
		return start + strings.Join(names, ", ") + more
	}
	reduce := func(detail string) string {
		return prose.NearFunction.ReplaceAllStringFunc(prose.SchemaList.ReplaceAllStringFunc(detail, hide), hideFunction)
	}
	p.Detail, p.Errors = reduce(p.Detail), slices.Clone(p.Errors) // others may share them
	for i, e := range p.Errors {
		p.Errors[i].Detail = reduce(e.Detail)
	}
}

// customRoles returns the documents of the viewer's roles in a group.
func (v viewer) customRoles(group string) (roles []*access.Role) {
	if v.token == nil {
		return nil
	}
	for _, g := range v.token.Grants {
		if custom, ok := v.directory.Role(g.Role); ok && access.Covers(g.Group, group) {
			if r, _ := access.Parse([]byte(custom.Document)); r != nil && access.Covers(r.Group, group) {
				roles = append(roles, r)
			}
		}
	}
	return roles
}

// hasRuleFor reports whether a role covers a name. The start of its list says what it names.
func hasRuleFor(roles []*access.Role, start, name string) bool {
	return slices.ContainsFunc(roles, func(r *access.Role) bool {
		rules, topic := slices.Concat(r.Read, r.Write), strings.Contains(start, "topics")
		if strings.Contains(start, "procedures") {
			rules = r.Call
		}
		return slices.ContainsFunc(rules, func(rule access.Rule) bool {
			return rule.Name == access.All && (topic || !rule.Topic) || rule.Name == name && rule.Topic == topic
		})
	})
}
