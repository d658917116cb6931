//go:build unix

package engine

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"syscall"
	"testing"
	"time"

	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
)

// BenchmarkStoredTransfers measures what transfers with random keys cost in CPU time and
// written bytes, including flushes and compactions. Use -benchtime 1000000x or more.
func BenchmarkStoredTransfers(b *testing.B) {
	eachOutcomeFormat(b, func(b *testing.B, p *benchBank) {
		proc, _ := p.compiled.Procedure("transfer")
		params := make([][]byte, p.accounts)
		for i := range params {
			doc := fmt.Appendf(nil, `{"procedure": "transfer", "params": {"from": "acc%d", "to": "acc%d", "amount": 1}}`, i, p.rng.IntN(p.accounts))
			typed, refusal := program.ParseTransaction(doc, p.compiled)
			if refusal != nil {
				b.Fatal(refusal)
			}
			params[i] = typed.Params
		}
		batch := entry.Batch{TimeMillis: 1, SchemaVersion: p.schema, Items: make([]entry.Item, benchEntry)}
		var cmd []byte
		p.measureStore(func() {
			for i := range batch.Items {
				it := p.randomItem()
				it.Proc, it.Params = int32(proc), params[p.rng.IntN(len(params))]
				batch.Items[i] = it
			}
			cmd = entry.AppendBatch(cmd[:0], &batch)
			if err := p.Apply(entry.Raw{Index: p.index + 1, Cmd: cmd}); err != nil {
				b.Fatal(err)
			}
		})
	})
}

// BenchmarkStoredOutcomes records random keys without executing anything, and then checks
// new ones. A group retains about as many as -benchtime 40000000x.
func BenchmarkStoredOutcomes(b *testing.B) {
	eachOutcomeFormat(b, func(b *testing.B, p *benchBank) {
		result := []byte(`{"from":999999,"to":1000001}`)
		check := func(it entry.Item) {
			if known, _, err := p.known(&it); known || err != nil {
				b.Fatal(known, err)
			}
		}
		p.measureStore(func() {
			p.advance(1)
			for range benchEntry {
				it := p.randomItem()
				p.StandAt(p.revision+1, 1)
				p.record(&outcome.Outcome{ID: it.ID, Fingerprint: it.Fingerprint, Revision: p.revision, Committed: true, Result: result})
			}
			p.closeRecord()
		})
		const keys = 50_000
		start := time.Now()
		for range keys {
			check(p.randomItem())
		}
		b.ReportMetric(float64(time.Since(start))/keys, "ns/new-key-at-end")
	})
}

func eachOutcomeFormat(b *testing.B, run func(*testing.B, *benchBank)) {
	for _, format := range []uint32{formatPacked - 1, formatPacked} {
		b.Run(fmt.Sprint("format", format), func(b *testing.B) {
			p := newBenchBank(b, 50_000)
			p.apply(entry.Encode(&entry.Format{Version: format, TimeMillis: 1}))
			run(b, p)
		})
	}
}

func (p *benchBank) randomItem() (it entry.Item) {
	it.ID.Key = strconv.FormatUint(p.rng.Uint64(), 16) + strconv.FormatUint(p.rng.Uint64(), 16)
	binary.LittleEndian.PutUint64(it.Fingerprint[:], p.rng.Uint64())
	binary.LittleEndian.PutUint64(it.Fingerprint[8:], p.rng.Uint64())
	return it
}

// measureStore repeats a step of benchEntry transactions, and commits as a replica would.
func (p *benchBank) measureStore(step func()) {
	b, st := p.b, p.store.Store.(benchStore)
	cpu := func() int64 {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			b.Fatal(err)
		}
		return u.Utime.Nano() + u.Stime.Nano()
	}
	before := cpu()
	b.ResetTimer()
	for done := 0; done < b.N; done += benchEntry {
		if step(); p.MustCommit() {
			p.apply(nil)
		}
	}
	p.apply(nil)
	if err := st.Flush(); err != nil {
		b.Fatal(err)
	}
	b.StopTimer()
	m, n := st.Metrics(), float64(b.N)
	b.ReportMetric(float64(cpu()-before)/n, "cpu-ns/op")
	b.ReportMetric(float64(m.FlushedBytes)/n, "flushed-B/op")
	b.ReportMetric(float64(m.CompactedBytes)/n, "compacted-B/op")
}
