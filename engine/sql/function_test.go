package sql

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

// attempt plays a transaction function and its node.
type attempt struct {
	g       *group
	options engine.DraftOptions
	access  func(*schema.Table) (engine.RowFilter, error)

	items []json.RawMessage
	shown []engine.Shown
	draft *engine.Draft // of the last statement
}

func newAttempt(g *group, id entry.ID) *attempt {
	return &attempt{g: g, options: engine.DraftOptions{ID: id, BeganMillis: g.nowMillis, Seed: [16]byte{byte(g.index)}}}
}

func itemsOf(body []byte) []json.RawMessage {
	var doc struct{ Statements []json.RawMessage }
	must(0, json.Unmarshal(body, &doc))
	return doc.Statements
}

func bodyWith(items []json.RawMessage) []byte {
	return must(json.Marshal(map[string]any{"statements": items}))
}

// add returns what the function sees of another statement. After an error, that isn't added.
func (a *attempt) add(item json.RawMessage) (engine.Shown, error) {
	items := append(slices.Clone(a.items), item)
	tx, err := ParseEvaluation(bodyWith(items))
	if err != nil {
		return engine.Shown{}, err
	}
	a.options.TimeMillis = a.g.nowMillis
	d := a.g.view.Draft(a.options)
	caught := func(i int) bool { return i < len(a.shown) && a.shown[i].Failure != nil }
	if _, _, err := a.g.pool.EvaluateFunction(d, tx, caught, Options{Now: time.UnixMilli(a.options.BeganMillis), Access: a.access}); err != nil {
		return engine.Shown{}, err
	}
	shown, _, err := d.Try(engine.DryRunOptions{Who: a.g.who, TimeMillis: a.g.nowMillis})
	if err != nil {
		return engine.Shown{}, err
	}
	if len(shown) != len(items) || !reflect.DeepEqual(textsOf(shown[:len(a.shown)]), textsOf(a.shown)) {
		a.g.Fatalf("%s\nshows %q\nafter %q", bodyWith(items), textsOf(shown), textsOf(a.shown))
	}
	a.items, a.shown, a.draft = items, shown, d
	return shown[len(shown)-1], nil
}

func (a *attempt) rollBackTo(first int) {
	must(a.add(fmt.Appendf(nil, `{"rollback_to": %d}`, first)))
}

func textsOf(shown []engine.Shown) (texts []string) {
	for _, s := range shown {
		if s.Failure != nil {
			texts = append(texts, s.Failure.Code+": "+s.Failure.Message)
		} else {
			texts = append(texts, columnNoise.ReplaceAllString(string(s.Result), "$1 $2"))
		}
	}
	return texts
}

// functionItem is a statement, or else a rollback.
type functionItem struct {
	*generated
	rollBackTo int
}

// writeFunction lets a function catch its errors, and roll back to any earlier place.
func (p *pair) writeFunction() (*attempt, []functionItem) {
	a := newAttempt(p.group, entry.ID{Key: "t"})
	var items []functionItem
	for range 1 + p.author.IntN(3) {
		for _, s := range p.author.transaction() {
			if _, err := a.add(itemsOf(requestOf([]generated{s}))[0]); err != nil {
				p.Fatalf("%s: %v", s.text, err)
			}
			items = append(items, functionItem{generated: &s})
			if p.author.IntN(6) == 0 {
				first := p.author.IntN(len(items))
				a.rollBackTo(first)
				items = append(items, functionItem{rollBackTo: first})
			}
		}
	}
	p.tally["statements"] += len(items)
	return a, items
}

// compareFunction runs a function in SQLite, which must show it the same.
func (p *pair) compareFunction(a *attempt, items []functionItem) {
	// SQLite forgets the later savepoints at a rollback. They mean the same state as its target then.
	savepoints, numbers := make([]int, len(items)), make([]int64, len(items))
	undo := func(first, last int) {
		must(0, p.native.Exec(fmt.Sprint("rollback to s", savepoints[first])))
		p.number = numbers[savepoints[first]]
		for i := first; i <= last; i++ {
			savepoints[i] = savepoints[first]
		}
	}
	must(0, p.native.Exec("begin"))
	for i, item := range items {
		savepoints[i], numbers[i] = i, p.number
		must(0, p.native.Exec(fmt.Sprint("savepoint s", i)))
		if item.generated == nil {
			undo(item.rollBackTo, i)
			p.tally["rollbacks"]++
			continue
		}
		want, err := p.statementInSQLite(*item.generated)
		if (err == nil) != (a.shown[i].Failure == nil) {
			p.Fatalf("statement %d of %s\n got %s\nwant %v", i, bodyWith(a.items), textsOf(a.shown)[i], err)
		}
		if err != nil {
			undo(i, i)
			p.tally["caught failures"]++
			continue
		}
		var got statementResult
		must(0, json.Unmarshal(a.shown[i].Result, &got))
		if got, want := got.text(item.ordered), want.text(item.ordered); got != want {
			p.Fatalf("statement %d of %s\n got %s\nwant %s", i, bodyWith(a.items), got, want)
		}
	}
	must(0, p.native.Exec("commit"))
}

