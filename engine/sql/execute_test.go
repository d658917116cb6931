package sql

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// bodyOf returns the request for a line of a transcript. " ;; " separates its statements. Each may
// end with " @ PARAMS", and then with " => EXPECTED CHANGES".
func bodyOf(line, batches string) []byte {
	var list []string
	for text := range strings.SplitSeq(line, " ;; ") {
		text, expect, _ := strings.Cut(text, " => ")
		text, params, _ := strings.Cut(text, " @ ")
		list = append(list, fmt.Sprintf(`{"sql": %q, "params": %s, "expect_changes": %s}`, text, cmp.Or(params, "null"), cmp.Or(expect, "null")))
	}
	return fmt.Appendf(nil, `{"statements": [%s], "batches": %s}`, strings.Join(list, ", "), cmp.Or(batches, "null"))
}

// evaluate evaluates a request on the present snapshot.
func (g *group) evaluate(body []byte, preview bool) (Evaluated, error) {
	tx, err := ParseTransaction(body)
	if err != nil {
		return Evaluated{}, err
	}
	d := g.view.Draft(engine.DraftOptions{TimeMillis: g.nowMillis, Seed: [16]byte{byte(g.index), byte(g.index >> 8)}, ID: entry.ID{Key: "t"}})
	return g.pool.Evaluate(d, tx, Options{Now: time.UnixMilli(g.nowMillis)}, preview)
}

// submit logs a transaction under a new id.
func (g *group) submit(t program.Typed) outcome.Reply {
	next := g.index + 1
	return g.log(entry.AppendBatch(nil, &entry.Batch{Origin: entry.Origin{Proposer: 1, Sequence: next}, TimeMillis: g.nowMillis, SchemaVersion: g.view.Compiled().Version,
		Items: []entry.Item{{ID: entry.ID{Caller: g.who.Name, Key: "t" + strconv.FormatUint(next, 10)}, Token: g.who.Token, Proc: -1, Params: t.Params, Source: t.Source}}}))[0]
}

func (g *group) log(cmd []byte) []outcome.Reply {
	g.index++
	if err := g.machine.Apply(entry.Raw{Index: g.index, Cmd: cmd}); err != nil {
		g.Fatal(err)
	}
	replies := must(g.machine.Commit())[0].Replies
	g.view = must(engine.OpenView(g.store, g.machine.Compiled(), g.env))
	return replies
}

var columnNoise = regexp.MustCompile(`\{"name":"((?:[^"\\]|\\.)*)","type":"(\w+)"\}`)

func describe(reply outcome.Reply) string {
	switch o := reply.Outcome; {
	case reply.Kind != outcome.Executed:
		return "again: " + o.Message
	case !o.Committed:
		return fmt.Sprintf("aborted: %s at %s: %s", o.Code, o.Step, o.Message)
	default:
		return columnNoise.ReplaceAllString(string(o.Result), "$1 $2")
	}
}

// write runs a line of the commands that write:
//
//	execute   evaluates a transaction and logs it
//	evaluate  only evaluates it
//	submit    logs the first of those that is left; the line says which that is
//	batches   runs a statement to its end, with the options that follow " with "
func (g *group) write(command, line string) string {
	switch command {
	case "submit":
		next := g.evaluated[0]
		g.evaluated = g.evaluated[1:]
		return describe(g.submit(next))
	case "batches":
		return g.batches(line)
	}
	done, err := g.evaluate(bodyOf(line, ""), false)
	switch {
	case err != nil:
		return err.Error()
	case command == "evaluate":
		g.evaluated = append(g.evaluated, done.Typed)
		return "evaluated"
	}
	return describe(g.submit(done.Typed))
}

