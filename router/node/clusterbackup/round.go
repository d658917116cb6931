package clusterbackup

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/node/catalog"
)

const (
	// awayAfter is the number of intervals between two rounds from which another node may have taken over meanwhile.
	awayAfter = 2
	// recentPoints is how many of the newest points stay, so that a reader finds the one that it has listed.
	recentPoints = 5
	// downPatience is how long points wait for a group that has no files, and is down or fails. That outlasts an election.
	downPatience = 10 * time.Second
)

// take takes a round. If enough is set, it stores a point only when that approves. It gets the
// round's ends, or nil if some are unknown.
func (w *Writer) take(ctx context.Context, enough func(*cut, []api.LogEnd) bool) (stored bool, err error) {
	if !w.worked.IsZero() && time.Since(w.roundBegan) > awayAfter*max(w.cfg.Interval, time.Second) {
		if err := w.lookAtPoints(ctx); err != nil {
			return false, err
		}
	}
	w.mu.Lock()
	w.round++
	leaves := w.leaves != ""
	var blind []*chain // their floor must be read after their last unseen entry
	for _, c := range w.chains {
		if len(c.tail) > 0 && c.tail[0].blind && c.tail[0].floor == nil {
			blind = append(blind, c)
		}
	}
	w.mu.Unlock()
	if leaves {
		return false, ErrReopen
	}
	ends, err := w.cfg.Source.Ends(ctx)
	if err != nil {
		return false, err
	}
	if ends.Backup != w.firstFolder {
		return false, ErrRecovered
	}
	failed := w.extend(ctx, w.follow(&ends, blind), ends.Groups)
	complete := ends.Groups
	if slices.ContainsFunc(complete, isDown) {
		complete = nil
	}

	w.mu.Lock()
	x := newCut(w.chains, w.round, ends.Time)
	p := w.advance(x, ends.Time)
	files, full, losses := w.needed(), w.oldestState(), w.losses
	_, hasCatalog := p.Group(catalog.SystemGroup)
	approved := (enough == nil || enough(x, complete)) && hasCatalog && !w.anyChain(w.holdsUpThePoint)
	isNews := enough != nil || w.isNews(p, files)
	leaves = w.leaves != ""
	w.mu.Unlock()
	switch {
	case leaves:
		return false, ErrReopen
	case !approved:
		return false, failed
	case isNews:
		if err := w.storePoint(ctx, p, files, enough == nil); err != nil {
			return false, err
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.worked, w.pointRound = time.Now(), w.round
	if losses == w.losses && w.leaves == "" {
		w.reached, w.full = p.Reached(), full
	}
	w.removeReplaced()
	return true, failed
}

func isDown(e api.LogEnd) bool { return e.Error != "" }

// isNews reports whether a point is worth storing. An idle cluster stores one now and then too. That shows
// readers that the backup is current, and the writer that the place still takes files.
func (w *Writer) isNews(p *Point, files inventory) bool {
	if w.last == nil || w.overtaken || w.reached.IsZero() && !p.Reached().IsZero() {
		return true
	}
	return !p.same(w.last) || !maps.Equal(files, w.lastFiles) || p.Time.Sub(w.last.Time).Abs() >= w.cfg.ticks(lookEvery)
}

// holdsUpThePoint reports whether a group that isn't new is about to get its files. A point without it would hide a whole one.
func (w *Writer) holdsUpThePoint(c *chain) bool {
	alreadyLacks := w.last != nil && slices.Contains(w.last.Missing, c.group)
	return c.inPoint == nil && c.absent.IsZero() && !c.givenUp && !alreadyLacks
}

// follow makes the chains those of the cluster's present logs, and returns them in the order of the ends.
func (w *Writer) follow(ends *api.LogEnds, blind []*chain) (chains []*chain) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.setTime(ends.Time)
	awaited := false // a group that is down, and that a point has or waits for
	for _, e := range ends.Groups {
		c := w.chains[e.Group]
		if c == nil || c.shard != e.Shard || c.broken {
			c = w.newChain(e.Group, e.Shard, e.FirstShard)
		}
		c.round, c.down = w.round, e.Error
		if !isDown(e) && c.failure == nil {
			c.failing = time.Time{}
		} else if c.failing.IsZero() {
			c.failing = w.now
		}
		c.givenUp = c.inPoint == nil && !c.failing.IsZero() && w.now.Sub(c.failing) >= downPatience
		awaited = awaited || isDown(e) && !c.givenUp
		chains = append(chains, c)
	}
	w.listed = ends.Time
	// A young group doesn't wait for one that is down, and so not for others that do.
	floor := slices.DeleteFunc(slices.Clone(ends.Groups), func(e api.LogEnd) bool { return isDown(e) || awaited && w.chains[e.Group].cut == 0 })
	for _, c := range blind {
		if len(c.tail) > 0 && c.tail[0].blind && (!awaited || c.tail[0].young) {
			c.tail[0].floor = floor
		}
	}
	maps.DeleteFunc(w.chains, func(_ string, c *chain) bool {
		if c.round != w.round { // its group was deleted
			c.cancel()
		}
		return c.round != w.round
	})
	return chains
}

// advance moves all chains to a cut, and returns its point.
func (w *Writer) advance(x *cut, began time.Time) *Point {
	p := &Point{Version: plainVersion, Backup: w.folder, Time: began, Recipients: recipientsOf(w.store), Checked: w.checked, Note: w.note}
	for _, name := range slices.Sorted(maps.Keys(w.chains)) {
		c := w.chains[name]
		if at := x.reach(c); at > 0 && !c.broken {
			c.inPoint, c.former = c.share(at, x.takes[c], x.waitsFor[c], began), nil
		}
		if c.inPoint != nil {
			p.Groups = append(p.Groups, *c.inPoint)
			continue
		}
		p.Missing = append(p.Missing, name)
		p.Gaps = append(p.Gaps, Gap{Group: name, Absent: c.absent, Reason: w.whyMissing(c)})
	}
	for _, c := range w.chains {
		if c.cut == 0 {
			c.cutIn = w.round
		}
		c.moveTo(x.reach(c), x.takes[c])
		x.takes[c] = 0
	}
	return p
}

// whyMissing leaves out the texts of errors, because a point is not encrypted.
func (w *Writer) whyMissing(c *chain) string {
	switch {
	case c.down != "":
		return "it didn't answer, as when it has no majority or is being created"
	case c.failure != nil:
		return "its full backup had failed"
	case !c.based:
		return "its full backup was still being written"
	}
	for _, name := range slices.Sorted(maps.Keys(w.chains)) {
		if w.chains[name].down != "" {
			return "it may share transactions with " + Describe(name) + ", which didn't answer"
		}
	}
	return "its full backup was waiting for those of the other groups"
}

// needed returns the files of all chains. w.mu is held.
func (w *Writer) needed() inventory {
	files := inventory{}
	for _, c := range w.chains {
		for _, l := range c.former {
			files.add(*l.file)
		}
		for _, l := range c.links {
			files.add(*l.file)
		}
	}
	return files
}

// kept returns the files that the newest point or the next one needs. w.mu is held.
func (w *Writer) kept() inventory {
	files := w.needed()
	for name, f := range w.inPlace {
		if !files.has(name) {
			files.add(f)
		}
	}
	return files
}

// oldestState returns the time of the oldest state that the chains' shares build on. w.mu is held.
func (w *Writer) oldestState() (oldest time.Time) {
	for _, c := range w.chains {
		at := c.absent
		if base, ok := c.base(); ok {
			at = base.time
		}
		if oldest.IsZero() || at.Before(oldest) {
			oldest = at
		}
	}
	return oldest
}

// storePoint stores a point. With thin, most points outlast only the next few.
func (w *Writer) storePoint(ctx context.Context, p *Point, files inventory, thin bool) error {
	if err := w.nameFiles(ctx, p, files); err != nil {
		return err
	}
	// An earlier program would take the older points of a folder with packs for broken, and remove them.
	if w.cfg.Packs || w.last != nil && w.last.Version == packedVersion {
		p.Version = packedVersion
	}
	text := p.Encode()
	if len(text) > maxPointBytes {
		return fmt.Errorf("the cluster has %d groups, and that is too many for one backup", len(p.Groups))
	}
	w.mu.Lock()
	w.number = max(w.number+1, uint64(p.Time.UnixMilli()))
	f := pointFile{w.number, p.Time}
	w.ownPoints[f.number] = true
	w.mu.Unlock()
	stored, err := w.put(ctx, f.name(), text)
	if err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if thin {
		w.thin(p, f)
	}
	for name := range files {
		w.untidy = w.untidy || !w.lastFiles.has(name) && isState(name)
	}
	for name := range w.lastFiles {
		w.untidy = w.untidy || !files.has(name) && isState(name)
	}
	w.last, w.lastFiles, w.overtaken = p, files, w.number > f.number
	w.inPlace = maps.Clone(files)
	w.inPlace.add(*stored)
	if p.List.Name != "" {
		w.inPlace.add(p.List)
	}
	return nil
}

func isState(name string) bool {
	found := backups.Recordings([]backups.Backup{{Name: name}})
	return len(found) > 0 && !found[0].Log
}

// thin keeps the first point of each minute. It also keeps both points between which the chains change,
// because no log leads from one to the other. w.mu is held.
func (w *Writer) thin(p *Point, f pointFile) {
	switch {
	case !p.sameChains(w.last):
		w.recent = slices.DeleteFunc(w.recent, func(old pointFile) bool { return w.inPlace.has(old.name()) })
	case w.reached.IsZero() && !p.Reached().IsZero(): // the earlier ones may lack files
	case p.Time.Truncate(time.Minute).Equal(w.last.Time.Truncate(time.Minute)):
		w.recent = append(w.recent, f)
	}
	if len(w.recent) > recentPoints {
		w.replaced, w.recent = append(w.replaced, w.recent[0].name()), w.recent[1:]
	}
}

// removeReplaced removes those files that the newest point doesn't need. If that fails, they expire with the rest. w.mu is held.
func (w *Writer) removeReplaced() {
	if w.removing.running {
		return
	}
	names := slices.DeleteFunc(slices.Clone(w.replaced), w.inPlace.has)
	if len(names) > 0 {
		w.replaced = slices.DeleteFunc(w.replaced, func(name string) bool { return !w.inPlace.has(name) })
		w.begin(&w.removing, 0, func(ctx context.Context) error { return w.remove(ctx, w.store, names) })
	}
}
