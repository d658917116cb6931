package router

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"lockstep/router/callers"
	"lockstep/txlog/testkit/wait"
)

// limitedCaller starts a node whose only caller, till, has the limits l. The returned function sends
// requests as till.
func limitedCaller(t *testing.T, bank *fakeGroup, l callers.Limits) func(method, path, kind string, body io.Reader) (*http.Response, string) {
	t.Helper()
	secret, directory := tillWith(l)
	_, address := startLoopback(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}}, func(c *Config) { c.Callers = fakeCallers{directory: directory} })
	return askAs(t, address, secret)
}

// tillWith returns a directory with one caller, and its secret.
func tillWith(l callers.Limits) (string, *callers.Directory) {
	secret, id, hash := callers.NewSecret()
	return secret, callers.NewDirectory(true, []callers.Token{{ID: id, Name: "till", Hash: hash, Limits: l, Grants: []callers.Grant{{Role: "operator", Group: "*"}, {Role: "writer", Group: "*"}}}}, nil)
}

// askAs returns a function that sends requests with a token.
func askAs(t *testing.T, address, secret string) func(method, path, kind string, body io.Reader) (*http.Response, string) {
	return func(method, path, kind string, body io.Reader) (*http.Response, string) {
		return sendTo(t, http.DefaultClient, method, "http://"+address+path, body, "Authorization", "Bearer "+secret, "Content-Type", kind)
	}
}

const oneTransfer = `{"procedure":"transfer","params":{"from":"alice","to":"bob","amount":1}}`

// A caller over its rate gets Retry-After. Its stream lines are slowed down, and none is lost.
func TestCallerRateLimit(t *testing.T) {
	ask := limitedCaller(t, newBank(t), callers.Limits{Rate: 5})
	began := time.Now()
	rs, text := ask("POST", transactionsPath, "application/x-ndjson", strings.NewReader(strings.Repeat(oneTransfer+"\n", 8)))
	if took := time.Since(began); rs.StatusCode != 200 || strings.Count(text, `"committed"`) != 8 || took < 700*time.Millisecond {
		t.Errorf("after %v: %d %s", took, rs.StatusCode, text)
	}
	for range 10 {
		if rs, text = ask("GET", "/v1/status", "", nil); rs.StatusCode != 200 {
			break
		}
	}
	if rs.StatusCode != 429 || rs.Header.Get("Retry-After") != "1" || !strings.Contains(text, "5 requests a second") {
		t.Errorf("%d %s", rs.StatusCode, text)
	}
}

// The problem names the limit, the caller and the fix.
func TestCallerSizeLimit(t *testing.T) {
	ask := limitedCaller(t, newBank(t), callers.Limits{MaxBytes: 100})
	long := strings.Replace(oneTransfer, `"amount"`, strings.Repeat(" ", 100)+`"amount"`, 1)
	for _, c := range []struct {
		kind, body string
		status     int
		want       []string
	}{
		{"application/json", oneTransfer, 200, []string{`"committed"`}},
		{"application/json", long, 413, []string{`"code":"too_large"`, `"limit":"max_bytes","caller":"till"`, "100 bytes that till may send", "lockstep token limit till"}},
		{"application/x-ndjson", long + "\n" + oneTransfer + "\n", 200, []string{`"limit":"max_bytes"`, `"committed"`}},
	} {
		rs, text := ask("POST", transactionsPath, c.kind, strings.NewReader(c.body))
		for _, want := range c.want {
			if rs.StatusCode != c.status || !strings.Contains(text, want) {
				t.Errorf("%.30s…: %d %s, want %d with %s", c.body, rs.StatusCode, text, c.status, want)
			}
		}
	}
}

// A higher limit for the caller wouldn't help.
func TestABodyOverTheNodesLimitDoesNotBlameTheCallers(t *testing.T) {
	ask := limitedCaller(t, newBank(t), callers.Limits{MaxBytes: 100})
	long := strings.Repeat(" ", MaxDocumentBytes+1)
	for name, c := range map[string]struct {
		path, kind string
		body       io.Reader
	}{
		"a batch":           {batchPath, ndjson, strings.NewReader(long)},
		"a batch in chunks": {batchPath, ndjson, io.MultiReader(strings.NewReader(long))},
		"a transaction":     {transactionsPath, "application/json", strings.NewReader(long)},
	} {
		if rs, text := ask("POST", c.path, c.kind, c.body); rs.StatusCode != 413 || !strings.Contains(text, "limit of 4194304 bytes") {
			t.Errorf("%s: %d %s", name, rs.StatusCode, text)
		}
	}
}

// An open stream counts as one request in flight.
func TestCallerConcurrencyLimit(t *testing.T) {
	bank := newBank(t)
	ask := limitedCaller(t, bank, callers.Limits{Concurrency: 1})
	body, lines := io.Pipe()
	over := make(chan string, 1)
	go func() {
		_, text := ask("POST", transactionsPath, "application/x-ndjson", body)
		over <- text
	}()
	fmt.Fprintln(lines, oneTransfer)
	// A request that overtook the stream would take its place.
	wait.Until(t, "the stream is being served", func() (any, bool) {
		bank.mu.Lock()
		defer bank.mu.Unlock()
		return bank.submitted, bank.submitted == 1
	})
	rs, text := ask("GET", "/v1/status", "", nil)
	if rs.StatusCode != 429 || !strings.Contains(text, `"limit":"concurrency","caller":"till"`) || rs.Header.Get("Retry-After") != "1" {
		t.Errorf("%v %s", rs.Header, text)
	}
	_ = lines.Close()
	if text := <-over; strings.Count(text, `"committed"`) != 1 {
		t.Errorf("the stream ends with %s", text)
	}
	wait.Until(t, "a request is accepted after the stream has ended", func() (string, bool) {
		rs, text = ask("GET", "/metrics", "", nil)
		return rs.Status + " " + text, rs.StatusCode == 200
	})
	if !strings.Contains(text, `lockstep_caller_limited_total{caller="till",limit="concurrency"}`) {
		t.Error("the metrics don't count the refusal")
	}
}

func TestCallerCostLimit(t *testing.T) {
	ask := limitedCaller(t, newBank(t), callers.Limits{Cost: 10})
	query := func() (*http.Response, string) {
		return ask("POST", "/v1/groups/bank/query", "application/json", strings.NewReader(`{"steps": [], "return": "1"}`))
	}
	if rs, text := query(); rs.StatusCode != 200 {
		t.Fatalf("%d %s", rs.StatusCode, text)
	}
	rs, text := query()
	if rs.StatusCode != 429 || rs.Header.Get("Retry-After") != "4" || !strings.Contains(text, `"limit":"cost","caller":"till"`) {
		t.Errorf("after one of 44 units at 10 a second: %d %v %s", rs.StatusCode, rs.Header, text)
	}
}

func TestSeriesOfCallersAreBounded(t *testing.T) {
	l := newLimitMetrics()
	for i := range 10 * namedCallers {
		l.add(fmt.Sprint("caller-", i), callers.LimitRate)
	}
	if len(l.named) != namedCallers {
		t.Errorf("%d callers have series", len(l.named))
	}
}
