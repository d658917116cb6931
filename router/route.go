package router

import (
	"strings"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
	"lockstep/router/callers"
)

// Route is a path with everything that the server must know about it. The checks read this value,
// and never ask which route they have.
type Route struct {
	// Name labels metrics, traces and the audit log.
	Name string
	// Path is a pattern such as /v1/groups/{group}/later/{call}/retry. {group} sets Request.Group, and
	// other parameters set Arg, then SubArg. The last segment may be {name...} for the rest of the path,
	// or * for a rest that stays escaped and may be empty.
	Path string
	// Also has more patterns for the same route.
	Also []string
	// Valid restricts Arg, if it is set. A path with another value leads nowhere.
	Valid func(arg string) bool
	// Target is the target in the audit log if the path has no Arg.
	Target string
	// Feature names what a node of an earlier version lacks if a forwarded request finds no such path
	// there. Without it, that node's not_found is relayed, so that clients can fall back on it.
	Feature string
	Where   Where
	Methods []Method
}

// Where says which nodes serve a route.
type Where uint8

const (
	// AnyNode serves the route, and doesn't look for a group.
	AnyNode Where = iota
	// KnownGroup is like AnyNode, but the group in the path must exist.
	KnownGroup
	// Replica routes need a replica of the group. A node without one forwards the request.
	Replica
	// HandlerDecides is like Replica, but a node without a replica calls the handler too.
	HandlerDecides
)

// Method is what a route does for one verb.
type Method struct {
	Verb Verb
	// Needs has no default: New refuses a method without it.
	Needs Need
	// Params lists the query parameters other than timeout. All others are refused.
	Params []Param
	// Lacks says why the method doesn't take a parameter that a client may expect.
	Lacks map[string]string
	// Body limits the body, in bytes. If it is 0, the body isn't read before Serve.
	Body   int
	Traits Traits
	// Precheck may refuse a client that waits for 100 Continue, before it sends a large body.
	Precheck Handler
	Serve    Handler
	// WithoutGroup is called instead of Serve if the group doesn't exist, on whichever node has the request.
	WithoutGroup Handler
}

// Handler answers a request, or returns the problem to answer with.
type Handler func(*Request) *api.Problem

// Need says who may use a method while authentication is on.
type Need uint8

const (
	// Public methods expose no data. They ignore callers, origins and parameters.
	Public Need = iota + 1
	// Guest methods identify the caller, but also serve an unknown one.
	Guest
	// AnyCaller needs a known caller with some role in the group. Rights to data are checked on use.
	AnyCaller

	// MayView and the following need the right of the same name in package callers.
	MayView
	MayWork
	MayOperate
	MayAdminister
	MayMeasure
	MayReadConfig
)

// right returns the right of a need from MayView on.
func (n Need) right() callers.Right {
	return [...]callers.Right{callers.View, callers.Work, callers.Operate, callers.Administer, callers.Measure, callers.ReadConfig}[n-MayView]
}

// Traits is a set of exceptions to how methods are treated. Most methods have none.
type Traits uint32

const (
	// Compress allows compressed answers. Leave it out if they are small, are compressed already, or may
	// have secrets, such as tokens or the output of tasks. The size of a compressed answer can give a
	// secret away.
	Compress Traits = 1 << iota
	// Conditional methods take If-Match and If-None-Match, and must apply Request.Precondition.
	Conditional
	// Keyed methods run as a transaction with an id, which Idempotency-Key may set. A caller without a role
	// in the group reaches them with a key, because it may be retrying what it sent while it had one.
	Keyed
	// NeedsRole keeps such a caller away from a Keyed method.
	NeedsRole
	// OnlyReads marks a POST that changes nothing. It isn't audited, its outcome is never unknown, and
	// it is refused if the caller loses its right before the answer.
	OnlyReads
	// IgnoresKey lets a POST that only reads carry an Idempotency-Key.
	IgnoresKey
	// Audit puts a method into the audit log although it needs only AnyCaller, or only reads.
	Audit
	// ChangesRights puts a method into the audit log even while authentication is off.
	// The node then also catches up before it ignores an unknown token.
	ChangesRights
	// NoSession refuses sessions, because the method makes credentials or turns them off. Either
	// would outlast the session.
	NoSession
	// Fresh methods answer from the catalog. The node catches up first, so that a client finds what it changed at
	// another node. If no majority answers soon, the handler uses what the node knows.
	Fresh
	// RawBody methods get a body with its byte order mark, because the fingerprints of their retries include it.
	RawBody

	// Only the router's own routes have the remaining traits.

	untraced      // for probes, scrapes and static files
	anyParams     // scrapers and browsers add their own, and would take a refusal for a broken node
	tokenInURL    // takes a session token as access_token
	embeddable    // pages of listed origins may embed the answer
	ownConditions // the handler checks the preconditions
	idInBody      // the document may have the id of a Keyed method
	recalls       // a caller without a role may ask what became of its transactions
	anyReader     // any replica that may serve reads can answer
	longRead      // such a read that may run for long
	drains        // a refused body is read to its end
	perLine       // each line has its own key and size limit, which the handler checks
	guardsSchema  // see Request.guard
	forOthers     // with the parameter owner, it acts for another caller, which is audited
)

// has reports whether the request's method has one of the traits.
func (rq *Request) has(t Traits) bool { return rq.method.Traits&t != 0 }

// reads reports whether the request changes nothing.
func (rq *Request) reads() bool { return rq.method.Verb.reads() || rq.has(OnlyReads) }

// Verb is an HTTP method, or a set of them.
type Verb uint8

// GET includes HEAD.
const (
	GET Verb = 1 << iota
	POST
	PUT
	DELETE
	PATCH
	OPTIONS
)

// verbOf returns the request's verb. HEAD counts as GET, because the server omits the body.
func verbOf(h *fasthttp.RequestHeader) Verb {
	switch string(h.Method()) {
	case fasthttp.MethodGet, fasthttp.MethodHead:
		return GET
	case fasthttp.MethodPost:
		return POST
	case fasthttp.MethodPut:
		return PUT
	case fasthttp.MethodDelete:
		return DELETE
	case fasthttp.MethodPatch:
		return PATCH
	case fasthttp.MethodOptions:
		return OPTIONS
	}
	return 0
}

// reads reports whether the verb is read-only on every route.
func (v Verb) reads() bool { return v&(GET|OPTIONS) != 0 }

// allow lists the verbs for the Allow header.
func (v Verb) allow() string {
	var names []string
	if v&GET != 0 {
		names = append(names, fasthttp.MethodGet, fasthttp.MethodHead)
	}
	if v&POST != 0 {
		names = append(names, fasthttp.MethodPost)
	}
	if v&PUT != 0 {
		names = append(names, fasthttp.MethodPut)
	}
	if v&DELETE != 0 {
		names = append(names, fasthttp.MethodDelete)
	}
	if v&PATCH != 0 {
		names = append(names, fasthttp.MethodPatch)
	}
	if v&OPTIONS != 0 {
		names = append(names, fasthttp.MethodOptions)
	}
	return strings.Join(names, ", ")
}
