package router

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine/access"
	"lockstep/router/api"
)

// ViewAt fails, because the fake keeps no earlier revisions.
func (g *fakeGroup) ViewAt(access.Who, uint64, func() error) (View, error) {
	return nil, &api.Problem{Code: "compacted", Detail: "the revision is no longer kept"}
}

func TestAnswersThatIgnoreAtRevisionAreNotRelayed(t *testing.T) {
	rq := &Request{HTTP: &fasthttp.RequestCtx{}}
	rq.HTTP.Request.SetRequestURI("/rows?at_revision=5")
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

// pollingGroup polls once, as the first read of an earlier revision does.
type pollingGroup struct{ Group }

func (pollingGroup) ViewAt(_ access.Who, _ uint64, poll func() error) (View, error) {
	return nil, poll()
}

func TestLimitsApplyWhileTheFeedIsRead(t *testing.T) {
	gone, cancel := context.WithCancelCause(t.Context())
	cancel(clientGone())
	for name, c := range map[string]struct {
		stream *sqlRequest
		code   string
	}{
		"page":             {nil, "deadline_exceeded"},
		"late stream":      {&sqlRequest{deadline: time.Now()}, "deadline_exceeded"},
		"abandoned stream": {&sqlRequest{ctx: gone}, clientGone().Code},
	} {
		s, rq := &Server{ctx: t.Context()}, &Request{HTTP: &fasthttp.RequestCtx{}, sql: c.stream}
		rq.HTTP.Request.SetRequestURI("/rows?at_revision=5")
		rq.HTTP.Request.Header.Set("Accept", "text/csv, */*")
		if q := c.stream; q != nil {
			q.rq, q.running = rq, &statement{sqlRequest: q}
		}
		_, err := s.openView(rq, &localGroup{Group: pollingGroup{}})
		if p, ok := errors.AsType[*api.Problem](err); !ok || p.Code != c.code {
			t.Errorf("%s: got %v, want %s", name, err, c.code)
		}
	}
}
