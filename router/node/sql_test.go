package node_test

import (
	"context"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/router/node"
	"lockstep/txlog/testkit/wait"
)

const (
	sqlSchema = `
tables:
  notes: {columns: {id: {type: int}, owner: {type: string}, doc: {type: json}}, key: [id]}
  secrets: {columns: {id: {type: int}}, key: [id]}
procedures:
  add:
    params: {id: int, owner: string, doc: json}
    steps: [{insert: {table: notes, row: {id: params.id, owner: params.owner, doc: params.doc}}}]`
	// numbers defines the endless table n.
	numbers      = "with recursive n(i) as (select 1 union all select i+1 from n) "
	endlessRows  = numbers + "select i, format('%1000d', i) from n"
	endlessCount = numbers + "select count(*) from n"
	heavyCount   = numbers + "select count(*) from (select i from n limit 100000)"
)

// sqlNode is a node for tests and benchmarks of SQL, with the token that requests show.
type sqlNode struct {
	*node.Node
	tb     testing.TB
	client *http.Client
	token  string
	stop   func()
}

// sqlCluster starts nodes. The first ones have replicas of the group g, with three notes.
func sqlCluster(tb testing.TB, size, replicas int, configure ...func(*node.Config)) (nodes []sqlNode) {
	check := sqlNode{tb: tb}.check
	var names, join []string
	for i := range size {
		cfg, err := localConfig(fmt.Sprint("n", i+1), tb.TempDir(), join...)
		check(err)
		if size > 1 {
			node.Patient(&cfg)
		}
		node.EndsWith(&cfg, tb.Context())
		for _, change := range configure {
			change(&cfg)
		}
		started, err := node.Start(tb.Context(), cfg)
		check(err)
		n := sqlNode{Node: started, tb: tb, client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64}}}
		n.stop = sync.OnceFunc(func() {
			n.client.CloseIdleConnections()
			ctx, cancel := context.WithTimeout(context.Background(), wait.Patience)
			defer cancel()
			if err := errors.Join(n.Stop(ctx), ctx.Err()); err != nil {
				tb.Errorf("stop %s: %v", cfg.Name, err)
			}
		})
		tb.Cleanup(n.stop)
		wait.For(tb, "a ready node", n.Ready())
		nodes, names, join = append(nodes, n), append(names, cfg.Name), append(join, cfg.Raft)
	}
	nodes[0].do("POST", "groups", `{"name": "g", "nodes": ["`+strings.Join(names[:replicas], `","`)+`"]}`)
	nodes[0].do("PUT", "groups/g/schema", sqlSchema)
	for _, params := range []string{`1, "owner": "ann", "doc": {"a":1}`, `2, "owner": "", "doc": "x"`, `3, "owner": "b,\n", "doc": 7`} {
		nodes[0].do("POST", "groups/g/transactions", `{"procedure": "add", "params": {"id": `+params+`}}`)
	}
	return nodes
}

func (n sqlNode) check(err error) {
	if err != nil {
		n.tb.Helper()
		n.tb.Fatal(err)
	}
}

func (n sqlNode) send(ctx context.Context, method, path, accept, body string) (*http.Response, error) {
	url := "http://" + n.HTTPAddr() + "/v1/" + path
	return roundTrip(ctx, n.client, method, url, strings.NewReader(body), "Accept: "+accept, bearer(n.token))
}

func (n sqlNode) try(method, path, body string) (string, error) {
	status, text, err := readWhole(n.send(context.Background(), method, path, "", body))
	if err == nil && status/100 != 2 {
		err = fmt.Errorf("%s %s: %s", method, path, text)
	}
	return text, err
}

func (n sqlNode) do(method, path, body string) string {
	text, err := n.try(method, path, body)
	n.check(err)
	return text
}

func sqlBody(statement string) string { return fmt.Sprintf(`{"sql": %q}`, statement) }

func (n sqlNode) open(query, accept, statement string) *http.Response {
	ctx, cancel := context.WithTimeout(n.tb.Context(), wait.Patience)
	n.tb.Cleanup(cancel)
	rs, err := n.send(ctx, "POST", "groups/g/sql"+query, accept, sqlBody(statement))
	n.check(err)
	return rs
}

func (n sqlNode) expect(query, accept, statement string, status int, want string) {
	n.tb.Helper()
	rs := n.open(query, accept, statement)
	defer rs.Body.Close()
	text, err := io.ReadAll(rs.Body)
	if err != nil || rs.StatusCode != status || !strings.Contains(string(text), want) || status == 200 && rs.Header.Get("Lockstep-Revision") == "" {
		n.tb.Errorf("%s as %q at %s: %d %.400q, %v; want %d %.400q", statement, accept, n.Name(), rs.StatusCode, text, err, status, want)
	}
}

// expectBroken reads a stream that must fail with a code.
func (n sqlNode) expectBroken(rs *http.Response, code string) string {
	n.tb.Helper()
	defer rs.Body.Close()
	text, err := io.ReadAll(rs.Body)
	if end := string(text[max(0, len(text)-600):]); !errors.Is(err, io.ErrUnexpectedEOF) || !strings.Contains(end, code) {
		n.tb.Errorf("the stream at %s ends with %q, %v; want %s", n.Name(), end, err, code)
	}
	return string(text)
}

