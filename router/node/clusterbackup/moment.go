package clusterbackup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/engine/recording"
	"lockstep/router/api"
)

// Moment returns the last consistent moment that the files have up to a time, or the newest point if that
// is zero. It begins with the point before, and cuts the logs after that by the writer's rule.
func (s *Set) Moment(ctx context.Context, at time.Time) (*Point, error) {
	return s.MomentWithout(ctx, at, nil)
}

// MomentWithout is like Moment, but waits for no parts of the groups that were deleted by then. Only
// the catalog tells which those are. deleted has their first shards.
func (s *Set) MomentWithout(ctx context.Context, at time.Time, deleted []uint64) (*Point, error) {
	at = at.UTC().Truncate(time.Millisecond)
	before, err := s.Point(ctx, at)
	if err != nil || !at.After(before.Time) {
		return before, err
	}
	after, err := s.pointAfter(ctx, at)
	if err != nil {
		return nil, err
	}
	if after == nil {
		if s.pointsUpTo(at) < len(s.points) {
			before.Short = "the later points are damaged or archived"
		}
		return before, nil
	}
	later, err := s.catchUp(ctx, after, at)
	if err != nil {
		return nil, err
	}
	files := inventory{}
	for _, p := range append(later, before, after) {
		named, err := s.inventoryOf(ctx, p)
		if err != nil {
			return nil, err
		}
		maps.Copy(files, named)
	}
	s.prefer(after, files)
	m := &moment{set: s, before: before, after: after, deleted: deleted, known: at}
	p, err := m.find(ctx)
	if err != nil {
		return nil, err
	}
	s.prefer(p, files)
	return p, nil
}

// catchUp extends the shares of a point that end before a time, as in an outage, by the logs that were
// saved later. It returns the points that name those.
func (s *Set) catchUp(ctx context.Context, p *Point, at time.Time) (used []*Point, err error) {
	behind := map[string]*Group{}
	for i, g := range p.Groups {
		if g.Time.Before(at) {
			behind[g.Name] = &p.Groups[i]
		}
	}
	for _, f := range s.points[s.pointsUpTo(at):] {
		if len(behind) == 0 {
			break
		}
		later, _, err := s.readPoint(ctx, f)
		if isLostPoint(err) {
			continue
		} else if err != nil {
			return nil, err
		}
		for name, g := range behind {
			next, _ := later.Group(name)
			switch {
			case next.Shard != g.Shard || next.First != g.First:
				delete(behind, name)
			case !next.Time.Before(at):
				g.Saved, g.Time = next.Saved, next.Time
				used = append(used, later)
				delete(behind, name)
			}
		}
	}
	return slices.Compact(used), nil
}

// moment is the search for a time between two points. Each group gets a chain as the writer has them:
// its share of the earlier point and the log from there, or else a state of the later point.
type moment struct {
	set           *Set
	before, after *Point
	deleted       []uint64
	// known is the time up to which all logs are there. short says why that is earlier than asked.
	known time.Time
	short string

	// The rest belongs to the try for one time.
	at     time.Time
	chains map[string]*chain
	gaps   map[string]time.Time // when a group's log breaks off, if a later state stands in for the rest
}

// find tries earlier times until all logs reach one. If only one group ended early, the moment would have
// a later transaction without an earlier one.
func (m *moment) find(ctx context.Context) (*Point, error) {
	for m.known.After(m.before.Time) {
		m.at = m.known
		if err := m.read(ctx); err != nil {
			return nil, err
		}
		p := m.cut()
		if m.known.Equal(m.at) {
			return p, nil
		}
		m.deleted = nil // they may exist at the earlier time
	}
	m.before.Short = m.short
	return m.before, nil
}

// read makes the chains.
func (m *moment) read(ctx context.Context) error {
	m.chains, m.gaps = map[string]*chain{}, map[string]time.Time{}
	for _, g := range m.after.Groups {
		if err := m.readGroup(ctx, g); err != nil {
			return err
		}
	}
	// No log leads on for a group that was deleted or recovered between the points.
	for _, g := range m.before.Groups {
		if m.chains[g.Name] == nil && !slices.Contains(m.deleted, g.FirstShard) {
			m.chains[g.Name] = chainAt(g)
		}
	}
	floor := m.floor()
	for _, c := range m.chains {
		if len(c.tail) > 0 && c.tail[0].blind {
			c.tail[0].floor = floor
		}
		m.awaitNewGroups(c)
	}
	return nil
}

// floor returns each log's last entry that may prepare a part. A state of the later point needs no more than those.
func (m *moment) floor() (ends []api.LogEnd) {
	for _, next := range m.after.Groups {
		c := m.chains[next.Name]
		if c == nil { // it is left out as a whole, and holds up nobody's state
			continue
		}
		end := api.LogEnd{Group: next.Name, Shard: next.Shard, FirstShard: next.FirstShard, Index: next.Index, Revision: next.Saved.Revision}
		if c.shard == next.Shard && c.scanned >= next.Index {
			end.Index = lastRun(c, next)
		}
		ends = append(ends, end)
	}
	return ends
}

// awaitNewGroups marks the steps that need a new group without a chain. The cut would take that for deleted.
func (m *moment) awaitNewGroups(c *chain) {
	own, _ := m.after.Group(c.group)
	for i, s := range c.tail {
		for _, n := range s.needs {
			if other := m.chains[n.group.Name]; other != nil && other.firstShard == n.group.Shard {
				continue
			}
			next, _ := m.after.Group(n.group.Name)
			savedLater := next.FirstShard == n.group.Shard
			writerWaits := s.index > own.Index && slices.Contains(m.after.Missing, n.group.Name)
			if savedLater || writerWaits {
				c.tail[i].round = lateRound
			}
		}
	}
}

