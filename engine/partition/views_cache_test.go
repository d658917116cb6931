package partition

import (
	"math/rand/v2"
	"testing"

	"lockstep/engine"
	"lockstep/engine/keyspace"
	"lockstep/engine/value"
)

// A view's rows are those of its snapshot, whatever the machine has done since.
func TestCachedRowsAreThoseOfTheSnapshot(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	l := newTimeline(t, engine.NewestFormat)
	l.setSchema(randomSchema(rng))
	for step := range 200 {
		old := l.view()
		l.lastRead.Store(0) // so that the next changes stay in the machine
		if step%10 == 9 {
			l.setSchema(randomSchema(rng))
		} else {
			l.transact(randomWrites(rng, l.Compiled().Tables))
		}
		l.expectSnapshot(old)
		fresh := l.view()
		l.expectSnapshot(old)
		l.expectSnapshot(fresh)
		old.Close()
		fresh.Close()
	}
}

func (l *timeline) expectSnapshot(v *View) {
	for _, t := range v.Compiled().Tables {
		for id := range int64(pastKeys) {
			key := []value.Value{value.OfInt(id)}
			got, err := v.Get(t, key)
			l.check(err)
			want, _, err := keyspace.ReadRow(snapshotReader{v.shared.snap}, t, keyspace.AppendRowKey(nil, t, key), new([]byte))
			if l.check(err); !value.Equal(got, want) {
				l.t.Fatalf("revision %d has %s, want %s", v.Revision(), value.AppendJSON(nil, got), value.AppendJSON(nil, want))
			}
		}
	}
}

func TestAReaderCachesARowIfThereIsRoom(t *testing.T) {
	for memory, cached := range map[int]bool{1 << 20: true, 0: false} {
		l := newTimeline(t, engine.NewestFormat)
		l.setSchema(counterSchema)
		l.setCounters(2)
		l.restart(false, func(c *Config) { c.Memory = func() int { return memory } })
		v := l.view()
		_, err := v.Row("counters", []string{"1"})
		l.check(err)
		l.check(v.shared.snap.Close())
		if row, err := v.Row("counters", []string{"1"}); row.IsNull() == cached {
			t.Errorf("with %d bytes and without the store, the row is %s: %v", memory, value.AppendJSON(nil, row), err)
		}
		v.Close()
	}
}
