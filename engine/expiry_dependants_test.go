package engine_test

import (
	"fmt"
	"slices"
	"testing"

	"lockstep/engine"
	"lockstep/engine/schema"
)

func TestAPlanNamesExpiredRowsThatWouldReturn(t *testing.T) {
	seats := func(expires string) string {
		return fmt.Sprintf("tables: {seats: {key: [id], %s columns: {id: {type: int}, until: {type: timestamp}, other: {type: timestamp, optional: true}}}}", expires)
	}
	l := newLab(t, engine.NewestFormat, seats("expires: until,"))
	check := func(when, expires string, want bool) {
		t.Helper()
		plan := l.view().Rehearse([]byte(seats(expires)), l.machine.Compiled().Env(), 0, nil)
		if plan.Err != nil || plan.Problems != nil {
			t.Fatal(plan.Err, plan.Problems)
		}
		if got := slices.ContainsFunc(plan.Dependants, func(d schema.Dependant) bool { return d.Name == "tables.seats.expires" }); got != want {
			t.Errorf("%s, the plan for %q has %+v", when, expires, plan.Dependants)
		}
	}
	l.must(l.send("root", `{"steps": [{"insert": {"table": "seats", "row": {"id": 1, "until": "tx.now + duration('1s')"}}}]}`))
	check("before the row expires", "", false)
	l.millis += 2000
	l.must(l.echo("root", "later"))
	check("with a backlog", "", true)
	check("with a backlog", "expires: other,", true)
	check("with a backlog", "expires: until, indexes: {by_other: {columns: [other]}},", false)
	l.wait(0)
	check("after the sweep", "", false)
}
