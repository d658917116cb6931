package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"lockstep/engine"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/program"
)

func (s dropScene) raise(format uint32) dropScene {
	s.apply(entry.Encode(&entry.Format{TimeMillis: s.millis, Version: format}))
	return s
}

func (s dropScene) purge(name string, revision uint64) string {
	return s.apply(entry.Encode(&entry.Schema{Origin: s.origin(), TimeMillis: s.millis, Restore: entry.Restore{Name: name, Revision: revision, Purge: true}}))
}

func (s dropScene) operate(op program.Typed) string {
	it, _ := s.id("{}")
	it.Proc, it.Params, it.Source = int32(op.Proc), op.Params, op.Source
	return s.apply(entry.AppendBatch(nil, &entry.Batch{Origin: s.origin(), TimeMillis: s.millis, SchemaVersion: s.machine.Compiled().Version, Items: []entry.Item{it}}))
}

func TestRestoredColumnIsRequiredIfAllRowsHaveIt(t *testing.T) {
	const insert, remove = `{"steps": [{"insert": {"table": "t", "row": {"id": 3}}}]}`, `{"steps": [{"delete": {"table": "t", "key": [3]}}]}`
	run := func(docs ...string) func(dropScene) {
		return func(s dropScene) { s.want(s.entry(&datadriven.TestData{Input: strings.Join(docs, "\n")}), "committed") }
	}
	held := func(commit bool) func(dropScene) {
		return func(s dropScene) {
			typed, refusal := program.ParseTransaction([]byte(insert), s.machine.Compiled())
			if refusal != nil {
				s.t.Fatal(refusal)
			}
			s.want(s.operate(participant.Prepare{Attempt: "a", ID: entry.ID{Key: "k"}, Program: typed}.Operation()), "committed")
			s.crash(true)
			s.want(s.operate(participant.Decide{Attempt: "a", Commit: commit}.Operation()), "committed")
		}
	}
	const old, now = engine.FormatGuards - 1, engine.FormatGuards
	for name, c := range map[string]struct {
		dropped, restored uint32 // formats
		between           func(dropScene)
		listed, optional  bool
	}{
		"updated":              {now, now, func(s dropScene) { s.write(`{"id": 1, "n": 1}`) }, false, false},
		"inserted":             {now, now, run(insert), true, true},
		"speculated":           {now, now, run(`{"steps": [{"let": {"x": "1"}}]}`, insert), true, true},
		"inserted and deleted": {now, now, run(insert, remove), true, false},
		"committed part":       {now, now, held(true), true, true},
		"aborted part":         {now, now, held(false), false, false},
		"old format":           {old, old, func(dropScene) {}, true, true},
		"raised":               {old, now, func(dropScene) {}, true, false},
		"inserted and raised":  {old, now, run(insert), true, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newDropScene(t).raise(c.dropped)
			s.tables(narrowTable)
			c.between(s)
			s.raise(c.restored).crash(true)
			if drops, err := s.view().Drops(); err != nil || drops[0].Relaxed != c.listed {
				t.Errorf("the list has %+v, %v", drops, err)
			}
			s.want(s.restore("t.a", "", 0), "applied: true")
			doc := string(s.machine.Compiled().Doc.Canonical())
			if strings.Contains(doc, "optional") != c.optional {
				t.Errorf("optional should be %t in %s", c.optional, doc)
			}
			s.want(s.read("t"), `"a":"first"`, `"a":"second"`)
		})
	}
}

func TestPurgingADrop(t *testing.T) {
	s := newDropScene(t).raise(engine.FormatGuards - 1)
	s.tables(narrowTable)
	s.tables("")
	if answer := s.purge("t", 0); answer != "" || !s.stored("first") {
		t.Fatalf("an old format must pass over the entry, as old programs do: %q", answer)
	}
	s.raise(engine.FormatGuards)
	s.tables(narrowTable)
	s.tables("")
	s.want(s.purge("u", 0), "not_found")
	s.want(s.purge("t", 0), "[4 6]; choose one")
	s.want(s.purge("t", 4), "applied: true")
	s.want(s.purge("t", 4), "not_found")
	s.crash(true)
	drops, err := s.view().Drops()
	if err != nil || len(drops) != 1 || drops[0].Revision != 6 || drops[0].EndMillis != drops[0].TimeMillis+24*60*60*1000 {
		t.Errorf("only the later table should be left, for a day: %+v, %v", drops, err)
	}
	if s.stored("first") {
		t.Error("the data is still stored")
	}
}

