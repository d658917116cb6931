package engine_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

// samplesOfTypes has an expression of each type that isn't text.
var samplesOfTypes = map[string]string{
	"bool": "true", "int": "7", "uint": "7u", "double": "0.1 + 1.1", "decimal": "decimal('7.25')",
	"timestamp": "timestamp(90)", "date": "date('1970-01-02')", "duration": "duration('1.5s')",
}

var columnTypes = strings.Fields("bool int uint double decimal timestamp date duration string bytes json")

// sampleFor returns a value of one type that has a meaning in another.
func sampleFor(from, to string) string {
	text := "'7'"
	if sample := samplesOfTypes[to]; sample != "" {
		text = "string(" + sample + ")"
	}
	switch from {
	case "string", "json":
		return text
	case "bytes":
		return "bytes(" + text + ")"
	}
	return samplesOfTypes[from]
}

// proposedFrom returns the from that the refusal of a schema proposes.
func (l *lab) proposedFrom(document string) string {
	l.t.Helper()
	doc, _ := schema.Parse([]byte(document))
	_, _, problems := program.Build(l.machine.Compiled(), doc, l.machine.Compiled().Env().Plain())
	found := regexp.MustCompile(`such as (?:from: )?("[^"]*")`).FindStringSubmatch(fmt.Sprint(problems))
	if found == nil {
		l.t.Fatalf("%s: no advice in %v", document, problems)
	}
	return ", from: " + found[1]
}

func tableWith(typ, more string) string {
	return "tables: {t: {key: [id], columns: {id: {type: int}, v: {type: " + strings.Replace(typ, "decimal", "decimal, scale: 2", 1) + more + "}}}}"
}

func TestTheProposedFromConvertsEveryPairOfTypes(t *testing.T) {
	const optional = ", optional: true"
	for _, from := range columnTypes {
		for _, to := range columnTypes {
			for _, presence := range []string{optional, ""} {
				if from == to && presence == optional {
					continue
				}
				t.Run(from+" to "+to+presence, func(t *testing.T) {
					l := newLab(t, engine.NewestFormat, tableWith(from, optional))
					l.must(l.send("root", `{"steps": [{"insert": {"table": "t", "row": {"id": 1, "v": "`+sampleFor(from, to)+`"}}}, {"insert": {"table": "t", "row": {"id": 2}}}]}`))
					advice := l.proposedFrom(tableWith(to, presence))
					l.mustChange(tableWith(to, presence+advice))
					if rows := l.scan("t"); rows[0]["v"] == nil || (rows[1]["v"] == nil) != (presence == optional) {
						t.Errorf("%s gives %v", advice, rows)
					}
				})
			}
		}
	}
}

func TestTheProposedFromDiffersFromTheOneThatRan(t *testing.T) {
	for _, format := range []uint32{engine.FormatGuards, engine.NewestFormat} {
		l, last := newLab(t, format, tableWith("int", "")), ""
		l.must(l.send("root", `{"steps": [{"insert": {"table": "t", "row": {"id": 1, "v": 7}}}]}`))
		for _, next := range []string{"int, optional: true", "json, optional: true", "string, one_of: ['7']", "double"} {
			last = l.proposedFrom(tableWith(next, last))
			l.mustChange(tableWith(next, last))
		}
		if got := fmt.Sprint(l.scan("t")[0]["v"]); got != "7" {
			t.Errorf("format %d: the value is %s", format, got)
		}
	}
}

func TestALoggedRefusalKeepsItsProposal(t *testing.T) {
	l := newLab(t, engine.FormatGuards, tableWith("double", ", optional: true"))
	for typ, want := range map[string]string{"decimal": `from: "decimal(old.v)"`, "json": `from: "old.v"`, "double": `from: "old.v"`} {
		if got := l.propose(tableWith(typ, "")).Outcome.Message; !strings.HasSuffix(got, want) {
			t.Errorf("%s: %s", typ, got)
		}
	}
}

func TestALoggedRefusalKeepsTheUsersText(t *testing.T) {
	l := newLab(t, engine.FormatGuards, tableWith("int", ""))
	const field = "write uint(int(...)) around it"
	l.wantIn(l.propose(tableWith("int", ", "+field+": 1")).Outcome.Message, field)
}

func TestOnlyAnswersHaveBetterAdviceThanAReleasedLanguage(t *testing.T) {
	l := newLab(t, engine.FormatGuards, tableWith("decimal", ", from: old.v"))
	l.wantIn(l.propose(tableWith("uint", ", from: old.v")).Outcome.Message, `present values, such as "old.v" to keep them`)
	next := tableWith("uint", ", from: old.v * 2")
	l.wantIn(l.propose(next).Outcome.Message, "write uint(...) around it")
	env := l.machine.Compiled().Env().Plain()
	problems := l.view().Rehearse([]byte(next), env, 0, nil).Problems
	l.wantIn(fmt.Sprint(problems), "write uint(...) around it") // an abort quotes the compiler too
	schema.HintLanguage(problems, env.Version())
	l.wantIn(fmt.Sprint(problems), "write uint(int(...)) around it")
}
