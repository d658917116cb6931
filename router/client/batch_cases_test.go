package client_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

// batchCase is a case of testdata/batches.json. testdata/README.md explains the fields.
type batchCase struct {
	Name, Then string
	Servers    int
	Batch      struct {
		Response, Fault string
		Buffered        bool
		Answers         []struct {
			Call      int
			Response  string
			AfterCall *int `json:"after_call"`
		}
	}
	Calls []struct {
		Deadline millis `json:"deadline_ms"`
		Cancel   bool
		Alone    []singleRequest
		Result   callResult
	}
}

type singleRequest struct {
	Server   int
	Response string
}

type sentLine struct {
	Key, Traceparent string
	Timeout          float64
	Transaction      json.RawMessage
}

func linesOf(t *testing.T, r *http.Request) (lines []sentLine) {
	body, _ := io.ReadAll(r.Body) // a short body has a damaged line
	for text := range bytes.Lines(body) {
		var line sentLine
		if err := json.Unmarshal(text, &line); err != nil {
			t.Errorf("%s: %v", text, err)
		}
		lines = append(lines, line)
	}
	return lines
}

// answerLine returns a response as a line of the answer to a batch.
func (s scriptedResponse) answerLine(index int) string {
	var body bytes.Buffer
	_ = json.Compact(&body, s.JSON) // it was decoded as JSON
	advice := ""
	if seconds := s.Headers["Retry-After"]; seconds != "" {
		advice = `"retry_after":` + seconds + ","
	}
	return fmt.Sprintf(`{"index":%d,"status":%d,%s"body":%s}`+"\n", index, s.Status, advice, &body)
}

// batchRun has the mock servers of one case.
type batchRun struct {
	batchCase
	t         *testing.T
	responses map[string]scriptedResponse
	cancel    []context.CancelFunc
	returned  []chan struct{}

	mu      sync.Mutex
	batches int
	alone   map[string][]int // the servers of a key's single requests
}

func TestSharedBatchCases(t *testing.T) {
	var retries struct{ Responses map[string]scriptedResponse }
	text, err := os.ReadFile("testdata/retries.json")
	if err != nil || json.Unmarshal(text, &retries) != nil {
		t.Fatal("can't read the responses:", err)
	}
	file := struct {
		Responses map[string]scriptedResponse
		Cases     []batchCase
	}{Responses: retries.Responses}
	if text, err = os.ReadFile("testdata/batches.json"); err != nil {
		t.Fatal(err)
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&file); err != nil || len(file.Cases) == 0 {
		t.Fatalf("%d cases: %v", len(file.Cases), err)
	}
	for _, c := range file.Cases {
		t.Run(c.Name, func(t *testing.T) {
			(&batchRun{batchCase: c, t: t, responses: file.Responses, alone: map[string][]int{}}).run()
		})
	}
}

func (b *batchRun) run() {
	t := b.t
	var servers []string
	for n := range b.Servers {
		servers = append(servers, newServer(t, b.serve(n)).URL)
	}
	c := newClient(t, client.Config{}, servers...)
	release := c.HoldCalls("bank")
	var calls sync.WaitGroup
	for n, call := range b.Calls {
		ctx, cancel := context.WithTimeout(t.Context(), call.Deadline.duration())
		defer cancel()
		returned := make(chan struct{})
		b.cancel, b.returned = append(b.cancel, cancel), append(b.returned, returned)
		calls.Go(func() {
			defer close(returned)
			o, err := c.Transact(ctx, "bank", []byte(transfer), strconv.Itoa(n))
			got := resultOf(err)
			if call.Result.Code == "" {
				got.Code, got.Retryable = "", false
			}
			if got != call.Result || err == nil && o.Revision != 7 {
				t.Errorf("call %d: got %+v (%v), want %+v", n, got, err, call.Result)
			}
		})
		awaitQueued(t, c, n+1)
	}
	release()
	calls.Wait()
	for n, call := range b.Calls {
		if got := b.singles(strconv.Itoa(n)); !slices.EqualFunc(got, call.Alone, func(server int, want singleRequest) bool { return server == want.Server }) {
			t.Errorf("call %d went alone to the servers %v, want %v", n, got, call.Alone)
		}
	}
	if b.Then != "" {
		b.callAgain(c)
	}
}

func awaitQueued(t *testing.T, c *client.Client, n int) {
	t.Helper()
	wait.Until(t, "the calls are queued", func() (string, bool) {
		_, queued := c.Lanes()
		return strconv.Itoa(queued), queued == n
	})
}

// callAgain checks how later calls are sent.
func (b *batchRun) callAgain(c *client.Client) {
	release := c.HoldCalls("bank")
	var calls sync.WaitGroup
	for range 2 {
		calls.Go(func() { transact(b.t, c, "bank", "later") })
	}
	if b.Then == "batch" {
		awaitQueued(b.t, c, 2)
	} else {
		calls.Wait()
	}
	release()
	calls.Wait()
	if got := len(b.singles("later")); got != map[string]int{"alone": 2, "batch": 0}[b.Then] {
		b.t.Errorf("%d later calls went alone, want %s", got, b.Then)
	}
}

func (b *batchRun) singles(key string) []int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.alone[key]
}

func (b *batchRun) serve(server int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		key, isBatch := r.Header.Get("Idempotency-Key"), strings.HasSuffix(r.URL.Path, "/batch")
		b.mu.Lock()
		earlier := len(b.alone[key])
		if isBatch {
			earlier = b.batches
			b.batches++
		} else {
			b.alone[key] = append(b.alone[key], server)
		}
		b.mu.Unlock()
		n, err := strconv.Atoi(key)
		switch {
		case isBatch && earlier == 0:
			b.serveBatch(w, r)
		case isBatch:
			commitAll(w, len(linesOf(b.t, r)))
		case err == nil && earlier < len(b.Calls[n].Alone):
			b.responses[b.Calls[n].Alone[earlier].Response].ServeHTTP(w, r)
		default:
			b.responses["committed"].ServeHTTP(w, r)
		}
	}
}

func (b *batchRun) serveBatch(w http.ResponseWriter, r *http.Request) {
	lines := linesOf(b.t, r)
	if len(lines) != len(b.Calls) {
		b.t.Errorf("the batch has %d lines", len(lines))
		return
	}
	for n, line := range lines {
		if line.Key != strconv.Itoa(n) || string(line.Transaction) != transfer || line.Timeout <= 0 || line.Timeout > b.Calls[n].Deadline.duration().Seconds() {
			b.t.Errorf("line %d is %+v", n, line)
		}
		if b.Calls[n].Cancel {
			b.cancel[n]()
		}
	}
	if b.Batch.Response != "" {
		b.responses[b.Batch.Response].ServeHTTP(w, r)
		return
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	for i, a := range b.Batch.Answers {
		if a.AfterCall != nil {
			<-b.returned[*a.AfterCall]
		}
		line := b.responses[a.Response].answerLine(a.Call)
		if b.Batch.Fault == "cut" && i == len(b.Batch.Answers)-1 {
			line = line[:len(line)/2]
		}
		if io.WriteString(w, line); !b.Batch.Buffered { // net/http adds a length to a short answer
			w.(http.Flusher).Flush()
		}
	}
	if b.Batch.Fault == "hang" {
		<-r.Context().Done()
	}
	if b.Batch.Fault != "" {
		panic(http.ErrAbortHandler)
	}
}