// A function commits only if it would see the same at its place in the log, also of what has failed or was undone.
func TestFunctionsSeeWhatSQLiteShowsInTheOrderOfTheLog(t *testing.T) {
	n := eachPair(t, func(p *pair) {
		p.author.focus = nil
		if p.author.IntN(2) == 0 {
			p.author.focus = &clubTables[p.author.IntN(len(clubTables))]
		}
		a, items := p.writeFunction()
		typed := must(a.draft.Commit("name"))
		others := p.author.IntN(2)
		for range others {
			p.log(p.next())
		}
		switch reply := p.submit(typed); {
		case describe(reply) == `{"attempt":"name"}`:
			p.compareFunction(a, items)
			p.tally[fmt.Sprint("commits after ", others)]++
		case others > 0 && reply.Outcome.Code == outcome.CodeStale:
			p.tally["stale functions"]++
		default:
			p.Fatalf("%s: %s", bodyWith(a.items), describe(reply))
		}
		p.compareRows(bodyWith(a.items))
	})
	for _, what := range []string{"rollbacks", "caught failures", "commits after 0", "commits after 1", "stale functions"} {
		if !t.Failed() && n[what] == 0 {
			t.Errorf("no case counts as %q", what)
		}
	}
}

// rowNumber is a part of tx.id in a default. A function counts the rows of its failed statements too.
var rowNumber = regexp.MustCompile(`/\d+"`)

func withoutRowNumbers(texts ...string) string {
	return rowNumber.ReplaceAllString(strings.Join(texts, ","), `"`)
}

// One group gets a function that catches every error. The other gets an execute of the statements that have succeeded.
func TestFunctionsHaveTheRightsAndResultsOfExecute(t *testing.T) {
	tally := map[string]int{}
	for seed := range uint64(*directSeeds) {
		t.Run(fmt.Sprint("seed ", seed+*writeSeed), func(t *testing.T) {
			author := directAuthor{Rand: rand.New(rand.NewPCG(seed+*writeSeed, 85))}
			both := twins{Rand: rand.New(rand.NewPCG(seed+*writeSeed, 86)), groups: [2]*guardedGroup{newGuardedGroup(t), newGuardedGroup(t)}, tally: tally}
			for i := range 100 {
				both.wait(1)
				both.maybeHappen()
				if both.held != "" {
					both.release()
				}
				caller := directCallers.Callers[min(author.IntN(4), 2)]
				both.compareFunction(&author, access.Who{Name: caller.Name, Token: caller.ID}, fmt.Sprint("t", i))
			}
		})
	}
	t.Log(tally)
	for _, what := range []string{"forbidden", "commits with changes", "during a change", "forks"} {
		if !t.Failed() && tally[what] == 0 {
			t.Errorf("no case counts as %q", what)
		}
	}
}

