package calls

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"lockstep/engine/access"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/router/client"
)

// Report is what one node has counted. Nodes send it to each other as JSON.
type Report struct {
	client.CallsNode
	Totals       []*Totals
	Aborts, Slow []client.RecentCall
	Evicted      uint64
}

// Totals are the figures of one name, in a form that can be added up.
type Totals struct {
	Kind, Name, Statement        string
	Calls, Nanos, MaxNanos, Rows uint64
	Share                        float64
	Times                        [buckets]uint64
	Aborts                       map[string]uint64

	labelled bool
}

// Report returns the table's contents. With reset, the table starts anew.
func (t *Table) Report(node string, reset bool) Report {
	p := t.period.Load()
	if reset {
		p = t.period.Swap(t.newPeriod())
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	r := Report{Aborts: p.aborts.list(node), Slow: p.slow.list(node), Evicted: p.evicted}
	r.Node, r.Since = node, p.since.UTC().Truncate(time.Millisecond)
	for k, rest := range p.rest {
		for _, c := range *p.names[k].Load() {
			r.Totals = append(r.Totals, c.totals())
		}
		rest.Aborts = maps.Clone(rest.Aborts)
		r.Totals = append(r.Totals, &rest)
	}
	return r
}

func (c *counters) totals() *Totals {
	t := &Totals{
		Kind: c.kind.String(), Name: c.name, Statement: c.statement, labelled: c.labelled, Aborts: maps.Clone(c.aborts),
		Nanos: c.nanos.Load(), MaxNanos: c.maxNanos.Load(), Rows: c.rows.Load(), Share: math.Float64frombits(c.share.Load()),
	}
	for i := range c.times {
		t.Times[i] = c.times[i].Load()
		t.Calls += t.Times[i]
	}
	return t
}

func (t *Totals) add(more *Totals) {
	t.Calls, t.Nanos, t.Rows = t.Calls+more.Calls, t.Nanos+more.Nanos, t.Rows+more.Rows
	t.MaxNanos, t.Share = max(t.MaxNanos, more.MaxNanos), max(t.Share, more.Share)
	for i, n := range more.Times {
		t.Times[i] += n
	}
	if t.Aborts == nil {
		t.Aborts = map[string]uint64{}
	}
	for code, n := range more.Aborts {
		t.Aborts[code] += n
	}
}

// sum adds up the totals of equal names.
func sum(all []*Totals) map[[2]string]*Totals {
	sums := map[[2]string]*Totals{}
	for _, t := range all {
		if key := [2]string{t.Kind, t.Name}; t.Calls > 0 {
			if sums[key] == nil {
				sums[key] = &Totals{Kind: t.Kind, Name: t.Name, Statement: t.Statement}
			}
			sums[key].add(t)
		}
	}
	return sums
}

var systemCodes = []string{
	program.CodeNotFound, program.CodeAlreadyExists, program.CodeConflict, program.CodeFenced, program.CodeLimitExceeded,
	program.CodeUniqueViolation, program.CodeCostExceeded, program.CodeEvaluationError, program.CodeReferenceViolation,
	program.CodeOneOfViolation, program.CodeTopicFull, program.CodeLeaseLost, access.Code, "deadline_exceeded", "overloaded",
	outcome.CodeStale, outcome.CodeHeld,
}

// PublicCode hides a code that a caller may have written in its own steps, because it could be a value.
func PublicCode(name, code string) string {
	if name == Steps && code != "" && !slices.Contains(systemCodes, code) {
		return Hidden
	}
	return code
}

// PublicAborts applies PublicCode to counts.
func PublicAborts(name string, byCode map[string]uint64) map[string]uint64 {
	public := map[string]uint64{}
	for code, n := range byCode {
		public[PublicCode(name, code)] += n
	}
	return public
}

// asOther takes away the name, and the codes that mean nothing without it.
func (t *Totals) asOther() *Totals {
	named := t.Aborts
	t.Name, t.Statement, t.Aborts = other, "", map[string]uint64{}
	for code, n := range named {
		if !slices.Contains(systemCodes, code) {
			code = other
		}
		t.Aborts[code] += n
	}
	return t
}

// p99 interpolates within a bucket.
func (t *Totals) p99() uint64 {
	rank := math.Ceil(0.99 * float64(t.Calls))
	for i, n := range t.Times[:buckets-1] {
		if rank <= float64(n) {
			low, high := float64(uint64(1)<<i/2*1000), float64(uint64(1000)<<i)
			return min(uint64(low+(high-low)*rank/float64(n)), t.MaxNanos)
		}
		rank -= float64(n)
	}
	return t.MaxNanos
}

func millis(nanos uint64) float64 { return math.Round(float64(nanos)/1e3) / 1e3 }

// Merge adds up the reports of a group's nodes.
func Merge(group string, reports []Report) client.CallStatistics {
	s := client.CallStatistics{Group: group, Nodes: []client.CallsNode{}, Calls: []client.CallTotals{}}
	var all []*Totals
	for _, r := range reports {
		s.Nodes, s.Evicted, all = append(s.Nodes, r.CallsNode), s.Evicted+r.Evicted, append(all, r.Totals...)
		s.Aborts, s.Slow = append(s.Aborts, r.Aborts...), append(s.Slow, r.Slow...)
	}
	for _, t := range sum(all) {
		s.Calls = append(s.Calls, client.CallTotals{
			Kind: t.Kind, Name: t.Name, Statement: t.Statement, Calls: t.Calls, Aborts: t.Aborts, RowsRead: t.Rows, Budget: t.Share,
			TotalMillis: millis(t.Nanos), MeanMillis: millis(t.Nanos / t.Calls), P99Millis: millis(t.p99()), MaxMillis: millis(t.MaxNanos),
		})
	}
	slices.SortFunc(s.Nodes, func(a, b client.CallsNode) int { return cmp.Compare(a.Node, b.Node) })
	slices.SortFunc(s.Calls, func(a, b client.CallTotals) int {
		return cmp.Or(cmp.Compare(b.TotalMillis, a.TotalMillis), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind))
	})
	s.Aborts, s.Slow = newest(s.Aborts), newest(s.Slow)
	return s
}

// newest applies the limits of one node's list to those of all.
func newest(all []client.RecentCall) []client.RecentCall {
	slices.SortStableFunc(all, func(a, b client.RecentCall) int { return b.Time.Compare(a.Time) })
	kept, alike := []client.RecentCall{}, map[[3]string]int{}
	for _, c := range all {
		key := [3]string{c.Kind, c.Name, c.Code}
		if alike[key]++; alike[key] <= maxAlike && len(kept) < maxRecent {
			kept = append(kept, c)
		}
	}
	return kept
}
