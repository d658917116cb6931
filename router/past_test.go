package router

import (
	"testing"

	"github.com/valyala/fasthttp"

	"lockstep/engine/access"
)

// ViewAt fails, because the fake keeps no earlier revisions.
func (g *fakeGroup) ViewAt(access.Who, uint64, func() error) (View, error) {
	return nil, &Problem{Code: "compacted", Detail: "the revision is no longer kept"}
}

func TestAnswersThatIgnoreAtRevisionAreNotRelayed(t *testing.T) {
	rq := &request{ctx: &fasthttp.RequestCtx{}}
	rq.ctx.Request.SetRequestURI("/rows?at_revision=5")
	for _, c := range []struct {
		status         int
		code, revision string
		ignored        bool
	}{
		{200, "", "5", false}, {200, "", "9", true},
		{404, "not_found", "5", false}, {404, "not_found", "9", true},
		{404, "unknown_revision", "3", false}, {410, "compacted", "9", false},
	} {
		var answer fasthttp.Response
		answer.SetStatusCode(c.status)
		answer.Header.SetBytesK(headerRevision, c.revision)
		answer.SetBodyString(`{"type":"/problems/` + c.code + `"}`)
		if got := rq.ignoredAtRevision(&answer); got != c.ignored {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
