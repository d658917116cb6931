package router

import (
	"cmp"

	"lockstep/engine/entry"
	"lockstep/engine/sql"
	"lockstep/router/api"
	"lockstep/router/internal/turns"
)

// The log evaluates simple writes by key itself, so those never conflict. But a stream of them would keep an
// evaluated transaction from ever finding its rows unchanged. So they wait behind the turns of such transactions.

// directGroup is a Group whose log may take direct transactions.
type directGroup interface {
	// TakesDirectSQL reports whether the group has the format for them.
	TakesDirectSQL() bool
	Conflicts() *turns.Recent
}

// directForm returns nil if this node must evaluate the transaction.
func (x *execution) directForm(catalog Catalog) *sql.Direct {
	f := x.rq.local
	group, ok := f.Group.(directGroup)
	if x.path == evaluated || x.tx.Function != nil || !ok || !group.TakesDirectSQL() || catalog.Compiled() == nil {
		return nil
	}
	d := x.srv.sqlPool.Direct(catalog.Compiled(), f.name, x.tx)
	caller := x.rq.viewer()
	if d == nil || !caller.restricted() || caller.writes(f.name) {
		return d
	}
	if f.Judge(x.rq.Caller.Who(), &d.Typed).Refusal != nil { // an evaluation refuses without telling that the columns exist
		return nil
	}
	return d
}

// sendToTurns forwards a direct transaction to the primary if others have just conflicted on its rows. Their turns are there.
func (x *execution) sendToTurns() (p *api.Problem, sent bool) {
	f := x.rq.local
	group, ok := f.Group.(directGroup)
	if !ok || x.rq.Forwarded || group.Conflicts().IsEmpty() || f.PrimaryAddress() == "" {
		return nil, false
	}
	key, _, _ := x.rq.Key()
	if entry.ParseID(cmp.Or(key, x.tx.ID)).Session != 0 { // only this node may know that it has issued the id
		return nil, false
	}
	if d := x.directForm(f.catalog()); d == nil || !group.Conflicts().Has(d.Keys()) {
		return nil, false
	}
	unreachable := new(api.Problem)
	p = x.srv.forward(x.rq, unreachable)
	return p, p != unreachable
}

// letOthersPass waits behind the turns at the rows of a direct transaction, as long as its time allows.
func (x *execution) letOthersPass(d *sql.Direct) {
	queues := &x.rq.local.turns
	if queues.IsEmpty() {
		return
	}
	for _, key := range d.Keys() {
		one := []string{key}
		if queues.Wanted(one) != "" && queues.Take(x.srv.ctx, one, x.deadline.Add(-attemptRoom)) {
			queues.Leave(one)
		}
	}
}
