package node_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

const functionSchema = `tables:
  t: {key: [id], columns: {id: {type: int}, v: {type: int}}}
  orders: {key: [id], columns: {id: {type: int, sequence: true}, at: {type: timestamp, default: tx.now}, code: {type: string, default: tx.uuid(0)}}}
  notes: {key: [id], columns: {id: {type: int}, owner: {type: string}, text: {type: string}}, indexes: {by_text: {columns: [text], unique: true}}}`

// functionUser is an application with a client.
type functionUser struct {
	*testing.T
	client *client.Client
	group  string
}

func newFunctionUser(t *testing.T, group, token string, transport http.RoundTripper, nodes ...*member) *functionUser {
	cfg := client.Config{Token: token, Timeout: wait.Patience, Transport: transport}
	for _, m := range nodes {
		cfg.Servers = append(cfg.Servers, m.cfg.HTTP)
	}
	c, err := client.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return &functionUser{t, c, group}
}

// ask returns the rows of a statement, its number of changes, or the code of its error.
func ask(ctx context.Context, tx *client.Tx, sql string, params ...any) string {
	results, err := tx.Execute(ctx, client.Statement{SQL: sql, Params: params})
	return resultText(results, err)
}

func resultText(results []client.StatementResult, err error) string {
	if p, ok := errors.AsType[*client.Problem](err); ok {
		return p.Code
	}
	if err != nil {
		return err.Error()
	}
	last := results[len(results)-1]
	if last.Columns == nil {
		return fmt.Sprint(last.Changes)
	}
	return fmt.Sprintf("%s", last.Rows)
}

func (u *functionUser) execute(texts ...string) string {
	var list []client.Statement
	for _, text := range texts {
		list = append(list, client.Statement{SQL: text})
	}
	var e *client.Executed
	var err error
	client.OutsideTransaction(func() { // it plays the rivals of functions too
		e, err = u.client.Execute(u.Context(), u.group, list, "")
	})
	if err != nil {
		u.Fatal(err)
	}
	return resultText(e.Results, nil)
}

// play runs lines such as "2: select … => [[10]]" in as many open transactions as they name.
func (u *functionUser) play(script string) {
	u.Helper()
	open := map[string]*client.Tx{}
	for line := range strings.SplitSeq(script, "\n") {
		if got, want, _ := u.playLine(open, line); got != want {
			u.Errorf("%s: got %s", strings.TrimSpace(line), got)
		}
	}
}

// playLine runs one line of a script. ifBehind is the answer that the line also allows from a copy that lacks the last commit.
func (u *functionUser) playLine(open map[string]*client.Tx, line string) (got, want, ifBehind string) {
	name, rest, _ := strings.Cut(strings.TrimSpace(line), ": ")
	text, results, _ := strings.Cut(rest, " => ")
	want, ifBehind, _ = strings.Cut(results, ", or if behind ")
	if open[name] == nil {
		open[name] = u.client.Begin(u.Context(), u.group, "")
	}
	if text != "commit" {
		return ask(u.Context(), open[name], text), want, ifBehind
	}
	if _, err := open[name].Commit(u.Context()); err != nil {
		return resultText(nil, err), want, ifBehind
	}
	return "ok", want, ifBehind
}

// interleavings are the cases that Hermitage lacks.
var interleavings = map[string]string{
	"a decision by a caught error": `1: insert into t values (1, 0) => already_exists
		1: insert into t values (3, 0) => 1
		2: delete from t where id = 1 => 1
		2: commit => ok
		1: commit => results_changed`,
	"an insert that would now fail": `1: insert into t values (3, 0) => 1
		2: insert into t values (3, 1) => 1
		2: commit => ok
		1: commit => results_changed`,
	"a number that was seen": `1: insert into orders default values returning id - id => [[0]]
		2: insert into orders default values => 1
		3: insert into orders default values returning id > 0 => [[1]]
		4: insert into orders default values returning id => [[1]]
		1: commit => ok
		2: commit => ok
		3: commit => ok
		4: commit => results_changed`,
	"a limit that comes from unseen rows": `1: select count(*) from t => [[2]]
		2: insert into t values (3, 9000) => 1
		2: commit => ok
		1: insert into t select 10 + value, 0 from generate_series(1, (select max(v) from t)) => results_changed
		3: insert into t select 10 + value, 0 from generate_series(1, 9000) => cost_exceeded
		3: commit => cost_exceeded`,
	"a refused statement": `1: select nothing from t => invalid
		1: delete from missing => unknown_table
		1: update t set v = 1 returning _revision => invalid
		1: select v from t => [[10] [20]]
		1: commit => ok`,
}

