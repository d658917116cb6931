package sql

import (
	"cmp"
	"errors"
	"slices"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine/program"
	"lockstep/engine/schema"
)

// A prepared statement serves all params and callers, but the best index depends on the values: one
// tenant has ten rows, and another a million. So a statement over one table is prepared with its usual
// plan, which depends on no data, and that plan lists its rivals. When SQLite passes the values, and
// before a row is read, a trial compares them (trial.go). If a rival wins, the statement starts again
// in a form that is prepared for that index, because SQLite may now have to sort, or no longer.

// choice names the key or index that a statement must use. The zero choice leaves that to the planner.
type choice struct {
	made  bool
	index *schema.Index // nil: the key
}

// contest has the plans between which the values of one execution decide.
type contest struct {
	plans     []*plan // the usual one is first
	guessed   *plan   // the cheapest by the planner's guess
	terms     []term
	arguments []int // by constraint: its position among the arguments of Filter
	demand    demand
}

// choosing is what one execution of a statement knows about its contest.
type choosing struct {
	choice     choice
	contest    *contest // nil until the read begins
	onlyChoose bool     // stop before the first row is read, for an explanation
}

// errChosen stops SQLite, so that the statement can start again.
var errChosen = errors.New("the statement has another plan")

// maxConstraints is the number of constraints among which SQLite can pass the list of an IN as a whole.
const maxConstraints = 32

// candidates returns a plan for the key, and one for each index that has all wanted rows.
func (t *table) candidates(e estimator, terms []term, info *sqlite3.IndexInfo) []*plan {
	plans := []*plan{t.plan(nil, e, terms, info)}
	if t.inWindows() {
		return plans
	}
	for _, x := range t.Indexes {
		if constraints, usable := t.repeats(x, info); usable {
			p := t.plan(x, e, terms, info)
			p.implied = constraints
			plans = append(plans, p)
		}
	}
	return plans
}

// choose returns the plan to prepare.
func (t *table) choose(e estimator, terms []term, info *sqlite3.IndexInfo) *plan {
	plans := t.candidates(e, terms, info)
	cheapest := slices.MinFunc(plans, byCost)
	usual := cheapest
	if sampled := e.has(); !sampled {
		usual = slices.MinFunc(plans, byMatch)
	}
	chosen := *usual

	// SQLite asks about the whole WHERE first, and then about each branch of an OR.
	r := t.conn.run
	first := !r.statement.planned
	r.statement.planned = true
	switch {
	case !first || r.hasJoin():
	case r.choice.made:
		if at := slices.IndexFunc(plans, func(p *plan) bool { return p.index == r.choice.index }); at >= 0 {
			chosen = *plans[at]
			chosen.contest = t.newContest(plans[at], nil, terms, info)
		}
	default:
		chosen.contest = t.newContest(usual, plans, terms, info)
		r.statement.contested = chosen.contest != nil && len(chosen.contest.plans) > 1
		// Without a trial, a range is no reason to give up the order for a limit.
		if chosen.contest == nil && cheapest.ordered && cheapest.fixed == usual.fixed && r.statement.hasWord("limit") {
			chosen = *cheapest
		}
	}
	// We have preferred it for better reasons than its guessed cost, so that must not deter SQLite.
	chosen.cost = min(chosen.cost, cheapest.cost)
	return &chosen
}

// newContest returns nil if no values could make another plan better or save fetches, or if the read may be repeated with other values.
func (t *table) newContest(usual *plan, plans []*plan, terms []term, info *sqlite3.IndexInfo) *contest {
	if usual.unique || len(info.Constraint) > maxConstraints {
		return nil
	}
	rivals := []*plan{usual}
	for _, p := range plans {
		if !slices.ContainsFunc(rivals, func(other *plan) bool { return p.neverBeats(other, terms) }) {
			rivals = append(rivals, p)
		}
	}
	if len(rivals) == 1 && !slices.ContainsFunc(terms, usual.screens) {
		return nil
	}
	queries := t.conn.run.statement.queriesAround(t.Name)
	if queries == nil {
		return nil
	}
	k := &contest{plans: rivals, terms: terms, demand: demandOf(queries, len(info.OrderBy) > 0)}
	k.demand.hasOtherConditions = slices.ContainsFunc(queries, hasOtherConditions)
	if len(plans) > 0 {
		k.guessed = slices.MinFunc(plans, byCost)
	}
	return k
}

