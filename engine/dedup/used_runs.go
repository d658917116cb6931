package dedup

import (
	"encoding/binary"
	"errors"
	"iter"
	"math/bits"

	"lockstep/engine/keyspace"
	"lockstep/engine/record"
)

// The sums of used ids are spread evenly. As keys, each would cost the store more than its transfer
// does, because every compaction would rewrite them all. So we pack them into pages, and merge those ourselves.
//
// The latest sums are the tail, which is a list. A tail of 65,536 sums becomes a run of level 0. Eight runs
// of a level are merged into one of the next. A run is a hash table of pages, so a look-up reads one page of
// each run. 10,000,000 ids have about ten runs. A level only grows at its end, so compactions can leave it alone.
//
// Each full page of the tail moves every merge on by one step. So no commit waits for a large merge, and the
// number of ids alone tells which runs exist.
//
//	Meta, 'u'           → the number of ids, and the salt
//	Meta, 'u', number   → a page of the tail
//	Used, level, number → a page of a run
//
// A page is a list of sums. The tail and each level number their pages from 0, and never begin again. So a run
// has the same numbers as the pages of the tail that its sums came from.
const (
	mergeBits  = 3
	mergedRuns = 1 << mergeBits
	// usedLevels is more than 10^12 ids need.
	usedLevels = 10
)

// paging is part of the format. Only tests change it, to get many levels.
var paging = struct {
	pageSums int64
	tailBits int // a full tail has 2^tailBits pages
}{256, 8}

var errUsedPage = errors.New("a page of used ids is missing or corrupt")

// usedPage names a page of a run.
type usedPage struct {
	level  int
	number int64
}

func (p usedPage) key() []byte {
	return binary.BigEndian.AppendUint64([]byte{keyspace.Used, byte(p.level)}, uint64(p.number))
}

func tailKey(page int64) []byte {
	return binary.BigEndian.AppendUint64(keyspace.UsedKey(), uint64(page))
}

// UsedPrefixes returns the prefixes of the levels, whose keys are written in order.
func UsedPrefixes() (prefixes [][]byte) {
	for level := range byte(usedLevels) {
		prefixes = append(prefixes, []byte{keyspace.Used, level})
	}
	return prefixes
}

// run is a hash table of the pages from first to last.
type run struct {
	level int
	first int64
}

func (r run) last() int64 { return r.first + runPages(r.level) - 1 }

func (r run) page(i int64) usedPage { return usedPage{r.level, r.first + i} }

// input returns one of the runs that are merged into r.
func (r run) input(i int64) run { return run{r.level - 1, r.first + i*runPages(r.level-1)} }

func runBits(level int) int { return paging.tailBits + mergeBits*level }

func runPages(level int) int64 { return 1 << runBits(level) }

// lag is the number of pages that are filled between a run's last sum and the end of its merge.
// The merges of its inputs come first, and each merge has a step for every page of one input.
func lag(level int) int64 { return (runPages(level) - runPages(0)) / (mergedRuns - 1) }

// usedState says where the used ids are.
type usedState struct {
	ids int64
	// salt keeps a client from choosing ids that all get into one page.
	salt uint64
}

// pages returns the number of pages that the tail has ever filled.
func (s *usedState) pages() int64 { return s.ids / paging.pageSums }

// merged returns how many of those pages are in finished runs of a level, or of a higher one.
func (s *usedState) merged(level int) int64 {
	size := runPages(level)
	return max(s.pages()-lag(level), 0) / size * size
}

// idsWith returns the number of ids in the runs and a tail.
func (s *usedState) idsWith(tail []byte) int64 {
	return s.merged(0)*paging.pageSums + int64(len(tail)/sumBytes)
}

// runs visits the runs that have all sums outside the tail, newest first.
func (s *usedState) runs() iter.Seq[run] {
	return func(yield func(run) bool) {
		for level := 0; s.merged(level) > 0; level++ {
			size := runPages(level)
			for first := s.merged(level) - size; first >= s.merged(level+1); first -= size {
				if !yield(run{level, first}) {
					return
				}
			}
		}
	}
}

// steps visits the merges that the last full page moves on, each with the page of its inputs that is due.
func (s *usedState) steps() iter.Seq2[run, int64] {
	return func(yield func(output run, page int64) bool) {
		for level := 1; ; level++ {
			size := runPages(level)
			sinceFirstMerge := s.pages() - 1 - size - lag(level-1)
			if sinceFirstMerge < 0 {
				return
			}
			page := sinceFirstMerge % size
			isMerging := page < runPages(level-1) // otherwise the level waits for its next inputs
			if isMerging && !yield(run{level, sinceFirstMerge - page}, page) {
				return
			}
		}
	}
}

// pageOf returns which page of a run of a level has a sum. The pages of a higher level divide those of a lower one.
func (s *usedState) pageOf(sum idSum, level int) int64 {
	high, low := bits.Mul64(sum.word()^s.salt, 0x9e3779b97f4a7c15)
	mixed := (high ^ low) * 0xd6e8feb86659fd93
	return int64(mixed >> (64 - runBits(level)))
}

// inRuns looks for a sum in the runs that may have it.
func (s *usedState) inRuns(r keyspace.Reader, sum idSum, from origins, buf *[]byte) (bool, error) {
	for candidate := range s.runs() {
		if !from.overlap(candidate.first, candidate.last()) {
			continue
		}
		page, err := readPage(r, candidate.page(s.pageOf(sum, candidate.level)), buf)
		if err != nil {
			return false, err
		}
		if lists(page, sum) {
			return true, nil
		}
	}
	return false, nil
}

// readPage reads a page into a reused buffer.
func readPage(r keyspace.Reader, p usedPage, buf *[]byte) ([]byte, error) {
	page, found, err := r.Get(p.key(), (*buf)[:0])
	if err != nil {
		return nil, err
	}
	if !found || len(page)%sumBytes != 0 {
		return nil, errUsedPage
	}
	*buf = page
	return page, nil
}

// scanTail visits the stored pages of the tail.
func (s *usedState) scanTail(r keyspace.Reader, visit func(page []byte)) error {
	missingBytes := (s.ids - s.merged(0)*paging.pageSums) * sumBytes
	it := r.NewIter(tailKey(s.merged(0)), tailKey(s.pages()+1))
	for ok := it.First(); ok; ok = it.Next() {
		if len(it.Value())%sumBytes != 0 {
			return keyspace.Close(it, errUsedPage)
		}
		missingBytes -= int64(len(it.Value()))
		visit(it.Value())
	}
	if it.Err() == nil && missingBytes != 0 {
		return keyspace.Close(it, errUsedPage)
	}
	return keyspace.Close(it, it.Err())
}

func sumsOf(page []byte) iter.Seq[idSum] {
	return func(yield func(idSum) bool) {
		for rest := page; len(rest) > 0; rest = rest[sumBytes:] {
			if !yield(idSum(rest)) {
				return
			}
		}
	}
}

func lists(page []byte, sum idSum) bool {
	for other := range sumsOf(page) {
		if other == sum {
			return true
		}
	}
	return false
}

func (s *usedState) append(dst []byte) []byte {
	return record.AppendNumbers(dst, uint64(s.ids), s.salt)
}

func loadUsedState(r keyspace.Reader) (s usedState, err error) {
	raw, found, err := r.Get(keyspace.UsedKey(), nil)
	if err != nil || !found {
		return s, err
	}
	d := record.NewDecoder(raw)
	s.ids = int64(d.UpTo(keyspace.MaxCounter))
	s.salt = d.Number()
	if !d.Done() {
		return s, keyspace.ErrCorrupt
	}
	return s, nil
}