func TestInterleavedFunctionsHaveNoAnomaly(t *testing.T) {
	t.Parallel()
	m, admin := guardedNode(t, engine.NewestFormat, functionSchema)
	scripts := maps.Clone(hermitage)
	maps.Copy(scripts, interleavings)
	for name, script := range scripts {
		t.Run(name, func(t *testing.T) {
			u := newFunctionUser(t, "g", admin, nil, m)
			u.execute("delete from t", "insert into t values (1, 10), (2, 20)")
			u.play(script)
		})
	}
}

// increment reads a row, and writes what it has computed from that.
func increment(ctx context.Context) func(*client.Tx) (int, error) {
	return func(tx *client.Tx) (int, error) {
		var rows []struct{ V int }
		if err := tx.Select(ctx, &rows, client.Statement{SQL: "select v from t where id = 1"}); err != nil {
			return 0, err
		}
		_, err := tx.Execute(ctx, client.Statement{SQL: "update t set v = ? where id = 1", Params: []any{rows[0].V + 1}})
		return rows[0].V + 1, err
	}
}

func TestAFunctionHappensOnce(t *testing.T) {
	t.Parallel()
	m, admin := guardedNode(t, engine.NewestFormat, functionSchema)
	u, ctx := newFunctionUser(t, "g", admin, nil, m), t.Context()
	u.execute("insert into t values (1, 0)")
	if done, err := client.InTransaction(ctx, u.client, "g", "once", increment(ctx)); err != nil || done.Value != 1 || done.Outcome.ID != "once" {
		t.Fatalf("got %+v, %v", done, err)
	}
	if _, err := client.InTransaction(ctx, u.client, "g", "once", increment(ctx)); !client.HasCode(err, "already_committed") {
		t.Errorf("the same id gives %v", err)
	}
	mine := errors.New("the function's own error")
	failing := func(tx *client.Tx) (int, error) {
		_, err := increment(ctx)(tx)
		return 0, errors.Join(err, mine)
	}
	if _, err := client.InTransaction(ctx, u.client, "g", "free", failing); !errors.Is(err, mine) {
		t.Errorf("got %v", err)
	}
	if done, err := client.InTransaction(ctx, u.client, "g", "free", increment(ctx)); err != nil || done.Value != 2 {
		t.Errorf("after a rollback, the id gives %+v, %v", done, err)
	}
	m.answers(admin, "POST", "/v1/groups/g/execute", statements(`"id": "once", `, "select 1"), 422, "idempotency_key_reused")
	reading := func(tx *client.Tx) (string, error) { return ask(ctx, tx, "select v from t"), nil }
	if done, err := client.InTransaction(ctx, u.client, "g", "", reading); err != nil || done.Value != "[[2]]" || done.Outcome != nil {
		t.Errorf("a function that only reads gives %+v, %v", done, err)
	}
}

func TestTheFirstFailureEndsSeveralStatementsOfAFunction(t *testing.T) {
	t.Parallel()
	m, admin := guardedNode(t, engine.NewestFormat, functionSchema)
	u := newFunctionUser(t, "g", admin, nil, m)
	u.execute("insert into notes values (1, 'ann', 'a')")
	_, err := u.client.Begin(t.Context(), "g", "").Execute(t.Context(),
		client.Statement{SQL: "update notes set text = 'x'", ExpectChanges: new(2)},
		client.Statement{SQL: "insert into notes values (2, 'ann', 'x')"},
		client.Statement{SQL: "select * from notes"})
	if !client.HasCode(err, "unexpected_changes") {
		t.Errorf("got %v", err)
	}
}

func TestANestedPartIsUndoneWholeAndAlone(t *testing.T) {
	t.Parallel()
	m, admin := guardedNode(t, engine.NewestFormat, functionSchema)
	u, ctx := newFunctionUser(t, "g", admin, nil, m), t.Context()
	mine := errors.New("the part's own error")
	for _, writesOutside := range []bool{true, false} {
		_, err := client.InTransaction(ctx, u.client, "g", "", func(tx *client.Tx) (string, error) {
			var leaked *client.Tx
			_ = tx.Nested(func(part *client.Tx) error {
				leaked = part
				_ = part.Nested(func(inner *client.Tx) error { return errors.New(ask(ctx, inner, "insert into t values (1, 0)")) })
				ask(ctx, part, "insert into t values (2, 0)")
				if writesOutside {
					ask(ctx, tx, "insert into t values (3, 0)")
				}
				return mine
			})
			if _, err := tx.Commit(ctx); err == nil {
				t.Error("the function has committed by itself")
			}
			ask(ctx, leaked, "insert into t values (4, 0)")
			return ask(ctx, tx, "insert into t values (5, 0)"), nil
		})
		if (err != nil) != writesOutside {
			t.Errorf("with a write from outside: %t; got %v", writesOutside, err)
		}
	}
	if got := u.execute("select id from t"); got != "[[5]]" {
		t.Errorf("got %s", got)
	}
}

