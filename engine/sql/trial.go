package sql

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine"
	"lockstep/engine/value"
)

// A trial counts the entries in the ranges of several plans. It always continues with the plan that has
// cost least so far, and that plan wins when it reaches its end. So the work is in proportion to the best
// plan, and rare values, which a sample would miss, are judged exactly. If all plans are long, the sample decides.

// These are in the planner's costs.
const (
	trivialCost = 160  // up to which the usual plan is taken without a look at its rivals
	turnCost    = 32   // that a plan adds before the others get their turn
	trialCost   = 4096 // of each plan, after which the sample decides
	sortWeight  = 2    // to sort a row
	// A rival must be cheaper by this factor. That shortens the trial, and keeps the plan steady.
	rivalMargin = 1.5
	// sortedRowBytes is what a row takes in a sort besides its values.
	sortedRowBytes = 8
)

// condition is a term with its values in one execution.
type condition struct {
	check
	list []value.Value // of an IN, ascending
}

func (c *condition) allows(r *run, v value.Value) bool {
	if c.op != in {
		return c.check.allows(r, v)
	}
	if v.IsNull() {
		return false
	}
	_, found := slices.BinarySearchFunc(c.list, v, byValue)
	return found
}

// trial compares the plans of a contest for one execution.
type trial struct {
	*contest
	table      *table
	run        *run
	view       *engine.View // records no reads
	args       []sqlite3.Value
	conditions []condition
	wanted     float64 // the matches after which a plan with the right order stops
}

// entrant is the progress of one plan in a trial.
type entrant struct {
	plan   *plan
	margin float64
	rows   *engine.Cursor // nil before its first turn
	ranges []engine.Range // not started yet
	rest   []condition    // to try on each entry

	seeks, entries, matches float64
	ended                   bool
}

func (e *entrant) cost() float64 {
	cost := e.seeks*startWeight + e.entries*e.plan.weight
	if !e.plan.ordered {
		cost += e.matches * sortWeight
	}
	return cost
}

func byProgress(a, b *entrant) int { return cmp.Compare(a.cost()*a.margin, b.cost()*b.margin) }

// errLongTrial ends a trial, even among expired rows, which a cursor skips by itself.
var errLongTrial = errors.New("the plans are too long to count")

// winner returns the best plan of a contest for the arguments of Filter.
func (t *table) winner(k *contest, args []sqlite3.Value) (*plan, error) {
	r, usual := t.conn.run, k.plans[0]
	// A plan must not depend on hidden rows, and all pieces of a batch must be read alike.
	visible, err := r.filter(t.Table)
	if err != nil || visible != nil || r.byKey != nil {
		return usual, err
	}
	tr := trial{contest: k, table: t, run: r, view: r.view.Committed(), args: args, wanted: k.demand.rows(r.args)}
	readsOnlyWanted := usual.ordered && len(usual.terms) == len(k.terms)
	if readsOnlyWanted && tr.wanted*usual.weight <= trivialCost {
		return usual, nil
	}
	entrants := tr.entrants()
	if len(entrants) == 1 {
		return usual, nil
	}
	if ok, err := tr.readConditions(); !ok {
		return usual, err
	}
	best, err := tr.count(entrants)
	if errors.Is(err, errLongTrial) {
		best, err = tr.estimate(entrants)
	}
	for _, e := range entrants {
		if e.rows != nil {
			err = cmp.Or(err, e.rows.Close())
		}
	}
	if err != nil || tr.risksRowLimit(best, entrants[0]) {
		return usual, err
	}
	return best.plan, nil
}

// entrants returns the usual plan and its rivals. If reads are recorded, a wider range is no rival:
// it would make a transaction conflict with more writes, and a live query run more often.
func (t *trial) entrants() []*entrant {
	usual, recorded := t.plans[0], t.view != t.run.view
	list := []*entrant{{plan: usual, margin: 1}}
	for _, p := range t.plans[1:] {
		wider := p.includes(usual) && !usual.includes(p)
		if !recorded || !wider {
			list = append(list, &entrant{plan: p, margin: rivalMargin})
		}
	}
	return list
}

// risksRowLimit reports whether a rival is faster, but reads so many more rows that it might be refused.
func (t *trial) risksRowLimit(rival, usual *entrant) bool {
	const sampleError = 2
	nearLimit := t.run.MaxRows > 0 && float64(t.run.rowsBefore)+rival.entries*sampleError > float64(t.run.MaxRows)
	return nearLimit && rival.entries > usual.entries
}

