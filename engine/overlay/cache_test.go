package overlay

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"lockstep/engine/keyspace"
)

func cacheKey(n int) []byte {
	return fmt.Appendf(keyspace.Prefix(keyspace.Rows, uint32(n%3)), "%*d", n%12, n)
}

// The cache never returns an old row, and commits each change once, in key order.
func TestRowCacheAgainstMaps(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	c, rows, dirty := newRowCache(), map[string][]byte{}, map[string]bool{}
	for i := range 60_000 {
		key := cacheKey(rng.IntN(1 + rng.IntN(3000)))
		p := c.locate(key)
		if p == 0 && dirty[string(key)] || p != 0 && !bytes.Equal(c.record(p).row(), rows[string(key)]) {
			t.Fatalf("step %d: the row %q is lost or wrong", i, key)
		}
		if c.Expect(key); c.Touch() == 0 && p != 0 {
			t.Fatalf("step %d: the row %q was not touched", i, key)
		}
		switch n := rng.IntN(1000); {
		case n < 500:
			size := rng.IntN([]int{1, 20, 20, 600}[n%4])
			if n == 0 {
				size = cacheChunk - 64 + rng.IntN(128)
			}
			row := bytes.Repeat([]byte{byte(i)}, size)
			c.update(p, key, row)
			rows[string(key)], dirty[string(key)] = row, true
		case n < 502:
			c.shrink(rng.IntN(8 * cacheChunk))
		case n < 504:
			var got []string
			c.takeDirty(func(key, row []byte) {
				if bytes.Equal(row, rows[string(key)]) {
					got = append(got, string(key))
				}
			})
			if want := slices.Sorted(maps.Keys(dirty)); !slices.Equal(got, want) {
				t.Fatalf("step %d: committed %q, want %q", i, got, want)
			}
			clear(dirty)
		case p == 0:
			c.insert(key, rows[string(key)])
		default:
			c.record(p).use()
		}
	}
	c.takeDirty(func(_, _ []byte) {})
	c.shrink(0)
	if c.shrink(0); c.count != 0 || c.bytes != minCacheCells*cellBytes {
		t.Errorf("%d rows and %d bytes are left", c.count, c.bytes)
	}
}

func TestRowCacheKeepsRowsInUse(t *testing.T) {
	const limit = 4 * cacheChunk
	c := newRowCache()
	c.insert(cacheKey(0), nil)
	for i := 1; i < 20_000; i++ {
		c.record(c.insert(cacheKey(i), nil)).use()
		c.shrink(limit)
		hot := c.locate(cacheKey(0))
		if hot == 0 || c.bytes > limit {
			t.Fatalf("after %d rows: %d bytes, and the hot row is at %d", i, c.bytes, hot)
		}
		c.record(hot).use()
	}
}

func TestRowCacheSortsKeysThatBeginAlike(t *testing.T) {
	c := newRowCache()
	var want, got []string
	for i := range 500 {
		key := append(append(keyspace.Prefix(keyspace.Rows, uint32(i%2)), make([]byte, i%90)...), []byte{byte(i * 7), byte(i / 90)}[:min(2, i/90*2)]...)
		c.update(0, key, []byte("row"))
		want = append(want, string(key))
	}
	c.takeDirty(func(key, _ []byte) { got = append(got, string(key)) })
	if slices.Sort(want); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestALoweredLimitIsReachedInSteps(t *testing.T) {
	var o Overlay
	limit := 3 * evictStep
	o.Init(nil, nil, func() int { return limit })
	for i := 0; o.CachedBytes() < 2*limit; i++ {
		o.Preload(cacheKey(i), make([]byte, 4000))
	}
	for _, want := range []int{3 * evictStep, 2 * evictStep, evictStep, evictStep} {
		if o.Evict(); o.CachedBytes() > want || o.CachedBytes() < want-evictStep/8 {
			t.Fatalf("%d bytes are cached, want nearly %d", o.CachedBytes(), want)
		}
		limit = evictStep
	}
}
