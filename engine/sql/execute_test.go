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
	g.index++
	b := entry.Batch{Origin: entry.Origin{Proposer: 1, Sequence: g.index}, TimeMillis: g.nowMillis, SchemaVersion: g.view.Compiled().Version,
		Items: []entry.Item{{ID: entry.ID{Key: "t" + strconv.FormatUint(g.index, 10)}, Proc: -1, Params: t.Params, Source: t.Source}}}
	if err := g.machine.Apply(entry.Raw{Index: g.index, Cmd: entry.AppendBatch(nil, &b)}); err != nil {
		g.Fatal(err)
	}
	reply := must(g.machine.Commit())[0].Replies[0]
	g.view = must(engine.OpenView(g.store, g.machine.Compiled(), g.env))
	return reply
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
	d := g.view.Draft(engine.DraftOptions{TimeMillis: g.nowMillis, ID: entry.ID{Key: "t"}})
	if _, err := g.pool.Evaluate(d, must(ParseTransaction(bodyOf("insert into t values (1) returning id + 0", ""))), o, false); err != nil {
		t.Errorf("the node answers by itself: %v", err)
	}
}

// Another node, or this one a moment later, may have the memory.
func TestANodeWithoutMemoryAbortsNothing(t *testing.T) {
	err := new(evaluation).asAbort(guard(func() error { panic(syscall.ENOMEM) }), true)
	if r, ok := errors.AsType[*program.Refusal](err); !ok || r.Code != "overloaded" {
		t.Errorf("got %T: %[1]v", err)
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
