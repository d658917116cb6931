package clusterbackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"lockstep/router/backups"
)

// relistings limits how often a reader lists the files again because a writer has replaced one.
const relistings = 5

// errIncomplete means that a file is missing, and not that the place fails.
var errIncomplete = errors.New("is incomplete")

// Set is the files of one cluster's backup.
type Set struct {
	// Others has the place's other folders, if the set was chosen among several.
	Others []Folder
	// Read counts the bytes that Record has read.
	Read atomic.Int64

	store  *backups.Store
	points []pointFile
	sizes  map[string]int64 // of all files
	files  map[log][]file   // with the members of the packs that were read
	packs  []backups.Backup
	// packErrors has an element for each pack that was read. It is nil if the pack is sound.
	packErrors map[string]error
	// floors has the index from which each purged log stays, by shard.
	floors map[uint64]uint64
	// damaged has the files that readers go around.
	damaged []damagedFile
	// inventories has that of each share whose point was read.
	inventories map[shareKey]inventory
	newest      inventory // of the newest point, once that was read
}

// log identifies a group's log.
type log struct {
	group string
	shard uint64
}

type shareKey struct {
	log
	index uint64
}

// file is a recording, by itself or in a pack. A state reaches from its index to its index.
type file struct {
	backups.Member
	from, to uint64
}

func fileOf(m backups.Member) file {
	from, to := m.Numbers()
	return file{m, from, to}
}

func (f file) log() log         { return log{f.Group, f.Shard} }
func (f file) storedIn() string { return cmp.Or(f.Pack, f.Name) }

// Place returns the set's folder.
func (s *Set) Place() string { return s.store.Place() }

func (s *Set) listPoints(ctx context.Context) error {
	names, err := s.store.Names(ctx, "point-")
	s.points = pointFiles(names)
	return err
}

func (s *Set) listFiles(ctx context.Context) error {
	all, err := s.store.Entries(ctx)
	if err != nil {
		return err
	}
	s.packs, s.sizes = backups.Packs(all), map[string]int64{}
	for _, b := range all {
		s.sizes[b.Name] = b.Bytes
	}
	s.readMarks()
	if s.files == nil {
		s.files, s.packErrors = map[log][]file{}, map[string]error{}
	}
	// A pack never changes, so its members stay as long as it does.
	maps.DeleteFunc(s.packErrors, func(pack string, _ error) bool { return s.sizes[pack] == 0 })
	for of, files := range s.files {
		s.files[of] = slices.DeleteFunc(files, func(f file) bool { return f.Pack == "" || s.sizes[f.Pack] == 0 })
	}
	for _, b := range backups.Recordings(all) {
		s.add(backups.Member{Backup: b})
	}
	return nil
}

func (s *Set) add(m backups.Member) {
	f := fileOf(m)
	s.files[f.log()] = append(s.files[f.log()], f)
}

func (s *Set) hasSign(group string) bool { return s.sizes[backups.SignName(group)] > 0 }

// readPacks adds the members of some packs. One that is gone or damaged only leaves a gap, which may not matter.
func (s *Set) readPacks(ctx context.Context, wanted func(name string) bool) error {
	packs := slices.DeleteFunc(slices.Clone(s.packs), func(b backups.Backup) bool {
		_, done := s.packErrors[b.Name]
		return done || !wanted(b.Name)
	})
	members, errs := s.store.Members(ctx, packs)
	for i, err := range errs {
		if err != nil && !isGone(err) && !errors.Is(err, backups.ErrDamagedPack) {
			return err
		}
		s.packErrors[packs[i].Name] = err
		for _, m := range members[i] {
			s.add(m)
		}
	}
	return nil
}

func anyFile(string) bool { return true }

