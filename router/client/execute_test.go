package client_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"strings"
	"testing"
	"time"

	"lockstep/router/client"
)

func ExampleClient_Execute() {
	c, err := client.New(client.Config{Servers: []string{"127.0.0.1:7400"}})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	done, err := c.Execute(context.Background(), "bank", []client.Statement{
		{SQL: "update accounts set balance = balance - $1 where id = $2 and balance >= $1", Params: []any{30, "alice"}, ExpectChanges: new(1)},
		{SQL: "update accounts set balance = balance + ? where id = ? returning balance", Params: []any{30, "bob"}, ExpectChanges: new(1)},
	}, "rent-june")
	var bob []struct{ Balance int64 }
	if err == nil {
		err = done.Results[1].Scan(&bob)
	}
	switch {
	case client.HasCode(err, "unexpected_changes"):
		fmt.Println("an account is missing, or Alice has too little")
	case err != nil:
		fmt.Println(err)
	default:
		fmt.Println("Bob has", bob[0].Balance)
	}
}

func TestExecuteRepeatsUnderOneID(t *testing.T) {
	n := newNode(t, func(i int, w http.ResponseWriter, _ *http.Request) {
		if i == 0 {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		fmt.Fprint(w, `{"status":"committed","result":[{"changes":0},{"changes":1,"columns":[{"name":"n","type":"int"}],"rows":[["9007199254740993"]]}]}`)
	})
	e, err := newClient(t, client.Config{}, n.URL).Execute(t.Context(), "bank", []client.Statement{
		{SQL: "a", Params: []any{2.0, client.Decimal("1.50")}, ExpectChanges: new(0)}, {SQL: "b"},
	}, "")
	var rows []struct{ N int64 }
	if err != nil || e.Results[1].Scan(&rows) != nil || rows[0].N != 9007199254740993 || e.Results[0].Scan(&rows) == nil {
		t.Fatalf("got %+v, %v, %v", e, rows, err)
	}
	const want = `{"statements":[{"expect_changes":0,"params":[2.0,"1.50"],"sql":"a","text_types":[null,"decimal"]},{"sql":"b"}]}`
	if got := n.requests(); len(got) != 2 || got[0].key == "" || got[1].key != got[0].key || got[1].body != want || got[1].path != "/v1/groups/bank/execute" {
		t.Errorf("got %+v", got)
	}
}

func TestBatchesOfAStatement(t *testing.T) {
	cl, n := answering(t, `{"status":"committed","result":{"run":2,"called":5,"done":true},"batches":{"table":"t","matches":5}}`)
	b := &client.SQLBatch{Statement: client.Statement{SQL: "a"}}
	if p, err := cl.ExecuteBatch(t.Context(), "bank", b); err != nil || p.Run != 2 || p.Called != 5 || !p.Done {
		t.Errorf("got %+v, %v", p, err)
	}
	b.Run, b.Rows = 3, 10
	if d, err := cl.PreviewBatch(t.Context(), "bank", b); err != nil || d.Batches.Matches != 5 {
		t.Errorf("got %+v, %v", d, err)
	}
	got := n.requests()
	if !strings.HasSuffix(got[0].body, `"batches":{}}`) || !strings.HasSuffix(got[1].body, `"batches":{"run":3,"rows":10}}`) || got[1].query != "dry_run=true" {
		t.Errorf("got %+v", got)
	}
}

func TestExecuteExplainsMistakes(t *testing.T) {
	n := newNode(t, func(_ int, w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprint(w, `{"code":"not_found","outcome":"not_applied"}`)
	})
	cl := newClient(t, client.Config{}, n.URL)
	_, old := cl.Execute(t.Context(), "bank", []client.Statement{{SQL: "a"}}, "")
	_, both := cl.Execute(t.Context(), "bank", []client.Statement{{}, {Params: []any{1}, Named: map[string]any{"a": 1}}}, "")
	_, read := cl.SQL(t.Context(), "bank", client.Statement{ExpectChanges: new(1)}, client.SQLOptions{})
	for want, err := range map[string]error{"upgrade it": old, "not both (statements[1])": both, "call Execute": read} {
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestAnAttemptGetsMoreTimeWhenANodeAsksForIt(t *testing.T) {
	slow := func(_ int, w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Request-Timeout") != "20" {
			w.WriteHeader(http.StatusGatewayTimeout)
			fmt.Fprint(w, `{"code":"deadline_exceeded","outcome":"not_applied","retryable":true}`)
			return
		}
		fmt.Fprint(w, `{"status":"committed","result":[{"changes":1}]}`)
	}
	cl := newClient(t, client.Config{Timeout: 30 * time.Second}, newNode(t, slow).URL, newNode(t, slow).URL)
	if _, err := cl.Execute(t.Context(), "bank", []client.Statement{{SQL: "a"}}, ""); err != nil {
		t.Error(err)
	}
}
