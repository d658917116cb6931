package topic_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/topic"
)

// dependants returns what declaring other topics would do to the consumers of jobs.
func (g *group) dependants(topics string) (details string) {
	doc, _ := schema.Parse([]byte("topics: {" + topics + "}"))
	next, _, problems := program.BuildAt(g.Compiled(), doc, must(g.env.At(g.Position().Language)), &lang.Tx{})
	same(g.t, "problems", problems, nil)
	for _, d := range must(g.read().Dependants(g.Compiled().Topic("jobs"), next)) {
		details += fmt.Sprintf("%s %d: %s", d.Name, d.Count, d.Detail)
	}
	return details
}

func mentions(t *testing.T, text, part string) {
	t.Helper()
	if !strings.Contains(text, part) {
		t.Fatalf("%q lacks %q", text, part)
	}
}

func TestAFilterKeepsItsMeaningOrFails(t *testing.T) {
	const day = "timestamp('2026-01-01T00:00:00Z')"
	for filter, breaks := range map[string]bool{
		"value.at == " + day: true, day + " in value.all": true, "value.x / 4.0 > 2.0": true, "value.big == 9007199254740993": true,
		"timestamp(value.at) == " + day: false, "value.n > 1 && value.x > 2.0": false, "key == ''": false,
		"!has(value.note)": true, "value.note == null": true, "key != 'at' && value.n == 2": false,
	} {
		g := guardedGroup(t, "jobs: {value: {at: timestamp, all: [timestamp], n: int, big: int, x: double, 'note?': string}}")
		g.consume(topic.Config{Filter: filter})
		g.send(1, "", `{"at":"2026-01-01T00:00:00Z","all":["2026-01-01T00:00:00Z"],"n":2,"big":"9007199254740993","x":10,"note":null}`)
		listed := g.dependants("jobs: {}")
		g.declare("jobs: {}")
		same(t, filter, []bool{listed != "", g.status().Broken != ""}, []bool{breaks, breaks})
		if breaks {
			mentions(t, listed, "jobs/worker 1: the consumer jobs/worker has a filter")
			mentions(t, g.try(topic.Receive(worker, 1, 0)).Message, "give it another filter")
			same(t, "the same filter", g.try(topic.PutConsumer(worker, topic.Config{Filter: filter}, topic.From{})).Code, program.CodeInvalid)
			g.consume(topic.Config{Filter: "timestamp(value.at) == " + day})
		}
		same(t, filter, len(g.receive(1)), 1)
	}
}

// kill makes a message dead, and returns the number of dead letters.
func (g *group) kill(value string) uint64 {
	g.send(1, "", value)
	g.do(topic.Retry(worker, receipts(g.receive(1)), 0, ""))
	return must(g.read().Topic("dead")).Messages
}

func TestDeadLettersMayHaveNewOptionalFields(t *testing.T) {
	const wider = `jobs: {value: {n: int, "note?": string}}, dead: {value: {n: int}}`
	g := guardedGroup(t, "jobs: {value: {n: int}}, dead: {value: {n: int}}")
	cfg := topic.Config{Attempts: 1, DeadLetters: "dead"}
	g.consume(cfg)
	same(t, "dependants", g.dependants(wider), "")
	g.declare(wider)
	same(t, "letters", g.kill(`{"n":1,"note":"x"}`), 1)
	g.consume(cfg)

	reviewer := topic.Ref{Topic: "dead", Consumer: "reviewer"}
	g.do(topic.PutConsumer(reviewer, topic.Config{Filter: "value.n == 1"}, topic.From{}))
	got := result[topic.Received](g, topic.Receive(reviewer, 1, 0))
	same(t, "value", string(must(g.read().Deliveries(reviewer, &got))[0].Value), `{"n":1,"note":"x"}`)

	const other = "jobs: {}, dead: {value: {n: int}}"
	mentions(t, g.dependants(other), "can't write dead letters to dead")
	g.declare(other)
	mentions(t, g.status().LastError, "has another type")
	same(t, "letters", g.kill("2"), 1)
}

func TestDeadLettersDoNotPassToANamesake(t *testing.T) {
	g := guardedGroup(t, "jobs: {}, dead: {}")
	cfg := topic.Config{Attempts: 1, DeadLetters: "dead"}
	g.consume(cfg)
	mentions(t, g.dependants("jobs: {}"), "loses dead")
	g.declare("jobs: {}")
	g.declare("jobs: {}, dead: {}")
	same(t, "letters", g.kill("1"), 0)
	mentions(t, g.status().LastError, "was dropped")
	g.consume(cfg)
	same(t, "letters", g.kill("2"), 1)
	mentions(t, g.dependants("dead: {}"), "jobs/worker 2: the consumer jobs/worker is deleted with its topic")
}

func TestAPauseKeepsItsMarkFromFormat9On(t *testing.T) {
	for format, want := range map[uint32]string{engine.FormatUpkeep: "value > 2", engine.FormatTenants: topic.PauseMark + "value > 2"} {
		g := newGroup(t, "jobs: {value: int}")
		g.apply(entry.Encode(&entry.Format{TimeMillis: g.now, Version: format}))
		g.consume(topic.Config{Filter: topic.WithPauseMark("value > 1")})
		g.do(topic.Pause(worker))
		g.consume(topic.Config{Filter: "value > 2"})
		same(t, "the filter during the pause", g.status().Filter, want)
		g.do(topic.Resume(worker))
		g.consume(topic.Config{Filter: "value > 2"})
		same(t, "the filter after it", g.status().Filter, "value > 2")
	}
}
