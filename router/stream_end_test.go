package router

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
	"lockstep/router/callers"
)

// shortFeeds have one line. Their condition says how they end.
type shortFeeds struct{ *fakeCluster }

func (shortFeeds) Changes(_ context.Context, _ string, o api.ChangesOptions) (api.Recording, error) {
	return shortFeed(o.Where), nil
}

type shortFeed string

func (shortFeed) Close() {}

func (f shortFeed) Write(_ context.Context, w io.Writer) error {
	_, err := io.WriteString(w, "line\n")
	switch f {
	case "fails":
		return errors.New("the copy is gone")
	case "panics":
		panic("a bug")
	}
	return err
}

func TestOnlyACompleteStreamHasTheEndThatWasAskedFor(t *testing.T) {
	addr := bankServer(t, func(c *Config) { c.Cluster = shortFeeds{c.Cluster.(*fakeCluster)} })
	const lines, asks = "Accept: application/x-ndjson\r\n", "Lockstep-End: true\r\n"
	for _, c := range []struct {
		target, headers, body string
		promised              bool
	}{
		{"changes?follow=false", lines, "line\n", false},
		{"changes?follow=false", lines + asks, "line\n" + endLine, true},
		{"changes?follow=false", asks, "line\nevent: end\ndata: " + endLine + "\n", true},
		{"changes?follow=false&where=fails", lines + asks, "line\n", true},
		{"changes?follow=false&where=panics", lines + asks, "line\n", true},
		{"changes", lines + asks, "line\n", false},
		{"export", asks, "recording of bank for 0s", false},
	} {
		conn := connect(t, addr)
		_, _ = io.WriteString(conn, "GET /v1/groups/bank/"+c.target+" HTTP/1.0\r\n"+c.headers+"\r\n")
		answer, err := io.ReadAll(conn)
		if head, body, _ := strings.Cut(string(answer), "\r\n\r\n"); err != nil || body != c.body || strings.Contains(head+"\r\n", asks) != c.promised {
			t.Errorf("%s with %q: %q, %v", c.target, c.headers, answer, err)
		}
	}
}

func TestThePartsOfARestoreCanBeRepeated(t *testing.T) {
	addr := bankServer(t, func(*Config) {})
	c := &http.Client{Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) { return net.Dial("tcp", addr) }}}
	for _, step := range []struct {
		query, part string
		status      int
		answer      string
	}{
		{"upload=a", "one", 400, "give both"},
		{"upload=a&offset=3", "two", 409, "lacks the earlier parts"},
		{"upload=a&offset=0", "one", 202, ""},
		{"upload=a&offset=0", "one", 202, ""},
		{"upload=a&offset=4", "wo", 409, "lacks the earlier parts"},
		{"upload=abandoned&offset=0", "other", 202, ""},
		{"upload=a&offset=2", "etwo", 202, ""},
		{"upload=a&offset=6", "", 201, `"recording":"onetwo"`},
		{"upload=a&offset=6", "", 201, `"recording":"onetwo"`},
	} {
		if status, _, text := send(t, c, "POST", "/v1/groups/again/restore?"+step.query, step.part); status != step.status || !strings.Contains(text, step.answer) {
			t.Errorf("%+v: %d %s", step, status, text)
		}
	}
}

func TestTheAuditLogHasThePartAtWhichARestoreFails(t *testing.T) {
	s, restore := &Server{ctx: t.Context()}, allRoutes(t).named("restore")
	s.cfg.Callers = fakeCallers{directory: &callers.Directory{On: true}}
	for answer, want := range map[*api.Problem]int{nil: 0, partsElsewhere(): 0, {Code: "invalid"}: 1} {
		audit := &countingAudit{}
		s.cfg.Audit = audit
		rq := &Request{HTTP: &fasthttp.RequestCtx{}, route: restore, method: restore.method(POST)}
		rq.HTTP.Request.SetRequestURI("/v1/groups/again/restore?upload=a&offset=3")
		rq.HTTP.Request.Header.SetContentLength(3)
		rq.HTTP.SetStatusCode(fasthttp.StatusAccepted)
		if s.record(rq, func(*Request) *api.Problem { return answer }); *audit != (countingAudit{ended: want}) {
			t.Errorf("%v: %+v", answer, *audit)
		}
	}
}
