package router

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/valyala/fasthttp/fasthttputil"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"lockstep/engine/entry"
	"lockstep/router/callers"
	"lockstep/router/order"
	"lockstep/txlog/testkit/wait"
)

const (
	batchPath = "/v1/groups/bank/batch"
	ndjson    = "application/x-ndjson"
)

// lineOf returns a line with a transfer. options ends with a comma unless it is empty.
func lineOf(options string) string { return `{` + options + `"transaction":` + oneTransfer + "}\n" }

// statusesOf returns the statuses in a batch's answer by their index.
func statusesOf(t *testing.T, text string) []int {
	t.Helper()
	statuses := make([]int, strings.Count(text, "\n"))
	for line := range strings.Lines(text) {
		var a struct{ Index, Status int }
		if err := json.Unmarshal([]byte(line), &a); err != nil || a.Index >= len(statuses) {
			t.Fatalf("%v: %s", err, text)
		}
		statuses[a.Index] = a.Status
	}
	return statuses
}

// The first line must not start an entry alone.
func TestLinesThatArriveTogetherAreSubmittedTogether(t *testing.T) {
	for path, line := range map[string]string{batchPath: lineOf(""), transactionsPath: oneTransfer + "\n"} {
		bank := newBank(t)
		_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
		_, _, text := send(t, clientOf(t, ln), "POST", path, strings.Repeat(line, 16), "Content-Type", ndjson)
		bank.mu.Lock()
		if strings.Count(text, `"committed"`) != 16 || !slices.Equal(bank.together, []int{16}) {
			t.Errorf("%s: submitted as %v: %s", path, bank.together, text)
		}
		bank.mu.Unlock()
	}
}

// A slow line delays no other, and gets an answer even if the orderer never gives one.
func TestABatchAnswersEachLineWhenItIsDone(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		bank := newBank(t)
		slow := make(chan *order.Request, 1)
		bank.submit = func(r *order.Request) bool {
			if r.Item.ID.Key == "slow" {
				slow <- r
			}
			return r.Item.ID.Key != "fast"
		}
		_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
		body := lineOf(`"key":"lost","timeout":1,`) + lineOf(`"key":"slow","timeout":2,`) + lineOf(`"key":"fast","timeout":2,`)
		resp, err := clientOf(t, ln).Post("http://lockstep"+batchPath, ndjson, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		answers := bufio.NewScanner(resp.Body)
		next := func(want string) {
			if !answers.Scan() || !strings.HasPrefix(answers.Text(), want) {
				t.Fatalf("got %s (%v), want %s", answers.Text(), answers.Err(), want)
			}
		}
		next(`{"index":2,"status":200,`)
		if _, _, metrics := send(t, clientOf(t, ln), "GET", "/metrics", ""); !strings.Contains(metrics, "\nlockstep_http_in_flight 3\n") {
			t.Errorf("two lines and this request aren't in flight:\n%s", metrics)
		}
		(<-slow).Done(order.Answer{Err: order.ErrDeadline})
		next(`{"index":1,"status":504,"body":{"type":"/problems/deadline_exceeded"`)
		next(`{"index":0,"status":504,"body":{"type":"/problems/outcome_unknown"`)
	})
}

// Each line counts as a request, and the batch as none.
func TestTheLimitsOfACallerApplyToEachLine(t *testing.T) {
	long := strings.Replace(lineOf(""), `"amount"`, strings.Repeat(" ", 100)+`"amount"`, 1)
	for _, c := range []struct {
		limits callers.Limits
		body   string
		want   [][]int // for each time that the batch is sent
	}{
		{callers.Limits{MaxBytes: 100}, lineOf("") + long + lineOf(""), [][]int{{200, 413, 200}}},
		{callers.Limits{}, lineOf(`"tracestate":"`+strings.Repeat("x", 16<<10)+`",`) + lineOf(""), [][]int{{431, 200}}},
		{callers.Limits{Concurrency: 2}, strings.Repeat(lineOf(""), 3), [][]int{{200, 200, 429}, {200, 200, 429}}},
		{callers.Limits{Concurrency: 2}, strings.Repeat(aliceLine, 3), [][]int{{200, 200, 429}, {200, 200, 429}}},
		{callers.Limits{Rate: 2}, strings.Repeat(lineOf(""), 3), [][]int{{200, 200, 429}}},
	} {
		ask := limitedCaller(t, newBank(t), c.limits)
		for _, want := range c.want {
			if _, text := ask("POST", batchPath, ndjson, strings.NewReader(c.body)); !slices.Equal(statusesOf(t, text), want) {
				t.Errorf("%+v: want %v, got %s", c.limits, want, text)
			}
		}
	}
}