// filesOf returns a log's recordings in the wanted files, sorted by their beginning and then by their age.
func (s *Set) filesOf(of log, wanted func(name string) bool) []file {
	files := slices.DeleteFunc(slices.Clone(s.files[of]), func(f file) bool { return !wanted(f.storedIn()) || s.isKnownAsDamaged(f) })
	slices.SortFunc(files, func(a, b file) int { return cmp.Or(cmp.Compare(a.from, b.from), a.Time.Compare(b.Time)) })
	return files
}

// Point returns the newest point at or before a time, or of all if that is zero.
func (s *Set) Point(ctx context.Context, at time.Time) (*Point, error) {
	p, _, err := s.pointUpTo(ctx, at)
	if err != nil {
		return nil, err
	}
	files, err := s.inventoryOf(ctx, p)
	s.prefer(p, files)
	if at.IsZero() {
		s.newest = files
	}
	return p, err
}

// prefer says which files lead to a point.
func (s *Set) prefer(p *Point, files inventory) {
	if s.inventories == nil {
		s.inventories = map[shareKey]inventory{}
	}
	for _, g := range p.Groups {
		s.inventories[shareKey{log{g.Name, g.Shard}, g.Index}] = files
		s.inventories[shareKey{log{g.Name, g.Shard}, g.Saved.Index}] = files
	}
}

// pointsUpTo counts the points up to the last one at or before a time, or all if that is zero.
func (s *Set) pointsUpTo(at time.Time) int {
	n := len(s.points)
	for n > 0 && !at.IsZero() && s.points[n-1].time.After(at) {
		n--
	}
	return n
}

func (s *Set) pointUpTo(ctx context.Context, at time.Time) (p *Point, stored StoredFile, err error) {
	for tries := 1; ; tries++ {
		n := s.pointsUpTo(at)
		if len(s.points) == 0 {
			return nil, stored, fmt.Errorf("%s %w", s.Place(), ErrNone)
		} else if n == 0 {
			return nil, stored, fmt.Errorf("the oldest point of the backup is %s: choose that time or a later one", timeText(s.points[0].time))
		}
		p, stored, err = s.readPoint(ctx, s.points[n-1])
		if !backups.IsMissing(err) || tries == relistings {
			return p, stored, err
		}
		if err := s.listPoints(ctx); err != nil {
			return nil, stored, err
		}
	}
}