func TestPlanNamesDeletedRowsAndMessages(t *testing.T) {
	const at = "a: {type: timestamp, default: tx.now}, b: {type: timestamp, default: \"tx.now + duration('1h')\"}"
	doc := func(columns, expires, topic string) string {
		return fmt.Sprintf("tables: {t: {key: [id], columns: {id: {type: int}, %s}%s}}\ntopics: {q: {%s}}", columns, expires, topic)
	}
	for _, c := range []struct{ old, next, want string }{
		{doc(at, "", ""), doc(at, ", expires: a", ""), "tables.t.expires 2 2"},
		{doc(at, "", ""), doc(at, ", expires: b", ""), "tables.t.expires 2 0"},
		{doc(at, ", expires: b", ""), doc(at, ", expires: a", ""), "tables.t.expires 2 2"},
		{doc(at, ", expires: b", ""), doc(strings.Replace(at, "b: {", "b: {from: old.a, ", 1), ", expires: b", ""), "tables.t.expires 2 2 feed"},
		{doc(at, "", ""), doc(at+", c: {type: timestamp, default: tx.now}", ", expires: c", ""), "tables.t.expires 2 2"},
		{doc(at, "", ""), doc(at+", c: {type: timestamp, optional: true, from: old.a}", ", expires: c", ""), "tables.t.expires 2 2"},
		{doc(at, "", ""), doc(at+", c: {type: timestamp, optional: true}", ", expires: c", ""), ""},
		{doc(at, ", expires: b", ""), doc(strings.Replace(at, "b: {", "c: {renamed_from: b, ", 1), ", expires: c", ""), ""},
		{doc(at, ", expires: b", ""), doc(at, "", ""), ""},
		{doc(at, "", "retain: {age: 2h}"), doc(at, "", "retain: {age: 1h}"), "messages"},
		{doc(at, "", "retain: {age: 2h}"), doc(at, "", "retain: {age: 3h, size: 1MiB}"), "messages"},
		{doc(at, "", "max_size: 4MiB"), doc(at, "", "max_size: 2MiB"), "messages"},
		{doc(at, "", "retain: {age: 2h, size: 1MiB}"), doc(at, "", "retain: {age: 3h}"), ""},
		{doc(at, "", ""), "topics: {q: {}}", "tables.t 2 0 feed"},
		{doc(at, "", ""), doc(at, ", indexes: {x: {columns: [a]}}", ""), ""},
		{doc(at, ", indexes: {x: {columns: [a]}}", ""), doc(at, "", ""), "callers"},
	} {
		s := dropScene{newScene(t)}.raise(engine.FormatTimers)
		s.feed()
		s.want(s.schema(&datadriven.TestData{Input: c.old}), "applied: true")
		s.want(s.write(`{"id": 1}, {"id": 2}`), `"inserted":2`)
		env, err := s.env.At(s.machine.Position().Language)
		if err != nil {
			t.Fatal(err)
		}
		r := s.view().Rehearse([]byte(c.next), env, 0, nil)
		var got []string
		for _, l := range r.Lost {
			got = append(got, fmt.Sprint(l.Place, " ", l.Rows, l.Expired))
		}
		for _, d := range r.Dependants {
			got = append(got, string(d.Kind))
		}
		if strings.Join(got, " ") != c.want || r.Problems != nil || r.Err != nil {
			t.Errorf("%s\nto %s\nhas %q, want %q; %v %v", c.old, c.next, got, c.want, r.Problems, r.Err)
		}
	}
}
