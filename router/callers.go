package router

import (
	"cmp"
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

// Callers authenticates callers. Refusals are an *api.Problem.
type Callers interface {
	// Directory returns this node's view of callers and roles. It is nil until the node knows
	// whether authentication is on, and never afterwards.
	Directory() *callers.Directory
	// Identify looks up a token.
	Identify(token string) (*callers.Token, error)
	// IssueSession returns a short-lived token with at most the rights of by.
	IssueSession(ctx context.Context, by *callers.Token, spec api.SessionSpec) (api.Session, error)
}

// headerCaller carries the caller's name and token id between nodes. It is ignored if a client
// sends it.
const headerCaller = "Lockstep-Caller"

// awaitDirectory waits until this node knows whether authentication is on. Otherwise a node that has just
// joined would let everyone in.
func (s *Server) awaitDirectory(rq *Request) *api.Problem {
	if rq.method.Needs == Public {
		return nil
	}
	if p := s.awaitSettled(rq); p != nil {
		return p
	}
	if rq.Directory = s.cfg.Callers.Directory(); rq.Directory != nil {
		return nil
	}
	if err := rq.SyncCatalog(); err != nil {
		return ProblemOf(err)
	}
	if rq.Directory = s.cfg.Callers.Directory(); rq.Directory == nil {
		return &api.Problem{Code: "unavailable", Detail: "this node has just started and has not loaded the access rights yet"}
	}
	return nil
}

// identify authenticates the caller.
func (s *Server) identify(rq *Request) *api.Problem {
	if rq.method.Needs == Public {
		return nil
	}
	var err error
	c := credentialsOf(rq)
	rq.Caller, err = s.authenticate(c, rq.Directory)
	// Another node may have added the caller, the key, the task or the first admin just now.
	checked := c.mustBeValid(rq.Directory)
	lacksCaller := checked && mayBeNewCaller(err)
	lacksKey := checked && errors.Is(err, callers.ErrSessionKey)
	lacksAdmin := errors.Is(err, callers.ErrUnknown) && !checked && rq.has(ChangesRights)
	if lacksCaller || lacksKey || lacksAdmin || errors.Is(err, callers.ErrTaskGone) {
		if failure := rq.SyncCatalog(); failure != nil {
			if lacksCaller {
				return unconfirmedStranger(err)
			}
			return ProblemOf(failure)
		}
		rq.Directory = s.cfg.Callers.Directory()
		rq.Caller, err = s.authenticate(c, rq.Directory)
	}
	rq.liftLimitsForRestore()
	if err != nil && c.mustBeValid(rq.Directory) {
		return api.Unauthenticated(err.Error())
	}
	if rq.needsLease() {
		return s.checkLease(rq.Directory, rq.leaseGroup())
	}
	return nil
}

// mayBeNewCaller reports whether a later catalog may know the caller that err refuses.
func mayBeNewCaller(err error) bool {
	if errors.Is(err, callers.ErrForeignRecovery) { // no catalog has those
		return false
	}
	return errors.Is(err, callers.ErrUnknown) || errors.Is(err, callers.ErrUnknownCertificate)
}

// unconfirmedStranger refuses a caller that this node doesn't know and can't look up. The status stays 401, because
// a wrong token is far more likely than a new one, and its owner needs to hear that also during an outage.
func unconfirmedStranger(why error) *api.Problem {
	p := api.Unauthenticated(why.Error())
	p.Detail += "; this node can't reach the catalog, so if the caller is new, ask another node"
	return p
}

// credentials identify a caller. They don't alias the request.
type credentials struct {
	authorization string // the header
	inAddress     string // the parameter access_token
	certificate   string // name in the client certificate, valid until ends
	ends          time.Time
	caller        *access.Who // set if another node authenticated the caller
}

// mustBeValid reports whether wrong credentials are refused, and not taken for none. A revoked token must not gain
// rights in an open cluster. But a certificate or another scheme may be meant only for the connection or for a proxy.
func (c credentials) mustBeValid(d *callers.Directory) bool {
	token, isBearer := c.bearer()
	hasToken := isBearer && token != "" || c.inAddress != "" || c.caller != nil
	return d.On || d.BindsTokens && hasToken || c.fromTask()
}

// bearer returns the token of the Authorization header.
func (c credentials) bearer() (token string, ok bool) {
	scheme, token, _ := strings.Cut(c.authorization, " ")
	return strings.TrimSpace(token), strings.EqualFold(scheme, "Bearer")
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
	if rq.has(tokenInURL) {
		if c.inAddress = rq.Text(paramAccessToken); c.inAddress != "" {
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
		if c.caller.IsTask() {
			return nil, callers.ErrTaskGone
		}
		return nil, callers.ErrUnknown
	case c.authorization != "":
		token, isBearer := c.bearer()
		if !isBearer {
			return nil, errors.New("the Authorization header must use the Bearer scheme")
		}
		return s.cfg.Callers.Identify(token)
	case c.inAddress != "":
		if !callers.IsSession(c.inAddress) && (d.On || !c.fromTask()) {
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

// noAdminYet is the refusal of a new cluster.
const noAdminYet = "authentication is on, and the cluster has no token yet: on a node's machine, run " +
	"lockstep token create admin --role admin --token-file DATA/recovery.token"

// Restricted reports whether the caller has only the rights of its roles. Otherwise it may do everything.
func (rq *Request) Restricted() bool {
	return rq.Directory != nil && rq.Directory.RestrictsToken(rq.Caller)
}

// authorize checks the caller's rights. It denies a restricted caller by default.
func authorize(rq *Request) *api.Problem {
	if p := rq.confineTask(); p != nil {
		return p
	}
	if rq.method.Needs == Public || !rq.Restricted() {
		return nil
	}
	if p := rq.method.Needs.check(rq.Caller, rq.Group); p != nil {
		if rq.Caller == nil && len(rq.Directory.Tokens) == 0 {
			p.Detail = noAdminYet
		}
		return p
	}
	if v := rq.viewer(); rq.Group != "" && v.strangerIn(rq.Group) && !rq.mayBeRetry() {
		p := v.noRole(rq.Group)
		p.Unknown = rq.has(NeedsRole) && rq.hasKey() // an earlier attempt may have had a role
		return p
	}
	return rq.checkSession()
}

// mayBeRetry reports whether a request may be about something that its caller sent while it had a
// role. Its handler tells a caller without one nothing else.
func (rq *Request) mayBeRetry() bool {
	return rq.has(recalls) || rq.has(Keyed) && !rq.has(NeedsRole) && rq.hasKey()
}

func (rq *Request) hasKey() bool { return rq.HTTP.Request.Header.Peek("Idempotency-Key") != nil }

// Require refuses a caller that lacks a right in a group, or in the cluster if group is empty.
func (rq *Request) Require(right callers.Right, group string) *api.Problem {
	if !rq.Restricted() {
		return nil
	}
	return permitted(rq.Caller, right, group)
}

// IsStranger reports whether the caller had no role in the group when the request arrived.
func (rq *Request) IsStranger() bool { return rq.viewer().strangerIn(rq.Group) }

// check refuses a caller that doesn't meet the need in a group. It assumes that the caller is restricted.
func (n Need) check(who *callers.Token, group string) *api.Problem {
	switch {
	case n == Public || n == Guest:
		return nil
	case who == nil:
		return api.Unauthenticated(callers.ErrNobody.Error())
	case n == AnyCaller:
		return nil
	}
	return permitted(who, n.right(), group)
}

// permitted refuses a caller that lacks a right in a group. It assumes that the caller is restricted.
func permitted(who *callers.Token, right callers.Right, group string) *api.Problem {
	switch {
	case who == nil:
		return api.Unauthenticated(callers.ErrNobody.Error())
	case who.May(right, group):
		return nil
	}
	if who.IsShutOutOf(group) {
		return &api.Problem{Code: "forbidden", Detail: who.Name + " may not do this: the group " + group + " is open only to admins of the cluster"}
	}
	if right == callers.Measure && who.CustomMetrics {
		return &api.Problem{Code: "forbidden", Detail: who.Name + " may not do this: it needs the role operator, because a custom role named metrics replaces the built-in one"}
	}
	where := ""
	if group != "" {
		where = " in the group " + group
	} else if slices.ContainsFunc(who.Grants, func(g callers.Grant) bool { return who.May(right, g.Group) }) {
		where = " in the whole cluster"
	}
	if right == callers.ReadConfig {
		right = callers.Administer
		where += ", or " + callers.ConfigReader
	}
	if who.Session.Role != "" {
		where += "; this session has only the role " + who.Session.Role
	}
	return &api.Problem{Code: "forbidden", Detail: who.Name + " may not do this: it needs the role " + right.String() + where}
}

// checkRights adds the caller to the transaction and checks its rights. As for every permanent refusal,
// the id is looked up first: the transaction may have run while the caller still had the right.
func (c *call) checkRights(t *program.Typed) (at step, stop bool) {
	j := c.group.Judge(c.who, t)
	c.audited, c.req.Item.Restores = j.Audited, c.restores && j.HasQuota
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
	return c.forbid(v.noRole(c.group.name), c.group.Judge(c.who, &program.Typed{Proc: -1}).Certain)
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

// paramAccessToken carries a session token for EventSource, links and images, which can't send headers.
const paramAccessToken = "access_token"

// issueSession responds with a new session token.
func (s *Server) issueSession(rq *Request) *api.Problem {
	var spec api.SessionSpec
	if p := rq.DecodeOptional(&spec); p != nil {
		return p
	}
	if rq.Caller == nil {
		return api.Unauthenticated("a session belongs to a caller, even while authentication is off")
	}
	p := s.answerSession(rq, spec)
	if p == nil || p.Status() >= fasthttp.StatusInternalServerError {
		return p
	}
	// The refusal may rest on an old catalog, such as that of a node that has just restarted.
	if err := rq.SyncCatalog(); err != nil {
		return ProblemOf(err)
	}
	defer func(entered *callers.Token) { rq.Caller = entered }(rq.Caller) // its limits count this request
	rq.Directory = s.cfg.Callers.Directory()
	if again := s.identify(rq); again != nil || rq.Caller == nil {
		return cmp.Or(again, p)
	}
	return s.answerSession(rq, spec)
}

func (s *Server) answerSession(rq *Request, spec api.SessionSpec) *api.Problem {
	by := *rq.Caller
	if c := credentialsOf(rq); c.certificate != "" { // the session ends with it
		if by.Expires == 0 || c.ends.UnixMilli() < by.Expires {
			by.Expires = c.ends.UnixMilli()
		}
		chain := rq.HTTP.TLSConnectionState().VerifiedChains[0]
		for _, link := range chain[:len(chain)-1] { // the last is the authority's
			by.Certificates = append(by.Certificates, s.cfg.CertificateMark(link))
		}
	}
	ctx, cancel := rq.EarlyContext()
	defer cancel()
	session, err := s.cfg.Callers.IssueSession(ctx, &by, spec)
	return rq.Reply(session, err)
}

// inspects reports whether an admin makes the request as a user.
func (rq *Request) inspects() bool { return rq.Caller != nil && rq.Caller.Session.User.Inspected }

// checkSession keeps a session from creating credentials, or turning them off: either would outlast it.
func (rq *Request) checkSession() *api.Problem {
	if rq.inspects() && !rq.reads() && !(rq.has(recalls) && rq.wantsDryRun()) {
		return &api.Problem{Code: "forbidden", Detail: "a session that inspects a user only reads and makes dry runs: add dry_run=true"}
	}
	if !rq.has(NoSession) || rq.Caller == nil || rq.Caller.Session.ExpiresMillis == 0 {
		return nil
	}
	return &api.Problem{Code: "forbidden", Detail: "a session can't create tokens or change whether they are required: use the caller's own token"}
}
