package engine

import (
	"errors"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// QueryOptions configures a query. The zero value gives it a transaction's budget and
// returns the whole result at once.
type QueryOptions struct {
	// Budget multiplies a transaction's limits of steps, rows and cost; 0 counts as 1.
	Budget int

	// Poll is called after each pollEvery units of cost, at most some milliseconds of
	// work, with the cost so far. A value above program.CostLimit means that the query
	// has used more than a transaction may, in cost, rows or steps. Poll may block. If it
	// returns an error, the query ends with that error.
	Poll func(used uint64) error

	Limit    int      // rows per page; 0: no paging
	After    string   // Next of the previous page; empty: the first page
	Document [16]byte // identifies the query and its params, for Next

	Explain bool // record a trace

	Caller value.Value // from program.Caller

	// NowMillis is tx.now, unless the view's own time is later. That time stands still while nobody
	// writes. Rows expire by the view's time alone, so that a revision has the same rows for all readers.
	NowMillis int64
}

// QueryAnswer is the result of a query.
type QueryAnswer struct {
	Result value.Value
	Abort  *program.Abort // not nil: there is no result
	Next   string         // token for the next page; empty at the end

	// Truncated names the steps whose scan stopped at its own limit although the range
	// had more rows. Counts and sums of these steps are incomplete.
	Truncated []string

	Trace *program.Trace // set if Explain was requested
	Cost  uint64         // cost so far, as passed to Poll
	Used  program.Usage  // also set after an error
}

// pollEvery is a few milliseconds of work, so that calls of Poll cost little and a query
// can be stopped quickly.
const pollEvery = 20_000

// Run runs a query. Errors come from the store or Poll, or are an *InputError about the
// options.
func (v *View) Run(p *program.Program, params value.Value, o QueryOptions) (QueryAnswer, error) {
	if !p.ReadOnly {
		return QueryAnswer{}, errors.New("a query's program must not write")
	}
	x, err := v.extras(p, &o)
	if err != nil {
		return QueryAnswer{}, err
	}
	lim, cost := program.QueryLimits(o.Budget)
	meter := lang.Meter{Limit: cost}
	var stopped error
	all, reported := lim, uint64(0)
	poll := func(cost uint64) error {
		reported = max(cost, uint64(all.Rows-lim.Rows)*program.CostLimit/program.MaxRowsRead, uint64(all.Steps-lim.Steps)*program.CostLimit/program.MaxStepsRun)
		return o.Poll(reported)
	}
	if o.Poll != nil {
		meter.Limit = min(pollEvery, cost)
		meter.More = func(used uint64) {
			if stopped == nil && used <= cost {
				if stopped = poll(used); stopped == nil {
					meter.Limit = min(used+pollEvery, cost)
				}
			}
		}
	}
	f := lang.Frame{
		Slots: make([]value.Value, max(p.Slots, 1)),
		Meter: &meter,
		Tx:    &lang.Tx{Revision: int64(v.pos.Revision), Now: instant(max(v.pos.NowMillis, o.NowMillis))},
	}
	if v.reads != nil {
		f.Tx.Asked = &v.reads.Clock
	}
	f.Slots[0], v.meter = params, &meter
	defer func() { v.meter = nil }()
	p.SetCaller(&f, o.Caller)
	a := QueryAnswer{Trace: x.Trace}
	x.Truncated = &a.Truncated
	a.Result, a.Abort, err = p.RunWith(&f, v.guarded(), &lim, x)
	a.Used = lim.Since(all, meter.Used)
	if o.Poll != nil && stopped == nil && err == nil && a.Abort == nil && reported <= program.CostLimit && all.Rows-lim.Rows > program.MaxRowsRead {
		stopped = poll(meter.Used) // the last rows exceeded the limit of a transaction
	}
	if stopped != nil {
		err = stopped
	}
	if err != nil {
		return QueryAnswer{Used: a.Used}, err
	}
	a.Cost = max(reported, meter.Used)
	if x.Page != nil && x.Page.Next != nil && a.Abort == nil {
		t, index, _ := p.Paged()
		a.Next = place{t, index}.token(o.Document[:], x.Page.Given+x.Page.Taken, x.Page.Next)
	}
	return a, nil
}

// extras translates the options for package program.
func (v *View) extras(p *program.Program, o *QueryOptions) (x program.Extras, err error) {
	if o.Explain {
		x.Trace = &program.Trace{}
	}
	if o.Limit == 0 && o.After == "" {
		return x, nil
	}
	if o.Limit < 1 || o.Limit > program.MaxScanLimit {
		return x, badLimit(program.MaxScanLimit)
	}
	t, index, why := p.Paged()
	if t == nil {
		return x, &InputError{"limit", why}
	}
	x.Page = &program.Paging{Limit: o.Limit}
	if o.After == "" {
		return x, nil
	}
	var ok bool
	if x.Page.Given, x.Page.After, ok = (place{t, index}).read(o.Document[:], o.After); !ok {
		return x, &InputError{"after", "it is no `next` of this very query: send the same steps and params as for the page before, and its next unchanged"}
	}
	return x, nil
}
