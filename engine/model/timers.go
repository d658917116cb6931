package model

import (
	"cmp"
	"fmt"
	"strconv"
	"time"
)

// Attempts says how far a delayed call or a schedule's run has come.
type Attempts struct {
	DueMillis           int64
	NextMillis          int64 // 0: there is no further attempt
	Aborted             int
	Code, Step, Message string // of the last attempt
}

// failed counts an abort. The pause before the next attempt doubles, up to an hour.
func (a *Attempts) failed(o Outcome, retry map[string]any) {
	a.Code, a.Step, a.Message, a.NextMillis = o.Code, o.Step, clip(o.Message, 300), 0
	if a.Aborted++; retry != nil && int64(a.Aborted) < decode(retry["attempts"], typeInt).(int64) {
		first, _ := parseDuration(cmp.Or(str(retry["after"]), "10s"))
		a.NextMillis = o.Millis + max(first, min(first<<(a.Aborted-1), time.Hour)).Milliseconds()
	}
}

// delayed is the call of a later step.
type delayed struct {
	Attempts
	procedure string
	params    *Map
	retry     map[string]any
	inline    bool // a client's own step has stored it

	// A row that is set aside has these instead of a procedure and params.
	walk *walk
	key  []any
}

// stale is the result of a timer's operation that is not due or was done already.
const stale = "stale"

func (x *run) callID(b map[string]any) string {
	id := x.value(b["id"], kind("string"), nil).(string)
	if id == "" || len(id) > 255 {
		fail("limit_exceeded", "the id of a delayed call has 1 to 255 bytes")
	}
	return id
}

func (x *run) later(b map[string]any) {
	id, now := x.callID(b), x.g.millis
	var at time.Time
	if b["at"] != nil {
		at = x.value(b["at"], kind("timestamp"), nil).(time.Time)
	} else {
		at = x.tx.now.Add(x.span(b["in"], false))
	}
	due := at.Add(time.Millisecond - 1).UnixMilli() // a call is never early
	if at.After(x.tx.now.AddDate(100, 0, 0)) {
		fail("limit_exceeded", "a call can be delayed by at most 100 years")
	}
	p := x.schema.procedures[str(b["call"])]
	x.g.calls[id] = delayed{Attempts: Attempts{DueMillis: due, NextMillis: max(due, now)},
		procedure: p.name, params: x.arguments(p, object(b["params"])), retry: object(b["retry"]), inline: x.inline}
}

func (x *run) forget(b map[string]any) {
	id := x.callID(b)
	_, found := x.g.calls[id]
	x.countIf(found, "call forgotten")
	delete(x.g.calls, id)
	x.bind(b["as"], found, typeBool)
}

// Calls describes the delayed calls in the order of their ids.
func (g *Group) Calls() (all []string) {
	for _, id := range sortedNames(g.calls) {
		c := g.calls[id]
		what := "a row"
		if c.walk == nil {
			what = c.procedure + " " + JSON(c.params)
		}
		all = append(all, fmt.Sprintf("%q %s %v", id, what, c.Attempts))
	}
	return all
}

// timed runs a transaction of a timer.
func (g *Group) timed(e Entry, id string, dueMillis int64, fn func(*run) any) Outcome {
	x := g.newRun(e, id)
	x.byTimer, x.tx.due = true, time.UnixMilli(dueMillis).UTC()
	return x.atomically(func() any { return fn(x) })
}

// MakeCall makes the next attempt of a delayed call, in the schema of that time. It returns
// committed, aborted or stale.
func (g *Group) MakeCall(e Entry, id, call string) string {
	g.Tick(e)
	defer g.watch()
	c := g.calls[call]
	if c.NextMillis == 0 || c.NextMillis > g.millis {
		return stale
	}
	delete(g.calls, call) // its procedure may use the id again
	o := g.timed(e, id, c.DueMillis, c.make)
	if o.Committed {
		return "committed"
	}
	c.failed(o, c.retry)
	g.calls[call] = c
	return "aborted"
}

func (c delayed) make(x *run) any {
	if c.walk != nil {
		return c.retryRow(x)
	}
	p := x.schema.procedures[c.procedure]
	if x.at = "call"; p == nil {
		x.count("delayed call without its procedure")
		fail("unknown_procedure", "the schema no longer has the procedure "+c.procedure)
	}
	if p.private && c.inline {
		fail("unknown_procedure", "the procedure "+p.name+" is private: only the schema's procedures and schedules can call it, and this call is a client's or from before format 7")
	}
	params, abort := try(func() any { return conform(withoutObjects(c.params), p.params) })
	if x.at = "params"; abort != nil {
		x.count("delayed call with old params")
		fail("invalid", "the params no longer fit "+p.name+": "+abort.Message)
	}
	x.countIf(c.Aborted > 0, "delayed call retried")
	x.countIf(p.name != c.procedure, "delayed call of an old name")
	return x.body(p, params, "")
}

// withoutObjects returns a value as it is stored, with maps for objects.
func withoutObjects(v any) any {
	switch v := v.(type) {
	case *Object:
		return withoutObjects(v.asMap())
	case *Map:
		return &Map{v.Keys, withoutObjects(List(v.Vals)).(List)}
	case List:
		l := List{}
		for _, e := range v {
			l = append(l, withoutObjects(e))
		}
		return l
	}
	return v
}

// Expire removes up to some rows that expired first, and returns their number.
func (g *Group) Expire(e Entry, table string, most int) string {
	g.Tick(e)
	t, removed := g.table(table), 0
	if t.expires == "" {
		return stale
	}
	for _, row := range t.sorted([]string{t.expires}) {
		if removed < most && t.expired(row, g.now()) {
			delete(t.rows, keyOf(t.keyOfRow(row)))
			removed++
		}
	}
	g.Used["expired row removed"] += removed
	g.watch()
	return strconv.Itoa(removed)
}
