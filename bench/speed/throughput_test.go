package speed

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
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

	"lockstep/bench/benchtest"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/testdata/bank"
)

// Each workload runs for a moment on a real cluster and passes its checks. After a change to one of
// its tables, the checks must fail.
func TestSlowEveryWorkload(t *testing.T) {
	ctx := benchtest.Context(t)
	c, err := cluster.Open(ctx, cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "certify", Schema: bank.Schema, TLS: true, Auth: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(false); err != nil {
			t.Error(err)
		}
	})
	t.Run("certify", func(t *testing.T) { contentionOnHotRowsMakesProgress(t, c) })
	for _, w := range load.Workloads() {
		if w.Name == "ycsb-b" || w.Name == "ycsb-c" {
			continue // it is ycsb-a with more reads
		}
		t.Run(w.Name, func(t *testing.T) {
			// Those that share a group take turns. The second must ignore the wrong rows of the first.
			if !w.Shared || w.Groups > 1 {
				t.Parallel()
			}
			work(t, c, w)
		})
	}
}

// work runs a workload, spoils its data, and expects the checks to fail.
func work(t *testing.T, c *cluster.Cluster, w load.Workload) {
	ctx := benchtest.Context(t)
	cfg := ThroughputConfig{
		Cluster: cluster.Config{Group: w.Name}, Workload: w.Name, Connections: 6, Batch: 3, Size: 200, Scale: 0.005,
		Duration: 300 * time.Millisecond, Seed: 1,
	}
	table, change := "accounts", "balance"
	switch {
	case strings.HasPrefix(w.Name, "ycsb"):
		table, change = "usertable", "field3"
	case w.Name == "smallbank":
		table = "savings"
	case w.Name == "shop":
		cfg.Size, table, change = 2, "warehouse", "ytd"
	case w.Name == "jobs":
		cfg.Size, table, change = 2, "queues", "next"
	case w.Name == "reservations":
		cfg.Size, table, change = 2, "reservations", "status"
	case w.Name == "ratelimit":
		table, change = "buckets", "level"
	case w.Name == "groups":
		cfg.Groups = 2
	case w.Name == "transfer":
		cfg.Rate, cfg.Repeat = 500, 2
	}
	if w.Reads || w.Across || w.SQL {
		cfg.Batch = 1
	}
	if w.Name == "groups" || w.Name == "jobs" { // with larger batches, and without
		cfg.UsedIDs = 100
	}
	if w.Shared {
		cfg.Cluster.Group = c.Group
	}
	if err := cfg.complete(); err != nil {
		t.Fatal(err)
	}
	if err := cfg.validate(); err != nil {
		t.Fatal(err)
	}
	f := &workloadRun{cluster: c}
	defer f.Close()
	if err := cfg.fill(ctx, f); err != nil {
		t.Fatal(err)
	}
	result, err := cfg.run(ctx, f)
	doc, failed := json.Marshal(result)
	if err != nil || failed != nil {
		t.Fatalf("%s: %v, %v", doc, err, failed)
	}
	t.Logf("%s", doc)
	if len(result.Processes) != 4 || cfg.Repeat > 1 && len(result.Runs) != cfg.Repeat {
		t.Errorf("got the usage of %d processes, and %d runs", len(result.Processes), len(result.Runs))
	}
	g := f.All[len(f.All)-1]
	if g.Pool.Acknowledged() == 0 && !w.Reads {
		t.Error("no transactions committed")
	}
	if f.Done() < cfg.UsedIDs {
		t.Errorf("%d transactions have committed, but %d ids should be used", f.Done(), cfg.UsedIDs)
	}
	if err := spoil(ctx, c, g.Name, table, change); err != nil {
		t.Fatal(err)
	}
	checks, err := g.CheckData(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if checks.OK() {
		t.Errorf("changed %s of %s, but the checks passed: %v", change, table, checks)
	}
}

// spoil changes a column in all rows of a table, a few hundred, in a way that no
// transaction does.
func spoil(ctx context.Context, c *cluster.Cluster, group, table, column string) error {
	keys := map[string]string{"usertable": `"r.key"`, "queues": `"r.name"`, "buckets": `"r.limit", "r.key"`}
	key, ok := keys[table]
	if !ok {
		key = `"r.id"`
	}
	value := "row." + column + " + 1"
	switch column {
	case "field3":
		value = "'spoilt'"
	case "status":
		value = "'cancelled'" // but it still has seats
	case "level":
		value = "-1"
	}
	doc := fmt.Sprintf(`{"steps": [{"scan": {"table": %q, "as": "all"}}, {"each": {"in": "all", "as": "r", "do": [
		{"update": {"table": %q, "key": [%s], "set": {%q: %q}}}]}}]}`, table, table, key, column, value)
	_, err := c.Client().Transact(ctx, group, []byte(doc), "")
	return err
}

// The linearizability check fails if a single read is answered wrongly, and the run then has no
// figures. The test uses a proxy in front of a real node, with and without the wrong answer.
func TestOneWrongAnswerFailsTheRun(t *testing.T) {
	ctx := benchtest.Context(t)
	c, err := cluster.Open(ctx, cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t)})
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
			Cluster: cluster.Config{Servers: []string{server.URL}}, Workload: "transfer",
			Connections: 4, Batch: 1, Size: 50, Duration: 400 * time.Millisecond, Seed: 1,
		})
		doc, failed := json.Marshal(result)
		if failed != nil {
			t.Fatal(failed)
		}
		told := strings.Contains(string(doc), "per_second") || strings.Contains(string(doc), "_ms")
		var checks *check.Error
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