// delayedCommit keeps the first commit, and tells its client that the connection broke.
type delayedCommit struct {
	request *http.Request
	kept    func() // is called before the client learns that
}

func (d *delayedCommit) RoundTrip(r *http.Request) (*http.Response, error) {
	if d.request != nil || !strings.HasSuffix(r.URL.Path, "/execute") {
		return http.DefaultTransport.RoundTrip(r)
	}
	body, err := io.ReadAll(r.Body)
	d.request = r.Clone(context.Background())
	d.request.Body = io.NopCloser(bytes.NewReader(body))
	d.kept()
	return nil, errors.Join(err, io.ErrUnexpectedEOF)
}

func (d *delayedCommit) deliver() string {
	_, text, err := readWhole(http.DefaultTransport.RoundTrip(d.request))
	return fmt.Sprint(text, err)
}

// The repeated commit meets a difference, so the function runs again. But the first commit may still arrive and succeed.
func TestALateCommitOfAFunctionCountsOrIsExcluded(t *testing.T) {
	t.Parallel()
	m, admin := guardedNode(t, engine.NewestFormat, functionSchema)
	other, ctx := newFunctionUser(t, "g", admin, nil, m), t.Context()
	mine := errors.New("the function's own error")
	for _, c := range []struct {
		name             string
		arrives, fails   bool
		value            int
		err              error
		late, afterwards string
	}{
		{name: "it arrives during the next attempt", arrives: true, value: 1, afterwards: "[[1]]"},
		{name: "it arrives, and the next attempt fails", arrives: true, fails: true, value: 1, afterwards: "[[1]]"},
		{name: "it comes after the next commit", value: 51, late: "committed", afterwards: "[[0]]"},
		{name: "it comes after a failure", fails: true, err: mine, late: "rolled_back", afterwards: "[[0]]"},
	} {
		other.execute("delete from t", "insert into t values (1, 0)")
		network := &delayedCommit{kept: func() { other.execute("update t set v = 50") }}
		u := newFunctionUser(t, "g", admin, network, m)
		done, err := client.InTransaction(ctx, u.client, "g", "", func(tx *client.Tx) (int, error) {
			isSecond := network.request != nil
			value, err := increment(ctx)(tx)
			if isSecond && c.arrives {
				other.execute("update t set v = 0")
				wantParts(t, network.deliver(), "committed")
			}
			if isSecond && c.fails {
				return 0, mine
			}
			return value, err
		})
		if done.Value != c.value || err != c.err || done.Attempts != 2 {
			t.Errorf("%s: got %+v, %v", c.name, done, err)
		}
		if !c.arrives {
			other.execute("update t set v = 0") // as the first attempt has seen it
			wantParts(t, network.deliver(), c.late)
		}
		if got := other.execute("select v from t"); got != c.afterwards {
			t.Errorf("%s: the row is %s", c.name, got)
		}
	}
}

func TestFunctionsObeyRights(t *testing.T) {
	t.Parallel()
	m, admin := guardedNode(t, engine.NewestFormat, functionSchema)
	root := newFunctionUser(t, "g", admin, nil, m)
	root.execute("insert into notes values (1, 'ann', 'a'), (2, 'bob', 'secret')")
	m.answers(admin, "PUT", "/v1/roles/own", `{role: own, group: g, read: [t], write: [{table: notes, when: row.owner == caller.name}]}`, 201)
	ann, bob := m.grant(admin, "ann", "own"), m.grant(admin, "bob", "own")
	newFunctionUser(t, "g", ann, nil, m).play(`1: select id from notes => [[1]]
		1: delete from notes where id = 2 => 0
		1: insert into notes values (3, 'bob', 'b') => forbidden
		1: insert into notes values (2, 'bob', 'b') => forbidden
		1: update notes set owner = 'bob' returning text => forbidden
		1: insert into t values (1, 1) => forbidden
		1: select * from orders => forbidden
		1: insert into notes values (4, 'ann', 'c') returning (select count(*) from notes) => [[1]]
		1: commit => ok`)
	if got := root.execute("select id, owner from notes"); got != `[[1 "ann"] [2 "bob"] [4 "ann"]]` {
		t.Errorf("got %s", got)
	}

	const evaluate, read = "/v1/groups/g/evaluate", "select id from notes"
	var first struct{ Ticket string }
	if err := json.Unmarshal([]byte(m.answers(ann, "POST", evaluate, statements(`"id": "a", `, "select 1"), 200)), &first); err != nil {
		t.Fatal(err)
	}
	with := func(id, ticket string) string {
		return statements(fmt.Sprintf(`"id": %q, "ticket": %q, `, id, ticket), "select 1", read)
	}
	m.answers(ann, "POST", evaluate, with("a", first.Ticket), 200, `"rows":[[1],[4]]`)
	m.answers(bob, "POST", evaluate, with("a", first.Ticket), 409, "not one of this caller")
	m.answers(ann, "POST", evaluate, with("b", first.Ticket), 409, "not one of this caller")
	for i := range first.Ticket {
		altered := first.Ticket[:i] + map[bool]string{true: "B", false: "A"}[first.Ticket[i] == 'A'] + first.Ticket[i+1:]
		m.answers(ann, "POST", evaluate, with("a", altered), 409, "not one of this caller")
	}
	m.answers(ann, "POST", "/v1/groups/g/execute", `{"attempt": "x", `+with("a", first.Ticket)[1:], 400, "/evaluate first")
	m.answers(ann, "POST", evaluate, statements("", read), 400, "needs an id")
}

