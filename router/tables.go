package router

import (
	"errors"
	"fmt"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	"github.com/valyala/fasthttp"

	"lockstep/engine/program"
	"lockstep/router/api"
)

// listTables answers with the part of the schema that defines the tables which the caller may read.
// Unlike the schema, it needs no right to anything else.
func (s *Server) listTables(rq *Request, _ *localGroup, v View) (*api.Problem, bool) {
	compiled := v.Unguarded().Compiled()
	if compiled == nil {
		return &api.Problem{Code: "not_found", Detail: "the group has no schema yet", Revision: v.Revision()}, false
	}
	var doc struct {
		Tables map[string]jsontext.Value `json:"tables"`
	}
	if err := json.Unmarshal(compiled.Doc.Canonical(), &doc); err != nil {
		return ProblemOf(err), false
	}
	name := rq.Text("name")
	only := compiled.Table(name) // an old name also finds it
	if only == nil && rq.HTTP.QueryArgs().Has("name") {
		return &api.Problem{Code: program.CodeUnknownTable, Detail: fmt.Sprintf("the schema has no table %.64q", name)}, true
	}
	for table := range doc.Tables {
		if only != nil && only.Name != table {
			delete(doc.Tables, table)
			continue
		}
		_, err := v.RowFilter(table)
		switch refusal, forbidden := errors.AsType[*program.Refusal](err); {
		case forbidden && only == nil:
			delete(doc.Tables, table)
		case forbidden:
			return refusedRead(refusal)
		case err != nil:
			return ReadFailed(err), false
		}
	}
	body, err := json.Marshal(doc, json.Deterministic(true))
	if err != nil {
		return ProblemOf(err), false
	}
	rq.HTTP.Response.Header.Set(fasthttp.HeaderETag, etag(compiled.Version))
	rq.HTTP.SetContentTypeBytes(typeJSON)
	rq.HTTP.SetBody(body)
	return nil, false
}
