package program

import (
	"math"

	"lockstep/engine/keys"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// rowLoop finds the rows of an each over a table, one at a time. It seeks again for each, because the steps
// in between may write.
type rowLoop struct {
	collector // applies where, and counts the cost

	span Span
	left int             // rounds until the limit
	last value.Value     // the row of the last round; null before the first
	done map[string]bool // the keys of rows that had their round, or that the loop has inserted
}

func (r *run) beginRows(s *scanStep) (*rowLoop, *Abort) {
	l := &rowLoop{collector: collector{run: r, step: s, limit: math.MaxInt}, span: Span{Index: s.index, Desc: s.desc}, done: map[string]bool{}}
	abort := s.bounds(r, &l.span)
	if abort == nil {
		l.left, abort = s.limitOr(r, math.MaxInt)
	}
	return l, abort
}

// next returns the row of the next round, or null.
func (l *rowLoop) next() (found value.Value, abort *Abort, err error) {
	s, r, cost, resumed := l.step, l.run, uint64(seekCost), !l.last.IsNull()
	switch {
	case l.left > 0:
		l.left--
	case r.needsWhole(s):
		l.limit = l.matched // so another match aborts
	default:
		abort, err = l.reportRest()
		return found, abort, err
	}
	var after []value.Value
	if resumed {
		after, cost = s.position(l.last), nearSeekCost
		s.resume(&l.span, after)
	}
	if fault := r.f.Meter.Charge(cost); fault != nil {
		return found, faulted(s.at, fault), nil
	}
	err = r.st.Scan(s.table, &l.span, func(row value.Value) bool {
		if resumed {
			if resumed = false; sameTuple(s.position(row), after) {
				return true
			}
		}
		key, before := r.keyOf(s.table.KeyOf(r.key[:0], row)), l.matched
		if l.done[key] {
			l.abort = l.charge(row)
		} else if l.abort = l.take(row); l.matched > before {
			found, l.last, l.done[key] = row, row, true
		}
		return l.abort == nil && found.IsNull()
	})
	abort, err = s.stopped(l.abort, err)
	return found, abort, err
}

// reportRest tells a query if the limit has left rows of the range out. As with a scan, a limit of 1
// only asks for the first row, and a transaction reads no row after the last one that it needs.
func (l *rowLoop) reportRest() (*Abort, error) {
	s, r := l.step, l.run
	if r.lim.Query == 0 || l.matched == 1 {
		return nil, nil
	}
	after := s.position(l.last)
	s.resume(&l.span, after)
	err := r.st.Scan(s.table, &l.span, func(row value.Value) bool {
		l.more = !sameTuple(s.position(row), after)
		return !l.more
	})
	if l.more {
		r.truncated(s.at)
	}
	return s.stopped(nil, err)
}

func (r *run) keyOf(key []value.Value) string {
	r.keyText = keys.AppendTuple(r.keyText[:0], key)
	return string(r.keyText)
}

// inserted keeps a new row from the loops that are running. Otherwise one could feed itself.
func (r *run) inserted(t *schema.Table, key []value.Value) {
	for _, l := range r.loops {
		if l.step.table == t {
			l.done[r.keyOf(key)] = true
		}
	}
}
