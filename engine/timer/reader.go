package timer

import (
	"encoding/binary"

	"lockstep/engine/program"
)

// Summary returns the counters of the group's timers.
func (r *Reader) Summary() (s Summary) {
	r.get(key(keySummary, ""), &s)
	return s
}

// Call returns a delayed call, or nil.
func (r *Reader) Call(id string) *Delayed {
	d := &Delayed{Call: program.Call{ID: id}}
	if d.bytes = r.get(key(keyCall, id), d); d.bytes == 0 {
		return nil
	}
	return d
}

// Calls returns up to limit delayed calls in the order of their ids, beginning after one.
func (r *Reader) Calls(after string, limit int, onlyFailed bool) (calls []*Delayed) {
	kind := byte(keyCall)
	if onlyFailed {
		kind = keyFailed
	}
	var ids []string
	r.keys(kind, key(kind, after+"\x00"), func(key []byte) bool {
		ids = append(ids, string(key[2:]))
		return len(ids) < limit
	})
	for _, id := range ids {
		if d := r.Call(id); d != nil {
			calls = append(calls, d)
		}
	}
	return calls
}

// Due returns the ids of up to limit delayed calls that are due at a time, the earliest first.
// nextMillis is when the first of the others is due; 0 if there are none.
func (r *Reader) Due(nowMillis int64, limit int) (ids []string, nextMillis int64) {
	r.queue(r.Summary().floor, func(key []byte) bool {
		if at := int64(binary.BigEndian.Uint64(key[2:])); at > nowMillis || len(ids) == limit {
			nextMillis = at
			return false
		}
		ids = append(ids, string(key[queueHead:]))
		return true
	})
	return ids, nextMillis
}

// queue visits the keys of the queue in order.
func (r *Reader) queue(floor string, visit func(key []byte) bool) {
	r.keys(keyQueue, []byte(max(floor, string(key(keyQueue, "")))), visit)
}

// Schedule returns the state of a schedule, or nil if the schema has none of that name.
func (r *Reader) Schedule(name string) *Schedule {
	s := &Schedule{Schedule: r.Schema.Schedule(name), KeepsClock: r.KeepsClocks}
	if s.Schedule == nil || r.get(key(keySchedule, name), s) == 0 {
		return nil
	}
	s.Zones = r.Schema.Doc.Zones()
	return s
}

// Schedules returns all schedules in the order of their names.
func (r *Reader) Schedules() (all []*Schedule) {
	if r.Schema == nil {
		return nil
	}
	for _, declared := range r.Schema.Schedules {
		if s := r.Schedule(declared.Name); s != nil {
			all = append(all, s)
		}
	}
	return all
}

// Agenda is what a primary needs to know to keep the timers going.
type Agenda struct {
	Summary Summary
	// Schedules has those that are not paused.
	Schedules []*Schedule
	// Calls and NextCallMillis are the results of Reader.Due. They are empty during a pause.
	Calls          []string
	NextCallMillis int64
	// Expiries has the tables with rows that expire.
	Expiries []Expiry
}

// Expiry says when the first row of a table expires.
type Expiry struct {
	Table    string
	AtMillis int64
}

// Agenda returns the agenda at a time, without its Expiries.
func (r *Reader) Agenda(nowMillis int64, maxCalls int) (a Agenda) {
	if a.Summary = r.Summary(); a.Summary.Paused {
		return a
	}
	for _, s := range r.Schedules() {
		if !s.Paused {
			a.Schedules = append(a.Schedules, s)
		}
	}
	if a.Summary.Pending > 0 {
		a.Calls, a.NextCallMillis = r.Due(nowMillis, maxCalls)
	}
	return a
}

// EachCall visits all delayed calls in the order of their ids, until visit returns false.
func (r *Reader) EachCall(visit func(*Delayed) bool) {
	if r.err != nil {
		return
	}
	first := key(keyCall, "")
	err := r.Source.Scan(first, first, func(key, record []byte) bool {
		d := &Delayed{Call: program.Call{ID: string(key[len(first):])}}
		if !decode(record, d) {
			r.err = errDamaged
		}
		return r.err == nil && visit(d)
	})
	if r.err == nil {
		r.err = err
	}
}
