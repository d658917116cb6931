package router

import (
	"slices"

	"lockstep/engine/access"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/outcome"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/order"
)

// All tokens and sessions of a caller share its ids, so that a retry is executed once. They don't
// share its rights. viewer.sees is the one place that decides who learns a recorded outcome, and who
// commits or aborts a hold.

// sent describes who has sent a recorded transaction, and where.
type sent struct {
	outcome.Sender
	named  bool   // its id belongs to a caller; otherwise it predates authentication
	owner  string // that caller; empty means the viewer's own
	groups []string
}

func sentAcross(r *coordinator.Record) sent {
	s := sent{Sender: r.Sender(), named: r.ID.Caller != "", owner: r.ID.Caller, groups: []string{r.Coordinator.Name}}
	for i := range r.Parts {
		s.groups = append(s.groups, r.Parts[i].Group.Name)
	}
	return s
}

// viewer is a caller with its effective rights.
type viewer struct {
	directory *callers.Directory // nil on a public route
	token     *callers.Token     // nil if the directory doesn't have it
	role      string             // of its session
	user      access.User        // of its session
	bound     bool               // it has only the rights of its roles
}

func (rq *Request) viewer() viewer {
	v := viewer{directory: rq.Directory, token: rq.Caller, bound: rq.Restricted()}
	if rq.Caller != nil {
		v.role, v.user = rq.Caller.Session.Role, rq.Caller.Session.User
	}
	return v
}

// viewer has the present rights, because a stream outlasts those of its request.
func (c *call) viewer() (v viewer) {
	v.directory = c.srv.cfg.Callers.Directory()
	v.bound = v.directory != nil && v.directory.Restricts(c.who)
	if v.bound {
		_, session := access.SplitTokenID(c.who.Token)
		v.token, v.role, v.user = v.directory.Find(c.who), session.Role, session.User
	}
	return v
}

func (v viewer) restricted() bool { return v.bound }

// sees reports whether the viewer may see and decide a transaction. cover is that of the same
// document if the viewer has just sent it, and CoversNothing if the viewer has only the id.
func (v viewer) sees(s sent, cover api.Cover) bool {
	own := s.owner == "" || s.owner == v.token.Who().Name
	switch {
	case own && v.user.Name != "" && access.ClaimsDiffer(s.Claims, v.user.ClaimsDigest()):
		return false
	case !v.restricted(), cover == api.CoversAll, cover == api.CoversAsItself && !s.named:
		return true
	case !s.named:
		return every(s.groups, v.writes)
	case !own:
		return every(s.groups, func(group string) bool { return v.token.May(callers.Administer, group) })
	case v.role == "", s.Role != "" && access.Includes(v.role, s.Role):
		return true
	}
	return every(s.groups, v.keepsAllRoles)
}

func every(groups []string, is func(group string) bool) bool {
	return !slices.ContainsFunc(groups, func(g string) bool { return !is(g) })
}

// writes reports whether the viewer may send any transaction to a group.
func (v viewer) writes(group string) bool { return v.hasBuiltinRole(access.Writer, group) }

// hasBuiltinRole reports whether the viewer has a built-in role in a group, or one that includes it.
func (v viewer) hasBuiltinRole(role, group string) bool {
	return v.token != nil && slices.ContainsFunc(v.token.Grants, func(g callers.Grant) bool {
		return access.Includes(g.Role, role) && v.directory.Covers(g, group)
	})
}

// keepsAllRoles reports whether a session has all rights that its token has in a group.
func (v viewer) keepsAllRoles(group string) bool {
	if v.token == nil || v.strangerIn(group) {
		return false
	}
	whole := v.directory.ByID(v.token.ID)
	return whole != nil && !slices.ContainsFunc(whole.Grants, func(g callers.Grant) bool {
		return !access.Includes(v.role, g.Role) && v.directory.HasRole(&callers.Token{Grants: []callers.Grant{g}}, group)
	})
}

