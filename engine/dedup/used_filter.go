package dedup

import (
	"math"
	"slices"
	"sync"

	"lockstep/engine/keyspace"
)

const (
	usedLayerKeys = 1 << 23
	// usedWarmPages is the number of pages that one call of warm reads: about 2 ms of work.
	usedWarmPages = 64
)

// usedFilterKeys limits the filter to 60 MiB. It then covers the newest ids. The others are in a few large runs.
// Only tests change it.
var usedFilterKeys = 28_000_000

// usedFilter tells which pages of the tail a sum may have come from, and so which runs may have it.
// Like Filter, it affects only how often the store is read. Views may use it while the replica runs.
type usedFilter struct {
	mu sync.Mutex // the replica is the only writer, and reads without it
	usedLayers
}

// usedLayers have pages in the place of slices.
type usedLayers struct {
	usedState // with the ids that are not committed yet

	recent  sliceLayers // for the tail at the start, and all that came later
	earlier sliceLayers // filled by warm, newest run first
	isFull  bool

	warmFrom int64 // the layers have all sums from this page on
	warming  run
	nextPage int64 // of that run
}

// origins are ranges of the tail's pages that a sum may have come from.
type origins []origin

type origin struct{ first, last int64 }

func (o origins) overlap(first, last int64) bool {
	return slices.ContainsFunc(o, func(r origin) bool { return r.first <= last && first <= r.last })
}

func (o origins) mayBeInTail(s *usedState) bool { return o.overlap(s.merged(0), math.MaxInt64) }

// reset empties the filter. It goes on after the runs of a state, and learns those from warm.
func (f *usedFilter) reset(s usedState) {
	f.mu.Lock()
	defer f.mu.Unlock()
	inRuns := usedState{ids: s.merged(0) * paging.pageSums, salt: s.salt}
	f.usedLayers = usedLayers{usedState: inRuns, warmFrom: s.merged(0)}
}

// add adds the next id.
func (f *usedFilter) add(sum idSum) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.addTo(&f.recent, sum, f.pages(), f.pages())
	f.ids++
}

func (f *usedFilter) addTo(layers *sliceLayers, sum idSum, first, last int64) {
	if layers.isFull() {
		layers.grow(usedLayerKeys, uint32(first))
		defer f.dropOldest()
	}
	layers.newest().add(idHash(sum.word()), uint32(first), uint32(last))
}

// dropOldest keeps the layers within their limit.
func (f *usedFilter) dropOldest() {
	for f.recent.keys()+f.earlier.keys() > usedFilterKeys {
		var dropped sliceLayer
		if n := len(f.earlier); n > 0 {
			dropped = f.earlier[n-1]
			f.earlier = slices.Delete(f.earlier, n-1, n)
		} else {
			dropped = f.recent[0]
			f.recent = slices.Delete(f.recent, 0, 1)
		}
		f.warmFrom = max(f.warmFrom, int64(dropped.last)+1)
		f.isFull = true
	}
}

func (f *usedFilter) appendOrigins(dst origins, sum idSum) origins {
	h := idHash(sum.word())
	mask := h.filterMask()
	for _, layers := range [...]sliceLayers{f.recent, f.earlier} {
		for i := range layers {
			if l := &layers[i]; l.block(h).contains(&mask) {
				dst = append(dst, origin{int64(l.first), int64(l.last)})
			}
		}
	}
	if f.warmFrom > 0 {
		dst = append(dst, origin{0, f.warmFrom - 1})
	}
	return dst
}

// originsAt is appendOrigins for a view. It rules out nothing if the filter lacks ids of the view's state.
func (f *usedFilter) originsAt(s *usedState, sum idSum) origins {
	if f != nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.salt == s.salt && f.ids >= s.ids {
			return f.appendOrigins(nil, sum)
		}
	}
	return origins{{0, math.MaxInt64}}
}

// warm reads more of the runs from before the start.
func (f *usedFilter) warm(r keyspace.Reader, s *usedState, buf *[]byte) error {
	budget := usedWarmPages
	for cold := range s.runs() {
		if cold.first >= f.warmFrom {
			continue
		}
		if cold != f.warming { // the last one is read, or was merged meanwhile
			f.warming, f.nextPage = cold, 0
		}
		for ; f.nextPage < runPages(cold.level); f.nextPage++ {
			if budget == 0 {
				return nil
			}
			budget--
			page, err := readPage(r, cold.page(f.nextPage), buf)
			if err != nil {
				return err
			}
			f.learn(cold, page)
			if f.isFull {
				return nil
			}
		}
	}
	return nil
}

// learn adds the next page of a run from before the start.
func (f *usedFilter) learn(cold run, page []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for sum := range sumsOf(page) {
		f.addTo(&f.earlier, sum, cold.first, cold.last())
		if f.isFull {
			return
		}
	}
	if f.nextPage == runPages(cold.level)-1 {
		f.warmFrom = cold.first
	}
}

func (f *usedFilter) wantsMore() bool { return f.warmFrom > 0 && !f.isFull }
