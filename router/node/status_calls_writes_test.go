package node_test

import (
	"encoding/json"
	"strings"
	"sync"
	"testing"

	"lockstep/engine"
	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

func TestCallsShowEachStatementThatWrites(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.createCounted(`"n1"`)
	execute := func(status int, fields string, texts ...string) {
		t.Helper()
		m.expecter("")("POST", callsGroup+"/execute?timeout=1m", statements(fields, texts...), status)
	}
	for range 2 { // the second is a retry
		execute(200, `"id": "a", `, "insert into notes values (1), (2)")
	}
	execute(200, "", "INSERT INTO notes VALUES (3), (4), (-5)")
	execute(409, "", "select count(*) from notes", "insert into notes values (1)")
	execute(409, "", "delete from notes where n = 1 and json_extract('{}', 'path' || n)")
	execute(422, "", "delete from notes where n = unquoted")
	m.must("POST", callsGroup+"/execute?dry_run=true", statements("", "delete from notes"))
	execute(200, `"batches": {}, `, `delete from "notes" where "n" <> 9`)
	for range 2 {
		execute(200, `"batches": {"run": 1, "rows": 2}, `, `delete from "notes" where "n" <> 9`)
	}
	execute(409, `"batches": {"run": 1, "rows": 2}, `, "delete from notes where json_extract('{}', 'path' || n)")
	m.awaitCalls(
		`sql delete from "notes" where "n" <> ? 2 4 map[]`,
		"sql delete from notes where json_extract(?, ? || n) 1 1 map[evaluation_error:1]",
		"sql delete from notes where n = ? and json_extract(?, ? || n) 1 0 map[evaluation_error:1]",
		"sql insert into notes values(?) 1 0 map[already_exists:1]",
		"sql insert into notes values(?), … 2 0 map[]",
		"sql select count(*) from notes 1 5 map[]",
		"transaction (execute) 8 14 map[already_exists:1 evaluation_error:2]")
}

func TestCallsShowWhichStatementConflictsButNotItsRow(t *testing.T) {
	t.Parallel()
	m, admin := guardedNode(t, engine.NewestFormat, `tables: {stock: {key: [id], columns: {id: {type: string}, in_store: {type: int}}}}`)
	const execute = "/v1/groups/g/execute?timeout=1m"
	m.expecter(admin)("POST", execute, statements("", "insert into stock values ('secret-key', 0)"), 200)
	m.expecter(admin)("POST", execute, statements(`"id": "secret-id", `, "insert into stock values ('secret-key', 0)"), 409)
	body := statements("", "delete from stock where id = 'secret-missing' -- secret-comment",
		`update stock set "inStore" = abs(in_store) + 1 where id = 'secret-key' returning id as secret_alias`)
	operator := m.grant(admin, "otto", "operator")
	var text string
	totals := map[string]client.CallTotals{}
	const calm, contested = "delete from stock where id = ?", `update stock set "instore" = abs(in_store) + ? where id = ? returning id as "?"`
	wait.Until(t, "the update has a conflict", func() (string, bool) {
		var rivals sync.WaitGroup
		for range 8 {
			rivals.Go(func() { m.as(admin, "POST", execute, body) })
		}
		rivals.Wait()
		text = m.answers(operator, "GET", "/v1/groups/g/calls", "", 200)
		var s client.CallStatistics
		if err := json.Unmarshal([]byte(text), &s); err != nil {
			t.Fatal(err)
		}
		for _, c := range s.Calls {
			totals[c.Statement] = c
		}
		return text, totals[contested].Aborts["contended"] > 0
	})
	if totals[calm].Aborts["contended"] > 0 || totals[calm].Calls == 0 || totals[contested].TotalMillis == 0 {
		t.Errorf("the totals are %+v", totals)
	}
	if strings.Contains(text, "secret") {
		t.Errorf("an operator sees values: %s", text)
	}
}
