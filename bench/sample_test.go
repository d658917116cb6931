package bench

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// The linearizability check fails if a single read is answered wrongly, and the run then has no
// figures. The test uses a proxy in front of a real node, with and without the wrong answer.
func TestOneWrongAnswerFailsTheRun(t *testing.T) {
	ctx := timed(t)
	c, err := Open(ctx, ClusterConfig{Binary: build(t), Dir: folder(t)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := c.Close(false); err != nil {
			t.Error(err)
		}
	}()
	to, err := url.Parse("http://" + c.Servers()[0])
	if err != nil {
		t.Fatal(err)
	}
	node := &liar{}
	server := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(to) }, ModifyResponse: node.answer})
	defer server.Close()

	for _, lies := range []bool{false, true} {
		node.lies.Store(lies)
		result, err := RunThroughput(ctx, ThroughputConfig{
			Cluster: ClusterConfig{Servers: []string{server.URL}}, Workload: "transfer",
			Connections: 4, Batch: 1, Size: 50, Duration: 400 * time.Millisecond, Seed: 1,
		})
		doc, failed := json.Marshal(result)
		if failed != nil {
			t.Fatal(failed)
		}
		told := strings.Contains(string(doc), "per_second") || strings.Contains(string(doc), "_ms")
		var checks *ChecksError
		switch {
		case !lies && (err != nil || !told):
			t.Errorf("correct answers: got the error %v: %s", err, doc)
		case !lies && (len(result.Processes) != 2 || result.Processes[0].Process != "n1" || result.Processes[0].Seconds <= 0 || result.Processes[0].Memory < 10):
			t.Errorf("the usage of a node that bench did not start: got %+v, %v", result.Processes, result.Notes)
		case lies && (!errors.As(err, &checks) || !strings.Contains(err.Error(), "linearizable: ") || told):
			t.Errorf("one wrong answer: got the error %v: %s", err, doc)
		}
	}
}

// liar makes a proxy change the balance in the next answer to a read.
type liar struct{ lies atomic.Bool }

func (l *liar) answer(r *http.Response) error {
	if !r.Request.URL.Query().Has("key") || !l.lies.CompareAndSwap(true, false) {
		return nil
	}
	text, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	text = regexp.MustCompile(`"balance":\d+`).ReplaceAll(text, []byte(`"balance":77`))
	r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(text)), int64(len(text))
	r.Header.Set("Content-Length", strconv.Itoa(len(text)))
	return nil
}

// Every workload's schema has the accounts table, which the registers need.
func TestEverySchemaHasAccounts(t *testing.T) {
	for _, w := range Workloads() {
		cfg := Options{Size: w.Size, Skew: w.Skew, Scale: 0.1}
		if n := strings.Count(withAccounts(w.make(&cfg).schema()), "\n  accounts:\n"); n != 1 {
			t.Errorf("the schema of %s has %d accounts tables", w.Name, n)
		}
	}
}
