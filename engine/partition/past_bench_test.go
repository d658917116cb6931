package partition

import (
	"runtime"
	"testing"

	"lockstep/engine"
	"lockstep/engine/store"
)

// BenchmarkEarlierRevision scans a table with one index, all of whose rows were updated since.
func BenchmarkEarlierRevision(b *testing.B) {
	const rows = 100_000
	fill := func(format uint32) (l *timeline, bytes int) {
		l = newTimeline(b, format, func(c *Config) { c.Store = store.Options{Dir: b.TempDir()} })
		l.setSchema(counterSchema)
		l.setCounters(rows)
		l.setCounters(rows)
		l.check(l.Flush())
		it := l.store.NewIter([]byte{0}, []byte{0xff})
		for ok := it.First(); ok; ok = it.Next() {
			bytes += len(it.Key()) + len(it.Value())
		}
		l.check(it.Close())
		return l, bytes
	}
	_, without := fill(engine.FormatHistory - 1)
	l, with := fill(engine.FormatHistory)
	scan := func(b *testing.B, revision uint64, before func()) {
		for b.Loop() {
			before()
			if n, err := l.counted(revision, keepGoing); n != rows || err != nil {
				b.Fatal(n, err)
			}
		}
		b.ReportMetric(float64(b.Elapsed())/float64(b.N)/rows, "ns/row")
	}
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc)
	}
	b.Run("present", func(b *testing.B) {
		scan(b, 1+2*rows, func() {})
		b.ReportMetric(float64(with-without)/rows, "stored-B/update")
	})
	b.Run("first", func(b *testing.B) {
		before := heap()
		scan(b, 1+rows, l.views.layers.expire)
		b.ReportMetric((heap()-before)/(1<<20), "heap-MiB")
		b.ReportMetric(float64(l.views.layers.bytes)/rows, "temporary-B/row")
	})
	b.Run("again", func(b *testing.B) { scan(b, 1+rows, func() {}) })
}
