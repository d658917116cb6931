package clusterbackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"lockstep/engine/recording"
	"lockstep/router/backups"
)

// endTolerance is more than lies between the points of an idle cluster. A later time is rather a mistake.
const endTolerance = time.Minute

// Past is what a cluster's backup has of one group, to be restored by itself.
type Past struct {
	// EndsJustBefore means that it has all up to its last point, and that the wanted time is only a little later.
	EndsJustBefore bool

	set   *Set
	share Group
	files []file
}

// Time returns that up to which it has everything.
func (p *Past) Time() time.Time { return p.share.Time }

// Open returns it as one recording, which is closed at its Time. Call done as for Produce.
func (p *Past) Open(ctx context.Context) (recording io.Reader, done func() error) {
	return Produce(func(w io.Writer) error { return p.set.join(ctx, p.share, p.files, "", w) })
}

// Check passes the recording to use. If a file is damaged, it does so again with older ones that reach the same point.
// Open then uses those too.
func (p *Past) Check(ctx context.Context, use func(recording io.Reader) error) error {
	return p.set.AroundDamage(func() (err error) {
		if slices.ContainsFunc(p.files, p.set.isKnownAsDamaged) {
			files, err := p.set.findFrom(ctx, p.share, p.files[0].to)
			if err != nil {
				return err
			}
			p.files = files
		}
		joined, done := p.Open(ctx)
		err = use(joined)
		return cmp.Or(done(), err)
	})
}

// Damage is that of its Set.
func (p *Past) Damage() []error { return p.set.Damage() }

// FindPast returns the files in a folder that lead to a group's revision or time, or to its end if both
// are zero. The group may have been deleted. The error is ErrNone if the folder has no points, or no such group.
func FindPast(ctx context.Context, folder *backups.Store, group string, revision uint64, at time.Time) (*Past, error) {
	f, err := readFolder(ctx, folder)
	if err != nil || f.Points == 0 {
		return nil, cmp.Or(err, ErrNone)
	}
	s, err := f.Open(ctx)
	if err != nil {
		return nil, err
	}
	newest, err := s.Point(ctx, time.Time{})
	if errors.Is(err, errDamagedPoint) { // a group needs no point
		newest = new(Point)
	} else if err != nil {
		return nil, err
	}
	toEnd := revision == 0 && at.IsZero()
	if g, ok := newest.Group(group); ok && toEnd {
		g.Index = g.Saved.Index // by itself, it waits for no other group
		files, err := s.find(ctx, g)
		return &Past{set: s, share: g, files: files}, err
	}
	base, next, err := s.stateBefore(ctx, group, revision, at)
	if err != nil {
		return nil, err
	}
	g := Group{Name: group, Shard: base.Shard, Index: next}
	if last, _ := newest.Group(group); last.Shard == g.Shard {
		g.Index = max(min(next, last.Saved.Index), base.to)
	}
	logs, end, err := s.findLogs(ctx, g, base)
	if err != nil {
		return nil, err
	}
	g.Index, g.Time = min(g.Index, end.to), end.Time
	past := &Past{set: s, share: g, files: append([]file{base}, logs...)}
	if toEnd {
		return past, past.checkEnd(ctx)
	}
	return past, past.leadTo(ctx, revision, at, newest)
}

// checkEnd fails if a file or a point shows that the log went on.
func (p *Past) checkEnd(ctx context.Context) error {
	s, end := p.set, p.files[len(p.files)-1]
	if slices.ContainsFunc(s.files[end.log()], func(f file) bool { return f.to > end.to }) {
		return s.gapAfter(ctx, end)
	}
	for _, f := range slices.Backward(s.points) {
		if f.time.Before(end.Time) {
			break
		}
		point, _, err := s.readPoint(ctx, f)
		if isLostPoint(err) {
			continue
		} else if err != nil {
			return err
		}
		last, _ := point.Group(end.Group)
		if last.Shard != end.Shard {
			continue
		}
		if last.Saved.Index > end.to {
			return s.gapAfter(ctx, end)
		}
		p.confirmBy(point)
		break
	}
	return nil
}

