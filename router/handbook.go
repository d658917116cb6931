package router

import (
	"strings"

	"lockstep/router/api"
	"lockstep/router/docs"
)

// locateHandbook resolves the links in problem documents (type) and alerts (runbook_url).
func locateHandbook(path string) (target, bool) {
	for _, prefix := range []string{"/problems/", "/alerts/"} {
		if name, ok := strings.CutPrefix(path, prefix); ok {
			return target{route: routeHandbook, Arg: name}, true
		}
	}
	return target{}, false
}

// handbook answers with the section of a problem or an alert.
func (s *Server) handbook(rq *Request) *api.Problem {
	text, ok := docs.Section(rq.Arg)
	if !ok {
		return &api.Problem{Code: "not_found", Detail: "the handbook has no section of this name"}
	}
	rq.HTTP.SetContentType("text/plain; charset=utf-8")
	rq.HTTP.SetBodyString(text)
	return nil
}
