package clusterbackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"lockstep/engine/recording"
	"lockstep/router/backups"
)

// readAhead is how many packed logs are fetched together.
const readAhead = 16

// Record writes one recording that leads to a group's share of a point, and checks all its files.
// settings replaces those of the recording, unless it is empty.
func (s *Set) Record(ctx context.Context, g Group, settings string, w io.Writer) error {
	files, err := s.find(ctx, g)
	if err != nil {
		return err
	}
	return s.join(ctx, g, files, settings, w)
}

func (s *Set) join(ctx context.Context, g Group, files []file, settings string, w io.Writer) error {
	j := &joiner{w: w, group: g, settings: settings}
	if err := s.readEach(ctx, g, file{}, files, j.add); err != nil {
		return err
	}
	return j.out.Close(g.Time.UnixMilli())
}

// readEach passes to use the files that lead from the last one to a share. If a writer merges them
// meanwhile, it goes on with the merged one, so use may get entries twice.
func (s *Set) readEach(ctx context.Context, g Group, last file, files []file, use func(io.Reader, file) error) error {
	var ahead []backups.Member
	for missed := 0; len(files) > 0; {
		if len(ahead) == 0 {
			for _, f := range files[:min(len(files), readAhead)] {
				ahead = append(ahead, f.Member)
			}
			ahead, _ = s.store.Load(ctx, ahead) // a member that fails is read again below
		}
		f, in := files[0], s.store.MemberFile(ctx, ahead[0])
		err := use(&countingReader{in, &s.Read}, f)
		in.Close()
		switch {
		case err == nil:
			last, files, ahead, missed = f, files[1:], ahead[1:], 0
		case backups.IsMissing(err) && f.Log && missed < relistings:
			ahead, missed = nil, missed+1
			if files, err = s.followMerge(ctx, g, last); err != nil {
				return err
			}
		default:
			return s.blame(ctx, f, err)
		}
	}
	return nil
}

func (s *Set) followMerge(ctx context.Context, g Group, last file) ([]file, error) {
	if err := errors.Join(s.listPoints(ctx), s.listFiles(ctx)); err != nil {
		return nil, err
	}
	s.newest = nil
	logs, end, err := s.findLogs(ctx, g, last)
	if err == nil && end.to < g.Index {
		err = s.gapAfter(ctx, end)
	}
	return logs, err
}

// joiner is like recording.Join, but stops at an entry, and checks each file against its name.
type joiner struct {
	w        io.Writer
	group    Group
	settings string

	out *recording.Writer
	at  uint64 // the last index that was written
}

func (j *joiner) add(in io.Reader, f file) error {
	rd, err := recording.NewReader(in)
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
		case rec.Kind == recording.KindDigest && j.contradicts(rec.Digest):
			return fmt.Errorf("%w: it is from another history than the point", recording.ErrDamaged)
		case rec.Kind == recording.KindDigest:
			if end = rec.Digest.Index; end >= j.at && end <= j.group.Index {
				j.at, err = end, j.out.Digest(rec.Digest)
			}
		}
	}
	return err
}

func (j *joiner) contradicts(d recording.Digest) bool {
	saved := j.group.Saved
	return saved.Digest != "" && d.Index == saved.Index && shortSum(d.Running[:]) != saved.Digest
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

// Produce returns what write writes, or its error. Call done when you have read enough: it waits for write,
// and returns an error that write had by itself.
func Produce(write func(io.Writer) error) (content io.Reader, done func() error) {
	out, in := io.Pipe()
	ended := make(chan struct{})
	var err error
	go func() {
		defer close(ended)
		err = write(in)
		in.CloseWithError(err)
	}()
	return out, func() error {
		out.Close()
		if <-ended; errors.Is(err, io.ErrClosedPipe) {
			return nil
		}
		return err
	}
}
