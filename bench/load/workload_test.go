package load

import (
	"bytes"
	"compress/flate"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"lockstep/testdata/shop"
)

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
		pool := newPool(rowReads{&transfers{run: "run", accounts: 5}, level}, s, 1)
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

// Every workload's schema has the accounts table, which the registers need.
func TestEverySchemaHasAccounts(t *testing.T) {
	for _, w := range Workloads() {
		cfg := Options{Size: w.Size, Skew: w.Skew, Scale: 0.1}
		if n := strings.Count(withAccounts(w.make(&cfg).schema()), "\n  accounts:\n"); n != 1 {
			t.Errorf("the schema of %s has %d accounts tables", w.Name, n)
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
		switch rank := z.rank(Mix(i)); {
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

func TestNoiseIsIncompressibleAndCanBeContinued(t *testing.T) {
	content := Noise{Seed: 1, Size: 100_003}
	whole, err := io.ReadAll(content.Reader())
	if err != nil || int64(len(whole)) != content.Size {
		t.Fatalf("read %d bytes: %v", len(whole), err)
	}
	for offset := range int64(17) {
		part := make([]byte, 3*offset)
		if content.Fill(part, offset); !bytes.HasPrefix(whole[offset:], part) {
			t.Errorf("the content differs from offset %d on", offset)
		}
	}
	var packed bytes.Buffer
	w, _ := flate.NewWriter(&packed, flate.BestCompression)
	w.Write(whole)
	if w.Close(); packed.Len() < len(whole) {
		t.Errorf("%d bytes were compressed to %d", len(whole), packed.Len())
	}
}

// SyncLatency measures the disk and removes its file.
func TestTheDiskIsMeasured(t *testing.T) {
	dir := t.TempDir()
	h, err := SyncLatency(dir)
	if err != nil || h.TotalCount() == 0 {
		t.Fatalf("%v, %v", h, err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left %v, %v", left, err)
	}
}
