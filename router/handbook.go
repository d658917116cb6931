package router

import (
	"lockstep/router/api"
	"lockstep/router/docs"
)

// handbook answers with the section of a problem or an alert.
func handbook(rq *Request) *api.Problem {
	text, ok := docs.Section(rq.Arg)
	if !ok {
		return &api.Problem{Code: "not_found", Detail: "the handbook has no section of this name"}
	}
	rq.HTTP.SetContentType("text/plain; charset=utf-8")
	rq.HTTP.SetBodyString(text)
	return nil
}
