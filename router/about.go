package router

import (
	"bytes"
	_ "embed"
	"fmt"

	"github.com/valyala/fasthttp"
	"go.yaml.in/yaml/v3"

	"lockstep/router/api"
	"lockstep/router/console"
	"lockstep/router/describe"
	"lockstep/router/docs"
	"lockstep/router/windows"
)

// health reports that the process is alive.
func health(rq *Request) *api.Problem {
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
	if s.cfg.TextTypes != nil && s.cfg.TextTypes() {
		return rq.Answer(fasthttp.StatusOK, map[string]any{"status": "ready", "text_types": true})
	}
	return rq.Answer(fasthttp.StatusOK, map[string]string{"status": "ready"})
}

// openAPI describes the API (OpenAPI 3.0). Tests validate every route and response against it.
//
//go:embed openapi.yaml
var openAPI []byte

// OpenAPI returns the description served at /openapi.yaml. Callers must not modify it.
func OpenAPI() []byte { return openAPI }

// describeAPI serves the API description, as JSON if the client asks for it.
func describeAPI(rq *Request) *api.Problem {
	if bytes.Contains(rq.HTTP.Request.Header.Peek(fasthttp.HeaderAccept), typeJSON) {
		var doc any
		if err := yaml.Unmarshal(openAPI, &doc); err != nil {
			return ProblemOf(fmt.Errorf("read the description: %w", err))
		}
		return rq.Answer(fasthttp.StatusOK, doc)
	}
	rq.HTTP.SetContentTypeBytes(typeYAML)
	rq.HTTP.SetBody(openAPI)
	return nil
}

// describeGroup serves the description of a group's own procedures, tables and topics.
func describeGroup(rq *Request, f *localGroup, v View) (*api.Problem, bool) {
	compiled := v.Unguarded().Compiled()
	if compiled == nil {
		return &api.Problem{Code: "not_found", Detail: "the group has no schema yet", Revision: v.Revision()}, false
	}
	doc, err := describe.Group(f.name, compiled)
	if err != nil {
		return ProblemOf(err), false
	}
	rq.HTTP.Response.Header.Set(fasthttp.HeaderVary, fasthttp.HeaderAccept)
	if bytes.Contains(rq.HTTP.Request.Header.Peek(fasthttp.HeaderAccept), typeJSON) {
		return rq.Answer(fasthttp.StatusOK, doc), false
	}
	text, err := doc.YAML()
	if err != nil {
		return ProblemOf(err), false
	}
	rq.HTTP.SetContentTypeBytes(typeYAML)
	rq.HTTP.SetBody(text)
	return nil, false
}

const consolePath = "/console/"

// consoleFile serves a file of the console. The files are the same for everyone and need no token.
// The page asks for one if the API requires it.
func (s *Server) consoleFile(rq *Request) *api.Problem {
	h := &rq.HTTP.Response.Header
	if !bytes.HasPrefix(rq.HTTP.URI().PathOriginal(), []byte(consolePath)) {
		h.Set(fasthttp.HeaderLocation, consolePath)
		rq.HTTP.SetStatusCode(fasthttp.StatusFound)
		return nil
	}
	f, ok := s.console.File(rq.Arg)
	if !ok {
		return &api.Problem{Code: "not_found", Detail: "the console has no such file"}
	}
	h.Set(fasthttp.HeaderETag, "W/"+f.ETag)        // weak, because the file may be compressed
	h.Set(fasthttp.HeaderCacheControl, "no-cache") // the page and its scripts must match after an upgrade
	h.Set(fasthttp.HeaderContentSecurityPolicy, console.Policy)
	h.Set(fasthttp.HeaderXContentTypeOptions, "nosniff")
	h.Set(fasthttp.HeaderReferrerPolicy, "no-referrer")
	if bytes.Contains(rq.HTTP.Request.Header.Peek(fasthttp.HeaderIfNoneMatch), []byte(f.ETag)) {
		h.Add(fasthttp.HeaderVary, fasthttp.HeaderAcceptEncoding)
		rq.HTTP.SetStatusCode(fasthttp.StatusNotModified)
		return nil
	}
	rq.HTTP.SetContentType(f.Type)
	rq.HTTP.SetBody(f.Body)
	return nil
}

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