// pointAfter returns the first sound point after a time, or nil.
func (s *Set) pointAfter(ctx context.Context, at time.Time) (*Point, error) {
	for range relistings {
		thinned := false
		for _, f := range s.points[s.pointsUpTo(at):] {
			p, _, err := s.readPoint(ctx, f)
			if !isLostPoint(err) {
				return p, err
			}
			thinned = backups.IsMissing(err)
		}
		if !thinned {
			break
		}
		if err := s.listPoints(ctx); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func isLostPoint(err error) bool { return isGone(err) || errors.Is(err, errDamagedPoint) }

func (s *Set) readPoint(ctx context.Context, f pointFile) (*Point, StoredFile, error) {
	text, err := s.readFile(ctx, f.name(), maxPointBytes)
	if err != nil {
		return nil, StoredFile{}, fmt.Errorf("%s: %w", f.name(), err)
	}
	p, err := DecodePoint(text)
	if err != nil {
		return nil, StoredFile{}, s.advise(fmt.Errorf("%s: %w", f.name(), err), f.time)
	}
	s.leaveOutPurged(p)
	return p, storedFile(f.name(), text), nil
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

// search offers a log's files to enough, until that is content. It begins with those that a share's point
// names, because a clone may have left others. An older point's logs were merged since, so it goes on
// with those of the newest point, and then with all.
func (s *Set) search(ctx context.Context, g Group, enough func([]file) bool) (found bool, err error) {
	of := log{g.Name, g.Shard}
	try := func(wanted func(string) bool) (done bool) {
		err = s.readPacks(ctx, wanted)
		found = err == nil && enough(s.filesOf(of, wanted))
		return found || err != nil
	}
	own := s.inventories[shareKey{of, g.Index}]
	if try(own.has) {
		return found, err
	}
	if s.newest == nil {
		s.newest = inventory{}
		if p, _, err := s.pointUpTo(ctx, time.Time{}); err == nil { // it may be the damaged one
			s.newest, _ = s.inventoryOf(ctx, p)
		}
	}
	if try(s.newest.has) || try(anyFile) {
		return found, err
	}
	// A listing may be older than the point, or miss both a merged file and its parts.
	for range 2 {
		if err = s.listFiles(ctx); err != nil || try(own.has) || try(anyFile) {
			break
		}
	}
	return found, err
}

// find returns the files that lead to a share: the last state before it, and logs.
func (s *Set) find(ctx context.Context, g Group) ([]file, error) { return s.findFrom(ctx, g, g.Index) }

// findFrom is like find, with a state that is no later than an index.
func (s *Set) findFrom(ctx context.Context, g Group, latest uint64) ([]file, error) {
	var base, end file
	var logs []file
	var based bool
	found, err := s.search(ctx, g, func(files []file) bool {
		base, based = stateUpTo(files, latest)
		logs, end = logsAfter(files, base, g.Index)
		return based && end.to >= g.Index
	})
	switch {
	case err != nil:
		return nil, err
	case !found && s.damageIn(g) != nil:
		return nil, s.damageIn(g)
	case !based:
		return nil, fmt.Errorf("the backup of %s %w: it lacks a file with the group's state; put that back from a copy, or use another backup", g.Name, errIncomplete)
	case !found:
		return nil, s.gapAfter(ctx, end)
	}
	return append([]file{base}, logs...), nil
}

// findLogs returns the logs that continue a file towards a share, and the last file that it has reached.
func (s *Set) findLogs(ctx context.Context, g Group, after file) (logs []file, end file, err error) {
	_, err = s.search(ctx, g, func(files []file) bool {
		logs, end = logsAfter(files, after, g.Index)
		return end.to >= g.Index
	})
	return logs, end, err
}

func (s *Set) gapAfter(ctx context.Context, last file) error {
	err := fmt.Errorf("the backup of %s %w: the log after %s is missing", last.Group, errIncomplete, last.Name)
	for _, pack := range s.packs {
		if cause := s.packErrors[pack.Name]; cause != nil && !pack.Time.Before(last.Time) {
			err = fmt.Errorf("%w, and may be in %v", err, cause)
			break
		}
	}
	if s.hasSign(last.Group) {
		err = fmt.Errorf("%w (small logs are in the files pack-*.zip)", err)
	}
	// Names have whole seconds, so only the points of that second tell which of them need more.
	before := last.Time.Add(time.Second)
	for _, f := range slices.Backward(s.points[:s.pointsUpTo(before)]) {
		if f.time.Before(last.Time) {
			break
		}
		if p, _, err := s.readPoint(ctx, f); err == nil {
			if g, _ := p.Group(last.Group); g.Index <= last.to {
				break
			}
		}
		before = f.time
	}
	return s.advise(err, before)
}

// stateUpTo returns the last state at or before an index.
func stateUpTo(files []file, index uint64) (file, bool) {
	for _, f := range slices.Backward(files) {
		if !f.Log && f.to <= index {
			return f, true
		}
	}
	return file{}, false
}

// logsAfter returns the fewest logs that continue a file up to an index or a gap, and the last file of all.
func logsAfter(files []file, last file, index uint64) (logs []file, end file) {
	for last.to < index {
		at := last.to
		for ; len(files) > 0 && files[0].from <= at; files = files[1:] {
			if files[0].Log && files[0].to > last.to {
				last = files[0]
			}
		}
		if last.to == at {
			break
		}
		logs = append(logs, last)
	}
	return logs, last
}

// Bytes returns the size of the files that a group needs, or an error if one is missing.
func (s *Set) Bytes(ctx context.Context, g Group) (n int64, err error) {
	files, err := s.find(ctx, g)
	for _, f := range files {
		n += f.Bytes
	}
	return n, err
}
