package node_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// BenchmarkSQLByKey reads one row with SQL and with rows?key= in turn. sql/rows should be at most 2.
func BenchmarkSQLByKey(b *testing.B) {
	n := sqlCluster(b, 1, 1)[0]
	for _, level := range []string{"local", "linearizable"} {
		b.Run(level, func(b *testing.B) {
			n.tb = b
			var sql, rows time.Duration
			for b.Loop() {
				began := time.Now()
				n.do("POST", "groups/g/sql?consistency="+level, `{"sql": "select * from notes where id = ?", "params": [1]}`)
				between := time.Now()
				n.do("GET", "groups/g/tables/notes/rows?key=1&consistency="+level, "")
				sql, rows = sql+between.Sub(began), rows+time.Since(between)
			}
			b.ReportMetric(float64(sql)/float64(b.N), "ns/op")
			b.ReportMetric(float64(sql)/float64(rows), "sql/rows")
		})
	}
}

// BenchmarkTransactionsNextToSQL alternates phases without and with a heavy statement on one of
// three nodes. with/without is the share of the throughput that remains; it should be at least 0.8.
func BenchmarkTransactionsNextToSQL(b *testing.B) {
	const clients, phase = 48, time.Second
	nodes := sqlCluster(b, 3, 3)
	var ids atomic.Int64
	load := func() float64 {
		before, began := ids.Load(), time.Now()
		var running sync.WaitGroup
		for i := range clients {
			running.Go(func() {
				for time.Since(began) < phase {
					add := fmt.Sprintf(`{"procedure": "add", "params": {"id": %d, "owner": "ann", "doc": 1}}`, -ids.Add(1))
					if _, err := nodes[i%len(nodes)].try("POST", "groups/g/transactions", add); err != nil {
						b.Error(err)
						return
					}
				}
			})
		}
		running.Wait()
		return float64(ids.Load()-before) / time.Since(began).Seconds()
	}
	loadWithStatement := func() float64 {
		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(b.Context())
		defer cancel()
		running.Go(func() {
			scans := sqlBody(numbers + "select sum(length(owner) + i) from n cross join notes")
			if rs, err := nodes[0].send(ctx, "POST", "groups/g/sql", ndjson, scans); ctx.Err() == nil {
				b.Errorf("the endless statement ended: %v, %v", rs, err)
			}
		})
		return load()
	}
	load() // warms up, and fills the table
	var with, without float64
	for b.Loop() { // this order cancels out the table's growth
		without += load()
		with += loadWithStatement() + loadWithStatement()
		without += load()
	}
	b.ReportMetric(without/float64(2*b.N), "tx/s")
	b.ReportMetric(with/without, "with/without")
}
