package node_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

// In these tests, something happens to a group while a function runs. The function reads row 1, and adds its value
// to the rows 2 and 3. So the rows show what it has seen, and whether it has happened by half or twice.
const (
	rowsUntouched = "[[10] [20] [30]]"
	rowsAddedOnce = "[[10] [30] [40]]"

	sceneTable = `{key: [id], columns: {id: {type: int}, v: {type: int}}}`
	sceneRest  = `members: {key: [name], columns: {name: {type: string}}}`
	sceneRows  = "insert into t values (1, 10), (2, 20), (3, 30)"
	sceneID    = "job"

	// sceneTimeout is the time of the function's client. It is simulated, and short because some cases use all of it.
	sceneTimeout = 5 * time.Second
)

// functionMoment is a point in the first attempt of the function.
type functionMoment string

const (
	betweenWrites functionMoment = "between its writes"
	beforeCommit  functionMoment = "before its commit"
	answerIsLost  functionMoment = "after a commit whose answer is lost"
)

// functionEvent is something that a function meets, and the right result.
type functionEvent struct {
	name            string
	prepare, happen func(*functionScene)
	want            string // as ending writes it
	rows            string // afterwards; empty if the table is gone
	afterwards      func(*functionScene)
}

// functionScene is one group with an application, which talks to another node than the admin does.
type functionScene struct {
	t           *testing.T
	nodes       []*member
	group       string // also the name of the application's role and token
	admin, app  string // tokens
	backup      string
	whenRowHeld func() // is called once, when a node has answered row_held
	whenLost    func() // if set, the answer to the next commit is lost, and this is called instead
	network     http.RoundTripper
}

// meetFunctions lets each event happen at each moment, in a group of its own.
func meetFunctions(t *testing.T, moments []functionMoment, events []functionEvent) {
	t.Parallel()
	for _, moment := range moments {
		simulateCase(t, string(moment), func(t *testing.T) {
			nodes := three(t)
			admin := nodes[0].grant("", "admin", "admin")
			nodes[0].enableAuthentication(admin)
			for i, e := range events {
				s := &functionScene{t: t, nodes: nodes, group: fmt.Sprint("g", i), admin: admin, network: clientTransport()}
				s.meet(e, moment)
			}
		})
	}
}

func (s *functionScene) meet(e functionEvent, moment functionMoment) {
	s.t.Log(e.name)
	s.create()
	s.setRole("write: [t]")
	s.app = s.nodes[0].grant(s.admin, s.group, s.group)
	if e.prepare != nil {
		e.prepare(s)
	}
	s.expect(s.group, moment, func() { e.happen(s) }, e.want, e.rows)
	if e.afterwards != nil {
		e.afterwards(s)
	}
}

// expect runs the function, and checks how it ends and what is stored.
func (s *functionScene) expect(group string, moment functionMoment, happen func(), want, rows string) {
	s.t.Helper()
	if got := s.run(group, moment, happen); got != want {
		s.t.Errorf("the function in %s ends with %q, want %q", group, got, want)
	}
	if s.whenRowHeld != nil || s.whenLost != nil {
		s.t.Errorf("the function in %s has not met a held row, or has sent no commit", group)
	}
	if rows == "" {
		return
	}
	if got := s.execute(group, "select v from t"); got != rows {
		s.t.Errorf("%s has the rows %s, want %s", group, got, rows)
	}
}

// expectAgain calls the function again under the same id, and lets nothing happen.
func (s *functionScene) expectAgain(group, want, rows string) {
	s.t.Helper()
	s.expect(group, beforeCommit, func() {}, want, rows)
}

