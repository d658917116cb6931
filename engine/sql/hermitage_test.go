package sql

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
)

// anomalies has those that Martin Kleppmann's Hermitage describes (https://github.com/ept/hermitage), as whole
// transactions. The table begins with the values 10 and 20. The second transaction is evaluated before the first commits.
var anomalies = []struct {
	name, first, steps, second string // steps does the same as first
	// The second's result and the table, if it runs after the first, or alone.
	after, alone string
}{
	{"G0, write cycles", "update t set v = 11 where id = 1 ;; update t set v = 21 where id = 2", setTo(1, 11) + "," + setTo(2, 21),
		"update t set v = 12 where id = 1 ;; update t set v = 22 where id = 2", " 12,22", " 12,22"},
	{"G1a and G1b, aborted and intermediate reads", "update t set v = 101 where id = 1 ;; update t set v = 11 where id = 1", setTo(1, 101) + "," + setTo(1, 11),
		"select v from t where id = 1", "[[11]] 11,20", "[[10]] 10,20"},
	{"G1c, circular information flow", "update t set v = 11 where id = 1 ;; select v from t where id = 2", setTo(1, 11) + `, {"get": {"table": "t", "key": [2]}}`,
		"update t set v = 22 where id = 2 ;; select v from t where id = 1", "[[11]] 11,22", "[[10]] 10,22"},
	{"OTV and G-single, a transaction is seen in part", "update t set v = 12 where id = 1 ;; update t set v = 18 where id = 2", setTo(1, 12) + "," + setTo(2, 18),
		"select v from t where id = 1 ;; select v from t where id = 2", "[[12]][[18]] 12,18", "[[10]][[20]] 10,20"},
	{"PMP, a phantom in a read", "insert into t values (3, 30)", insertOf(3, 30),
		"select id from t where v = 30 ;; select id from t where v % 3 = 0", "[[3]][[3]] 10,20,30", "[][] 10,20"},
	{"PMP, a phantom in a write", "update t set v = v + 10", setTo(1, 20) + "," + setTo(2, 30),
		"delete from t where v = 20 returning id", "[[1]] 30", "[[2]] 10"},
	{"P4, lost update", "update t set v = v + 50 where id = 1", setTo(1, 60),
		"update t set v = v + 1 where id = 1", " 61,20", " 11,20"},
	{"G2-item, write skew", "update t set v = 0 where id = 1 and (select v from t where id = 2) > 0", `{"get": {"table": "t", "key": [2]}},` + setTo(1, 0),
		"update t set v = 0 where id = 2 and (select v from t where id = 1) > 0", " 0,20", " 10,0"},
	{"G2, write skew with a phantom", "insert into t select 3, 30 where not exists (select 1 from t where v between 25 and 50)", insertOf(3, 30),
		"insert into t select 4, 42 where not exists (select 1 from t where v between 25 and 50)", " 10,20,30", " 10,20,42"},
	{"G2, with a key that is missing", "insert into t select 3, 30 where not exists (select 1 from t where id = 4)", insertOf(3, 30),
		"insert into t select 4, 42 where not exists (select 1 from t where id = 3)", " 10,20,30", " 10,20,42"},
}

func setTo(id, v int) string {
	return fmt.Sprintf(`{"update": {"table": "t", "key": [%d], "set": {"v": %d}}}`, id, v)
}

func insertOf(id, v int) string {
	return fmt.Sprintf(`{"insert": {"table": "t", "row": {"id": %d, "v": %d}}}`, id, v)
}

func TestNoAnomalyOccurs(t *testing.T) {
	for _, indexes := range []string{"", ", indexes: {by_v: {columns: [v]}}"} {
		g := newGroup(t, "# ordered\ntables: {t: {key: [id], columns: {id: {type: int}, v: {type: int}}"+indexes+"}, other: {key: [id], columns: {id: {type: int}}}}")
		for _, a := range anomalies {
			for _, first := range []string{"SQL", "a hold that commits", "a hold that aborts"} {
				g.write("execute", "delete from t ;; insert into t values (1, 10), (2, 20)")
				want, attempt := a.after, fmt.Sprint(g.index)
				if first != "SQL" {
					steps, _ := program.ParseTransaction([]byte(`{"steps": [`+a.steps+`]}`), g.view.Compiled())
					g.mustCommit(participant.Prepare{Attempt: attempt, ID: entry.ID{Key: attempt}, Program: steps}.Operation().Own())
					g.write("execute", "insert into other select coalesce(max(id), 0) + 1 from other") // the snapshot is after the prepare
				}
				second := must(g.evaluate(bodyOf(a.second, ""), false)).Typed
				if first == "SQL" {
					g.mustCommit(must(g.evaluate(bodyOf(a.first, ""), false)).Typed)
				} else {
					if reply := g.submit(second); reply.Outcome.Code != outcome.CodeHeld {
						t.Errorf("%s%s: beside a hold: %s", a.name, indexes, describe(reply))
					}
					g.mustCommit(participant.Decide{Attempt: attempt, Commit: first == "a hold that commits"}.Operation().Own())
				}
				reply := g.submit(second)
				if first == "a hold that aborts" {
					want = a.alone
				} else if reply.Outcome.Code == outcome.CodeStale {
					reply = g.submit(must(g.evaluate(bodyOf(a.second, ""), false)).Typed)
				}
				got := ""
				for _, rows := range strings.Split(describe(reply), `"rows":`)[1:] {
					got += rows[:strings.Index(rows, "}")]
				}
				table, _, _ := g.query(&Request{Text: "select group_concat(v order by id) from t"}, Options{})
				if got += " " + strings.Trim(table[0], `["]`); got != want || !reply.Outcome.Committed {
					t.Errorf("%s%s: after %s: got %s, want %s (%s)", a.name, indexes, first, got, want, describe(reply))
				}
			}
		}
	}
}

func (g *group) mustCommit(t program.Typed) {
	if reply := g.submit(t); !reply.Outcome.Committed {
		g.Fatal(describe(reply))
	}
}