func TestSlowSQLWithAndWithoutReplica(t *testing.T) {
	t.Parallel()
	var long strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&long, "[%d,\"%1000d\"]\n", i+1, i+1)
	}
	const failsLate = numbers + "select format('%1000d', i), json(iif(i < 200, 1, 'x')) from n"
	for _, n := range sqlCluster(t, 2, 1) {
		n.expect("", "*/*", "select sum(id) s from g.notes", 200, `"columns":[{"name":"s","type":"int"}],"rows":[[6]]}`)
		n.expect("", ndjson, "select 1 << 60", 200, `"type":"int"}]}`+"\n[\"1152921504606846976\"]\n"+`{"complete":true,"rows":1}`+"\n")
		n.expect("", "application/json;q=0.5, text/csv", "select owner, doc, null x from notes", 200,
			"owner,doc,x\r\n"+`ann,"{""a"":1}",`+"\r\n"+`"","""x""",`+"\r\n\"b,\n\",7,\r\n")
		n.expect("?explain=true", "text/csv", "select id from notes", 200, "READ notes")
		n.expect("", ndjson, endlessRows+" limit 1000", 200, "]}\n"+long.String()+`{"complete":true,"rows":1000}`)
		n.expect("", "", endlessRows, 409, "stream the result")
		for _, accept := range []string{"", ndjson} {
			n.expect("", accept, "select * from missing", 404, "unknown_table")
			n.expect("", accept, "select from", 422, "snippet")
			n.expect("?consistency=session&min_revision=99", accept, "select 1", 404, "unknown_revision")
			n.expect("?timeout=0.2", accept, endlessCount, 504, "deadline_exceeded")
		}
		n.expectBroken(n.open("", ndjson, failsLate), `"code":"evaluation_error"`)
		text := n.expectBroken(n.open("", "text/csv", failsLate), "evaluation_error")
		if _, err := csv.NewReader(strings.NewReader(text)).ReadAll(); !errors.Is(err, csv.ErrQuote) {
			t.Errorf("reading failed CSV: %v", err)
		}
	}
}

func TestSlowSQLStreamsShareTheNode(t *testing.T) {
	t.Parallel()
	nodes := sqlCluster(t, 2, 1)
	for _, n := range nodes {
		// It is heavy from its first row on, and nobody reads it.
		stalled := n.open("", ndjson, endlessRows+" where i > 100000")
		n.expect("", "", heavyCount, 200, "[[100000]]")
		stalled.Body.Close()
		for range 10 { // more than may run at once
			rs := n.open("", ndjson, endlessRows)
			if rs.Body.Close(); rs.StatusCode != 200 {
				t.Fatalf("after abandoned streams: %s", rs.Status)
			}
		}
	}
	var readers sync.WaitGroup
	for _, n := range nodes {
		rs := n.open("", ndjson, endlessRows+" where i < 100")
		readers.Go(func() { n.expectBroken(rs, `"status":503`) })
	}
	nodes[0].stop()
	readers.Wait()
}

func TestSQLLimits(t *testing.T) {
	t.Parallel()
	n := sqlCluster(t, 1, 1, func(c *node.Config) { c.SQLMaxRows = 2 })[0]
	n.expect("", "", "select id from notes", 409, "sql_max_rows")
	n.expect("", "text/csv", "select id from notes", 200, "id\r\n1\r\n2\r\n3\r\n")

	now := time.Now().UTC()
	n.do("PUT", "groups/g/settings", fmt.Sprintf(`{"update_windows": [{"deny": "heavy_queries", "from": %q, "to": %q}]}`,
		now.Add(-time.Hour).Format("15:04"), now.Add(time.Hour).Format("15:04")))
	wait.Until(t, "the window refuses a heavy statement", func() (string, bool) {
		text, _ := n.try("POST", "groups/g/sql", sqlBody(heavyCount))
		return text, strings.Contains(text, `"code":"held"`)
	})
	n.expect("", "", "select 1", 200, "[[1]]")
}

func TestSlowSQLAccessRights(t *testing.T) {
	t.Parallel()
	nodes := sqlCluster(t, 2, 1)
	admin := nodes[0]
	token := func(name, role string) string {
		var made struct{ Token string }
		admin.check(json.Unmarshal([]byte(admin.do("POST", "auth/tokens", fmt.Sprintf(`{"name": %q, "roles": [%q]}`, name, role))), &made))
		return made.Token
	}
	allow := func(when string) {
		admin.do("PUT", "roles/own", "role: own\ngroup: g\nread: [{table: notes, when: '"+when+"'}]")
	}
	admin.token = token("admin", "admin")
	wait.Works(t, func() error { _, err := admin.try("PUT", "auth", `{"enabled": true}`); return err })
	allow("row.owner == caller.name")
	ann := token("ann", "own")
	for i := range nodes {
		nodes[i].token = ann
		n := nodes[i]
		wait.Works(t, func() error { _, err := n.try("POST", "groups/g/sql", sqlBody("select id from notes")); return err })
		for _, accept := range []string{"", ndjson} {
			n.expect("", accept, "select count(*), max(id) from notes", 200, "[1,1]")
			n.expect("", accept, "select 1 from secrets", 403, "forbidden")
		}
	}
	endsAfter := func(change func(), code string) {
		var readers sync.WaitGroup
		defer readers.Wait()
		for _, n := range nodes {
			rs := n.open("", ndjson, endlessRows+" where i < 100 + (select count(*) from notes)")
			readers.Go(func() { n.expectBroken(rs, code) })
		}
		change()
	}
	endsAfter(func() { allow("row.id == 2") }, "forbidden")
	endsAfter(func() { admin.do("DELETE", "auth/tokens/ann", "") }, "unauthenticated")
}