func (s *functionScene) run(group string, moment functionMoment, happen func()) string {
	// With more servers, the client would take a shortcut to the primary and give that up during a hold. That leaves a doubt.
	servers := []string{s.nodes[1].cfg.HTTP}
	c, err := client.New(client.Config{Servers: servers, Token: s.app, Timeout: sceneTimeout, Transport: s, OnRetry: s.retries})
	if err != nil {
		s.t.Fatal(err)
	}
	defer c.Close()
	happened := false
	reach := func(now functionMoment) {
		if now == moment && !happened {
			happened = true
			happen()
		}
	}
	if moment == answerIsLost {
		s.whenLost = happen
	}
	ctx := s.t.Context()
	return s.ending(client.InTransaction(ctx, c, group, sceneID, func(tx *client.Tx) (int, error) {
		var rows []struct{ V int }
		if err := tx.Select(ctx, &rows, client.Statement{SQL: "select v from t where id = 1"}); err != nil || len(rows) == 0 {
			return 0, err
		}
		add := func(id int) error {
			_, err := tx.Execute(ctx, client.Statement{SQL: "update t set v = v + ? where id = ?", Params: []any{rows[0].V, id}})
			return err
		}
		if err := add(2); err != nil {
			return 0, err
		}
		reach(betweenWrites)
		// A function may catch a refusal. Its first write must not commit with the lost right either.
		if err := add(3); err != nil && !client.HasCode(err, "forbidden") {
			return 0, err
		}
		reach(beforeCommit)
		return rows[0].V, nil
	}))
}

// ending describes what the application learns.
func (s *functionScene) ending(done client.Finished[int], err error) string {
	if err == nil {
		return fmt.Sprintf("attempt %d adds %d", done.Attempts, done.Value)
	}
	s.t.Log("  ", err)
	if p, ok := errors.AsType[*client.Problem](err); ok {
		return p.Code + ", " + p.Outcome
	}
	return err.Error()
}

func (s *functionScene) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := s.network.RoundTrip(r)
	if s.whenLost == nil || !strings.HasSuffix(r.URL.Path, "/execute") {
		return answer, err
	}
	if status, text, err := readWhole(answer, err); status != http.StatusOK {
		s.t.Errorf("the commit has failed: %d %s %v", status, text, err)
	}
	happen := s.whenLost
	s.whenLost = nil
	happen()
	return nil, io.ErrUnexpectedEOF
}

func (s *functionScene) retries(_ string, err error) {
	if release := s.whenRowHeld; release != nil && client.HasCode(err, "row_held") {
		s.whenRowHeld = nil
		release()
	}
}

// must sends a request of the admin. A path without /v1 is below the group.
func (s *functionScene) must(method, path, body string) string {
	s.t.Helper()
	if !strings.HasPrefix(path, "/v1/") {
		path = "/v1/groups/" + s.group + path
	}
	status, text := s.nodes[0].as(s.admin, method, path, body)
	if status/100 != 2 {
		s.t.Fatalf("%s %s: %d %s", method, path, status, text)
	}
	return text
}

// execute runs a statement as the admin.
func (s *functionScene) execute(group, text string) string {
	u := newFunctionUser(s.t, group, s.admin, s.network, s.nodes[0])
	if !strings.HasPrefix(text, "select") {
		return u.execute(text)
	}
	return ask(s.t.Context(), u.client.Begin(s.t.Context(), group, ""), text) // a commit would wait for holds and windows
}

func (s *functionScene) create() {
	s.must("POST", "/v1/groups", fmt.Sprintf(`{"name": %q, "nodes": ["n1", "n2", "n3"]}`, s.group))
	s.setTables("t: " + sceneTable)
	s.execute(s.group, sceneRows)
}

func (s *functionScene) setTables(tables string) {
	s.must("PUT", "/schema", "tables: {"+sceneRest+", "+tables+"}")
}

func (s *functionScene) setRole(rights string) {
	s.must("PUT", "/v1/roles/"+s.group, fmt.Sprintf(`{role: %s, group: "%[1]s*", %s}`, s.group, rights))
}

func (s *functionScene) fork() {
	s.must("POST", "/v1/groups/"+s.group+"-copy/restore?history=true&nodes=n1,n2,n3&from="+s.group, "")
}

