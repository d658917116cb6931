package program

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
)

// CutTotals warns of sums over scans that their limit may cut short. Unlike with Warnings, that may be
// intended, and a schema before lang.UpkeepVersion can't say so.
func CutTotals(c *Compiled) []schema.Problem {
	s := c.reviewTotals()
	for _, p := range c.Procs {
		s.of(p)
	}
	return s.procedures.Problems.List()
}

// CutTotalsOf is CutTotals for one transaction and the procedures that it calls.
func CutTotalsOf(c *Compiled, t *Typed) []schema.Problem {
	s := c.reviewTotals()
	if t.Proc >= 0 {
		s.of(c.Procs[t.Proc])
	} else if root, problems := c.parseInline(t.Source); problems == nil {
		s.follow(tree.Root(root, s.procedures.Problems), nil)
	}
	return s.procedures.Problems.List()
}

func (c *Compiled) reviewTotals() *scanReview {
	return &scanReview{schema: c, procedures: c.Doc.Cursor(new(tree.Problems)).Field("procedures"),
		flows: map[*Program]*flow{}, reported: map[*tree.Node]bool{}, lists: map[*tree.Node]string{}, totals: &lang.Totals{Env: c.env}}
}

func mayBeCut(scan tree.Cursor) bool {
	return scan.Field("limit").Here() && !scan.Field("partial").Flag()
}

// stepTotals finds the totals of a step, without its nested steps.
func (f *flow) stepTotals(kind string, body tree.Cursor) {
	for _, e := range body.Entries() {
		if kind == "let" || !slices.Contains([]string{"then", "else", "do", "collect"}, e.Key) {
			f.totalsAt(e.Value, slices.Contains([]string{"insert", "update", "upsert", "emit"}, kind))
		}
	}
	switch kind {
	case "scan":
		f.lists[body.Node] = written(body.Field("as"))
		if mayBeCut(body) && body.Field("count").Flag() && written(body.Field("limit")) != "1" { // 1 asks whether a row exists
			f.drives(origins{"": body}, "its count")
		}
	case "each":
		f.loopTotals(body)
	case "require":
		for _, name := range sortedNames(f.names) {
			for _, scan := range slices.Collect(maps.Values(f.names[name])) {
				if scan.Here() && f.lists[scan.Node] == name && f.totals.Below(written(body.Field("expr")), name, written(scan.Field("limit"))) {
					f.trust(scan)
				}
			}
		}
	}
}

// trust notes that a scan is whole in the rest of this branch.
func (f *flow) trust(scan tree.Cursor) {
	for _, name := range sortedNames(f.names) {
		f.names[name] = maps.Clone(f.names[name]) // the other branch shares them
		delete(f.names[name], scan.Path.String())
	}
}

// totalsAt finds the totals at and below a place. A size counts only if it is stored, because batches
// and pages return theirs.
func (f *flow) totalsAt(at tree.Cursor, stored bool) {
	if f.totals == nil || len(f.names) == 0 || !at.Here() {
		return
	}
	if at.Node.Kind == tree.String {
		lists, counted := f.totals.Of(at.Node.Text)
		if stored {
			lists = append(lists, counted...)
		}
		f.drives(f.originsOf(lists), "the total in "+at.Path.String())
	}
	for _, e := range at.Elements() {
		f.totalsAt(e, stored)
	}
	for _, e := range at.Entries() {
		f.totalsAt(e.Value, stored)
	}
}

func (f *flow) warnOfCut(scan tree.Cursor, total string) {
	what, since := "scan", ""
	if strings.HasSuffix(scan.Path.Pointer(), "/each/scan") {
		what = "loop"
	}
	if f.schema.Language < lang.UpkeepVersion {
		since = fmt.Sprintf(" (from language version %d on)", lang.UpkeepVersion)
	}
	scan.Fail(tree.Invalid, "the limit may cut this %s short, and %s then misses rows of %s; remove the limit, so that too many rows abort, "+
		"or mark it as partial if you want only the first rows%s", what, total, written(scan.Field("table")), since)
}
