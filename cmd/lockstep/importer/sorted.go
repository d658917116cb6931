package importer

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"lockstep/cmd/lockstep/internal/parents"
	"lockstep/router/client"
)

// maxSorted keeps the order of the rows within about 1 GB. Later rows keep their places.
const maxSorted = 5_000_000

// errUnsorted says that a row may refer to a later one. Inputs that never do are not held back for sorting.
var errUnsorted = errors.New("the rest of the input must be sorted")

// refersToItself reports whether a reference is in force and leads to the job's own table.
func (j *job) refersToItself(reference string) bool {
	return j.links != nil && j.links.references[reference].Table == j.links.own.table && !slices.Contains(j.Postponed, reference)
}

// sorted is the Source for the rest of an input, parents first.
type sorted struct {
	columns []string
	file    *Scratch
	offsets []int64 // of the records in file, and of its end
	groups  [][]int
	done    int
	then    func() (Record, error)
}

// sortRest replaces the queue with one that has its records, parents first. The order depends only on
// the input, so a resumed run finds it again. hash is that of the records before them.
func (j *job) sortRest(ctx context.Context, hash uint64) error {
	file, err := NewScratch()
	if err != nil {
		return err
	}
	unsorted := j.queue
	s := &sorted{columns: j.columns, file: file, offsets: []int64{0}, then: func() (Record, error) {
		items, end := unsorted.peek(ctx, nil, 1)
		if len(items) == 0 {
			return Record{}, end
		}
		unsorted.drop(1)
		return items[0].Record, nil
	}}
	j.sorted = s
	own := slices.DeleteFunc(slices.Sorted(maps.Keys(j.links.references)), func(name string) bool { return !j.refersToItself(name) })
	first, w := map[uint64]int{}, bufio.NewWriter(file)
	var targets []uint64 // for each record, those of own
	var keyless []int    // no row passes one of these, because that could change its number
	numbered := slices.ContainsFunc(j.Matcher.table.Key, j.Matcher.IsSequence)
	for end := error(nil); end == nil && len(s.offsets) <= maxSorted; {
		var items []item
		if items, end = unsorted.peek(ctx, nil, min(client.MaxImportRows, maxSorted+1-len(s.offsets))); end != nil && end != io.EOF {
			return end
		}
		for _, it := range items {
			at := len(s.offsets) - 1
			key, known := j.links.own.hash(it.Row)
			if _, repeated := first[key]; known && !repeated {
				first[key] = at
			} else if !known && numbered && it.Rejected == nil {
				keyless = append(keyless, at)
			}
			for _, name := range own {
				target, _ := j.links.targets[name].hash(it.Row)
				targets = append(targets, target)
			}
			text, _ := json.Marshal(it.Record) // it has only bytes, text and finite numbers
			if _, err := w.Write(text); err != nil {
				return err
			}
			s.offsets = append(s.offsets, s.offsets[at]+int64(len(text)))
		}
		unsorted.drop(len(items))
	}
	if len(s.offsets) > maxSorted {
		j.Notify(fmt.Sprintf("only %d rows are sorted, so a reference to a row after them may be rejected", maxSorted))
	}
	s.groups = parents.First(len(s.offsets)-1, func(at int) (found []int) {
		next, _ := slices.BinarySearch(keyless, at)
		for _, target := range targets[at*len(own):][:len(own)] {
			if parent, ok := first[target]; ok && (next == len(keyless) || parent < keyless[next]) {
				found = append(found, parent)
			}
		}
		return found
	})
	if err := w.Flush(); err != nil {
		return err
	}
	q := newQueue()
	j.queue, q.seed, q.patient = q, hash, true
	j.reading.Go(func() { q.fill(ctx, s) })
	return nil
}

func (s *sorted) Columns() []string { return s.columns }

func (s *sorted) Next() (r Record, err error) {
	if len(s.groups) == 0 {
		return s.then()
	}
	at, rest := s.groups[0][0], s.groups[0][1:]
	if s.groups[0] = rest; len(rest) == 0 {
		s.groups = s.groups[1:]
	}
	text := make([]byte, s.offsets[at+1]-s.offsets[at])
	if _, err := s.file.ReadAt(text, s.offsets[at]); err != nil {
		return r, fmt.Errorf("reading the sorted rows: %w", err)
	}
	err = json.Unmarshal(text, &r)
	s.done++
	r.cycle, r.Share = len(rest), float64(s.done)/float64(len(s.offsets))
	return r, err
}

// nextBatch takes whole cycles, unless one alone exceeds a batch.
func (j *job) nextBatch(ctx context.Context, b *batch) {
	b.items, b.end = j.queue.peek(ctx, b.items[:0], j.size.rows)
	if n := len(b.items); n > 0 && b.items[n-1].cycle > 0 {
		b.items, b.end = j.queue.peek(ctx, b.items[:0], min(n+b.items[n-1].cycle, client.MaxImportRows))
	}
	if n := b.boundary(len(b.items)); n > 0 {
		b.cut(n)
	}
}

// boundary returns the last length up to n that splits no cycle, or else the next one that shortens the batch, or n.
func (b *batch) boundary(n int) int {
	for i := n; i > 0; i-- {
		if b.items[i-1].cycle == 0 {
			return i
		}
	}
	if n > 0 && b.items[0].cycle+1 < len(b.items) {
		return b.items[0].cycle + 1
	}
	return n
}

// untangle reports whether a batch with rejected rows must be tried again. The group rejects all cycles
// of such a batch, so they are separated from the rows at fault.
func (j *job) untangle(b *batch, rejected []client.RejectedRow) (again bool, err error) {
	if j.sorted == nil && slices.ContainsFunc(rejected, func(r client.RejectedRow) bool { return slices.ContainsFunc(r.References, j.refersToItself) }) {
		return false, errUnsorted
	}
	if j.DryRun || len(rejected) == 0 || !slices.ContainsFunc(b.items, func(it item) bool { return it.cycle > 0 }) {
		return false, nil
	}
	if b.items[0].cycle+1 < len(b.items) {
		b.cut(len(b.items) / 2)
		j.size.rows = len(b.items)
		return true, nil
	}
	causes := slices.DeleteFunc(slices.Clone(rejected), func(r client.RejectedRow) bool {
		return len(r.References) > 0 && j.refersToItself(r.References[0])
	})
	if err := b.reject(&client.ImportResult{Rejected: causes}, j.columns); err != nil || len(causes) == 0 {
		return false, err
	}
	if j.Rejects == "" {
		return false, b.items[b.sent[causes[0].Row]].Rejected
	}
	return true, nil
}