func (g *group) batches(line string) string {
	line, options, _ := strings.Cut(line, " with ")
	body := bodyOf(line, cmp.Or(options, `{"run": 1, "rows": 1000}`))
	var out []string
	for count := 1; ; count++ {
		done, err := g.evaluate(body, count == 1)
		if err != nil {
			return err.Error()
		}
		if done.Preview != nil {
			out = append(out, string(must(json.Marshal(done.Preview))))
		}
		reply := g.submit(done.Typed)
		var p struct {
			Done   bool
			Failed []json.RawMessage
		}
		if err := json.Unmarshal(reply.Outcome.Result, &p); err != nil || p.Done || len(p.Failed) > 0 && !strings.Contains(options, "skip") || count == 1000 {
			return strings.Join(append(out, fmt.Sprintf("batch %d: %s", count, describe(reply))), "\n")
		}
	}
}

func TestTheLogJudgesARowWhoseConditionHitsALimit(t *testing.T) {
	g := newGroup(t, "# ordered\ntables: {t: {key: [id], columns: {id: {type: int}}}}")
	o := Options{Access: func(*schema.Table) (engine.RowFilter, error) {
		return func(value.Value) (bool, error) { return false, access.Refuse("too costly") }, nil
	}}
	table := access.Table{On: true, Roles: []string{"role: r\nwrite: [{table: t, when: row.id > 5}]"}, Callers: []access.Caller{{ID: "1", Name: "ann", Roles: []string{"r"}}}}
	g.log(entry.Encode(&entry.Access{Origin: entry.Origin{Proposer: 1, Sequence: g.index + 1}, TimeMillis: g.nowMillis, Version: 1, Table: table.Append(nil)}))
	g.who = access.Who{Name: "ann", Token: "1"}
	for id, want := range map[int]string{1: "aborted: forbidden", 6: "again"} {
		d := g.view.Draft(engine.DraftOptions{TimeMillis: g.nowMillis, ID: entry.ID{Key: "t"}, Access: engine.AccessPrint(table.Append(nil))})
		done, err := g.pool.Evaluate(d, must(ParseTransaction(bodyOf(fmt.Sprintf("insert into t values (%d) returning id + 0", id), ""))), o, false)
		if err != nil {
			t.Fatalf("the node answers by itself: %v", err)
		}
		if got := describe(g.submit(done.Typed)); !strings.HasPrefix(got, want) || strings.Contains(got, "too costly") {
			t.Errorf("row %d: %s", id, got)
		}
	}
}

// Another node, or this one a moment later, may succeed.
func TestAFailureOfOneNodeAbortsNothing(t *testing.T) {
	for cause, want := range map[any]string{syscall.ENOMEM: "overloaded", "unknown": "unavailable"} {
		err := new(evaluation).asAbort(guard(func() error { panic(cause) }), true)
		if r, ok := errors.AsType[*program.Refusal](err); !ok || r.Code != want {
			t.Errorf("%v: got %T: %[2]v", cause, err)
		}
	}
}

// A node may evaluate on a snapshot from before a membership has ended.
func TestTheLogCertifiesTheLookupsOfRoles(t *testing.T) {
	g := newGroup(t, "# ordered\ntables: {members: {key: [id], columns: {id: {type: int}}}, t: {key: [id], columns: {id: {type: int}}}}")
	g.write("execute", "insert into members values (1), (2)")
	members := g.view.Compiled().Table("members")
	for removed, want := range []string{"changes", "again: other transactions"} {
		d := g.view.Draft(engine.DraftOptions{TimeMillis: g.nowMillis, ID: entry.ID{Key: "t"}})
		d.LookedUp(members, keyspace.AppendRowKey(nil, members, []value.Value{value.OfInt(2)}))
		done := must(g.pool.Evaluate(d, must(ParseTransaction(bodyOf("select * from t", ""))), Options{}, false))
		g.write("execute", fmt.Sprint("delete from members where id = ", removed+1))
		if got := describe(g.submit(done.Typed)); !strings.Contains(got, want) {
			t.Errorf("without member %d: %s", removed+1, got)
		}
	}
}