func (s *functionScene) backUp() { s.backup = s.must("GET", "/export", "") }

func (s *functionScene) delete() { s.must("DELETE", "", "") }

// restore replaces the group with its backup, which is made now if there is none.
func (s *functionScene) restore() {
	if s.backup == "" {
		s.backUp()
	}
	s.delete()
	s.must("POST", "/restore?nodes=n1,n2,n3", s.backup)
}

// hold prepares a transaction with a part in this group and one in the bank.
func (s *functionScene) hold(part string) {
	s.must("POST", "/transactions", fmt.Sprintf(`{"id": "other", "hold": "5m", "parts": [{"group": %q, %s}, {"group": "bank", "steps": []}]}`, s.group, part))
}

func (s *functionScene) decide(decision string) { s.must("POST", "/transactions/other/"+decision, "") }

// setWindows waits until every node obeys the new windows.
func (s *functionScene) setWindows(windows string, status int) {
	s.must("PUT", "/settings", `{"update_windows": [`+windows+`]}`)
	for _, m := range s.nodes {
		wait.Until(s.t, "the windows apply at "+m.cfg.Name, func() (string, bool) {
			got, text := m.as(s.admin, "POST", "/v1/groups/"+s.group+"/execute", statements("", "delete from t where id = 0"))
			return text, got == status
		})
	}
}

func (s *functionScene) closeWindow() {
	at := func(d time.Duration) string { return time.Now().UTC().Add(d).Format("15:04") }
	s.setWindows(fmt.Sprintf(`{"deny": "updates", "from": %q, "to": %q}`, at(-time.Hour), at(time.Hour)), http.StatusServiceUnavailable)
}

func (s *functionScene) revoke() { s.must("DELETE", "/v1/auth/tokens/"+s.group, "") }

// whileRunning has the moments at which the function has sent no commit.
var whileRunning = []functionMoment{betweenWrites, beforeCommit}

func TestSlowAFunctionMeetsForksAndRestores(t *testing.T) {
	meetFunctions(t, whileRunning, []functionEvent{
		{name: "a fork has nothing of it, and its id is free there", happen: (*functionScene).fork,
			want: "attempt 1 adds 10", rows: rowsAddedOnce,
			afterwards: func(s *functionScene) { s.expectAgain(s.group+"-copy", "attempt 1 adds 10", rowsAddedOnce) }},
		{name: "a restored group is another one, even with the same rows", happen: (*functionScene).restore,
			want: "attempt 2 adds 10", rows: rowsAddedOnce},
		{name: "a restore takes back what it has read",
			prepare: func(s *functionScene) {
				s.backUp()
				s.execute(s.group, "update t set v = 7 where id = 1")
			},
			happen: (*functionScene).restore, want: "attempt 2 adds 10", rows: rowsAddedOnce},
		{name: "a new group takes the name",
			happen: func(s *functionScene) {
				s.delete()
				s.create()
			},
			want: "attempt 2 adds 10", rows: rowsAddedOnce},
		{name: "the group is deleted", prepare: (*functionScene).backUp, happen: (*functionScene).delete,
			want: "unknown_group, not_applied",
			afterwards: func(s *functionScene) {
				s.must("POST", "/restore?nodes=n1,n2,n3", s.backup)
				s.expectAgain(s.group, "attempt 1 adds 10", rowsAddedOnce)
			}},
	})
}

