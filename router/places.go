package router

import (
	"bytes"
	"cmp"
	"encoding/json/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/engine/schema"
	"lockstep/engine/schema/body"
	"lockstep/engine/schema/tree"
	"lockstep/router/across/document"
	"lockstep/router/api"
	"lockstep/router/callers"
)

// placeAbort adds the files and lines of an abort's steps, and of the check that failed.
func placeAbort(rq *Request, p *api.Problem, f *localGroup, request []byte) {
	if p == nil || !p.Aborted {
		return
	}
	c := f.catalog().Compiled()
	var sent struct {
		Procedure string `json:"procedure"`
		Body      string `json:"body"`
	}
	if json.Unmarshal(request, &sent) != nil {
		return
	}
	if at := placeInBody(sent.Body, p.Step); at.Line > 0 { // the caller's own text needs no right
		p.Source = append(p.Source, api.SourcePlace{Place: "body", Line: at.Line, Column: at.Column})
	}
	if rq.seesPlaces(f.name, c, p.Revision) {
		addPlaces(p, c, sent.Procedure, request)
	}
}

// placeInBody returns where an abort's outermost step is in the body of a transaction, or line 0.
func placeInBody(text, step string) tree.Mark {
	if text == "" || step == "" {
		return tree.Mark{}
	}
	root := tree.Root(&tree.Node{Kind: tree.Map, Keys: []string{"body"}, KeyLine: []int{0}, Items: []*tree.Node{{Kind: tree.String, Text: text}}}, new(tree.Problems))
	body.Expand(root)
	if at := body.Find(root, program.SplitStep(step)[0].Step); at.Here() && at.Node.Excerpt != nil {
		return at.Node.Excerpt.Marks[0]
	}
	return tree.Mark{}
}

// seesPlaces reports whether an abort at a revision gets places. They are no part of the outcome, so an
// abort from before the present schema has none. They name the schema's tables and files, so the
// caller must be able to read it.
func (rq *Request) seesPlaces(group string, c *program.Compiled, revision uint64) bool {
	return c != nil && c.Doc.Outline() != nil && revision >= c.Version && rq.Require(callers.View, group) == nil
}

// PlacesOfCall returns the places of an abort in a procedure that a timer or a run has called, at a
// revision or later. c is the present schema of the request's group.
func (rq *Request) PlacesOfCall(c *program.Compiled, revision uint64, procedure string, a *program.Abort) []api.SourcePlace {
	p := api.Problem{Code: a.Code, Step: a.Step, Detail: a.Message}
	// The other steps, such as params, belong to whatever made the call.
	if (strings.HasPrefix(a.Step, "steps[") || a.Step == "return") && rq.seesPlaces(rq.Group, c, revision) {
		addPlaces(&p, c, procedure, nil)
	}
	return p.Source
}

// appendOutcome appends an outcome with the places of its abort, or of the failed rows of a run.
func appendOutcome(dst []byte, rq *Request, f *localGroup, o *outcome.Outcome, request []byte) []byte {
	dst = o.AppendJSON(dst, f.name)
	add := func(member string, places any) {
		text, _ := api.Marshal(places) // it has only strings and numbers
		dst = append(append(append(dst[:len(dst)-1], `,"`+member+`":`...), text...), '}')
	}
	if !o.Committed && !abortedAsForbidden(o) {
		p := abortedBy(o, f.name)
		if placeAbort(rq, p, f, request); p.Source != nil {
			add("source", p.Source)
		}
	} else if places := placesOfRows(rq, f, o, request); places != nil {
		add("failed_sources", places)
	}
	return dst
}

// placesOfRows returns the places for each failed row in a batch of a run over a table, or nil if
// there are none.
func placesOfRows(rq *Request, f *localGroup, o *outcome.Outcome, request []byte) [][]api.SourcePlace {
	if !bytes.HasPrefix(o.Result, []byte(`{"called":`)) { // this spares other commits the parsing
		return nil
	}
	var sent struct {
		Procedure string    `json:"procedure"`
		Over      *struct{} `json:"over"`
	}
	var result struct {
		Failed []struct {
			Code    string `json:"code"`
			Step    string `json:"step"`
			Message string `json:"message"`
		} `json:"failed"`
	}
	if json.Unmarshal(request, &sent) != nil || sent.Over == nil || json.Unmarshal(o.Result, &result) != nil {
		return nil
	}
	places, found := make([][]api.SourcePlace, len(result.Failed)), false
	for i, row := range result.Failed {
		of := rq.PlacesOfCall(f.catalog().Compiled(), o.Revision, sent.Procedure, &program.Abort{Code: row.Code, Step: row.Step, Message: row.Message})
		places[i], found = append([]api.SourcePlace{}, of...), found || of != nil
	}
	if !found {
		return nil
	}
	return places
}

// placePart adds places to the abort of a part, if this node has a copy of the part's group.
func (s *Server) placePart(rq *Request, p *api.Problem, doc *document.Document) {
	if !p.Aborted || p.Part == nil || *p.Part >= len(doc.Parts) || rq.Require(callers.View, p.Group) != nil {
		return
	}
	// A copy that is behind could still have the lines of an earlier schema.
	if f, _ := s.find(p.Group); f != nil && s.reachRevision(f, p.Revision, time.Now().Add(revisionPatience)) == nil {
		placeAbort(rq, p, f, doc.Parts[*p.Part].Written())
	}
}

// addPlaces finds the places of an abort in a procedure. Without one, the request has the steps.
func addPlaces(p *api.Problem, c *program.Compiled, procedure string, request []byte) {
	add := func(place string) {
		if at := c.Doc.Outline().Find(body.Keys(place)...); at != nil && at.Line > 0 {
			p.Source = append(p.Source, api.SourcePlace{Place: place, File: at.File, Line: at.Line, Column: at.Column()})
		}
	}
	innermost := ""
	for _, step := range program.SplitStep(p.Step) {
		step.Procedure = cmp.Or(step.Procedure, procedure)
		if at, ok := c.Procedure(step.Procedure); ok {
			innermost = "procedures." + c.Procs[at].Name + "." + step.Step
			add(innermost)
		}
	}
	hasCode := func(k *schema.Check) bool { return k.Code == p.Code }
	if !slices.ContainsFunc(c.Tables, func(t *schema.Table) bool { return slices.ContainsFunc(t.Checks, hasCode) }) {
		return
	}
	root := c.Doc.Cursor(nil)
	if innermost == "" {
		inline, _ := tree.ParseJSON(request, schema.DocumentLimits())
		root, innermost = tree.Root(inline, new(tree.Problems)), p.Step
		body.Expand(root)
	}
	for _, step := range body.Find(root, innermost).Entries() {
		if name, _ := step.Value.Field("table").Text(); c.Table(name) != nil {
			add(failedCheck(c.Table(name), p))
		}
	}
}

// failedCheck returns the place of a table's check that gives an abort, or that of all checks if
// several could. It is empty if none does.
func failedCheck(t *schema.Table, p *api.Problem) string {
	all := "tables." + t.Name + ".checks"
	var found []string
	for i, check := range t.Checks {
		if check.Code != p.Code {
			continue
		}
		place := all + "[" + strconv.Itoa(i) + "]"
		if text := prose.FailedCheck(t.Name, check.Expr.Source()); p.Detail == text || program.Extends(p.Detail, text) {
			return place // the default message
		}
		found = append(found, place)
	}
	if len(found) > 1 {
		return all
	}
	return strings.Join(found, "")
}
