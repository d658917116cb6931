package configuration

import (
	"cmp"
	"context"
	"slices"

	"lockstep/cmd/lockstep/internal/command"
	"lockstep/engine/access"
	"lockstep/engine/program"
	"lockstep/router/api"
	"lockstep/router/callers"
)

// If several roles of a token limit the rows of a procedure, the first rule that matches decides. So a
// role that lacks such a rule for a while doesn't refuse the call: the rule of the next role applies, which
// may be wider. No role can forbid what another permits, so no guard helps, and the plan is refused.

// checkPrecedence refuses a role's change if it would uncover the rule of another role meanwhile.
func (p *Plan) checkPrecedence(ctx context.Context) error {
	roles := p.earlier(func(c *Change) bool { return c.Kind == kindRole })
	if len(roles) == 0 || !p.cluster.auth.Enabled {
		return nil
	}
	list, err := command.Decode[struct{ Tokens []api.CallerStatus }](p.cluster.cl.CallerTokens(ctx))
	if err != nil {
		return err
	}
	tokens := only(list.Tokens, func(t api.CallerStatus) bool { return !t.Expired && len(t.Roles) > 1 })
	for _, c := range roles {
		for _, group := range only(p.groups(), c.covers) {
			if err := p.checkPrecedenceIn(group, c, tokens); err != nil {
				c.Status, c.Reason = statusRefused, err.Error()
				return err
			}
		}
	}
	return nil
}

func (p *Plan) checkPrecedenceIn(group string, c *Change, tokens []api.CallerStatus) error {
	before := only(p.Changes[:slices.Index(p.Changes, c)], func(other *Change) bool {
		return other.Status == statusPlanned && (other.shapes(group) || other.covers(group))
	})
	if len(before) == 0 && c.guard != nil { // it is restricted here for the sake of another group
		before = c.guard.against
	}
	tokens = only(tokens, func(t api.CallerStatus) bool { return len(rolesBehind(t, c.Name, group)) > 0 })
	if len(before) == 0 || len(tokens) == 0 {
		return nil
	}
	calls := callsIn{group: group, schemas: []*program.Compiled{p.present(group), p.compiled(group)}}
	for _, token := range tokens {
		for _, name := range rolesBehind(token, c.Name, group) {
			procedure := p.uncovered(calls, c, Ref{kindRole, name}, before)
			if procedure != "" {
				return c.is.wrong("/call", uncovers, token.Name, name, procedure, before[0])
			}
		}
	}
	return nil
}

const uncovers = "the token %s also has the role %s, whose rule for %s would apply instead of this role's while the %s changes: " +
	"give the token only one of the two roles, or apply this role in a step of its own, in an order that you know to be safe"

// uncovered returns a procedure for which the role behind would decide in a state of neither configuration, or "".
func (p *Plan) uncovered(calls callsIn, c *Change, behind Ref, before []*Change) string {
	isBehind := func(other *Change) bool { return other.Ref == behind }
	exposed := calls.limited(p.cluster.objects[behind].role())
	if slices.ContainsFunc(before, isBehind) {
		exposed = append(exposed, calls.limited(p.folder[behind].role())...)
	}
	newSchema := slices.ContainsFunc(before, func(other *Change) bool { return other.shapes(calls.group) })
	restStays := !newSchema && !slices.ContainsFunc(p.Changes, isBehind)

	was, is := c.was.role(), c.is.role()
	interim := cmp.Or(c.interim, was)
	for _, procedure := range append(calls.limited(was), calls.limited(is)...) {
		likeOld := calls.equal(interim, was, procedure)
		likeNew := calls.equal(interim, is, procedure) && !p.rebinds(c.Ref)
		safe := likeOld && likeNew || restStays && (likeOld || likeNew)
		if !safe && slices.Contains(exposed, procedure) {
			return procedure
		}
	}
	return ""
}

// rolesBehind returns the roles of a token in a group whose rules count after those of a role.
func rolesBehind(token api.CallerStatus, role, group string) []string {
	var held []string
	for _, text := range token.Roles {
		grant, err := callers.ParseGrant(text)
		if err == nil && access.Covers(grant.Group, group) && !slices.Contains(held, grant.Role) {
			held = append(held, grant.Role)
		}
	}
	at := slices.Index(held, role)
	if at < 0 || slices.Contains(held, access.Writer) || slices.Contains(held, access.Admin) {
		return nil
	}
	return held[at+1:]
}

// callsIn reads the rules for procedures that roles have in one group. A role may be nil.
type callsIn struct {
	group   string
	schemas []*program.Compiled // the present one and the next; each may be nil
}

// rules returns those of a role with the last names of their procedures, because roles may use old ones.
func (in callsIn) rules(r *access.Role) []access.Rule {
	if r == nil || !access.Covers(r.Group, in.group) {
		return nil
	}
	rules := slices.Clone(r.Call)
	for _, s := range only(in.schemas, func(s *program.Compiled) bool { return s != nil }) {
		for i := range rules {
			if at, there := s.Procedure(rules[i].Name); there {
				rules[i].Name = s.Procs[at].Name
			}
		}
	}
	return rules
}

// limited returns the procedures for which a role has conditions on rows.
func (in callsIn) limited(r *access.Role) (procedures []string) {
	for _, rule := range in.rules(r) {
		if rule.Rows != nil || rule.Writes != nil {
			procedures = append(procedures, rule.Name)
		}
	}
	return procedures
}

// equal reports whether two roles have the same rules for a procedure.
func (in callsIn) equal(a, b *access.Role, procedure string) bool {
	applies := func(rule access.Rule) bool { return rule.Name == procedure || rule.Name == access.All }
	return slices.EqualFunc(only(in.rules(a), applies), only(in.rules(b), applies), sameConditions)
}
