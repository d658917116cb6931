package router

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine/access"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/router/api"
	"lockstep/router/callers"
)

// Callers authenticates callers and manages their rights. Refusals are a *Problem.
type Callers interface {
	// Directory returns this node's view of callers and roles. It is nil until the node knows
	// whether authentication is on, and never afterwards.
	Directory() *callers.Directory
	// Identify looks up a token.
	Identify(token string) (*callers.Token, error)

	// RequireCallers turns authentication on or off on behalf of by.
	RequireCallers(ctx context.Context, required bool, by *callers.Token) (api.CallersResult, error)
	// AddCaller creates a token, or registers a certificate name.
	AddCaller(ctx context.Context, spec api.CallerSpec) (api.NewCaller, error)
	// IssueSession returns a short-lived token with at most the rights of by.
	IssueSession(ctx context.Context, by *callers.Token, spec api.SessionSpec) (api.Session, error)
	// LimitCaller changes the limits of the tokens with this name or id.
	LimitCaller(ctx context.Context, name string, change api.LimitsChange) (api.CallersResult, error)
	// RevokeCaller revokes the tokens with this name or id.
	RevokeCaller(ctx context.Context, name string) (api.CallersResult, error)
	// PutRole stores a user-defined role, or only checks it.
	PutRole(ctx context.Context, put api.RolePut) (api.RoleResult, error)
	DeleteRole(ctx context.Context, name string, only api.Precondition) (api.CallersResult, error)
}

// headerCaller carries the caller's name and token id between nodes. It is ignored if a client
// sends it.
const headerCaller = "Lockstep-Caller"

// awaitDirectory waits until this node knows whether authentication is on. Otherwise a node that has just
// joined would let everyone in.
func (s *Server) awaitDirectory(rq *Request) *api.Problem {
	if s.cfg.Callers == nil || rq.route.public() {
		return nil
	}
	if rq.Directory = s.cfg.Callers.Directory(); rq.Directory != nil {
		return nil
	}
	if err := s.syncCatalog(rq); err != nil {
		return ProblemOf(err)
	}
	if rq.Directory = s.cfg.Callers.Directory(); rq.Directory == nil {
		return &api.Problem{Code: "unavailable", Detail: "this node has just started and has not loaded the access rights yet"}
	}
	return nil
}

// public reports whether a route exposes no data and is open to everyone.
func (r route) public() bool {
	return r == routeHealth || r == routeReady || r == routeGroupHealth || r == routeConsole || r == routeHandbook || r == routeUnknown
}

// identify authenticates the caller. An unknown token is accepted while authentication is off.
func (s *Server) identify(rq *Request) *api.Problem {
	if s.cfg.Callers == nil || rq.route.public() {
		return nil
	}
	var err error
	c := credentialsOf(rq)
	rq.Caller, err = s.authenticate(c, rq.Directory)
	if errors.Is(err, callers.ErrSessionKey) && rq.Directory.On { // another node may have added the key just now
		if err := s.syncCatalog(rq); err != nil {
			return ProblemOf(err)
		}
		rq.Directory = s.cfg.Callers.Directory()
		rq.Caller, err = s.authenticate(c, rq.Directory)
	}
	if err == nil || !rq.Directory.On {
		return nil
	}
	return api.Unauthenticated(err.Error())
}

// credentials identify a caller. They don't alias the request.
type credentials struct {
	authorization string // the header
	inAddress     string // the parameter access_token
	certificate   string // name in the client certificate, valid until ends
	ends          time.Time
	caller        *access.Who // set if another node authenticated the caller
}

func credentialsOf(rq *Request) (c credentials) {
	h := &rq.HTTP.Request.Header
	if rq.Forwarded {
		if name, token, ok := strings.Cut(string(h.Peek(headerCaller)), " "); ok {
			c.caller = &access.Who{Name: name, Token: token}
		}
		return c
	}
	if c.authorization = string(h.Peek(fasthttp.HeaderAuthorization)); c.authorization != "" {
		return c
	}
	if rq.route == routeChanges || rq.route == routeFile && methodOf(h) == GET {
		if c.inAddress = string(rq.HTTP.QueryArgs().Peek(paramAccessToken)); c.inAddress != "" {
			return c
		}
	}
	if tls := rq.HTTP.TLSConnectionState(); tls != nil && len(tls.VerifiedChains) > 0 {
		if subject := tls.PeerCertificates[0].Subject; !slices.Contains(subject.OrganizationalUnit, nodeUnit) {
			c.certificate, c.ends = subject.CommonName, tls.PeerCertificates[0].NotAfter
		}
	}
	return c
}