// Validate rejects invalid fields, and names them.
func TestRefusals(t *testing.T) {
	somebodys := cluster.Config{Servers: []string{"127.0.0.1:1"}}
	failover := func(fault string, c cluster.Config) error {
		return (&FailoverConfig{Cluster: c, Fault: fault, Repeat: 1, Connections: 1, Accounts: 2}).Validate()
	}
	throughput := ThroughputConfig{Workload: "transfer", Connections: 1, Batch: 1, Size: 2, Duration: time.Second}
	with := func(change func(*ThroughputConfig)) error {
		c := throughput
		change(&c)
		return c.Validate()
	}
	for want, err := range map[string]error{
		"fault partition: ":         failover("partition", somebodys),
		`fault "flood": there are`:  failover("flood", cluster.Config{}),
		"fault kill: ":              failover("kill", somebodys),
		"fault pause: ":             failover("pause", somebodys),
		"fault restart-all: ":       failover("restart-all", somebodys),
		"fault disk-full: ":         failover("disk-full", somebodys),
		"workload \"mine\"":         with(func(c *ThroughputConfig) { c.Workload = "mine" }),
		"batch 0":                   with(func(c *ThroughputConfig) { c.Batch = 0 }),
		"batch 5001":                with(func(c *ThroughputConfig) { c.Batch = load.MaxBatch + 1 }),
		"duration 0s":               with(func(c *ThroughputConfig) { c.Duration = 0 }),
		"connections 0":             with(func(c *ThroughputConfig) { c.Connections = 0 }),
		"size 1":                    with(func(c *ThroughputConfig) { c.Size = 1 }),
		"skew 1":                    with(func(c *ThroughputConfig) { one := 1.0; c.Skew = &one }),
		"groups 2":                  with(func(c *ThroughputConfig) { c.Groups = 2 }),
		"batch 2: ycsb-a has reads": with(func(c *ThroughputConfig) { c.Workload, c.Batch = "ycsb-a", 2 }),
		"consistency \"some\"":      with(func(c *ThroughputConfig) { c.Consistency = "some" }),
	} {
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	for _, err := range []error{throughput.Validate(), failover("kill", cluster.Config{}), failover("handover", somebodys)} {
		if err != nil {
			t.Error(err)
		}
	}
}

func TestEveryWorkloadHasValidDefaults(t *testing.T) {
	for _, w := range load.Workloads() {
		cfg := ThroughputConfig{Workload: w.Name}
		if err := cfg.complete(); err != nil {
			t.Errorf("%s: %v", w.Name, err)
		}
	}
}