// readConditions gives the terms their values. It reports false for an equality with another type,
// which a rival that promises an order might have to refuse.
func (t *trial) readConditions() (ok bool, err error) {
	for _, term := range t.terms {
		values, exact, err := term.values(t.table.kinds[term.column], t.args[t.arguments[term.constraint]])
		switch {
		case err != nil, !exact && (term.op == equal || term.op == same):
			return false, err
		case !exact:
		case term.op == in || len(values) == 0:
			term.op = in
			t.conditions = append(t.conditions, condition{check: check{term: term}, list: values})
		case values[0].IsNull():
			term.op = isNull
			t.conditions = append(t.conditions, condition{check: check{term: term}})
		default:
			if c, ok := term.check(values[0]); ok {
				t.conditions = append(t.conditions, condition{check: c})
			}
		}
	}
	return true, nil
}

// split returns the conditions that a plan's ranges meet, and the others.
func (t *trial) split(p *plan) (met, rest []condition) {
	for _, c := range t.conditions {
		narrows := slices.ContainsFunc(p.terms, func(own term) bool { return own.constraint == c.constraint })
		if narrows || slices.Contains(p.implied, c.constraint) {
			met = append(met, c)
		} else {
			rest = append(rest, c)
		}
	}
	return met, rest
}

// count returns the cheapest entrant, or errLongTrial.
func (t *trial) count(entrants []*entrant) (*entrant, error) {
	best := entrants[0]
	err := t.advance(best, trivialCost)
	for err == nil && !best.ended {
		err = t.advance(best, best.cost()+turnCost)
		best = slices.MinFunc(entrants, byProgress)
	}
	return best, err
}

func (t *trial) enter(e *entrant) (err error) {
	p := e.plan
	e.rows = t.view.Cursor(t.table.Table, p.index, nil, func() error {
		e.entries++
		if e.cost() > trialCost {
			return errLongTrial
		}
		return t.run.charge(1) // nothing is decoded, but the deadline must apply
	})
	// Matches matter if they end the read, or if sorting them is most of its cost.
	stopsEarly := p.ordered && !math.IsInf(t.wanted, 1)
	mostlySorts := !p.ordered && p.weight < sortWeight
	if stopsEarly || mostlySorts {
		_, e.rest = t.split(p)
	}
	args := make([]sqlite3.Value, len(p.terms))
	for i, term := range p.terms {
		args[i] = t.args[t.arguments[term.constraint]]
	}
	e.ranges, err = t.table.rangesFor(p, args)
	if p.desc {
		slices.Reverse(e.ranges)
	}
	return err
}

// advance counts an entrant's entries until it ends or has reached a cost.
func (t *trial) advance(e *entrant, cost float64) (err error) {
	if e.rows == nil {
		err = t.enter(e)
	}
	for err == nil && !e.ended && e.cost() < cost {
		switch {
		case e.rows.Valid():
			err = e.rows.Next()
		case len(e.ranges) > 0:
			e.seeks++
			err = cmp.Or(t.run.charge(startWeight), e.rows.Start(&e.ranges[0], e.plan.desc))
			e.ranges = e.ranges[1:]
		default:
			e.ended = true
		}
		if err == nil && e.rows.Valid() {
			err = t.match(e)
		}
	}
	return err
}

// match counts an entrant's present row if it meets the other conditions.
func (t *trial) match(e *entrant) error {
	for i := range e.rest {
		v, err := e.rows.Value(e.rest[i].column)
		if err != nil || !e.rest[i].allows(t.run, v) {
			return err
		}
	}
	e.matches++
	e.ended = e.plan.ordered && e.matches >= t.wanted
	return nil
}

// estimate completes the counts from the table's sample, and returns the cheapest entrant.
func (t *trial) estimate(entrants []*entrant) (*entrant, error) {
	s, err := t.run.samples.of(t.view, t.table.Table)
	if err != nil {
		return nil, err
	}
	matches := s.rowsThatMeet(t.conditions)
	for _, e := range entrants {
		if e.ended {
			continue
		}
		met, _ := t.split(e.plan)
		entries := s.rowsThatMeet(met)
		if e.plan.ordered && matches > t.wanted {
			// Matches often lie together, like the orders of one day. So the pace so far says more than their share.
			entries = min(entries, e.entries*t.wanted/max(e.matches, math.SmallestNonzeroFloat32))
		}
		e.seeks += float64(len(e.ranges))
		e.entries = max(e.entries, entries)
		e.matches = max(e.matches, matches)
		// Among plans whose rows the sample misses, the one whose turn was next must have no advantage.
		e.entries += max(0, trialCost-e.cost()) / e.plan.weight
	}
	ordered := slices.DeleteFunc(slices.Clone(entrants), func(e *entrant) bool { return !e.plan.ordered })
	sortBytes := min(matches, t.wanted) * (sortedRowBytes + s.widthOf(t.plans[0].used))
	if sortBytes > spillBytes && len(ordered) > 0 {
		entrants = ordered
	}
	return slices.MinFunc(entrants, byProgress), nil
}