// chainAt returns a chain that ends with a share.
func chainAt(g Group) *chain {
	return &chain{group: g.Name, shard: g.Shard, firstShard: g.FirstShard, based: true, cut: g.Index, scanned: g.Index, saved: g.Saved, inPoint: &g}
}

// readGroup finds the way towards a group's share of the later point: by its log, or else by a state.
func (m *moment) readGroup(ctx context.Context, next Group) error {
	former, existed := m.before.Group(next.Name)
	continues := existed && former.FirstShard == next.FirstShard
	sameLog := continues && former.Shard == next.Shard
	known := m.before.Time
	if sameLog {
		c := chainAt(former)
		m.chains[next.Name] = c
		reach, err := m.readLog(ctx, c, next)
		if err != nil {
			return err
		}
		if !reach.Before(m.at) {
			return nil
		}
		if reach.After(known) {
			known = reach
		}
	}
	c, err := m.fromState(ctx, next)
	switch {
	case err != nil:
		return err
	case c != nil:
		m.chains[next.Name] = c
		if continues {
			m.gaps[next.Name] = known
		}
	case sameLog:
		m.endsAt(known, next.Name)
	}
	return nil
}

func lastRun(c *chain, next Group) (last uint64) {
	for _, index := range c.runs {
		last = max(last, min(index, next.Index))
	}
	return last
}

// endsAt notes that a group's log breaks off, so that an earlier time is tried.
func (m *moment) endsAt(known time.Time, group string) {
	if known.Before(m.known) {
		m.known = known
		m.short = fmt.Sprintf("the files lack the log of %s after that; the next point is %s", Describe(group), timeText(m.after.Time))
	}
}

// fromState returns a chain that begins with a state of the later point. It is nil if the group changed
// between the moment and that state.
func (m *moment) fromState(ctx context.Context, next Group) (*chain, error) {
	files, err := m.set.find(ctx, next)
	if errors.Is(err, errIncomplete) || IsDamaged(err) { // the earlier point may still be whole
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	begin, err := m.set.beginOf(ctx, files[0])
	if IsDamaged(err) || err == nil && begin.From.TimeMillis > m.at.UnixMilli() {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	c := chainAt(next)
	c.cut, c.scanned, c.inPoint = 0, files[0].to, nil
	c.tail = []step{{index: files[0].to, blind: true}}
	reach, err := m.readLog(ctx, c, next)
	if reach.Before(m.at) {
		return nil, err
	}
	return c, err
}

func (s *Set) beginOf(ctx context.Context, f file) (recording.Begin, error) {
	in := s.store.MemberFile(ctx, f.Member)
	defer in.Close()
	rd, err := recording.NewReader(in)
	if err != nil {
		return recording.Begin{}, s.blame(ctx, f, err)
	}
	return rd.Begin(), nil
}

// readLog adds to a chain the entries towards a later share. It returns the time up to which it has them all.
func (m *moment) readLog(ctx context.Context, c *chain, next Group) (reach time.Time, err error) {
	start := file{to: c.scanned}
	goal := next
	goal.Index = next.Saved.Index
	logs, end, err := m.set.findLogs(ctx, goal, start)
	if err != nil {
		return reach, err
	}
	goal.Index = min(goal.Index, end.to)
	seen := &timedScan{scan: newScan(), group: c.group, until: m.at.UnixMilli(), last: c.scanned, end: goal.Index, saved: Position{Index: c.scanned}}
	err = m.set.readEach(ctx, goal, start, logs, seen.addFile)
	if err != nil && !IsDamaged(err) && !errors.Is(err, errSkips) {
		return reach, err
	}
	// A restore reads whole files, so nothing counts of one that is damaged.
	c.scanned = seen.saved.Index
	steps := slices.DeleteFunc(seen.taken(), func(s step) bool { return s.index > c.scanned })
	c.tail, c.runs, c.current = append(c.tail, steps...), seen.runs, m.at
	if c.scanned >= next.Saved.Index {
		c.saved, c.current = next.Saved, next.Time
		return m.at, nil
	}
	c.saved = seen.saved
	return seen.known, nil
}

// cut returns the moment as a point.
func (m *moment) cut() *Point {
	x := newCut(m.chains, lateRound, m.at)
	p := &Point{Version: m.after.Version, Backup: m.before.Backup, Time: m.at, Recipients: m.before.Recipients, Short: m.short}
	for _, name := range slices.Sorted(maps.Keys(m.chains)) {
		c := m.chains[name]
		if index := x.reach(c); index > 0 {
			g := c.share(index, x.takes[c], x.waitsFor[c], m.at)
			former, _ := m.before.Group(name)
			next, _ := m.after.Group(name)
			g.Doubtful = former.FirstShard != next.FirstShard
			p.Groups = append(p.Groups, *g)
		} else if known, ok := m.gaps[name]; ok {
			m.endsAt(known, name)
		}
	}
	p.Gaps = m.lacking(p)
	return p
}

// lacking says why a moment lacks groups that the later point knows.
func (m *moment) lacking(p *Point) (gaps []Gap) {
	for _, next := range m.after.Groups {
		if g, _ := p.Group(next.Name); g.FirstShard != next.FirstShard {
			gaps = append(gaps, Gap{Group: next.Name, Absent: m.before.absent(next.Name), Reason: "its first backup is that of " + timeText(m.after.Time)})
		}
	}
	return append(gaps, m.after.Gaps...)
}
