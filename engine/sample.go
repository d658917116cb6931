package engine

import (
	"bytes"
	"math/bits"
	"slices"

	"lockstep/engine/keyspace"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// The store doesn't know how many rows a table has, and counting them takes too long. So Sample
// halves ranges of keys until they are short enough to count. If it has too many ranges, it drops
// one of two neighbours, and the other stands for both. The estimate is right on average. It is too
// low if a few keys with a long common prefix have most of the rows.

// Limits of a sample. It takes at most sampleSteps moves of an iterator, some 20 ms if they are in memory.
const (
	sampleRanges  = 48 // are followed at once
	sampleRunRows = 16 // a range of this many rows is counted
	sampleRuns    = 64 // are decoded
	sampleSteps   = 60_000
	// sampleStepBytes of a key and its row count as one more step.
	sampleStepBytes = 1024
)

// keyRange is a range between two rows, both inclusive. It stands for weight ranges like it.
type keyRange struct {
	first, last []byte
	weight      float64
}

type sampler struct {
	it    keyspace.Iterator
	steps int
	dice  uint64 // the state of a fixed sequence, so that equal tables give equal samples
}

// Sample estimates the number of a table's rows with limited work. It is exact up to some hundred.
// It calls visit for up to a thousand rows, which come in numbered runs of neighbours. A row stands
// for weight rows. Sample ignores the caller's rights.
func (v *View) Sample(t *schema.Table, visit func(run int, weight float64, row value.Value)) (rows float64, err error) {
	start := keyspace.Prefix(keyspace.Rows, t.ID)
	s := sampler{it: v.reader.NewIter(start, keyspace.PrefixEnd(start))}
	runs, rows := s.findRuns()
	s.steps = 0
	for number, r := range s.thin(runs, sampleRuns) {
		for ok := s.step(s.it.SeekGE(r.first)); ok && s.steps < sampleSteps; ok = s.stepWithin(r) {
			row, _, err := keyspace.DecodeRow(s.it.Value(), t)
			if err != nil {
				return 0, keyspace.Close(s.it, err)
			}
			expired, err := v.expired(t, row)
			if err != nil {
				return 0, keyspace.Close(s.it, err)
			}
			if !expired {
				visit(number, r.weight, row)
			}
		}
	}
	return rows, keyspace.Close(s.it, s.it.Err())
}

func (s *sampler) step(ok bool) bool {
	if s.steps++; ok {
		s.steps += (len(s.it.Key()) + len(s.it.Value())) / sampleStepBytes
	}
	return ok
}

// stepWithin never moves past a range's last row, where many deleted keys may follow.
func (s *sampler) stepWithin(r keyRange) bool {
	return !bytes.Equal(s.it.Key(), r.last) && s.step(s.it.Next())
}

func (s *sampler) key(ok bool) []byte {
	if !s.step(ok) {
		return nil
	}
	return bytes.Clone(s.it.Key())
}

// findRuns returns short ranges in the order of their keys, and the rows that they stand for.
func (s *sampler) findRuns() (runs []keyRange, rows float64) {
	open := []keyRange{{s.key(s.it.First()), s.key(s.it.Last()), 1}}
	for len(open) > 0 && open[0].first != nil && s.it.Err() == nil {
		var halves []keyRange
		for _, r := range open {
			count := 0
			for ok := s.steps < sampleSteps && s.step(s.it.SeekGE(r.first)); ok && count <= sampleRunRows; ok = s.stepWithin(r) {
				count++
			}
			switch {
			case s.steps >= sampleSteps: // the rows are huge, or the keys hard to halve
				rows += r.weight * sampleRunRows
			case count <= sampleRunRows:
				runs, rows = append(runs, r), rows+r.weight*float64(count)
			default:
				middle := middleKey(r.first, r.last)
				halves = append(halves, keyRange{r.first, s.key(s.it.SeekLT(middle)), r.weight}, keyRange{s.key(s.it.SeekGE(middle)), r.last, r.weight})
			}
		}
		open = s.thin(halves, sampleRanges)
	}
	slices.SortFunc(runs, func(a, b keyRange) int { return bytes.Compare(a.first, b.first) })
	return runs, rows
}

// middleKey returns the lowest key that agrees with high up to the first bit where low differs.
func middleKey(low, high []byte) []byte {
	for i := range min(len(low), len(high)) {
		if low[i] != high[i] {
			below := bits.Len8(low[i]^high[i]) - 1
			return append(high[:i:i], high[i]>>below<<below)
		}
	}
	return high
}

// thin joins the lightest neighbours until few ranges are left. Their weights decide which one stays.
func (s *sampler) thin(list []keyRange, most int) []keyRange {
	for len(list) > most {
		pair := func(at int) float64 { return list[at].weight + list[at+1].weight }
		at := 0
		for i := range len(list) - 1 {
			if pair(i) < pair(at) {
				at = i
			}
		}
		s.dice = s.dice*6364136223846793005 + 1442695040888963407
		weight := pair(at)
		if float64(s.dice>>11)/(1<<53)*weight >= list[at].weight {
			list[at] = list[at+1]
		}
		list[at].weight = weight
		list = slices.Delete(list, at+1, at+2)
	}
	return list
}
