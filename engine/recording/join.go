package recording

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"lockstep/engine/entry"
)

// ErrGap reports that recordings are not consecutive.
var ErrGap = errors.New("the recordings do not go on one after the other")

// ErrMixed reports that recordings are from different groups.
var ErrMixed = errors.New("the recordings are of several groups")

// Source describes the start of a recording, and the log that it is from. Each log of a
// cluster has its own shard. Cluster is empty if it is unknown.
type Source struct {
	Begin
	Cluster string
	Shard   uint64
}

// Lead selects the recordings that lead to a point in a group's history, in order: the
// last one with a state before that point, and those that continue the same log. If there
// are several logs, it prefers the later one, and known clusters to unknown ones.
// revision and millis are 0 if not used; without either, the point is the end. The result
// is empty if no recording begins before the point. The only error is ErrMixed.
func Lead(all []Source, revision uint64, millis int64) (chosen []int, err error) {
	type log struct {
		cluster string
		shard   uint64
	}
	logs := map[log][]int{}
	for i := range all {
		s := &all[i]
		if s.Group != all[0].Group {
			return nil, fmt.Errorf("%w: %s and %s; name those of one", ErrMixed, all[0].Group, s.Group)
		}
		at := s.From
		if (revision == 0 || at.Revision <= revision) && (millis == 0 || at.TimeMillis <= millis) {
			logs[log{s.Cluster, s.Shard}] = append(logs[log{s.Cluster, s.Shard}], i)
		}
	}
	for _, of := range logs {
		next := leadIn(all, of)
		if next == nil {
			continue
		}
		if chosen == nil {
			chosen = next
			continue
		}
		a, b := &all[chosen[0]], &all[next[0]]
		if a.Cluster != b.Cluster && a.Cluster != "" && b.Cluster != "" {
			first, second := min(a.Cluster, b.Cluster), max(a.Cluster, b.Cluster)
			return nil, fmt.Errorf("%w: %s of the clusters %s and %s; name those of one, which have -c and its number in their names (lockstep backup list tells which cluster is which)", ErrMixed, a.Group, first, second)
		}
		era := cmp.Compare(b.From.Revision/entry.EraGap, a.From.Revision/entry.EraGap) // a site that is cut off may go on recording
		if cmp.Or(strings.Compare(b.Cluster, a.Cluster), era, cmp.Compare(b.From.TimeMillis, a.From.TimeMillis), cmp.Compare(b.Shard, a.Shard)) > 0 {
			chosen = next
		}
	}
	return chosen, nil
}

// leadIn selects recordings of one log, all of which begin before the point.
func leadIn(all []Source, order []int) (chosen []int) {
	slices.SortStableFunc(order, func(a, b int) int { // several begin at one entry if the group was idle
		return cmp.Or(cmp.Compare(all[a].From.Index, all[b].From.Index), cmp.Compare(all[a].TakenMillis, all[b].TakenMillis))
	})
	base := -1
	for at, i := range order {
		if !all[i].GoesOn {
			base = at
		}
	}
	if base < 0 {
		return nil
	}
	chosen = append(chosen, order[base])
	// A recording that began earlier may continue from there.
	for at := base - 1; at >= 0; at-- {
		if all[order[at]].GoesOn {
			chosen = append(chosen, order[at])
			break
		}
	}
	return append(chosen, order[base+1:]...)
}

// Join combines recordings into one: the first with its state, followed by the additional
// entries of the others. Errors are ErrGap and those of reading and writing.
func Join(w io.Writer, files ...io.Reader) error {
	var out *Writer
	var first Begin
	points := map[uint64]uint64{} // revisions by entry, as far as they are known
	last, taken := uint64(0), int64(0)
	for i, file := range files {
		rd, err := NewReader(file)
		if err != nil {
			return place(i, err)
		}
		b := rd.Begin()
		switch {
		case i == 0:
			if out, err = NewWriter(w, b); err == nil {
				_, err = io.Copy(out, rd.State())
			}
			first, last = b, b.From.Index
		case b.Group != first.Group:
			err = fmt.Errorf("%w: one is of group %s, another of group %s", ErrGap, first.Group, b.Group)
		case points[b.From.Index] != 0 && points[b.From.Index] != b.From.Revision:
			err = fmt.Errorf("%w: at entry %d one is at revision %d, and another, from elsewhere, at revision %d", ErrGap, b.From.Index, points[b.From.Index], b.From.Revision)
		case b.From.Index > last:
			err = fmt.Errorf("%w: entries %d to %d are in none", ErrGap, last+1, b.From.Index)
		}
		if err == nil {
			points[b.From.Index] = b.From.Revision
			last, taken, err = out.goOn(rd, last, points)
		}
		if err != nil {
			return place(i, err)
		}
	}
	return out.Close(taken)
}

func place(i int, err error) error { return fmt.Errorf("recording %d: %w", i+1, err) }

// goOn appends the records of a recording after an entry. It returns the last entry and
// the time at which the recording was closed.
func (w *Writer) goOn(rd *Reader, last uint64, points map[uint64]uint64) (to uint64, taken int64, err error) {
	for {
		rec, err := rd.Next()
		switch {
		case errors.Is(err, io.EOF):
			return last, taken, nil
		case err != nil:
			return last, taken, err
		}
		switch rec.Kind {
		case KindEntry:
			if rec.Index > last {
				last, err = rec.Index, w.Entry(rec.Index, rec.Cmd)
			}
		case KindDigest:
			points[rec.Digest.Index] = rec.Digest.Revision
			if rec.Digest.Index >= last {
				last, err = rec.Digest.Index, w.Digest(rec.Digest)
			}
		case KindEnd:
			taken = rec.TakenMillis
		}
		if err != nil {
			return last, taken, err
		}
	}
}
