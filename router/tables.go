package router

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"

	"github.com/valyala/fasthttp"

	"lockstep/engine/program"
	"lockstep/engine/value"
	"lockstep/router/api"
)

// listTables answers with the part of the schema that defines the tables which the caller may read.
// Unlike the schema, it needs no right to anything else.
func listTables(rq *Request, _ *localGroup, v View) (*api.Problem, bool) {
	compiled := v.Unguarded().Compiled()
	if compiled == nil {
		return &api.Problem{Code: "not_found", Detail: "the group has no schema yet", Revision: v.Revision()}, false
	}
	var doc struct {
		Tables map[string]jsontext.Value `json:"tables"`
	}
	text := compiled.Doc.Canonical()
	if prefersWrittenOrder(rq) {
		text = compiled.Doc.AsWritten()
	}
	if err := json.Unmarshal(text, &doc); err != nil {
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
	rq.HTTP.Response.Header.Set(fasthttp.HeaderVary, "Prefer")
	rq.HTTP.SetContentTypeBytes(typeJSON)
	rq.HTTP.SetBody(body)
	return nil, false
}

// importProgress is one import in the list of a table.
type importProgress struct {
	ID       string         `json:"id"`
	Position int64          `json:"position"`
	Inserted int64          `json:"inserted"`
	Updated  int64          `json:"updated"`
	Skipped  int64          `json:"skipped"`
	Note     string         `json:"note"`
	Done     bool           `json:"done"`
	Time     jsontext.Value `json:"time"`
}

// listImports lists the caller's imports into a table. Their batches are transactions.
func listImports(rq *Request, _ *localGroup, v View) (*api.Problem, bool) {
	// Imports don't record their sender. A session that may write needs the list to resume its own.
	if who := rq.viewer(); !who.sees(sent{named: true, groups: []string{rq.Group}}, api.CoversNothing) && !who.directory.MayChange(who.token, rq.Group) {
		return &api.Problem{Code: "forbidden", Detail: "this session has only the role " + who.role + ", which can't import: list the imports with the caller's own token"}, false
	}
	found, refusal, err := v.Imports(rq.Arg)
	switch {
	case err != nil:
		return ReadFailed(err), false
	case refusal != nil:
		return refusedRead(refusal)
	}
	list := make([]importProgress, len(found))
	for i, p := range found {
		list[i] = importProgress{p.ID, p.Position, p.Inserted, p.Updated, p.Skipped, p.Note, p.Done, value.AppendJSON(nil, p.Time)}
	}
	return rq.Answer(fasthttp.StatusOK, map[string]any{"imports": list}), false
}

// listSequences answers with the counters of a table's sequences.
func listSequences(rq *Request, _ *localGroup, v View) (*api.Problem, bool) {
	counters, refusal, err := v.Counters(rq.Arg)
	switch {
	case err != nil:
		return ReadFailed(err), false
	case refusal != nil:
		return refusedRead(refusal)
	}
	texts := map[string]jsontext.Value{}
	for column, last := range counters {
		texts[column] = value.AppendJSON(nil, value.OfInt(last))
	}
	return rq.Answer(fasthttp.StatusOK, map[string]any{"sequences": texts}), false
}
