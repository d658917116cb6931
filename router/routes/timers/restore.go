package timers

import (
	"cmp"

	"github.com/valyala/fasthttp"

	"lockstep/engine/timer"
	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/callers"
)

// Restorer is a View that knows whether its group can take calls back.
type Restorer interface {
	// CheckRestoredCalls returns an *api.Problem if the cluster's format is too old for that.
	CheckRestoredCalls() error
}

// restoration is the body of a PUT. Its fields are those of timer.Restoration.
type restoration struct {
	Stored   []byte `json:"stored,omitempty"`
	Revision uint64 `json:"revision,omitempty"`
	Replaces uint64 `json:"replaces,omitempty"`
	Overdue  bool   `json:"overdue,omitempty"`
}

// checkExport refuses to show stored forms to all but admins, because they have the senders' claims
// and roles. It also refuses while no group could take them, so that a restore ends before it begins.
func checkExport(rq *router.Request, v View) *api.Problem {
	if p := rq.Require(callers.Administer, rq.Group); p != nil {
		return p
	}
	restorer, ok := v.(Restorer)
	if !ok {
		return &api.Problem{Code: "not_implemented", Detail: "this node can't restore delayed calls"}
	}
	if err := restorer.CheckRestoredCalls(); err != nil {
		return router.ProblemOf(err)
	}
	return nil
}

// putMethod needs an admin, because whoever sends a stored form chooses the rights that the call runs with.
func putMethod() router.Method {
	m := change(router.PUT, putCall)
	m.Needs = router.MayAdminister
	return m
}

func putCall(rq *router.Request) *api.Problem {
	var body restoration
	if p := cmp.Or(rq.Decode(&body), checkCallID(rq.Arg)); p != nil {
		return p
	}
	status := "pending"
	if len(body.Stored) == 0 {
		if body.Replaces == 0 {
			return api.Malformed("stored", "send the stored form of a call, which a GET with stored=true shows")
		}
		status = "forgotten"
	}
	r := timer.Restoration{ID: rq.Arg, Stored: string(body.Stored), Revision: body.Revision, Replaces: body.Replaces, Overdue: body.Overdue}
	revision, p := execute(rq, timer.Put(r))
	if p != nil {
		return p
	}
	return rq.Answer(fasthttp.StatusOK, map[string]any{"status": status, "revision": revision})
}
