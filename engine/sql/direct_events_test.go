package sql

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
)

// twins are two groups that get the same events between their requests.
type twins struct {
	*rand.Rand
	groups [2]*guardedGroup
	tally  map[string]int
	events int
	held   string // the attempt that holds a row, if there is one
}

// changedSchema has a new index, a new check and a computed column, so its change converts rows.
var changedSchema = strings.NewReplacer(
	"      odd: {", "      unset: {type: bool, computed: row.m == null}\n      odd: {",
	"indexes: {by_s:", "indexes: {by_n: {columns: [n, unset]}, by_s:",
	"checks: [{", "checks: [{expr: row.n != -1, code: negative}, {",
).Replace(directSchema)

func (w *twins) each(event func(*guardedGroup) outcome.Reply) outcome.Outcome {
	first, second := event(w.groups[0]), event(w.groups[1])
	if describe(first) != describe(second) {
		w.groups[0].Fatalf("an event ends with %s after direct writes, and else with %s", describe(first), describe(second))
	}
	return first.Outcome
}

func (w *twins) operate(op program.Typed) outcome.Outcome {
	w.events++
	return w.each(func(g *guardedGroup) outcome.Reply {
		g.who = access.Who{}
		return g.logAs(entry.ID{Key: fmt.Sprint("event", w.events)}, op)
	})
}

// maybeHappen lets something happen that meets direct writes: a hold, a step of a schema change, or a fork.
func (w *twins) maybeHappen() {
	isChanging := w.groups[0].machine.Change() != nil
	switch n := w.IntN(100); {
	case n < 20 && isChanging:
		w.each((*guardedGroup).advanceChange)
	case n < 3:
		w.each((*guardedGroup).beginChange)
	case n > 85 && w.held == "":
		w.hold()
	case n == 50:
		w.each((*guardedGroup).fork)
		w.tally["forks"]++
		w.held = ""
	}
	if isChanging {
		w.tally["during a change"]++
	}
}

func (w *twins) hold() {
	const steps = `{"steps": [{"upsert": {"table": "things", "key": ["'%s'", "%d"], "set": {"m": "%d"}}}]}`
	document := fmt.Appendf(nil, steps, []string{"ann", "bob"}[w.IntN(2)], 1+w.IntN(2), w.IntN(5))
	typed, refusal := program.ParseTransaction(document, w.groups[0].view.Compiled())
	if refusal != nil {
		w.groups[0].Fatal(refusal)
	}
	attempt := fmt.Sprint("hold", w.events)
	prepare := participant.Prepare{Attempt: attempt, ID: entry.ID{Key: attempt, Caller: "root"}, Token: "3", Program: typed}
	if w.operate(prepare.Operation()).Committed {
		w.held = attempt
	}
}

func (w *twins) wait(millis int64) {
	for _, g := range w.groups {
		g.nowMillis += millis
	}
}

// release ends the hold. It outwaits the claim of the refused request, which only one group has seen.
func (w *twins) release() {
	w.wait(1000)
	w.operate(participant.Decide{Attempt: w.held, Commit: w.IntN(2) == 0}.Operation())
	w.held = ""
}

func (g *guardedGroup) origin() entry.Origin { return entry.Origin{Proposer: 1, Sequence: g.index + 1} }

// beginChange goes to the other one of the two schemas.
func (g *guardedGroup) beginChange() outcome.Reply {
	next := changedSchema
	if g.view.Compiled().Table("things").Index("by_n") != nil {
		next = directSchema
	}
	return g.log(entry.Encode(&entry.Schema{Origin: g.origin(), TimeMillis: g.nowMillis, Document: g.storedSchema(next)}))[0]
}

func (g *guardedGroup) advanceChange() outcome.Reply {
	c := g.machine.Change()
	if c.Phase == engine.PhaseBuilding {
		return g.log(entry.Encode(&entry.Backfill{Origin: g.origin(), TimeMillis: g.nowMillis, Change: c.ID, Step: c.Step, Rows: 2}))[0]
	}
	return g.log(entry.Encode(&entry.Finish{Origin: g.origin(), TimeMillis: g.nowMillis, Change: c.ID}))[0]
}

// fork makes the state that of a new group, as a restore does too, and opens it again.
func (g *guardedGroup) fork() outcome.Reply {
	reply := g.log(entry.Encode(&entry.Incarnation{Origin: g.origin(), TimeMillis: g.nowMillis, Number: g.machine.Position().Incarnation + 1}))[0]
	if err := g.machine.MoveTo(engine.Home{Catalog: 1, Access: directCallers.Append(nil), KeyRetentionMillis: 3_600_000, Fork: true}); err != nil {
		g.Fatal(err)
	}
	must(g.machine.Commit())
	g.machine = must(engine.Open(g.store, engine.Options{Local: 1, Env: g.env}))
	g.index = g.machine.Position().Index
	g.view = must(engine.OpenView(g.store, g.machine.Compiled(), g.env))
	return reply
}
