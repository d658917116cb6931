package importer

import (
	"bufio"
	"cmp"
	"container/heap"
	"context"
	"encoding/binary"
	"hash/maphash"
	"io"
	"slices"
)

// sortedAtOnce is how many keys are held in memory, with 32 bytes each. More go to a temporary file.
const sortedAtOnce = 1 << 20

// sighting is a value in a line. Two of a billion values have the same hash with a chance of 10⁻²¹.
type sighting struct {
	high, low uint64
	line      int64
	set       int64
}

const sightingBytes = 32

func (a sighting) compare(b sighting) int {
	if a.high != b.high {
		return cmp.Compare(a.high, b.high)
	}
	return cmp.Or(cmp.Compare(a.low, b.low), cmp.Compare(a.set, b.set), cmp.Compare(a.line, b.line))
}

// repeated says how many values of a set occurred before, and names the first of them.
type repeated struct{ count, line, earlier int64 }

// repeats finds the values that occur twice in a set. It is an external merge sort of their hashes, so
// the input may be larger than memory.
type repeats struct {
	limit int // of held
	seeds [2]maphash.Seed
	held  []sighting
	file  *Scratch
	runs  int64 // sorted stretches of the file, with limit sightings each
	err   error
}

func newRepeats() *repeats {
	return &repeats{limit: sortedAtOnce, seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}}
}

func (r *repeats) add(set int, value []byte, line int64) {
	if r.err != nil {
		return
	}
	r.held = append(r.held, sighting{maphash.Bytes(r.seeds[0], value), maphash.Bytes(r.seeds[1], value), line, int64(set)})
	if len(r.held) == r.limit {
		r.err = r.spill()
	}
}

func (r *repeats) spill() (err error) {
	if r.file == nil {
		if r.file, err = NewScratch(); err != nil {
			return err
		}
	}
	slices.SortFunc(r.held, sighting.compare)
	w := bufio.NewWriterSize(r.file, 1<<16)
	for _, s := range r.held {
		b := w.AvailableBuffer()
		for _, n := range [...]uint64{s.high, s.low, uint64(s.line), uint64(s.set)} {
			b = binary.BigEndian.AppendUint64(b, n)
		}
		_, _ = w.Write(b) // Flush returns the error
	}
	r.held, r.runs = r.held[:0], r.runs+1
	return w.Flush()
}

// run reads sorted sightings from memory or from the file.
type run struct {
	head sighting
	held []sighting
	file *bufio.Reader
}

func (r *run) next() error {
	if r.file == nil {
		if len(r.held) == 0 {
			return io.EOF
		}
		r.head, r.held = r.held[0], r.held[1:]
		return nil
	}
	b, err := r.file.Peek(sightingBytes)
	if err != nil {
		return err
	}
	word := binary.BigEndian.Uint64
	r.head = sighting{word(b), word(b[8:]), int64(word(b[16:])), int64(word(b[24:]))}
	_, err = r.file.Discard(sightingBytes)
	return err
}

// runs is a heap.Interface.
type runs []*run

func (h runs) Len() int           { return len(h) }
func (h runs) Less(i, j int) bool { return h[i].head.compare(h[j].head) < 0 }
func (h runs) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *runs) Push(r any)        { *h = append(*h, r.(*run)) }
func (h *runs) Pop() any          { *h = (*h)[:len(*h)-1]; return nil }

// find returns the sets that have repeats.
func (r *repeats) find(ctx context.Context) (map[int]repeated, error) {
	if r.err != nil {
		return nil, r.err
	}
	slices.SortFunc(r.held, sighting.compare)
	var open runs
	for i, size := int64(0), int64(r.limit)*sightingBytes; i <= r.runs; i++ {
		next := &run{held: r.held}
		if i < r.runs {
			next = &run{file: bufio.NewReader(io.NewSectionReader(r.file, i*size, size))}
		}
		if err := next.next(); err == nil {
			heap.Push(&open, next)
		} else if err != io.EOF {
			return nil, err
		}
	}
	found := map[int]repeated{}
	for before := (sighting{set: -1}); len(open) > 0 && ctx.Err() == nil; {
		s := open[0].head
		if s.high == before.high && s.low == before.low && s.set == before.set {
			f := found[int(s.set)]
			if f.count++; f.count == 1 || s.line < f.line {
				f.line, f.earlier = s.line, before.line
			}
			found[int(s.set)] = f
		}
		before = s
		if err := open[0].next(); err == nil {
			heap.Fix(&open, 0)
		} else if err == io.EOF {
			heap.Pop(&open)
		} else {
			return nil, err
		}
	}
	return found, ctx.Err()
}

func (r *repeats) close() {
	if r.file != nil {
		r.file.Discard()
	}
}
