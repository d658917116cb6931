package clusterbackup

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"

	"lockstep/engine/recording"
	"lockstep/router/backups"
)

type damagedFile struct {
	file
	err error // with the file's name
}

// IsDamaged reports whether an error comes from the content of a file, and not from its place or a missing key.
func IsDamaged(err error) bool {
	return errors.Is(err, recording.ErrDamaged) || errors.Is(err, backups.ErrDamaged)
}

// AroundDamage repeats a reading of the set as long as that finds another damaged file. Each try does without
// those, and fails with their error if no other files reach the same point.
func (s *Set) AroundDamage(read func() error) error {
	for {
		known := len(s.damaged)
		if err := read(); !IsDamaged(err) || len(s.damaged) == known {
			return err
		}
	}
}

// Damage has an error for each damaged file that was met.
func (s *Set) Damage() (all []error) {
	for _, d := range s.damaged {
		all = append(all, d.err)
	}
	return all
}

// blame names the file that has caused an error, and remembers it if it is damaged.
func (s *Set) blame(ctx context.Context, f file, err error) error {
	if backups.NeedsKey(err) && s.differsFromItsSum(ctx, f.storedIn()) { // a damaged header looks like that of another key
		err = fmt.Errorf("%w: its checksum is wrong", backups.ErrDamaged)
	}
	err = fmt.Errorf("%s: %w", f.storedIn(), err)
	if !IsDamaged(err) {
		return err
	}
	if !s.isKnownAsDamaged(f) {
		s.damaged = append(s.damaged, damagedFile{f, err})
	}
	return s.adviseAbout(f, err)
}

// adviseAbout proposes an earlier point only if that can have the file's group.
func (s *Set) adviseAbout(f file, err error) error {
	isEarlier := func(state file) bool { return state.Time.Before(f.Time) || state.Shard == f.Shard && state.to < f.to }
	states := slices.DeleteFunc(s.states(func(of log) bool { return of.group == f.Group }), s.isKnownAsDamaged)
	if f.Log || slices.ContainsFunc(states, isEarlier) {
		return s.advise(err, f.Time)
	}
	return fmt.Errorf("%w; put the file back from a copy, or use another backup: this one has no sound earlier state of %s", err, Describe(f.Group))
}

func (s *Set) differsFromItsSum(ctx context.Context, name string) bool {
	want, known := s.newest[name]
	if !known || !s.store.HasIdentity() {
		return false
	}
	in, err := s.store.Raw(ctx, name, 0, -1)
	if err != nil {
		return false
	}
	defer in.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, in)
	return err == nil && shortSum(sum.Sum(nil)) != want.Sum
}

func (s *Set) isKnownAsDamaged(f file) bool {
	return slices.ContainsFunc(s.damaged, func(d damagedFile) bool { return d.Name == f.Name && d.Pack == f.Pack })
}

// damageIn returns the error of the first damaged file that a share may need, or nil.
func (s *Set) damageIn(g Group) error {
	for _, d := range s.damaged {
		if d.log() == (log{g.Name, g.Shard}) && d.from <= g.Index {
			return s.adviseAbout(d.file, d.err)
		}
	}
	return nil
}