func (w *twins) compareFunction(author *directAuthor, who access.Who, key string) {
	function, plain := w.groups[0], w.groups[1]
	function.who, plain.who = who, who
	id := entry.ID{Caller: who.Name, Key: key}
	a := newAttempt(function.group, id)
	a.options.Access, a.access = engine.AccessPrint(directCallers.Append(nil)), function.visibleRows()
	var succeeded []json.RawMessage
	var results []string
	for range 3 {
		body := strings.ReplaceAll(string(author.transaction(function.view.Compiled())), "x, _revision", "x")
		for _, item := range itemsOf([]byte(body)) {
			shown, err := a.add(item)
			if _, refused := errors.AsType[*program.Refusal](err); refused {
				continue
			}
			if err != nil {
				function.Fatalf("%s: %v", item, err)
			}
			if shown.Failure == nil {
				succeeded, results = append(succeeded, item), append(results, textsOf([]engine.Shown{shown})...)
				continue
			}
			w.tally[shown.Failure.Code]++
			if strings.Contains(shown.Failure.Message, "has the transaction's revision") { // only the log can return it
				continue
			}
			// Both groups log it, so that their revisions stay alike.
			failing, failingID := bodyWith(append(slices.Clone(succeeded), item)), entry.ID{Caller: who.Name, Key: fmt.Sprint(key, ".", len(a.items))}
			function.evaluateAs(failingID, failing)
			want := plain.evaluateAs(failingID, failing)
			if !strings.HasPrefix(want, "aborted: "+shown.Failure.Code) || !strings.HasSuffix(want, shown.Failure.Message) {
				function.Fatalf("%s sends %s\n got %s\nwant %s", who.Name, bodyWith(a.items), shown.Failure, want)
			}
		}
	}
	if len(succeeded) == 0 {
		return
	}
	if got := describe(function.logAs(id, must(a.draft.Commit("name")))); got != `{"attempt":"name"}` {
		function.Fatalf("%s sends %s: %s", who.Name, bodyWith(a.items), got)
	}
	got, want := "["+withoutRowNumbers(results...)+"]", withoutRowNumbers(plain.evaluateAs(id, bodyWith(succeeded)))
	if got != want {
		function.Fatalf("%s sends %s\n got %s\nwant %s", who.Name, bodyWith(a.items), got, want)
	}
	w.tally["commits with changes"] += min(1, strings.Count(got, `"changes":1`))
	if got, want := withoutRowNumbers(function.contents()...), withoutRowNumbers(plain.contents()...); got != want {
		function.Fatalf("after %s\n got %s\nwant %s", bodyWith(a.items), got, want)
	}
}

// visibleRows returns the Access for the group's present caller.
func (g *guardedGroup) visibleRows() func(*schema.Table) (engine.RowFilter, error) {
	judge := access.NewJudge(&directCallers, g.view.Compiled(), g.view.Compiled().Env().Plain(), true).WithUpkeep(true)
	return func(t *schema.Table) (engine.RowFilter, error) {
		pass, abort := judge.Read(g.who, g.nowMillis, t, &lang.Meter{Limit: program.CostLimit})
		if abort != nil {
			g.Fatal(abort)
		}
		return pass.RowFilter(t), nil
	}
}

func TestARowExpiresAlikeForAFunctionsReadsAndWrites(t *testing.T) {
	g := newGroup(t, "# ordered\ntables: {t: {key: [id], expires: at, columns: {id: {type: int}, at: {type: timestamp}}}}")
	g.write("execute", "insert into t values (1, '1970-01-01T00:00:01Z')")
	g.nowMillis = 1500 // the log has had no entry since
	a := newAttempt(g, entry.ID{Key: "t"})
	for _, item := range itemsOf(bodyOf("select id from t ;; delete from t where id = 1", "")) {
		must(a.add(item))
	}
	if got := fmt.Sprint(textsOf(a.shown)); got != `[{"changes":0,"columns":[id int],"rows":[]} {"changes":0}]` {
		t.Error(got)
	}
	g.mustCommit(must(a.draft.Commit("name")))
}

func TestAFunctionKeepsItsTimeAndItsRandomValues(t *testing.T) {
	g := newGroup(t, `# ordered
tables:
  t:
    key: [id]
    columns: {id: {type: string, default: tx.uuid(0)}, made: {type: timestamp, default: tx.now}, luck: {type: int}, salt: {type: bytes}, at: {type: timestamp}}`)
	g.nowMillis = 1000
	a := newAttempt(g, entry.ID{Key: "t"})
	const insert = "insert into t (luck, salt, at) select random(), randomblob(8), datetime('now', 'subsec') from generate_series(1, 2) returning *"
	var seen []string
	for range 2 {
		var result struct{ Rows []json.RawMessage }
		must(0, json.Unmarshal(must(a.add(itemsOf(bodyOf(insert, ""))[0])).Result, &result))
		for _, row := range result.Rows {
			seen = append(seen, string(row))
		}
		g.nowMillis += 5000
	}
	g.mustCommit(must(a.draft.Commit("name")))
	stored, _, err := g.query(&Request{Text: "select * from t", SchemaOrder: true}, Options{})
	slices.Sort(seen)
	if err != nil || !slices.Equal(stored, seen) {
		t.Errorf("stored %s, %v\n  seen %s", stored, err, seen)
	}
	counts, _, _ := g.query(&Request{Text: "select count(distinct luck), count(distinct salt), count(distinct made), min(made = at) from t"}, Options{})
	if counts[0] != "[4,4,1,1]" {
		t.Errorf("got %s of %s", counts, stored)
	}
}
