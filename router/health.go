package router

import (
	"github.com/valyala/fasthttp"

	"lockstep/router/api"
	"lockstep/router/windows"
)

// health reports that the process is alive.
func (s *Server) health(rq *Request) *api.Problem {
	return rq.Answer(fasthttp.StatusOK, map[string]string{"status": "ok"})
}

// ready reports whether the node should get traffic, and if not, why.
func (s *Server) ready(rq *Request) *api.Problem {
	reasons := s.cfg.Cluster.Unready()
	if len(reasons) == 0 {
		return rq.Answer(fasthttp.StatusOK, map[string]string{"status": "ready"})
	}
	code := reasons[0].Code
	for _, r := range reasons {
		if r.Code == "draining" || r.Code == "starting" && code != "draining" {
			code = r.Code
		}
	}
	if (&api.Problem{Code: code}).Status() != fasthttp.StatusServiceUnavailable {
		code = "starting" // the node's own reason has no HTTP status
	}
	return &api.Problem{Code: code, Detail: reasons[0].Detail, Reasons: reasons}
}

// groupHealth reports whether the group accepts updates through this node. Proxies poll it, so it
// uses local state and never waits.
func (s *Server) groupHealth(rq *Request) *api.Problem {
	g, known := s.cfg.Cluster.Lookup(rq.Group)
	if !known {
		return api.UnknownGroup(rq.Group)
	}
	if p := s.cfg.Cluster.Refuses(rq.Group); p != nil {
		return p
	}
	if g != nil && g.Windows() != nil {
		now := s.cfg.Now()
		if closure, closed := g.Windows().Closed(windows.Updates, now); closed {
			return api.WindowClosed(&closure, windows.Updates, now)
		}
	}
	return rq.Answer(fasthttp.StatusOK, map[string]string{"status": "ready"})
}