// leadTo leaves out a damaged log and all after it, unless a revision or time needs them.
func (p *Past) leadTo(ctx context.Context, revision uint64, at time.Time, newest *Point) error {
	s, base, logs := p.set, p.files[0], p.files[1:]
	begin, err := s.beginOf(ctx, base)
	if err != nil {
		return err
	}
	reached := begin.From
	p.files, p.share.Time = []file{base}, base.Time
	damage := s.readEach(ctx, p.share, base, logs, func(in io.Reader, f file) error {
		summary, err := recording.Summarize(in)
		if err == nil {
			p.files = append(p.files, f)
			reached, p.share.Time = summary.To, time.UnixMilli(summary.ClosedMillis).UTC()
		}
		return err
	})
	if damage != nil && !IsDamaged(damage) {
		return damage
	}
	p.share.Index = min(p.share.Index, reached.Index)
	after, err := s.pointAfter(ctx, at.Add(-time.Millisecond))
	if err != nil {
		return err
	}
	p.confirmBy(cmp.Or(after, newest))
	p.confirmBy(newest)
	if damage == nil && p.share.Time.Before(at) {
		last, _ := newest.Group(p.share.Name)
		if hasAll := last.Shard == p.share.Shard && last.Saved.Index <= p.share.Index; !hasAll { // a log without its point is no gap
			if err := p.checkEnd(ctx); err != nil {
				return err
			}
		}
		p.EndsJustBefore = p.share.Time.Before(at) && at.Sub(p.share.Time) <= endTolerance
	}
	if reached.Revision < revision || p.share.Time.Before(at) {
		return damage // without any, the node says where the recording ends
	}
	return nil
}

// confirmBy moves the time on to that of a point that has no more of the group. A quiet group writes no files.
func (p *Past) confirmBy(point *Point) {
	g, _ := point.Group(p.share.Name)
	if g.Shard == p.share.Shard && g.Index <= p.share.Index && g.Time.After(p.share.Time) {
		p.share.Time = g.Time
	}
}

// stateBefore returns a group's last state that isn't after a revision or time, and the index of the next one.
func (s *Set) stateBefore(ctx context.Context, group string, revision uint64, at time.Time) (base file, next uint64, err error) {
	states := s.states(func(of log) bool { return of.group == group })
	states = slices.DeleteFunc(states, s.isPurged)
	if len(states) == 0 {
		return base, 0, ErrNone
	}
	// Later states than the newest point's own were never used, or are a clone's.
	states = states[max(slices.IndexFunc(states, func(f file) bool { return s.newest.has(f.Name) }), 0):]
	var damage error
	for i, f := range states {
		if i == 0 || f.Shard != states[i-1].Shard {
			next = math.MaxUint64
		}
		b, err := s.beginOf(ctx, f)
		if IsDamaged(err) && i+1 < len(states) && states[i+1].Shard == f.Shard { // logs may lead past it
			damage = err
			continue
		} else if err != nil {
			return base, 0, errors.Join(damage, err)
		}
		if (revision == 0 || b.From.Revision <= revision) && (at.IsZero() || b.From.TimeMillis <= at.UnixMilli()) {
			return f, next, nil
		}
		next = f.to
	}
	return base, 0, fmt.Errorf("none of the files has a state from before that point: the oldest is %s", states[len(states)-1].Name)
}

// states returns those of some logs, the latest first.
func (s *Set) states(wanted func(log) bool) (states []file) {
	for of, files := range s.files {
		if wanted(of) {
			states = append(states, slices.DeleteFunc(slices.Clone(files), func(f file) bool { return f.Log })...)
		}
	}
	slices.SortFunc(states, func(a, b file) int {
		return cmp.Or(cmp.Compare(b.Shard, a.Shard), cmp.Compare(b.to, a.to), b.Time.Compare(a.Time))
	})
	return states
}
