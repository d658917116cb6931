package admin

import (
	"slices"
	"strconv"

	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/callers"
)

// survey says what a caller or a role may do. An admin of one group may not ask, because the answer
// tells of tokens and of other groups.
func (h callerHandlers) survey(rq *router.Request) *api.Problem {
	if p := rq.Require(callers.Administer, ""); p != nil {
		return p
	}
	var (
		grants []callers.Grant
		p      *api.Problem
	)
	switch caller, role := rq.Text("caller"), rq.Text("role"); {
	case (caller == "") == (role == ""):
		p = &api.Problem{Code: "malformed", Detail: "give either ?caller= with the name or id of a token, or ?role="}
	case caller != "":
		grants, p = h.grantsOfCaller(caller)
	default:
		grants, p = h.grantOfRole(role)
	}
	if p != nil {
		return p
	}
	return rq.Reply(h.rights.RightsOf(grants, rq.Group))
}

// grantsOfCaller combines the tokens with a name or id that have not expired.
func (h callerHandlers) grantsOfCaller(name string) (grants []callers.Grant, p *api.Problem) {
	p = &api.Problem{Code: "not_found", Detail: "there is no token with the name or id " + strconv.Quote(name)}
	for _, t := range h.rights.Directory().Tokens {
		if t.Name != name && t.ID != name {
			continue
		}
		if p = nil; !t.Expired(h.now()) {
			grants = append(grants, t.Grants...)
		}
	}
	return grants, p
}

func (h callerHandlers) grantOfRole(text string) ([]callers.Grant, *api.Problem) {
	g, err := callers.ParseGrant(text)
	if err != nil {
		return nil, &api.Problem{Code: "malformed", Detail: err.Error()}
	}
	d := h.rights.Directory()
	if _, custom := d.Role(g.Role); !custom && !slices.Contains(d.Builtins(), g.Role) {
		return nil, &api.Problem{Code: "not_found", Detail: "there is no role " + strconv.Quote(g.Role)}
	}
	return []callers.Grant{g}, nil
}
