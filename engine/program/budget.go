package program

import (
	"strconv"

	"lockstep/engine/lang"
)

// Limits are the remaining limits of a run, which counts them down. The frame's meter
// counts cost.
type Limits struct {
	Steps int // to execute
	Rows  int // to read
	Bytes int // to write

	// Query multiplies a transaction's limits for a query, which does not block others;
	// 0: a transaction.
	Query int

	unlimited int // the most rows that a scan without a limit has matched; only Since reads it
}

// Usage is what a run has used. It is no part of its outcome.
type Usage struct {
	Rows  uint64  // read
	Share float64 // of the limit that it came nearest to, from 0 to 1
}

// Mark begins a measurement for Since. The calls of a run over a table share their limits.
func (l *Limits) Mark() Limits {
	l.unlimited = 0
	return *l
}

// Since returns what a run with some cost has used since a mark.
func (l *Limits) Since(mark Limits, cost uint64) Usage {
	rows := mark.Rows - l.Rows
	work := max(cost, uint64(rows)*CostLimit/MaxRowsRead, uint64(mark.Steps-l.Steps)*CostLimit/MaxStepsRun) / uint64(max(l.Query, 1))
	most := max(work, uint64(mark.Bytes-l.Bytes)*CostLimit/MaxBytesWritten, uint64(l.unlimited)*CostLimit/MaxUnlimited)
	return Usage{Rows: uint64(rows), Share: float64(min(most, CostLimit)) / CostLimit}
}

// DefaultLimits returns the limits of a transaction.
func DefaultLimits() Limits {
	return Limits{Steps: MaxStepsRun, Rows: MaxRowsRead, Bytes: MaxBytesWritten}
}

// QueryLimits returns the limits and the cost limit of a query. They are those of a
// transaction, multiplied by 1 to MaxQueryBudget.
func QueryLimits(times int) (Limits, uint64) {
	times = min(max(times, 1), MaxQueryBudget)
	return Limits{Steps: times * MaxStepsRun, Rows: times * MaxRowsRead, Query: times}, uint64(times) * CostLimit
}

// exceeded returns the abort of a run that exceeded a limit. It names the limit, its
// value and a remedy.
func (l *Limits) exceeded(at, what string, most int, remedy string) *Abort {
	who, times, otherwise := "transaction", 1, " or split the work into several transactions"
	if l.Query > 0 {
		who, times, otherwise = "query", l.Query, " or read piece by piece, in pages"
	}
	return &Abort{Code: CodeCostExceeded, Step: at,
		Message: "the limit of " + what + ", " + strconv.Itoa(most*times) + " a " + who + ", is exceeded; " + remedy + otherwise}
}

func (r *run) overSteps(at string) *Abort {
	return r.lim.exceeded(at, "steps", MaxStepsRun, "loop over fewer elements,")
}

func (r *run) overRows(at string) *Abort {
	return r.lim.exceeded(at, "rows read", MaxRowsRead, "narrow the range, scan by an index,")
}

func (r *run) overBytes(at string) *Abort {
	return r.lim.exceeded(at, "bytes written", MaxBytesWritten, "write smaller rows")
}

// overLimits reports whether an abort is that of a limit of the whole transaction.
func (r *run) overLimits(a *Abort) bool {
	return r.lim.Rows < 0 || r.lim.Bytes < 0 || a.Fault != nil && a.Fault.Kind == lang.FaultCost
}

// overCost adds the remedy to an abort because of cost. The language, which raised it,
// does not know whether it ran a transaction or a query.
func (l *Limits) overCost(a *Abort) {
	if a != nil && a.Fault != nil && a.Fault.Kind == lang.FaultCost {
		a.Message = l.exceeded(a.Step, "cost", CostLimit, "read fewer rows, compute less,").Message
	}
}
