package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/schema"
)

const bookingsSchema = `
tables:
  days: {key: [day], columns: {day: {type: int}}}
  bookings: {key: [day, user], columns: {day: {type: int, references: days, on_delete: cascade}, user: {type: string}}}
procedures:
  book:
    params: {day: int, user: string}
    body: |
      each other in table bookings prefix [params.day]:
        require other.user == params.user else taken
      upsert bookings {day: params.day, user: params.user}
  clear:
    params: {day: int, user: string}
    body: |
      each other in table bookings prefix [params.day]:
        delete bookings[other.day, other.user]
  close: {params: {day: int, user: string}, body: "delete days[params.day]"}
  inner: {private: true, params: {day: int, user: string}, body: "call book(day: params.day, user: params.user)"}
  soon: {params: {day: int, user: string}, body: "later inner(day: params.day, user: params.user) in 1s id 'b' run_as caller"}`

func TestARoleLimitsWritesWithoutHidingRows(t *testing.T) {
	doc, problems := schema.Parse([]byte(bookingsSchema))
	if problems != nil {
		t.Fatal(problems)
	}
	const own, early = "writes: {bookings: row.user == caller.name}", ", rows: {bookings: row.day < 3}"
	for _, c := range []struct {
		rule, procedure string
		day             int
		user, code      string
		added           int
	}{
		{own, "book", 2, "ann", "ok", 1},
		{own, "book", 1, "ann", "taken", 0},
		{own, "book", 2, "cy", "forbidden", 0},
		{own, "clear", 1, "ann", "forbidden", 0},
		{own, "close", 1, "ann", "forbidden", 0},
		{own, "soon", 2, "ann", "ok", 1},
		{own, "soon", 1, "ann", "ok", 0},
		{own, "soon", 2, "cy", "ok", 0},
		{own + early, "book", 2, "ann", "ok", 1},
		{own + early, "book", 2, "cy", "forbidden", 0},
		{own + early, "book", 3, "ann", "forbidden", 0},
	} {
		call := fmt.Sprintf(`%q, "params": {"day": %d, "user": "'%s'"}`, c.procedure, c.day, c.user)
		for _, document := range []string{`{"procedure": ` + strings.ReplaceAll(call, "'", "") + `}`, calling(call), delayed(call)} {
			l := newLab(t, engine.FormatTenants, string(doc.Canonical()))
			l.must(l.send("root", `{"body": "each d in [1, 2, 3]:\n  insert days {day: d}\ninsert bookings {day: 1, user: 'bob'}"}`))
			l.grant("ann", "call: [{procedure: "+c.procedure+", "+c.rule+"}]")
			v := l.send("ann", document)
			if document != delayed(call) && said(v) != c.code || strings.Contains(v.Outcome.Message, "bob") {
				t.Errorf("%s, %s: %s %s", c.rule, document, said(v), v.Outcome.Message)
			}
			l.wait(2000)
			l.wait(2000)
			if got := l.scan("bookings"); len(got) != 1+c.added {
				t.Errorf("%s, %s: the bookings are %v", c.rule, document, got)
			}
		}
	}
}
