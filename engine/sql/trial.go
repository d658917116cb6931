package sql

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine"
)

// A trial counts the entries in the ranges of several plans. It always continues with the plan that has
// cost least so far, and that plan wins when it reaches its end. So the work is in proportion to the best
// plan, and rare values, which a sample would miss, are judged exactly. If all plans are long, the sample decides.

// Costs are those of the planner.
const (
	trivialCost = 160  // up to which the usual plan is taken without a look at its rivals
	turnCost    = 32   // that a plan adds before the others get their turn
	trialCost   = 4096 // of each plan, after which the sample decides
	sortWeight  = 2    // to sort a row
	// A rival must be cheaper by this factor. That shortens the trial, and keeps the plan steady.
	rivalMargin = 1.5
	// displacingShare of the rows are assumed to displace another in a sort with a limit. SQLite fetches only those.
	displacingShare = 0.25
	// sortedRowBytes is what a row takes in a sort besides its values.
	sortedRowBytes = 8
)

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
	stages
	kept   float64 // the rows that its sort keeps, if it can judge them by their entries; otherwise infinite
	wanted float64 // as in trial

	// isRecorded makes only entries count. More of them make a transaction conflict with more writes, and a live query run more often.
	isRecorded bool

	seeks, entries, fetches, matches float64
	ended                            bool
}

func (e *entrant) stopsEarly() bool { return e.plan.ordered && !math.IsInf(e.wanted, 1) }

func (e *entrant) cost() float64 {
	if e.isRecorded {
		return e.seeks*startWeight + e.entries
	}
	fetches := min(e.fetches, e.kept+e.fetches*displacingShare)
	cost := e.seeks*startWeight + e.entries + fetches*(e.plan.weight-1)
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
	conditions, ok, err := t.conditions(k, args)
	if !ok {
		return usual, err
	}
	tr.conditions = conditions
	entrants := tr.entrants()
	if len(entrants) == 1 {
		return usual, nil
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

// entrants returns the usual plan and its rivals. If reads are recorded, a wider range is a rival only if it may stop early.
func (t *trial) entrants() []*entrant {
	usual := t.plans[0]
	list := []*entrant{t.newEntrant(usual, 1)}
	for _, p := range t.plans[1:] {
		e := t.newEntrant(p, rivalMargin)
		wider := p.includes(usual) && !usual.includes(p)
		if !e.isRecorded || !wider || e.stopsEarly() {
			list = append(list, e)
		}
	}
	return list
}

func (t *trial) newEntrant(p *plan, margin float64) *entrant {
	e := &entrant{plan: p, margin: margin, stages: p.stagesOf(t.conditions), kept: math.Inf(1), wanted: t.wanted}
	e.isRecorded = t.view != t.run.view
	// A condition that we can't try may leave so few matches that the read goes on to its end.
	if t.demand.hasOtherConditions && p != t.plans[0] && p != t.guessed {
		e.wanted = math.Inf(1)
	}
	if p.sortsEntries && len(e.ofRow) == 0 && !t.demand.grouped {
		e.kept = t.wanted
	}
	return e
}

// risksRowLimit reports whether a rival is faster, but reads so many more rows that it might be refused.
func (t *trial) risksRowLimit(rival, usual *entrant) bool {
	const sampleError = 2
	nearLimit := t.run.MaxRows > 0 && float64(t.run.rowsBefore)+rival.entries*sampleError > float64(t.run.MaxRows)
	return nearLimit && rival.entries > usual.entries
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
		return t.run.charge(1) // this is little work, but the deadline must apply
	})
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

// match counts how far an entrant's present entry gets through the conditions.
func (t *trial) match(e *entrant) error {
	if ok, err := t.run.meets(e.rows, e.ofEntry); !ok {
		return err
	}
	e.fetches++
	// Matches are worth reading rows if they end the read, or if sorting them is most of its cost.
	mostlySorts := !e.plan.ordered && e.plan.weight < sortWeight
	if e.stopsEarly() || mostlySorts {
		if ok, err := t.run.meets(e.rows, e.ofRow); !ok {
			return err
		}
	}
	e.matches++
	e.ended = e.plan.ordered && e.matches >= e.wanted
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
		entries := s.rowsThatMeet(e.ofRange)
		fetched := (s.rowsThatMeet(slices.Concat(e.ofRange, e.ofEntry)) + e.fetches) / max(1, entries+e.entries)
		if e.plan.ordered && matches > e.wanted {
			// Matches often lie together, like the orders of one day. So the pace so far says more than their share.
			entries = min(entries, e.entries*e.wanted/max(e.matches, math.SmallestNonzeroFloat32))
		}
		e.seeks += float64(len(e.ranges))
		e.entries = max(e.entries, entries)
		e.fetches = max(e.fetches, e.entries*fetched)
		e.matches = max(e.matches, matches)
		// Among plans whose rows the sample misses, the one whose turn was next must have no advantage.
		e.seeks += max(0, trialCost-e.cost()) / startWeight
	}
	ordered := slices.DeleteFunc(slices.Clone(entrants), func(e *entrant) bool { return !e.plan.ordered })
	sortBytes := min(matches, t.wanted) * (sortedRowBytes + s.widthOf(t.plans[0].used))
	// Merged rows may well fit. If they don't, avoidSort finds that out in a small part of the ordered plan's time.
	if sortBytes > spillBytes && len(ordered) > 0 && !t.table.merged {
		entrants = ordered
	}
	return slices.MinFunc(entrants, byProgress), nil
}
