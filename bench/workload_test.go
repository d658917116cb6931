package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"lockstep/testdata/bank"
	"lockstep/testdata/shop"
)

// Each workload runs for a moment on a real cluster and passes its checks. After a change to one of
// its tables, the checks must fail.
func TestEveryWorkload(t *testing.T) {
	ctx := timed(t)
	c, err := Open(ctx, ClusterConfig{Binary: build(t), Dir: folder(t), Group: "certify", Schema: bank.Schema, TLS: true, Auth: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(false); err != nil {
			t.Error(err)
		}
	})
	t.Run("certify", func(t *testing.T) { contentionOnHotRowsMakesProgress(t, c) })
	for _, w := range Workloads() {
		if w.Name == "ycsb-b" || w.Name == "ycsb-c" {
			continue // it is ycsb-a with more reads
		}
		t.Run(w.Name, func(t *testing.T) {
			// Those that share a group take turns. The second must ignore the wrong rows of the first.
			if !w.shared || w.Groups > 1 {
				t.Parallel()
			}
			work(t, c, w)
		})
	}
}

// work runs a workload on a group of its own.
func work(t *testing.T, c *Cluster, w Workload) {
	ctx := timed(t)
	cfg := ThroughputConfig{
		Cluster: ClusterConfig{Group: w.Name}, Workload: w.Name, Connections: 6, Batch: 3, Size: 200, Scale: 0.005,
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
	if w.reads || w.across {
		cfg.Batch = 1
	}
	if w.shared {
		cfg.Cluster.Group = c.Group
	}
	if err := cfg.complete(); err != nil {
		t.Fatal(err)
	}
	if err := cfg.validate(); err != nil {
		t.Fatal(err)
	}
	f := &workloadRun{cluster: c}
	defer f.close()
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
	g := f.groups[len(f.groups)-1]
	if g.pool.acknowledged() == 0 && !w.reads {
		t.Error("no transactions committed")
	}
	if err := spoil(ctx, c, g.group, table, change); err != nil {
		t.Fatal(err)
	}
	checks, err := g.checkData(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if checks.OK() {
		t.Errorf("changed %s of %s, but the checks passed: %v", change, table, checks)
	}
}

// spoil changes a column in all rows of a table, a few hundred, in a way that no
// transaction does.
func spoil(ctx context.Context, c *Cluster, group, table, column string) error {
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

// The check compares the revision of each answer with what the client, or any client, has seen
// before.
func TestStaleReadsAreFound(t *testing.T) {
	for level, found := range map[string]bool{"linearizable": true, "session": true, "bounded": false, "local": false} {
		revision := 9
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Lockstep-Revision", fmt.Sprint(revision))
			io.WriteString(w, `{"balance":100000,"id":"`+r.URL.Query().Get("key")+`"}`)
			revision--
		}))
		s, err := newServers([]string{server.URL}, "g", 1)
		if err != nil {
			t.Fatal(err)
		}
		pool := newWorkerPool(rowReads{&transfers{run: "run", accounts: 5}, level}, s, 1)
		if err := pool.send(t, 2, 1); err != nil {
			t.Error(err)
		}
		if c := pool.fresh.check(level); c.OK == found {
			t.Errorf("%+v", c)
		}
		s.close()
		server.Close()
	}
}

// Each consistency condition of TPC-C, clause 3.3.2, fails for data that violates it.
func TestTheShopsConditions(t *testing.T) {
	size := shop.Size{Warehouses: 1, Districts: 1, Customers: 3, Items: 20}
	// There are three initial orders, and the last one is new. The first two belong to the second
	// customer and cost 30 in all. The customer has paid 10, like the others.
	sound := func() *books {
		return &books{
			warehouses: map[int]int{1: 30},
			districts: map[[2]int]*district{{1, 1}: {
				next: 4, ytd: 30, orders: 3, last: 3, lines: 6, counted: 6, paid: 30, fresh: 0, deliveries: 0,
			}},
			orders: map[[3]int]*order{
				{1, 1, 1}: {customer: 2, lines: 2, counted: 2, delivered: true, amount: 10},
				{1, 1, 2}: {customer: 2, lines: 2, counted: 2, delivered: true, amount: 20},
				{1, 1, 3}: {customer: 1, lines: 2, counted: 2, delivered: true},
			},
			customers: map[[3]int]*customer{{1, 1, 1}: {balance: -10, ytd: 10, paid: 10}, {1, 1, 2}: {balance: 20, ytd: 10, paid: 10, owed: 30}},
		}
	}
	if c := sound().consistent(size); !c.OK {
		t.Fatalf("correct data: got %+v", c)
	}
	d, o, c := [2]int{1, 1}, [3]int{1, 1, 3}, [3]int{1, 1, 2}
	for condition, spoil := range map[int]func(b *books){
		1:  func(b *books) { b.warehouses[1]++ },
		2:  func(b *books) { b.districts[d].next++ },
		3:  func(b *books) { b.districts[d].fresh, b.districts[d].first, b.districts[d].top = 1, 2, 3 },
		4:  func(b *books) { b.districts[d].lines++ },
		5:  func(b *books) { b.orders[o].fresh = true },
		6:  func(b *books) { b.orders[o].lines++ },
		7:  func(b *books) { b.orders[o].mixed = true },
		8:  func(b *books) { b.districts[d].paid++ },
		9:  func(b *books) { b.districts[d].ytd++ },
		10: func(b *books) { b.customers[c].paid++ },
		11: func(b *books) { b.districts[d].deliveries++ },
		12: func(b *books) { b.customers[c].ytd++ },
	} {
		b := sound()
		spoil(b)
		if c := b.consistent(size); c.OK || !strings.Contains(strings.Join(c.Anomalies, "\n"), fmt.Sprintf("condition %d ", condition)) {
			t.Errorf("condition %d is violated, but got %+v", condition, c)
		}
	}
}

// With YCSB's constant of 0.99, the most frequent of 10,000 records is drawn about once in ten
// times. A skew of 0 gives a uniform distribution.
func TestZipfian(t *testing.T) {
	const n, draws = 10_000, 100_000
	z := newZipfian(n, 0.99)
	favourite, last := 0, 0
	for i := range uint64(draws) {
		switch rank := z.rank(mix(i)); {
		case rank < 0 || rank >= n:
			t.Fatalf("rank %d", rank)
		case rank == 0:
			favourite++
		case rank >= n/2:
			last++
		}
	}
	if share := float64(favourite) / draws; share < 0.09 || share > 0.11 {
		t.Errorf("the most frequent number has the share %v", share)
	}
	if share := float64(last) / draws; share < 0.05 || share > 0.09 {
		t.Errorf("the second half has the share %v", share)
	}
	var even *zipfian
	if newZipfian(n, 0) != nil || even.pick(12_345, n) != 2345 {
		t.Error("without a skew, the distribution isn't uniform")
	}
}