func TestSlowAFunctionMeetsHoldsAndWindows(t *testing.T) {
	changes := func(id int) string {
		return fmt.Sprintf(`"steps": [{"update": {"table": "t", "key": [%d], "set": {"v": "row.v + 100"}}}]`, id)
	}
	reads := func(id int) string {
		return fmt.Sprintf(`"steps": [{"get": {"table": "t", "key": [%d], "as": "r"}}]`, id)
	}
	// held prepares a part. It is decided only when the function has had to wait, or never without a decision.
	held := func(part, decision string) func(*functionScene) {
		return func(s *functionScene) {
			s.hold(part)
			if decision != "" {
				s.whenRowHeld = func() { s.decide(decision) }
			}
		}
	}
	meetFunctions(t, whileRunning, []functionEvent{
		{name: "a part changes the row that it has read", happen: held(changes(1), "commit"), want: "attempt 2 adds 110", rows: "[[110] [130] [140]]"},
		{name: "that part aborts", happen: held(changes(1), "abort"), want: "attempt 1 adds 10", rows: rowsAddedOnce},
		{name: "a part changes a row that it writes unseen", happen: held(changes(2), "commit"), want: "attempt 1 adds 10", rows: "[[10] [130] [40]]"},
		{name: "a part has read a row that it writes", happen: held(reads(3), "commit"), want: "attempt 1 adds 10", rows: rowsAddedOnce},
		{name: "both only read a row, so it doesn't wait", happen: held(reads(1), ""), want: "attempt 1 adds 10", rows: rowsAddedOnce},
		{name: "a barrier holds the group", happen: held(`"barrier": true`, "commit"), want: "attempt 1 adds 10", rows: rowsAddedOnce},
		{name: "a hold outlasts it", happen: held(changes(3), ""), want: "row_held, not_applied", rows: rowsUntouched,
			afterwards: func(s *functionScene) {
				s.decide("commit")
				s.expectAgain(s.group, "attempt 1 adds 10", "[[10] [30] [140]]")
			}},
		{name: "the update window closes", happen: (*functionScene).closeWindow, want: "held, not_applied", rows: rowsUntouched,
			afterwards: func(s *functionScene) {
				s.setWindows("", http.StatusOK)
				s.expectAgain(s.group, "attempt 1 adds 10", rowsAddedOnce)
			}},
	})
}

// changeTable returns an event that replaces a part of the table's definition.
func changeTable(old, changed string) func(*functionScene) {
	return func(s *functionScene) { s.setTables("t: " + strings.Replace(sceneTable, old, changed, 1)) }
}

func TestSlowAFunctionMeetsSchemaChanges(t *testing.T) {
	const column = "v: {type: int}"
	meetFunctions(t, whileRunning, []functionEvent{
		{name: "a new computed column covers its writes", happen: changeTable(column, column+", twice: {type: int, computed: row.v * 2}"),
			want: "attempt 1 adds 10", rows: rowsAddedOnce,
			afterwards: func(s *functionScene) { wantParts(s.t, s.execute(s.group, "select twice from t"), "[[20] [60] [80]]") }},
		{name: "a new index covers its writes", happen: changeTable("key: [id]", "key: [id], indexes: {by_v: {columns: [v]}}"),
			want: "attempt 1 adds 10", rows: rowsAddedOnce,
			afterwards: func(s *functionScene) { wantParts(s.t, s.execute(s.group, "select id from t where v = 30"), "[[2]]") }},
		{name: "a new unique index refuses its first write", happen: changeTable("key: [id]", "key: [id], indexes: {by_v: {columns: [v], unique: true}}"),
			want: "unique_violation, not_applied", rows: rowsUntouched},
		{name: "a new check refuses its last write", happen: changeTable("key: [id]", `key: [id], checks: [{expr: "row.v < 40", code: too_much}]`),
			want: "too_much, not_applied", rows: rowsUntouched},
		{name: "a conversion changes what it has read", happen: changeTable(column, "v: {type: int, from: old.v * 100}"),
			want: "attempt 2 adds 1000", rows: "[[1000] [3000] [4000]]"},
		{name: "the column gets a new name, and keeps the old one", happen: changeTable(column, "w: {type: int, renamed_from: v}"),
			want: "attempt 1 adds 10", rows: rowsAddedOnce},
		{name: "the table is dropped", happen: func(s *functionScene) { s.setTables("") }, want: "unknown_table, not_applied"},
		{name: "a new table takes the name",
			happen: func(s *functionScene) {
				s.setTables("")
				s.setTables("t: " + sceneTable)
				s.execute(s.group, "insert into t values (1, 1), (2, 2), (3, 3)")
			},
			want: "attempt 2 adds 1", rows: "[[1] [3] [4]]"},
	})
}