// authenticate returns the token for c, or nil if c is empty.
func (s *Server) authenticate(c credentials, d *callers.Directory) (*callers.Token, error) {
	switch {
	case c.caller != nil:
		if t := d.Find(*c.caller); t != nil {
			return t, nil
		}
		return nil, callers.ErrUnknown
	case c.authorization != "":
		scheme, token, _ := strings.Cut(c.authorization, " ")
		if !strings.EqualFold(scheme, "Bearer") {
			return nil, errors.New("the Authorization header must use the Bearer scheme")
		}
		return s.cfg.Callers.Identify(strings.TrimSpace(token))
	case c.inAddress != "":
		if !callers.IsSession(c.inAddress) {
			return nil, errors.New("only a session token (POST /v1/auth/session) may be in the address, because proxies log addresses")
		}
		return s.cfg.Callers.Identify(c.inAddress)
	case c.certificate != "":
		now := s.cfg.Now()
		if now.After(c.ends) {
			return nil, errors.New("the client certificate has expired")
		}
		return d.Certificate(c.certificate, now)
	}
	return nil, nil
}

// nodeUnit is the organizational unit of node certificates (package txlog/cert). They never
// identify a client, whatever their name.
const nodeUnit = "lockstep-node"

// Requirements of routes, in addition to the rights in package callers.
const (
	needsNothing callers.Right = -2 // nothing
	needsCaller  callers.Right = -1 // any known caller; rights to rows and procedures are checked on use
)

// needs returns the right that a request requires.
func needs(r route, m Verb) callers.Right {
	if r.public() {
		return needsNothing
	}
	if r.isTopic() || r.isTimer() && m == GET {
		return needsCaller
	}
	switch r {
	case routeTransactions, routeTransaction, routeProcedure, routeCommit, routeAbort, routeQuery, routeSQL, routeTables, routeRows, routeImports, routeChanges, routeSession, routeFiles, routeFile,
		routeUploads, routeUpload:
		return needsCaller
	case routeTaskRelease:
		return callers.Work
	case routeMetrics:
		return callers.Measure
	case routeTaskLogs, routeBackups, routeHolds:
		return callers.Operate
	case routeExplain:
		return callers.View
	case routeAuth:
		if m == GET {
			return needsNothing
		}
		return callers.Administer
	case routeFormat:
		if m != GET {
			return callers.Administer
		}
	case routeTokens, routeToken, routeCallers, routeCaller, routeRoles, routeRole, routeAudit, routeExport, routeTrust, routeSkip, routeRepair, routeRecover, routeRestore:
		return callers.Administer
	case routeSchema, routeRestoreDrop, routePurgeDrop:
		if m != GET {
			return callers.Administer
		}
	case routeGroup:
		if m == DELETE {
			return callers.Administer
		}
	}
	if m == GET {
		return callers.View
	}
	return callers.Operate
}

// authorize checks the caller's rights. If authentication is on, it denies by default.
func (s *Server) authorize(rq *Request) *api.Problem {
	if s.cfg.Callers == nil || rq.route.public() || !rq.Directory.On {
		return nil
	}
	method := methodOf(&rq.HTTP.Request.Header)
	if p := permitted(rq.Caller, needs(rq.route, method), rq.Group); p != nil {
		return p
	}
	if v := rq.viewer(); rq.Group != "" && v.strangerIn(rq.Group) && !rq.mayBeRetry() {
		return v.noRole(rq.Group)
	}
	return rq.checkSession(method)
}

// mayBeRetry reports whether a request may be about something that its caller sent while it had a
// role. Its handler tells a caller without one nothing else.
func (rq *Request) mayBeRetry() bool {
	switch rq.route {
	case routeTransactions, routeProcedure, routeTransaction, routeCommit, routeAbort:
		return true
	}
	return rq.isOperation() && rq.route != routeReceive && rq.HTTP.Request.Header.Peek("Idempotency-Key") != nil
}

// checkOperator refuses a caller that may not operate the group.
func (rq *Request) checkOperator() *api.Problem {
	if rq.Directory == nil || !rq.Directory.On {
		return nil
	}
	return permitted(rq.Caller, callers.Operate, rq.Group)
}

