package clusterbackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"lockstep/engine/recording"
	"lockstep/router/backups"
)

// relistings limits how often a reader lists the files again because a writer has replaced one.
const relistings = 5

// FolderName names the backup of a cluster, by the first digits of its id and its catalog's log.
func FolderName(cluster string, recoveredShard uint64) string {
	if recoveredShard == 0 {
		return "cluster-" + cluster
	}
	return fmt.Sprintf("cluster-%s-%d", cluster, recoveredShard)
}

var folderForm = regexp.MustCompile(`^cluster-([0-9a-f]{16})(-\d+)?$`)

// ErrNone means that a place has no backup of a whole cluster.
var ErrNone = errors.New("has no backup of a whole cluster")

// Set is the files of one cluster's backup.
type Set struct {
	store  *backups.Store
	points []pointFile
	files  map[log][]file // sorted by from
	// Read counts the bytes that Record has read.
	Read atomic.Int64
}

// log identifies a group's log.
type log struct {
	group string
	shard uint64
}

// file is a recording. A state reaches from its index to its index.
type file struct {
	backups.Backup
	from, to uint64
}

// Find opens the backup in a place: that folder itself, or the only one in it.
func Find(ctx context.Context, place *backups.Store) (*Set, error) {
	names, err := place.Names(ctx, "cluster-")
	if err != nil {
		return nil, err
	}
	stores := []*backups.Store{place}
	for _, name := range slices.Sorted(slices.Values(names)) {
		if folderForm.MatchString(name) {
			stores = append(stores, place.Within(name))
		}
	}
	var found *Set
	var choices []string
	for _, store := range stores {
		s := &Set{store: store}
		if err := s.listPoints(ctx); err != nil {
			return nil, err
		}
		if len(s.points) > 0 {
			found, choices = s, append(choices, fmt.Sprintf("%s, until %s", store.Place(), s.points[len(s.points)-1].time.Format(time.RFC3339)))
		}
	}
	switch last := place.Place()[strings.LastIndexAny(place.Place(), `/\`)+1:]; {
	case len(choices) > 1:
		return nil, fmt.Errorf("%s has several backups; name the folder of one:\n  %s", place.Place(), strings.Join(choices, "\n  "))
	case found != nil:
		return found, found.listFiles(ctx)
	case len(stores) > 1 || folderForm.MatchString(last):
		return nil, fmt.Errorf("the backup in %s has no point to restore: it was interrupted, or is still being written; repeat it, or use an earlier one", place.Place())
	}
	return nil, fmt.Errorf("%s %w", place.Place(), ErrNone)
}

// Place returns the set's folder.
func (s *Set) Place() string { return s.store.Place() }

func (s *Set) listPoints(ctx context.Context) error {
	names, err := s.store.Names(ctx, "point-")
	s.points = pointFiles(names)
	return err
}

func (s *Set) listFiles(ctx context.Context) error {
	list, err := s.store.List(ctx, "")
	if err != nil {
		return err
	}
	s.files = map[log][]file{}
	for _, b := range list {
		from, to := b.Numbers()
		of := log{b.Group, b.Shard}
		s.files[of] = append(s.files[of], file{b, from, to})
	}
	for _, files := range s.files {
		slices.SortStableFunc(files, func(a, b file) int { return cmp.Compare(a.from, b.from) })
	}
	return nil
}

// Point returns the newest point at or before a time, or of all if that is zero.
func (s *Set) Point(ctx context.Context, at time.Time) (*Point, error) {
	for tries := 1; ; tries++ {
		i := len(s.points) - 1
		for i >= 0 && !at.IsZero() && s.points[i].time.After(at) {
			i--
		}
		if i < 0 && len(s.points) > 0 {
			return nil, fmt.Errorf("the oldest point of the backup is %s: choose that time or a later one", timeText(s.points[0].time))
		} else if i < 0 {
			return nil, fmt.Errorf("%s %w", s.Place(), ErrNone)
		}
		f := s.points[i]
		text, err := s.readPoint(ctx, f)
		if backups.IsMissing(err) && tries < relistings {
			if err := errors.Join(s.listPoints(ctx), s.listFiles(ctx)); err != nil {
				return nil, err
			}
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.name(), err)
		}
		p, err := DecodePoint(text)
		if err != nil {
			return nil, s.advise(fmt.Errorf("%s: %w", f.name(), err), f.time)
		}
		return p, nil
	}
}

func (s *Set) readPoint(ctx context.Context, p pointFile) ([]byte, error) {
	f := s.store.File(ctx, p.name())
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, maxPointBytes))
}

func timeText(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// advise adds to the error of a file the last point from before that file.
func (s *Set) advise(err error, written time.Time) error {
	for _, p := range slices.Backward(s.points) {
		if p.time.Before(written) {
			return fmt.Errorf("%w; put the file back from a copy, or take an earlier point with --at %s", err, timeText(p.time))
		}
	}
	return fmt.Errorf("%w; put the file back from a copy, or use another backup", err)
}

// find is lead, but lists the files again before it believes a gap. A listing may miss both a merged
// file and its parts.
func (s *Set) find(ctx context.Context, of log, index uint64) ([]file, error) {
	if files, err := s.lead(of, index); err == nil {
		return files, nil
	}
	if err := s.listFiles(ctx); err != nil {
		return nil, err
	}
	return s.lead(of, index)
}

// lead returns the files that lead to an index of a log: the last state before it, and logs.
func (s *Set) lead(of log, index uint64) ([]file, error) {
	var base *file
	for i, f := range s.files[of] {
		if !f.Log && f.to <= index {
			base = &s.files[of][i]
		}
	}
	if base == nil {
		return nil, fmt.Errorf("the backup of %s is incomplete: it lacks a file with the group's state; put that back from a copy, or use another backup", of.group)
	}
	logs, err := s.logsAfter(of, *base, index)
	return append([]file{*base}, logs...), err
}

// logsAfter returns the fewest logs that continue a file up to an index.
func (s *Set) logsAfter(of log, last file, index uint64) (logs []file, err error) {
	for rest := s.files[of]; last.to < index; logs = append(logs, last) {
		at := last.to
		for ; len(rest) > 0 && rest[0].from <= at; rest = rest[1:] {
			if rest[0].Log && rest[0].to > last.to {
				last = rest[0]
			}
		}
		if last.to == at {
			// Names have whole seconds, and a point may be a moment older than the files that it needs.
			return nil, s.advise(fmt.Errorf("the backup of %s is incomplete: the log after %s is missing", of.group, last.Name), last.Time.Add(time.Second))
		}
	}
	return logs, nil
}

// Bytes returns the size of the files that a group needs, or an error if one is missing.
func (s *Set) Bytes(ctx context.Context, g Group) (n int64, err error) {
	files, err := s.find(ctx, log{g.Name, g.Shard}, g.Index)
	for _, f := range files {
		n += f.Bytes
	}
	return n, err
}

// Record writes one recording that leads to a group's share of a point, and checks all its files.
// settings replaces those of the recording, unless it is empty.
func (s *Set) Record(ctx context.Context, g Group, settings string, w io.Writer) error {
	of := log{g.Name, g.Shard}
	files, err := s.find(ctx, of, g.Index)
	j := &joiner{w: w, group: g, settings: settings}
	var last file
	for missed := 0; err == nil && len(files) > 0; {
		f := files[0]
		switch err = j.add(s.store.File(ctx, f.Name), &s.Read, f); {
		case err == nil:
			last, files, missed = f, files[1:], 0
		case backups.IsMissing(err) && f.Log && missed < relistings: // it was merged meanwhile
			if missed, err = missed+1, s.listFiles(ctx); err == nil {
				files, err = s.logsAfter(of, last, g.Index)
			}
		case errors.Is(err, recording.ErrDamaged), errors.Is(err, backups.ErrDamaged):
			err = s.advise(fmt.Errorf("%s: %w", f.Name, err), f.Time)
		default:
			err = fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	if err != nil {
		return err
	}
	return j.out.Close(g.Time.UnixMilli())
}

// joiner is like recording.Join, but stops at an entry, and checks each file against its name.
type joiner struct {
	w        io.Writer
	group    Group
	settings string

	out *recording.Writer
	at  uint64 // the last index that was written
}

func (j *joiner) add(in *backups.File, read *atomic.Int64, f file) error {
	defer in.Close()
	rd, err := recording.NewReader(&countingReader{in, read})
	if err != nil {
		return err
	}
	b := rd.Begin()
	misnamed := fmt.Errorf("%w: it doesn't have what its name says", recording.ErrDamaged)
	if b.Group != f.Group || b.From.Index != f.from || b.GoesOn != f.Log {
		return misnamed
	}
	if !f.Log {
		b.Settings, j.at = cmp.Or(j.settings, b.Settings), f.to
		if j.out, err = recording.NewWriter(j.w, b); err == nil {
			_, err = io.Copy(j.out, rd.State())
		}
	}
	for end := uint64(0); err == nil; {
		var rec recording.Record
		switch rec, err = rd.Next(); {
		case errors.Is(err, io.EOF) && end != f.to:
			return misnamed
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
		case rec.Kind == recording.KindEntry && rec.Index > j.at && rec.Index <= j.group.Index:
			j.at, err = rec.Index, j.out.Entry(rec.Index, rec.Cmd)
		case rec.Kind == recording.KindDigest:
			if end = rec.Digest.Index; end >= j.at && end <= j.group.Index {
				j.at, err = end, j.out.Digest(rec.Digest)
			}
		}
	}
	return err
}

type countingReader struct {
	r io.Reader
	n *atomic.Int64
}

func (c *countingReader) Read(b []byte) (int, error) {
	n, err := c.r.Read(b)
	c.n.Add(int64(n))
	return n, err
}
