package engine_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/program"
)

const ruleIntegrity = "no reference dangles, and no number is skipped or repeated"

const (
	paperReference = ", references: folders, on_delete: set_null"
	linkedTables   = `
  folders: {key: [id], columns: {id: {type: int}, parent: {type: int, references: folders, on_delete: cascade}}}
  papers: {key: [id], columns: {id: {type: int}, folder: {type: int, optional: true` + paperReference + `}}}
  locks: {key: [id], expires: until, columns: {id: {type: int, references: folders}, until: {type: timestamp, default: "tx.now + duration('2s')"}}}
  tickets: {key: [id], columns: {id: {type: int}, nr: {type: int, sequence: true}}}`
)

// linkedDocument returns a transaction on linkedTables. It may draw a number before it aborts.
func linkedDocument(r *rand.Rand, ticket int) string {
	a, b := r.IntN(5), r.IntN(5)
	if r.IntN(8) == 0 {
		return fmt.Sprintf(`{"import": {"table": "folders", "existing": "update", "columns": ["id", "parent"], "rows": [[%d, %d], [%[2]d, %d]]}}`, a, b, r.IntN(5))
	}
	steps := oneOf(r,
		fmt.Sprintf("{upsert: {table: folders, row: {id: %d, parent: %d}}}", a, b),
		fmt.Sprintf("{upsert: {table: folders, row: {id: %d, parent: %[1]d}}}", a),
		fmt.Sprintf("{upsert: {table: papers, row: {id: %d, folder: %d}}}", a, b),
		fmt.Sprintf("{upsert: {table: locks, row: {id: %d}}}", a),
		fmt.Sprintf("{delete: {table: folders, key: [%d]}}", a),
		fmt.Sprintf("{delete: {table: papers, key: [%d]}}", a))
	if r.IntN(4) == 0 {
		steps = "{insert: {table: tickets, row: {id: params.id}}}, " + steps
	}
	return documentOf(fmt.Sprintf("{params: {id: %d}, steps: [%s]}", ticket, steps))
}

// brokenLink checks ruleIntegrity in linkedTables.
func (l *lab) brokenLink() string {
	tickets, seen := l.scan("tickets"), map[float64]bool{}
	for _, row := range tickets {
		nr := row["nr"].(float64)
		if seen[nr] || nr < 1 || int(nr) > len(tickets) {
			return fmt.Sprint("the tickets are ", tickets)
		}
		seen[nr] = true
	}
	return l.brokenRow()
}

func (m *mix) useReferences() {
	if document := linkedDocument(m.rng, m.id()); strings.HasPrefix(document, `{"import"`) {
		m.send("root", document) // it can be neither a part nor a dry run
	} else {
		m.sendAnyhow("root", "%s", document)
	}
}

func (m *mix) checkReferences() {
	if !m.schema.linked {
		return
	}
	if broken := m.brokenLink(); broken != "" {
		m.fail(ruleIntegrity, "%s", broken)
	}
}

// sendTogether orders documents in one entry, which the lab executes speculatively.
func (l *lab) sendTogether(documents ...string) {
	b := entry.Batch{Origin: l.origin(), TimeMillis: l.millis, SchemaVersion: l.machine.Compiled().Version}
	for _, document := range documents {
		t, refusal := program.ParseTransaction([]byte(document), l.machine.Compiled())
		if refusal != nil {
			l.t.Fatal(refusal)
		}
		l.counter++
		b.Items = append(b.Items, entry.Item{ID: entry.ID{Key: fmt.Sprint("k", l.counter), Caller: "root"}, Token: "t-root", Proc: int32(t.Proc), Source: t.Source, Params: t.Params})
	}
	l.log(entry.AppendBatch(nil, &b))
}

// A reference is added and removed again and again, between speculation and prepared parts.
func TestNoInterleavingLeavesADanglingReference(t *testing.T) {
	const with = "tables:" + linkedTables
	var adopted uint64
	endings := map[bool]int{}
	for seed := range max(*mixSeeds/4, 1) {
		l, r := newLab(t, engine.NewestFormat, with), rand.New(rand.NewPCG(seed, 1))
		var held []string
		for step := range 400 {
			switch n := r.IntN(10); {
			case n < 3:
				l.sendTogether(linkedDocument(r, 3*step), linkedDocument(r, 3*step+1), linkedDocument(r, 3*step+2))
			case n == 3:
				attempt, _ := l.hold("root", linkedDocument(r, 3*step))
				held = append(held, attempt)
			case n < 6 && len(held) > 0:
				l.decide(held[0], r.IntN(4) > 0)
				held = held[1:]
			case n < 7:
				l.millis += 3000
			case l.machine.Change() == nil:
				l.propose(oneOf(r, with, strings.Replace(with, paperReference, "", 1)))
			default:
				if l.advanceChange(2); l.machine.Change() == nil {
					endings[l.machine.Compiled().Table("papers").References != nil]++
				}
			}
			if broken := l.brokenLink(); broken != "" {
				t.Fatalf("seed %d, step %d: %s", seed, step, broken)
			}
		}
		_, taken := l.machine.Speculated()
		adopted += taken
	}
	if adopted == 0 || len(endings) != 2 {
		t.Errorf("%d guesses were adopted, and the changes have succeeded %v", adopted, endings)
	}
}

func TestAPlanNamesTheRolesThatACascadeBreaks(t *testing.T) {
	l := newLab(t, engine.NewestFormat, "tables:"+strings.Replace(linkedTables, paperReference, "", 1))
	old := l.machine.Compiled()
	l.mustChange("tables:" + linkedTables)
	for tables, want := range map[string]int{"folders": 1, "folders, papers": 0, `folders, "*"`: 0, "papers": 0} {
		role, _ := access.Parse([]byte("{role: r, write: [" + tables + "]}"))
		if got := role.Broken(old, l.machine.Compiled()); len(got) != want {
			t.Errorf("write: [%s]: %q", tables, got)
		}
	}
}
