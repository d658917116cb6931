package program

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
)

// A total over a scan that its limit has cut is wrong, unless the author wants only that part. So from
// lang.SafetyVersion on, such a scan aborts. That makes the search for totals a part of the language: what it
// finds in a released version must never change.

// CutTotals lists the scans that a total needs whole, and that their limit may cut short.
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
		flows: map[*Program]*flow{}, reported: map[*tree.Node]bool{}, reads: map[string][]string{}, totals: &lang.Totals{Env: c.env}}
}

// procedureFlows keeps what the search has found in a schema's procedures, because many programs may call one.
type procedureFlows struct {
	mu    sync.Mutex
	flows map[*Program]*flow
}

// wholeScans returns a function that finds the scans which a program needs whole. It searches when it is first
// called, because most programs never reach a limit.
func (c *Compiled) wholeScans(program tree.Cursor, params []Param) func() map[*tree.Node]bool {
	if c.env.Version() < lang.SafetyVersion {
		return nil
	}
	program.Problems = new(tree.Problems)
	return sync.OnceValue(func() map[*tree.Node]bool {
		c.followed.mu.Lock()
		defer c.followed.mu.Unlock()
		s := c.reviewTotals()
		s.flows, s.reported = c.followed.flows, nil
		defer clear(s.reads) // the kept flows refer to s
		return s.follow(program, params).whole
	})
}

// needsWhole reports whether a scan that has reached its limit must abort if another row matches.
func (r *run) needsWhole(s *scanStep) bool {
	return r.root.wholeScans != nil && r.root.wholeScans()[s.written]
}

// cutShort is the abort of such a scan.
func (s *scanStep) cutShort(limit int) *Abort {
	return &Abort{Code: CodeLimitExceeded, Step: s.at, Message: "more rows of " + s.table.Name + " match than the limit of " + strconv.Itoa(limit) +
		", so a total over them would be wrong; raise the limit, or add partial if you want only the first rows"}
}

func mayBeCut(scan tree.Cursor) bool {
	return scan.Field("limit").Here() && !scan.Field("partial").Flag()
}

// stepTotals finds the totals of a step, without its nested steps.
func (f *flow) stepTotals(kind string, body tree.Cursor) {
	for _, e := range body.Entries() {
		if kind != "let" && slices.Contains([]string{"then", "else", "do", "collect"}, e.Key) {
			continue
		}
		counted := f.totalsAt(e.Value)
		switch {
		case kind == "let":
			f.counts[e.Key], f.sizes[e.Key] = counted, f.totals.SizeOf(written(e.Value), f.sizes)
			if f.sizes[e.Key] != "" {
				delete(f.counts, e.Key) // each use decides
			}
		case kind == "var" || kind == "assign":
			name := written(body.Field("name"))
			maps.Copy(counted, f.counts[name])
			f.counts[name] = counted
		case kind == "return":
			maps.Copy(f.returned, counted)
		case kind == "require" && e.Key == "message":
		default:
			f.drives(counted, "the total in "+e.Value.Path.String())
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
		f.trustIfBelowLimit(body.Field("expr"))
	case "call", "later":
		for _, argument := range body.Field("params").Entries() {
			maps.Copy(f.handled, f.from(argument.Value))
		}
	case "emit":
		maps.Copy(f.handled, f.from(body.Field("value")))
	}
}

// resultTotals finds the totals of what a procedure returns. A size is one only if the rows serve no other
// purpose, because batches and pages return theirs.
func (f *flow) resultTotals(result tree.Cursor) {
	maps.Copy(f.returned, f.totalsAt(result))
	maps.Copy(f.handled, f.result)
	for _, name := range sortedNames(f.handled) {
		delete(f.returned, name)
	}
	f.drives(f.returned, "the size in its result")
}

// trustIfBelowLimit trusts the scans of which a condition demands fewer rows than their limit.
func (f *flow) trustIfBelowLimit(condition tree.Cursor) {
	for _, name := range f.readsAt(condition) {
		for _, place := range sortedNames(f.names[name]) {
			scan := f.names[name][place]
			if scan.Here() && f.lists[scan.Node] == name && f.totals.Below(written(condition), name, written(scan.Field("limit"))) {
				f.trust(scan)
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

// totalsAt finds the totals at and below a place. It returns the lists whose sizes are used there, because
// it depends on the step whether those are totals.
func (f *flow) totalsAt(at tree.Cursor) (counted origins) {
	counted = origins{}
	if len(f.names) == 0 || !at.Here() {
		return counted
	}
	if at.Node.Kind == tree.String {
		needs, place := f.totals.Of(at.Node.Text, f.sizes), "the total in "+at.Path.String()
		f.drives(f.originsOf(needs.Summed), place)
		for _, size := range needs.Compared {
			f.drives(f.limitedBelow(size), place)
		}
		counted = f.originsOf(needs.Counted)
		for _, name := range f.readsAt(at) {
			variable, _, _ := strings.Cut(name, ".")
			maps.Copy(counted, f.counts[variable])
		}
	}
	for _, e := range at.Elements() {
		maps.Copy(counted, f.totalsAt(e))
	}
	for _, e := range at.Entries() {
		maps.Copy(counted, f.totalsAt(e.Value))
	}
	return counted
}

// limitedBelow returns the scans whose limit is too low for a comparison of their size. A computed limit
// is taken to fit, as in size(page) > params.n after limit params.n + 1. A list that is computed from the rows may
// be a filtered one, for which no limit is enough, unless it asks only about the first row.
func (f *flow) limitedBelow(size lang.ComparedSize) origins {
	low := origins{}
	for _, name := range sortedNames(f.names[size.List]) {
		scan := f.names[size.List][name]
		limit, err := strconv.ParseInt(written(scan.Field("limit")), 10, 64)
		isSearch := scan.Here() && f.lists[scan.Node] != size.List && limit != 1
		if isSearch || err == nil && limit < size.Least {
			low[name] = scan
		}
	}
	return low
}

func (f *flow) warnOfCut(scan tree.Cursor, total string) {
	if f.reported == nil || f.reported[scan.Node] {
		return
	}
	f.reported[scan.Node] = true
	what, table := "scan", written(scan.Field("table"))
	if strings.HasSuffix(scan.Path.Pointer(), "/each/scan") {
		what = "loop"
	}
	if f.schema.Language >= lang.SafetyVersion {
		scan.Fail(tree.Invalid, "this %s aborts if its limit cuts it short, because %s needs all rows of %s; "+
			"mark it as partial if you want only the first rows", what, total, table)
		return
	}
	since := ""
	if f.schema.Language < lang.UpkeepVersion {
		since = fmt.Sprintf(" (from language version %d on)", lang.UpkeepVersion)
	}
	scan.Fail(tree.Invalid, "the limit may cut this %s short, and %s then misses rows of %s; remove the limit, so that too many rows abort, "+
		"or mark it as partial if you want only the first rows%s", what, total, table, since)
}