// permitted refuses a caller that lacks a right in a group. It assumes that authentication is on.
func permitted(who *callers.Token, right callers.Right, group string) *api.Problem {
	switch {
	case right == needsNothing:
		return nil
	case who == nil:
		return api.Unauthenticated(callers.ErrNobody.Error())
	case right == needsCaller || who.May(right, group):
		return nil
	}
	if right == callers.Measure && who.CustomMetrics {
		return &api.Problem{Code: "forbidden", Detail: who.Name + " may not do this: it needs the role operator, because a custom role named metrics replaces the built-in one"}
	}
	where := ""
	if group != "" {
		where = " in the group " + group
	}
	if who.Session.Role != "" {
		where += "; this session has only the role " + who.Session.Role
	}
	return &api.Problem{Code: "forbidden", Detail: who.Name + " may not do this: it needs the role " + right.String() + where}
}

// visibleStatus returns what the caller may see of the cluster's status.
func (s *Server) visibleStatus(rq *Request) api.ClusterStatus {
	status := s.cfg.Cluster.Status()
	status.Groups = s.visibleGroups(rq, status.Groups)
	status.InDoubt = listInDoubt(rq, status.Groups)
	hideOutput(rq, status.Troubles)
	_, notices := brokenRoles(rq, status.Groups)
	status.Troubles = append(status.Troubles, notices...)
	return status
}

// visibleGroups removes the groups in which the caller has no role.
func (s *Server) visibleGroups(rq *Request, groups []api.GroupStatus) []api.GroupStatus {
	if s.cfg.Callers == nil || !s.cfg.Callers.Directory().On {
		return groups
	}
	seen := []api.GroupStatus{}
	for _, g := range groups {
		if rq.Caller.May(callers.View, g.Name) {
			seen = append(seen, g)
		}
	}
	return seen
}

// rightsChecker is a group that checks rights before ordering, so that most refusals need no log entry.
type rightsChecker interface {
	Judge(who access.Who, t *program.Typed) Judgement
}

// Judgement is the result of checking a transaction's rights before it is ordered.
type Judgement struct {
	// Named means that the group's log tracks callers, so transactions must name theirs.
	Named bool
	// Refusal is nil if the transaction is allowed.
	Refusal *program.Refusal
	// Certain means that the group's log would also refuse it from now on.
	Certain bool
	// Cover is CoversNothing unless the caller's rights were found to permit it.
	Cover Cover
	// Unfit refuses an allowed transaction that would give a wrong result with the replica's rows.
	Unfit *program.Refusal
}

// checkRights adds the caller to the transaction and checks its rights. As for every permanent refusal,
// the id is looked up first: the transaction may have run while the caller still had the right.
func (c *call) checkRights(t *program.Typed) (at step, stop bool) {
	g, ok := c.group.Group.(rightsChecker)
	if !ok {
		return 0, false
	}
	j := g.Judge(c.who, t)
	if j.Named && !c.begun {
		c.req.Item.ID.Caller, c.req.Item.Token = c.who.Name, c.who.Token
	}
	if j.Unfit != nil && !c.req.Attempted {
		return c.refuseUnlessRecorded(j.Unfit), true
	}
	if j.Refusal == nil {
		return 0, false
	}
	return c.forbid(refused(j.Refusal), j.Certain), true
}

// refuseStranger ends the call of a caller without a role in the group. The answer doesn't depend on
// the schema, so it reveals nothing of it.
func (c *call) refuseStranger(v viewer) step {
	if c.req.Item.ID.IsZero() {
		id, p := c.identify(documentID(c.raw))
		if p != nil {
			return c.refuse(p)
		}
		c.req.Item.ID = id
	}
	g, ok := c.group.Group.(rightsChecker)
	return c.forbid(v.noRole(c.group.name), ok && g.Judge(c.who, &program.Typed{Proc: -1}).Certain)
}

// forbid ends a call with its id's recorded outcome, or else with a refusal. If that isn't certain,
// an earlier attempt may still commit.
func (c *call) forbid(refusal *api.Problem, certain bool) step {
	if !c.keyed && !c.req.Attempted {
		return c.refuse(refusal)
	}
	if !c.caughtUp {
		return mustCatchUp
	}
	found, p := c.recorded()
	if p == nil && !found {
		p = refusal
		p.Unknown = !certain
	}
	c.problem = p
	return ended
}

// abortedAsForbidden reports whether a transaction was aborted because of a missing right.
func abortedAsForbidden(o *outcome.Outcome) bool { return !o.Committed && o.Code == access.Code }
