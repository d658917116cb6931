package sql

import "lockstep/engine/program"

// StatementUsage is what one evaluation of a transaction's statement has used.
type StatementUsage struct {
	// Shape is like Rows.Shape. It is empty unless SQLite has accepted the statement, because an unknown name may be a value without its quotes.
	Shape string
	Used  program.Usage
	Err   error // that has ended the evaluation
}

// noteUsage adds a query to the usage of the present statement.
func (e *evaluation) noteUsage(rows *Rows) {
	used, sum := rows.Used(), &e.usage.Used
	sum.Rows += used.Rows
	sum.Share = max(sum.Share, used.Share)
	switch {
	case e.table == nil:
		e.usage.Shape = rows.Shape()
	case rows.run.derived == e.rows: // begin has checked the other parts
		e.usage.Shape = e.shape
	}
}

// reportUsage ends the present statement.
func (e *evaluation) reportUsage(err error) {
	e.usage.Err = err
	if e.Ended != nil {
		e.Ended(*e.usage)
	}
	*e.usage = StatementUsage{}
}

// charge lets the limits apply to many small queries, of which none polls by itself.
func (e *evaluation) charge(cost uint64) error {
	if e.cost += cost; e.cost-e.polled < pollEvery || e.Poll == nil {
		return nil
	}
	e.polled = e.cost
	return e.Poll(e.cost)
}
