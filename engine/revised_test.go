package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"lockstep/engine"
	"lockstep/engine/entry"
)

// priced returns a table t with more columns.
func priced(name, columns string) string {
	return name + " key: [id], columns: {id: {type: int}" + columns + "}}"
}

const (
	plainPrice = ", price: {type: int, default: 0}"
	inCents    = `, price: {type: int, default: 0, from: "old.price * 100"}`
)

// newPriceScene has the tables t and u. Revision 2 wrote their rows.
func newPriceScene(t *testing.T, format uint32) dropScene {
	s := dropScene{newScene(t)}
	s.apply(entry.Encode(&entry.Format{TimeMillis: s.millis, Version: format}))
	s.feed()
	s.tables(priced("t: {", plainPrice) + "," + priced("u: {", plainPrice))
	s.steps(`{"insert": {"table": "t", "row": {"id": 1, "price": 5}}}, {"insert": {"table": "u", "row": {"id": 1, "price": 7}}}`)
	return s
}

func (s dropScene) steps(steps string) string {
	return s.entry(&datadriven.TestData{Input: `{"steps": [` + steps + `]}`})
}

// evolve applies a schema in as many steps as it takes.
func (s dropScene) evolve(doc string) {
	s.t.Helper()
	if out := s.schema(&datadriven.TestData{Input: doc}); s.machine.Change() == nil {
		s.want(out, "applied: true")
		return
	}
	s.backfill(&datadriven.TestData{CmdArgs: []datadriven.CmdArg{{Key: "all"}}})
	s.finish(&datadriven.TestData{})
}

// expects reports whether a row of t passes an expect step.
func (s dropScene) expects(id int, revision uint64) bool {
	s.t.Helper()
	out := s.steps(fmt.Sprintf(`{"expect": {"table": "t", "key": [%d], "revision": %d}}`, id, revision))
	if !strings.Contains(out, "conflict") {
		s.want(out, "committed")
	}
	return !strings.Contains(out, "conflict")
}

func TestOtherValuesHaveAnotherRevision(t *testing.T) {
	const restore = "restore "
	u, renamed := ","+priced("u: {", plainPrice), ", cost: {type: int, default: 0, renamed_from: price}"
	const cost = ", cost: {type: int, default: 0}"
	for name, c := range map[string]struct {
		changes []string
		same    bool
	}{
		"converted":          {changes: []string{priced("t: {", inCents)}},
		"computed":           {changes: []string{priced("t: {", plainPrice+", tax: {type: int, from: old.price}")}},
		"added again":        {changes: []string{priced("t: {", ""), priced("t: {", plainPrice)}},
		"restored column":    {changes: []string{priced("t: {", ""), restore + "t.price"}},
		"restored table":     {changes: []string{u[1:], restore + "t"}},
		"reused column name": {changes: []string{priced("t: {", renamed), priced("t: {", cost), priced("t: {", cost+plainPrice)}},
		"replaced table":     {changes: []string{u[1:], priced("t: {renamed_from: u,", plainPrice)}},
		"reused table name": {changes: []string{
			priced("v: {renamed_from: t,", plainPrice) + u, priced("v: {", plainPrice) + u, priced("v: {", plainPrice) + "," + priced("t: {renamed_from: u,", plainPrice),
		}},
		"new column":     {changes: []string{priced("t: {", plainPrice+cost)}, same: true},
		"renamed column": {changes: []string{priced("t: {", renamed), priced("t: {", cost)}, same: true},
		"another table":  {changes: []string{priced("t: {", plainPrice) + "," + priced("u: {", inCents)}, same: true},
	} {
		for _, format := range []uint32{engine.FormatGuards - 1, engine.FormatGuards} {
			t.Run(fmt.Sprint(name, " in format ", format), func(t *testing.T) {
				s := newPriceScene(t, format)
				for _, change := range c.changes {
					if drop, ok := strings.CutPrefix(change, restore); ok {
						s.want(s.restore(drop, "", 0), "applied: true")
					} else {
						s.evolve("tables: {" + change + "}")
					}
				}
				s.crash(true)
				if got, want := s.expects(1, 2), c.same || format < engine.FormatGuards; got != want {
					t.Errorf("the old revision passes: got %t, want %t", got, want)
				}
			})
		}
	}
}

func TestRowsGetTheRevisionOfTheirConversion(t *testing.T) {
	s := newPriceScene(t, engine.FormatGuards)
	converted := &datadriven.TestData{Input: "tables: {" + priced("t: {", inCents) + "}"}
	s.schema(converted)
	s.backfill(&datadriven.TestData{})
	s.finish(&datadriven.TestData{CmdArgs: []datadriven.CmdArg{{Key: "abandon"}}})
	s.want(s.read("t"), `{"_revision":2,"id":1,"price":5}`)

	s.schema(converted)
	s.steps(`{"insert": {"table": "t", "row": {"id": 2, "price": 6}}}`)
	s.backfill(&datadriven.TestData{})
	s.want(s.read("t"), `{"_revision":2,"id":1,"price":5}`, `{"_revision":3,"id":2,"price":6}`)
	s.finish(&datadriven.TestData{})
	s.want(s.read("t"), `{"_revision":4,"id":1,"price":500}`, `{"_revision":4,"id":2,"price":600}`)
	if s.expects(2, 3) || !s.expects(2, 4) || !s.expects(3, 0) {
		t.Error("expect doesn't agree with the reads")
	}

	s.tables(priced("t: {", inCents+", note: {type: string, optional: true}"))
	s.steps(`{"update": {"table": "t", "key": [1], "set": {"price": 1}}}`)
	s.want(s.read("t"), `{"_revision":9,"id":1,`, `{"_revision":4,"id":2,`)
}
