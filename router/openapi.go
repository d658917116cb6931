package router

import (
	"bytes"
	_ "embed"
	"fmt"

	"github.com/valyala/fasthttp"
	"go.yaml.in/yaml/v3"

	"lockstep/router/api"
	"lockstep/router/describe"
)

// openAPI describes the API (OpenAPI 3.0). Tests validate every route and response against it.
//
//go:embed openapi.yaml
var openAPI []byte

// OpenAPI returns the description served at /openapi.yaml. Callers must not modify it.
func OpenAPI() []byte { return openAPI }

// describe serves the API description, as JSON if the client asks for it.
func (s *Server) describe(rq *Request) *api.Problem {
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
func (s *Server) describeGroup(rq *Request, f *localGroup, v View) (*api.Problem, bool) {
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
