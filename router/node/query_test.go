package node_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/node"
)

// endless is a query that would run for hours.
const endless = `{"steps": [{"let": {"n": "params.n"}}], "params": {"n": [` + hundred + `]}, "types": {"n": ["int"]},
	"return": "n.all(a, n.all(b, n.all(c, n.all(d, n.all(e, n.all(f, a + b + c + d + e + f >= 0))))))"}`

const (
	ten     = "1,1,1,1,1,1,1,1,1,1"
	hundred = ten + "," + ten + "," + ten + "," + ten + "," + ten + "," + ten + "," + ten + "," + ten + "," + ten + "," + ten
)

// A query stops promptly at its deadline, whatever its budget. Long queries don't block the
// replica: transactions commit meanwhile, and light queries see them.
func TestHeavyQueriesStopAndStarveNobody(t *testing.T) {
	t.Parallel()
	n := cluster(t, 1, 0, func(cfg *node.Config) { cfg.QueryBudget = 1000 })[0]
	n.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"]}`)
	n.must("PUT", "/v1/groups/bank/schema", `
tables:
  counters:
    columns: {id: {type: string}, n: {type: int}}
    key: [id]
`)
	const deadline = time.Second // a fast machine has used the largest budget up within three
	ask := func() {
		began := time.Now()
		status, _, text := n.ask("POST", "/v1/groups/bank/query?timeout=1&consistency=local", "application/json", []byte(endless))
		var p struct{ Code, Outcome string }
		if err := json.Unmarshal([]byte(text), &p); err != nil || p.Code != "deadline_exceeded" || p.Outcome != "not_applied" {
			t.Errorf("the endless query: %d %s, %v", status, text, err)
		}
		if took := time.Since(began); took < deadline || took > 30*deadline {
			t.Errorf("it ended after %v", took)
		}
	}
	var queries sync.WaitGroup
	defer queries.Wait()
	var enough atomic.Bool
	for range 8 {
		queries.Go(func() {
			for !enough.Load() && !t.Failed() {
				ask()
			}
		})
	}
	// Transactions keep committing while the queries run, on a machine of any speed.
	began, count := time.Now(), 0
	for ; count < 20 || time.Since(began) < 2*deadline; count++ {
		n.must("POST", "/v1/groups/bank/transactions", `{"steps": [{"upsert": {"table": "counters", "key": ["'a'"], "set": {"n": "row == null ? 1 : row.n + 1"}}}]}`)
	}
	enough.Store(true)
	queries.Wait()
	answer := n.must("POST", "/v1/groups/bank/query?explain=true", `{"steps": [{"get": {"table": "counters", "key": ["'a'"], "as": "c"}}], "return": "c.n"}`)
	if !strings.Contains(answer, fmt.Sprintf(`"result":%d,"explain":{"steps":[{"step":"steps[0]","kind":"get","table":"counters","access":"key"`, count)) {
		t.Errorf("after %d increments: %s", count, answer)
	}
}

// A page token works at any node, the pages add up, and the last one has no token.
func TestPagingContinuesAtAnotherNode(t *testing.T) {
	t.Parallel()
	nodes := sharedCluster(t, 3, 3)
	group := nodes[0].bankPath()
	for i := range 7 {
		nodes[0].must("POST", group+"/transactions", fmt.Sprintf(`{"procedure": "open", "params": {"id": "a%d", "owner": "o%d", "balance": 1}}`, i, i%2))
	}
	query := `{"steps": [{"scan": {"table": "accounts", "index": "by_owner", "as": "all"}}], "return": "all.map(a, a.id)"}`
	var got []string
	after := ""
	for i := 0; ; i++ {
		var page struct {
			Revision uint64
			Result   []string
			Next     string
		}
		path := group + "/query?limit=2"
		if after != "" {
			path += "&after=" + after
		}
		if err := json.Unmarshal([]byte(nodes[i%3].must("POST", path, query)), &page); err != nil {
			t.Fatal(err)
		}
		got = append(got, page.Result...)
		if after = page.Next; after == "" {
			break
		}
	}
	if fmt.Sprint(got) != "[a0 a2 a4 a6 a1 a3 a5]" {
		t.Errorf("the pages are %v", got)
	}
	if status, _, text := nodes[0].ask("POST", group+"/query?limit=2&after=AQJab2UA", "application/json", []byte(query)); status != 400 || !strings.Contains(text, `"pointer":"?after"`) {
		t.Errorf("an invalid token: %d %s", status, text)
	}
	row := nodes[1].must("GET", group+"/tables/accounts/rows?index=by_owner&prefix=o1&limit=1", "")
	if !strings.Contains(row, `"id":"a1"`) || !strings.Contains(row, `"next":"`) {
		t.Errorf("rows by an index: %s", row)
	}
}
