package router

import (
	"encoding/json"

	"github.com/valyala/fasthttp"

	"lockstep/engine/value"
	"lockstep/router/api"
)

// importProgress is one import in the list of a table.
type importProgress struct {
	ID       string          `json:"id"`
	Position int64           `json:"position"`
	Inserted int64           `json:"inserted"`
	Updated  int64           `json:"updated"`
	Skipped  int64           `json:"skipped"`
	Note     string          `json:"note"`
	Done     bool            `json:"done"`
	Time     json.RawMessage `json:"time"`
}

// imports lists the caller's imports into a table. Their batches are transactions.
func (s *Server) imports(rq *Request, _ *localGroup, v View) (*api.Problem, bool) {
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
