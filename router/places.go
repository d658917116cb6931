package router

import (
	"slices"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/router/api"
	"lockstep/router/callers"
)

// placeAbort adds the files and lines of an abort's steps, and of the check that failed. They are no
// part of the outcome, so an abort from before the present schema has none. Only a caller who may read
// the schema gets them, because they name its tables and files.
func placeAbort(rq *Request, p *api.Problem, f *localGroup, request []byte) {
	if p == nil || !p.Aborted || rq.Require(callers.View, f.name) != nil {
		return
	}
	c := f.catalog().Compiled()
	if c == nil || c.Doc.Outline() == nil || p.Revision < c.Version {
		return
	}
	var sent struct {
		Procedure string `json:"procedure"`
	}
	if json.Unmarshal(request, &sent) != nil {
		return
	}
	add := func(place string) {
		if at := c.Doc.Outline().Find(keysOf(place)...); at != nil && at.Line > 0 {
			p.Source = append(p.Source, api.SourcePlace{Place: place, File: at.File, Line: at.Line})
		}
	}
	innermost := ""
	for _, step := range program.SplitStep(p.Step) {
		if step.Procedure == "" {
			step.Procedure = sent.Procedure
		}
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
		root, innermost = tree.Root(inline, nil), p.Step
	}
	for _, step := range follow(root, keysOf(innermost)).Entries() {
		if name, _ := step.Value.Field("table").Text(); c.Table(name) != nil {
			add(failedCheck(c.Doc, c.Table(name), p))
		}
	}
}

// keysOf returns the keys that lead to a place. The name of a nested step lacks the kinds of those around it.
func keysOf(place string) []string {
	return strings.FieldsFunc(nestedSteps.Replace(place), func(r rune) bool { return r == '.' || r == '[' || r == ']' })
}

var nestedSteps = strings.NewReplacer("].then[", "].if.then[", "].else[", "].if.else[", "].do[", "].each.do[")

func follow(at tree.Cursor, keys []string) tree.Cursor {
	for _, key := range keys {
		if i, err := strconv.Atoi(key); err == nil && i >= 0 && i < len(at.Elements()) {
			at = at.Elements()[i]
		} else {
			at = at.Field(key)
		}
	}
	return at
}

// failedCheck returns the place of a table's check that gives an abort, or that of all checks if
// several could. It is empty if none does.
func failedCheck(doc *schema.Document, t *schema.Table, p *api.Problem) string {
	all := "tables." + t.Name + ".checks"
	var found []string
	for i, at := range follow(doc.Cursor(nil), keysOf(all)).Elements() {
		if t.Checks[i].Code != p.Code {
			continue
		}
		place := all + "[" + strconv.Itoa(i) + "]"
		expr, _ := at.Field("expr").Text()
		if _, failed, _ := strings.Cut(p.Detail, " does not satisfy "); expr != "" && (failed == expr || program.Extends(failed, expr)) {
			return place // the default message
		}
		found = append(found, place)
	}
	if len(found) > 1 {
		return all
	}
	return strings.Join(found, "")
}