func (s *functionScene) deleteRole() { s.must("DELETE", "/v1/roles/"+s.group, "") }

// narrowRole is an event that takes rights away. The refusal leaves the id free for the time when they are back.
func narrowRole(name, rights string) functionEvent {
	return functionEvent{name: name, happen: func(s *functionScene) { s.setRole(rights) },
		want: "forbidden, not_applied", rows: rowsUntouched, afterwards: (*functionScene).regainRights}
}

func (s *functionScene) regainRights() {
	s.setRole("write: [t]")
	s.expectAgain(s.group, "attempt 1 adds 10", rowsAddedOnce)
}

func TestSlowAFunctionLosesItsRights(t *testing.T) {
	meetFunctions(t, whileRunning, []functionEvent{
		narrowRole("its role loses the row that it has written", "read: [t], write: [{table: t, when: row.id != 2}]"),
		{name: "the row that gives it the right is deleted",
			prepare: func(s *functionScene) {
				s.execute(s.group, "insert into members values ('"+s.group+"')")
				s.setRole("lookups: {me: {table: members, key: [caller.name]}}, read: [t], write: [{table: t, when: me != null}]")
			},
			happen: func(s *functionScene) { s.execute(s.group, "delete from members") },
			want:   "forbidden, not_applied", rows: rowsUntouched, afterwards: (*functionScene).regainRights},
		// Nodes leave open what became of any id whose caller has only a deleted role, also without a function.
		{name: "its role is deleted", happen: (*functionScene).deleteRole, want: "outcome_unknown, unknown", rows: rowsUntouched},
		{name: "its token is revoked", happen: (*functionScene).revoke, want: "unauthenticated, not_applied", rows: rowsUntouched},
	})
}

// The only commit gets a clear refusal, so the application must not be told that it may have been applied.
func TestSlowAFunctionLosesAWholeTable(t *testing.T) {
	meetFunctions(t, whileRunning, []functionEvent{
		narrowRole("its role may only read", "read: [t]"),
		narrowRole("its role has only another table", "write: [members]"),
	})
}

// The client repeats the commit. It must not happen twice, and the client must never say that it hasn't happened.
func TestSlowAFunctionMeetsEventsBeforeItLearnsOfItsCommit(t *testing.T) {
	const once = "attempt 1 adds 10"
	meetFunctions(t, []functionMoment{answerIsLost}, []functionEvent{
		{name: "a fork has its outcome", happen: (*functionScene).fork, want: once, rows: rowsAddedOnce,
			afterwards: func(s *functionScene) { s.expectAgain(s.group+"-copy", "already_committed, applied", rowsAddedOnce) }},
		{name: "a restore keeps the commit", happen: (*functionScene).restore, want: once, rows: rowsAddedOnce},
		{name: "a restore loses the commit", prepare: (*functionScene).backUp, happen: (*functionScene).restore, want: "attempt 2 adds 10", rows: rowsAddedOnce},
		{name: "a barrier holds the group", happen: func(s *functionScene) { s.hold(`"barrier": true`) }, want: once, rows: rowsAddedOnce},
		{name: "the update window closes", happen: (*functionScene).closeWindow, want: once, rows: rowsAddedOnce},
		{name: "the table is dropped", happen: func(s *functionScene) { s.setTables("") }, want: once},
		{name: "its role may only read", happen: func(s *functionScene) { s.setRole("read: [t]") }, want: once, rows: rowsAddedOnce},
		{name: "its role is deleted", happen: (*functionScene).deleteRole, want: once, rows: rowsAddedOnce},
		{name: "its token is revoked", happen: (*functionScene).revoke, want: "outcome_unknown, unknown", rows: rowsAddedOnce},
	})
}