// strangerIn reports whether the viewer has no role in a group.
func (v viewer) strangerIn(group string) bool {
	return v.restricted() && v.token != nil && !v.directory.HasRole(v.token, group)
}

// noRole is all that a stranger learns about a group, whatever it has asked.
func (v viewer) noRole(group string) *api.Problem {
	p := &api.Problem{Code: "forbidden", Group: group, Detail: v.token.Name + " may do nothing here: it has no role in the group " + group}
	if v.directory.Reserves(group) {
		p.Detail += ", which is open only to admins of the cluster"
	}
	if v.role != "" {
		p.Detail += "; this session has only the role " + v.role
	}
	return p
}

// keyReused refuses an id that stands for another request. It doesn't tell a user what it has sent for another tenant.
func keyReused(who access.Who) *api.Problem {
	p := &api.Problem{Code: access.CodeReused, Detail: "another document was sent under this id"}
	if who.User().Name != "" {
		p.Detail += ", or this user has sent the id with other claims; retry with the same document and claims, or use another id for new work"
	}
	return p
}

// withheld refuses a retry whose outcome the viewer may not see. It never says "not applied".
func withheld(committed bool, cover api.Cover) *api.Problem {
	applied := committed && cover > api.CoversNothing
	return &api.Problem{Code: "forbidden", Partial: applied, Unknown: !applied,
		Detail: "this document was sent under this id before, perhaps with more rights than this request has, and is not executed again: " +
			"ask for its outcome with the token that sent it, or with a writer's if it came before authentication"}
}

// checkSender refuses a call whose answer is an outcome that its caller may not see.
func (c *call) checkSender() *api.Problem {
	o := c.outcome()
	// A duplicate may be the request's own after a failover, but without a recorded sender nothing proves that.
	own := !o.Sender.Known && o.Revision > c.since && c.answer.Reply.Kind == outcome.Executed
	if c.begun && (!c.keyed || own) {
		return nil
	}
	v := c.viewer()
	if !v.restricted() || o.Sender.Known && v.role == "" {
		return nil // the usual case allocates nothing
	}
	if v.role == "" && v.writes(c.group.name) {
		return nil
	}
	s := sent{Sender: o.Sender, named: true, groups: []string{c.group.name}}
	if !o.Sender.Known {
		var ok bool
		if s.named, ok = c.hasOwnOutcome(); !ok {
			return ProblemOf(order.ErrOutcomeUnknown)
		}
	}
	if v.sees(s, api.CoversNothing) {
		return nil
	}
	cover := c.cover()
	if v.sees(s, cover) || cover > api.CoversNothing && o.Committed && string(o.Result) == "null" {
		return nil
	}
	return withheld(o.Committed, cover)
}

// hasOwnOutcome reports whether the call's outcome is recorded under the caller's name. A reply doesn't
// say whether its outcome predates authentication. ok is false if the replica can't tell.
func (c *call) hasOwnOutcome() (own, ok bool) {
	revision := c.outcome().Revision
	if c.srv.reachRevision(c.group, revision, c.deadline) != nil { // the reply may be ahead of it
		return false, false
	}
	v, err := c.group.View(c.who)
	if err != nil {
		return false, false
	}
	defer v.Close()
	id := c.req.Item.ID
	for _, id.Caller = range [...]string{c.who.Name, ""} {
		o, found, err := v.Outcome(id)
		if err != nil {
			return false, false
		}
		if found && o.Revision == revision { // the caller may have used the id for another document since the reply
			return id.Caller == c.who.Name, true
		}
	}
	return false, false // it has expired since the reply
}

// cover returns how far the caller's rights cover the call under the present schema.
func (c *call) cover() api.Cover {
	if c.op != nil && (c.op.Build == nil || c.op.again != nil) { // another evaluation may reach other tables
		return api.CoversNothing
	}
	typed, refusal := c.parse(c.group.catalog())
	if refusal != nil {
		return api.CoversNothing
	}
	return c.group.Judge(c.who, &typed).Cover
}
