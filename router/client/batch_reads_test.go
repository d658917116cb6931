package client_test

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

// inOneBatch runs calls, and releases them when all are queued.
func inOneBatch(t *testing.T, c *client.Client, release func(), calls ...func()) {
	var all sync.WaitGroup
	for _, call := range calls {
		all.Go(call)
	}
	wait.Until(t, "all calls are queued", func() (string, bool) {
		_, queued := c.Lanes()
		return strconv.Itoa(queued), queued == len(calls)
	})
	release()
	all.Wait()
}

// Callers don't notice whether a server takes reads in batches, and transactions keep theirs.
func TestReadsShareABatchWhereTheyCan(t *testing.T) {
	const body = `{"revision":7,"result":1}`
	for name, answer := range map[string]string{
		"a node":          `"status":200,"revision":7,"body":` + body,
		"an earlier node": `"status":400,"body":{"code":"malformed","outcome":"not_applied","errors":[{"pointer":"/row"}]}`,
		"a gateway":       "",
	} {
		var singles atomic.Int64
		c := newClient(t, client.Config{}, newServer(t, func(w http.ResponseWriter, r *http.Request) {
			sent, _ := io.ReadAll(r.Body)
			switch lines := string(sent); {
			case !strings.HasSuffix(r.URL.Path, "/batch"):
				singles.Add(1)
				w.Header().Set("Lockstep-Revision", "7")
				io.WriteString(w, body)
			case strings.Contains(lines, `"transaction"`):
				commitAll(w, 2)
			case !strings.Contains(lines, `{"row":{"table":"t","key":["a\"\n","é"]},"consistency":"local","timeout":`),
				!strings.Contains(lines, `{"query":{"procedure":"p"},"at_revision":7,"timeout":`), r.Header["Idempotency-Key"] != nil:
				t.Errorf("%s got %s with %v", name, lines, r.Header)
			case answer == "":
				w.WriteHeader(http.StatusForbidden)
			default:
				w.Header().Set("Lockstep-Revision", "6")
				w.Header().Set("Content-Type", "application/x-ndjson")
				fmt.Fprintf(w, "{\"index\":1,%s}\n{\"index\":0,%[1]s}\n", answer)
				w.(http.Flusher).Flush()
			}
		}).URL)
		row := func(key ...string) {
			if got, revision, err := c.Row(t.Context(), "bank", "t", key, client.ReadOptions{Consistency: "local"}); string(got) != body || revision != 7 {
				t.Errorf("%s: got %s at %d: %v", name, got, revision, err)
			}
		}
		query := func(o client.QueryOptions) {
			o.AtRevision = 7
			if got, err := c.QueryWith(t.Context(), "bank", []byte("{\n\"procedure\": \"p\"}"), o); err != nil || got.Revision != 7 {
				t.Errorf("%s: got %+v: %v", name, got, err)
			}
		}
		inOneBatch(t, c, c.HoldReads("bank"), func() { row("a\"\n", "é") }, func() { query(client.QueryOptions{}) })
		if n := singles.Load(); (n == 0) != (name == "a node") {
			t.Errorf("%s got %d single requests", name, n)
		}

		c.HoldReads("bank") // the following go past the queue
		row("\xff")
		row()
		query(client.QueryOptions{Limit: 1})
		if name != "a node" {
			row("a")
		}
		write := func() {
			if _, err := c.Transact(t.Context(), "bank", []byte(transfer), "t1"); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		inOneBatch(t, c, c.HoldCalls("bank"), write, write)
	}
}

func TestReadsGoAloneIfTheTransportSeesEachCaller(t *testing.T) {
	server := newServer(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "{}") })
	for name, transport := range map[string]http.RoundTripper{
		"a proxy for each request":      &http.Transport{Proxy: http.ProxyURL(nil)},
		"a connection for each request": &http.Transport{DisableKeepAlives: true},
		"an unknown transport":          struct{ *http.Transport }{&http.Transport{}},
	} {
		c := newClient(t, client.Config{Transport: transport}, server.URL)
		c.HoldReads("bank") // a read that joins the queue times out
		if _, _, err := c.Row(t.Context(), "bank", "t", []string{"a"}, client.ReadOptions{}); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