func TestFunctionsNeedTheirFormat(t *testing.T) {
	t.Parallel()
	m, admin := guardedNode(t, engine.FormatUpkeep, functionSchema)
	m.answers(admin, "POST", "/v1/groups/g/evaluate", statements(`"id": "a", `, "select 1"), 501, "lockstep cluster format 9")
	m.answers(admin, "POST", "/v1/groups/g/execute", `{"id": "a", "attempt": "x"}`, 501, "lockstep cluster format 9")
}

func functionCluster(t *testing.T) ([]*member, *functionUser) {
	nodes := three(t)
	nodes[0].must("PUT", nodes[0].bankPath()+"/schema", functionSchema)
	u := newFunctionUser(t, nodes[0].bank, "", clientTransport(), nodes...)
	u.execute("insert into t values (1, 0)")
	return nodes, u
}

func TestSlowFunctionsThatIncrementOneRowAllSucceed(t *testing.T) {
	simulate(t, testFunctionsThatIncrementOneRowAllSucceed)
}

func testFunctionsThatIncrementOneRowAllSucceed(t *testing.T) {
	nodes, u := functionCluster(t)
	simulated.network.SetDelay(simulated.address, simulated.address, hopTime)
	const programs, callers, each = 4, 16, 2
	var all sync.WaitGroup
	var seen [programs*callers*each + 1]atomic.Int32
	var commits atomic.Int32
	for program := range programs {
		own := newFunctionUser(t, u.group, "", clientTransport(), nodes[program%3], nodes[(program+1)%3], nodes[(program+2)%3])
		for range callers {
			all.Go(func() {
				for range each {
					done, err := client.InTransaction(t.Context(), own.client, u.group, "", increment(t.Context()))
					if err != nil || seen[min(done.Value, len(seen)-1)].Add(1) > 1 {
						t.Errorf("got %+v, %v", done, err)
					}
					commits.Add(1)
				}
			})
		}
	}
	for i, m := range nodes { // one of them is the primary
		awaits(t, "more functions have committed", func() bool { return int(commits.Load()) > 20*i })
		if i == 0 && commits.Load() == programs*callers*each {
			t.Error("all functions have ended before the first kill")
		}
		m.crash()
		m.start()
		m.awaitReady()
	}
	all.Wait()
	if got, want := u.execute("select v from t"), fmt.Sprintf("[[%d]]", len(seen)-1); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestSlowAFunctionsTimeLastsAMinute(t *testing.T) { simulate(t, testAFunctionsTimeLastsAMinute) }

func testAFunctionsTimeLastsAMinute(t *testing.T) {
	nodes, u := functionCluster(t)
	ctx := t.Context()
	const insert = "insert into orders (id) values (?) returning at, code, random()"
	quick, slow, blind := u.client.Begin(ctx, u.group, ""), u.client.Begin(ctx, u.group, ""), u.client.Begin(ctx, u.group, "")
	seen := ask(ctx, quick, insert, 1)
	ask(ctx, slow, insert, 2)
	ask(ctx, blind, "insert into orders (id) values (3)")
	nodes[0].crash() // any node goes on with the same values
	<-time.After(50 * time.Second)
	if _, err := quick.Commit(ctx); err != nil {
		t.Fatal(err)
	}
	if stored := u.execute("select at, code from orders"); !strings.HasPrefix(seen, strings.TrimSuffix(stored, "]]")) {
		t.Errorf("it has seen %s, and stored %s", seen, stored)
	}
	<-time.After(20 * time.Second)
	if _, err := slow.Commit(ctx); !client.HasCode(err, "results_changed") || !strings.Contains(err.Error(), "only a minute") {
		t.Errorf("got %v", err)
	}
	if _, err := blind.Commit(ctx); err != nil {
		t.Errorf("a function that has seen no time gets %v", err)
	}
	if got := u.execute("select unixepoch(max(at)) - unixepoch(min(at)) > 60 from orders"); got != "[[1]]" {
		t.Error("an old time was stored")
	}
}
