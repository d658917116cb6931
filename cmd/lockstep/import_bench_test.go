package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

var importRows = flag.Int("import.rows", 500_000, "rows in BenchmarkImport")

// BenchmarkImport compares the import of a CSV file with hand-written transactions of 500 rows, sent
// one after another. Each gets a new group on the same three nodes. Lags are in transactions.
func BenchmarkImport(b *testing.B) {
	info, cl := startImportCluster(b)
	servers, file := addresses(info), filepath.Join(b.TempDir(), "accounts.csv")
	csv, documents := accountsToImport(*importRows)
	writeFile(b, file, string(csv))
	measure := func(group string, load func()) (rate float64) {
		must(b, "group", "create", group, "--copies", "3", "--server", servers)
		must(b, "schema", "apply", group, project+"/testdata/bank/schema.yaml", "--server", servers)
		ctx, cancel := context.WithCancel(b.Context())
		var largest uint64
		var watching sync.WaitGroup
		watching.Go(func() {
			for cli.Pause(ctx, 50*time.Millisecond) {
				largest = max(largest, largestLag(b, cl, group))
			}
		})
		began := time.Now()
		load()
		rate = float64(*importRows) / time.Since(began).Seconds()
		cancel()
		watching.Wait()
		wait.Until(b, "the copies have caught up", func() (uint64, bool) {
			lag := largestLag(b, cl, group)
			return lag, lag == 0
		})
		if _, err := cl.DeleteGroup(b.Context(), group, true); err != nil {
			b.Fatal(err)
		}
		b.ReportMetric(rate, group+"-rows/s")
		b.ReportMetric(float64(largest), group+"-max-lag")
		return rate
	}
	for b.Loop() {
		byHand := measure("inserts", func() {
			for _, doc := range documents {
				if _, err := cl.Transact(b.Context(), "inserts", doc, ""); err != nil {
					b.Fatal(err)
				}
			}
		})
		imported := measure("import", func() { must(b, "import", "import", "accounts", file, "--server", servers) })
		b.ReportMetric(imported/byHand, "ratio")
	}
}

// accountsToImport returns the same rows as a file and as transactions.
func accountsToImport(n int) (csv []byte, documents [][]byte) {
	const document = `{"steps":[{"each":{"in":"params.rows","as":"r","do":[
		{"insert":{"table":"accounts","row":{"id":"r.id","owner":"r.owner","balance":"r.balance"}}}]}}],
		"types":{"rows":[{"id":"string","owner":"string","balance":"int"}]},"params":{"rows":[%s]}}`
	csv = []byte("id,owner,balance\n")
	var rows []byte
	for i := 1; i <= n; i++ {
		csv = fmt.Appendf(csv, "a%08d,Owner %d,%d\n", i, i%9973, i)
		rows = fmt.Appendf(rows, `,{"id":"a%08d","owner":"Owner %d","balance":%d}`, i, i%9973, i)
		if i%500 == 0 || i == n {
			documents, rows = append(documents, fmt.Appendf(nil, document, rows[1:])), rows[:0]
		}
	}
	return csv, documents
}

func largestLag(b *testing.B, cl *client.Client, group string) (lag uint64) {
	var list struct{ Partitions []client.PartitionStatus }
	doc, err := cl.Partitions(b.Context(), group)
	if err != nil || json.Unmarshal(doc, &list) != nil || len(list.Partitions) != 3 {
		b.Errorf("the copies of %s: %v %s", group, err, doc)
	}
	for _, p := range list.Partitions {
		lag = max(lag, p.Lag)
	}
	return lag
}