// Lines keep their places in a caller's limit until they end, and then free them, even without their client.
func TestAClientMayLeaveItsBatch(t *testing.T) {
	bank := newBank(t)
	slow := make(chan *order.Request, 2)
	bank.submit = func(r *order.Request) bool {
		if r.Item.ID.Key != "" {
			slow <- r
		}
		return r.Item.ID.Key != ""
	}
	secret, id, hash := callers.NewSecret()
	directory := callers.NewDirectory(true, []callers.Token{{ID: id, Name: "till", Hash: hash, Limits: callers.Limits{Concurrency: 2}, Grants: []callers.Grant{{Role: "writer", Group: "*"}}}}, nil)
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}}, func(c *Config) { c.Callers = fakeCallers{directory: directory} })
	conn, body := dial(t, ln), lineOf(`"key":"a",`)+lineOf(`"key":"b",`)
	fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: lockstep\r\nAuthorization: Bearer %s\r\nContent-Type: %s\r\nContent-Length: %d\r\n\r\n%s", batchPath, secret, ndjson, len(body), body)
	first, second := <-slow, <-slow
	_ = conn.Close()
	c := clientOf(t, ln)
	committed := func() (string, int) {
		_, _, text := send(t, c, "POST", batchPath, lineOf("")+lineOf(""), "Content-Type", ndjson, "Authorization", "Bearer "+secret)
		return text, strings.Count(text, `"committed"`)
	}
	if text, n := committed(); n != 0 {
		t.Errorf("the limit was passed: %s", text)
	}
	first.Done(order.Answer{Err: order.ErrDeadline})
	second.Done(order.Answer{Err: order.ErrDeadline})
	wait.Until(t, "both places are free", func() (string, bool) {
		text, n := committed()
		return text, n == 2
	})
}

func TestABatchWithTooManyLinesExecutesNone(t *testing.T) {
	bank := newBank(t)
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
	status, _, text := send(t, clientOf(t, ln), "POST", batchPath, strings.Repeat(lineOf(""), maxBatchLines+1), "Content-Type", ndjson)
	if status != http.StatusRequestEntityTooLarge || bank.submitted != 0 {
		t.Errorf("%d were submitted: %d %s", bank.submitted, status, text)
	}
}

// A key means the same on a node without a replica, which puts it into a header.
func TestLinesAreForwardedWithTheirKeys(t *testing.T) {
	c, _, bank := twoNodes(t)
	for _, key := range []string{`plain`, `"quoted"`, ` spaced `, `back\slash`} {
		_, _, text := send(t, c, "POST", batchPath, lineOf(fmt.Sprintf(`"key":%q,`, key)), "Content-Type", ndjson)
		bank.mu.Lock()
		if _, ok := bank.outcomes[entry.ParseID(key)]; !ok || statusesOf(t, text)[0] != 200 {
			t.Errorf("%s has no outcome: %s", key, text)
		}
		bank.mu.Unlock()
	}
}

func TestEachLineContinuesItsOwnTrace(t *testing.T) {
	spans := tracetest.NewInMemoryExporter()
	provider := sdk.NewTracerProvider(sdk.WithSyncer(spans))
	defer func() { _ = provider.Shutdown(t.Context()) }()
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(t)}}, func(c *Config) { c.Tracer = provider.Tracer("test") })
	traces, body := []string{strings.Repeat("1", 32), strings.Repeat("2", 32), strings.Repeat("3", 32), strings.Repeat("4", 32)}, ""
	for i, line := range []string{lineOf(""), lineOf(""), aliceLine, aliceLine} {
		body += lineWith(line, `,"traceparent":"00-`+traces[i]+`-b7ad6b7169203331-01"`)
	}
	send(t, clientOf(t, ln), "POST", batchPath, body, "Content-Type", ndjson)
	var got []string
	for _, s := range spans.GetSpans() {
		if s.Name == "POST /v1/groups/{group}/transactions" || strings.HasPrefix(s.Name, "GET /v1/groups/{group}/tables/") {
			got = append(got, s.SpanContext.TraceID().String())
		}
	}
	if slices.Sort(got); !slices.Equal(got, traces) {
		t.Errorf("the lines are in the traces %v", got)
	}
}