// neverBeats reports whether another plan is as good for all values.
func (p *plan) neverBeats(other *plan, terms []term) bool {
	savesSort := p.ordered && !other.ordered
	screensMore := slices.ContainsFunc(terms, func(t term) bool { return p.screens(t) && !slices.Contains(other.beforeFetch, t.column) })
	sortsSooner := p.sortsEntries && !other.sortsEntries && !other.ordered
	savesFetches := other.weight == fetchWeight && (p.weight < fetchWeight || screensMore || sortsSooner)
	return p == other || p.includes(other) && !savesSort && !savesFetches
}

// includes reports whether the plan's ranges have all rows of another's.
func (p *plan) includes(other *plan) bool {
	ownTerm := slices.ContainsFunc(p.terms, func(t term) bool { return !slices.Contains(other.terms, t) })
	return !ownTerm && p.implied == nil
}

// askForValues adds all terms to the arguments of Filter, of which some are taken.
func (k *contest) askForValues(info *sqlite3.IndexInfo, taken int) {
	k.arguments = make([]int, len(info.Constraint))
	for _, term := range k.terms {
		usage := &info.ConstraintUsage[term.constraint]
		if usage.ArgvIndex == 0 {
			taken++
			usage.ArgvIndex = taken
		}
		if term.op == in {
			info.In(term.constraint, 1)
		}
		k.arguments[term.constraint] = usage.ArgvIndex - 1
	}
}

// decide holds a plan's contest, if it has one. It returns errChosen unless the read should go on.
func (t *table) decide(p *plan, args []sqlite3.Value) error {
	r := t.conn.run
	if p.contest != nil && r.contest == nil {
		r.contest = p.contest
		winner, err := t.winner(p.contest, args)
		if err != nil {
			return r.fail(err)
		}
		if winner.index != p.index {
			r.choice = choice{made: true, index: winner.index}
			return r.fail(errChosen)
		}
	}
	if r.onlyChoose {
		return r.fail(errChosen)
	}
	return nil
}

// firstStep moves to the first row. Until then, the statement can change its plan unnoticed.
func (r *Rows) firstStep() error {
	if r.run.explain && r.run.statement.contested {
		return r.explainWinner()
	}
	err := r.step()
	if errors.Is(r.run.err, errChosen) {
		err = r.stepAnew(r.request)
	}
	if r.run.outOfMemory && r.run.hasBorrowed { // a join or a subquery may have needed that memory
		r.run.merging = cmp.Or(r.run.merging, usualMergeBudget)
		r.run.merging.borrowed = 0
		err = r.stepAnew(r.request)
	}
	if r.run.outOfMemory && r.run.avoidSort() {
		err = r.stepAnew(r.request)
	}
	return err
}

// avoidSort chooses a plan that has the wanted order, if the present one lacks it. It reports whether it did.
func (r *run) avoidSort() bool {
	if r.contest == nil {
		return false
	}
	present := r.contest.plans[0].index
	if r.choice.made {
		present = r.choice.index
	}
	ordered := slices.DeleteFunc(slices.Clone(r.contest.plans), func(p *plan) bool { return !p.ordered })
	if len(ordered) == 0 || slices.ContainsFunc(ordered, func(p *plan) bool { return p.index == present }) {
		return false
	}
	r.choice = choice{made: true, index: slices.MinFunc(ordered, byMatch).index}
	return true
}

// explainWinner runs the statement until its plan is chosen, and begins to explain that plan.
func (r *Rows) explainWinner() error {
	request, plain := r.request, *r.request
	plain.Explain = false
	r.run.onlyChoose = true
	_ = r.stepAnew(&plain) // a statement that would fail still has a plan
	_, refused := errors.AsType[*program.Refusal](r.run.err)
	if r.run.err != nil && !refused && !errors.Is(r.run.err, errChosen) {
		return r.run.err
	}
	return r.stepAnew(request)
}

// stepAnew abandons the running statement, and moves to the first row of a request with the present choice.
func (r *Rows) stepAnew(request *Request) error {
	_ = r.run.statement.Reset() // it repeats the error that stopped it
	if err := r.run.statement.ClearBindings(); err != nil {
		return err
	}
	r.done = false
	r.run.err = nil
	r.run.rowsRead = 0
	r.run.driver = nil
	r.run.outOfMemory = false
	if err := r.start(request); err != nil {
		return err
	}
	return r.step()
}