// The parser of lines accepts only JSON, and finds the same transaction as a general one.
func FuzzBatchLine(f *testing.F) {
	f.Add(lineOf(`"key":"a","timeout":1e1,"traceparent":"",`))
	f.Add(`{"transactio\u006e" : [ 1 ] }`)
	f.Add(`{"row":{"table":"a","key":["b"]},"consistency":"session","min_revision":1}`)
	var parser lineParser
	f.Fuzz(func(t *testing.T, line string) {
		var got lineOptions
		if p := parser.parse([]byte(line), &got); p != nil {
			if !json.Valid(p.AppendJSON(nil)) {
				t.Fatalf("the problem is no JSON: %+v", p)
			}
			return
		}
		var want struct {
			Key         string
			Transaction json.RawMessage
		}
		if err := json.Unmarshal([]byte(line), &want); err != nil || !got.reads() && string(want.Transaction) != string(got.document) || want.Key != got.key {
			t.Fatalf("got %+v, want %+v (%v)", got, want, err)
		}
	})
}

// countingListener counts the writes to its connections.
type countingListener struct {
	net.Listener
	writes atomic.Int32
}

func (l *countingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return countingConn{conn, &l.writes}, err
}

type countingConn struct {
	net.Conn
	writes *atomic.Int32
}

func (c countingConn) Write(p []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(p)
}

func TestAnswersThatAreReadyTogetherTakeOneWrite(t *testing.T) {
	inner := fasthttputil.NewInmemoryListener()
	ln := &countingListener{Listener: inner}
	serveOn(t, ln, &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(t)}})
	_, _, text := send(t, clientOf(t, inner), "POST", batchPath, strings.Repeat(lineOf(""), 100), "Content-Type", ndjson, "Accept-Encoding", "identity")
	if n := ln.writes.Load(); len(statusesOf(t, text)) != 100 || n != 1 {
		t.Errorf("%d writes, want one for the answers and their end: %.200s", n, text)
	}
}

// As for a single request, the client needs the id to find out what became of the line.
func TestABatchNamesTheLinesWithoutAnAnswer(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		bank := newBank(t)
		bank.submit = func(*order.Request) bool { return true }
		_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
		for id, line := range map[string]string{
			"k":                     lineOf(`"key":"k",`),
			"inside":                `{"transaction":{"id":"inside",` + oneTransfer[1:] + "}",
			"ls-0000000000000abc-1": lineOf(""),
		} {
			_, _, text := send(t, clientOf(t, ln), "POST", batchPath+"?timeout=1", line, "Content-Type", ndjson)
			var got struct{ Body struct{ Code, ID string } }
			if json.Unmarshal([]byte(text), &got) != nil || got.Body.Code != "outcome_unknown" || got.Body.ID != id {
				t.Errorf("got %s, want the id %q", text, id)
			}
		}
	})
}

func TestABatchNamesThePrimaryOnlyToCallersWithARole(t *testing.T) {
	for group, want := range map[string]string{"bank": "n2:7400", "shop": ""} {
		bank := newBank(t)
		bank.primary = "n2:7400"
		secret, id, hash := callers.NewSecret()
		directory := callers.NewDirectory(true, []callers.Token{{ID: id, Name: "till", Hash: hash, Grants: []callers.Grant{{Role: "writer", Group: group}}}}, nil)
		_, address := startLoopback(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}}, func(c *Config) { c.Callers = fakeCallers{directory: directory} })
		ask := askAs(t, address, secret)
		single, _ := ask("POST", transactionsPath, "application/json", strings.NewReader(`{"id":"a",`+oneTransfer[1:]))
		batch, text := ask("POST", batchPath, ndjson, strings.NewReader(lineOf(`"key":"b",`)))
		if got := batch.Header.Get("Lockstep-Primary"); got != want || batch.StatusCode != 200 {
			t.Errorf("a writer of %s got the primary %q, want %q: %s", group, got, want, text)
		}
		for name := range batch.Header {
			if strings.HasPrefix(name, "Lockstep-") && single.Header.Get(name) == "" {
				t.Errorf("a writer of %s gets %s only in a batch", group, name)
			}
		}
	}
}
