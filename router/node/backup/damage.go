package backup

import (
	"fmt"
	"io"
	"slices"

	"lockstep/engine/recording"
	"lockstep/router/backups"
	"lockstep/router/node/clusterbackup"
)

// damagedFile is a file that a restore does without. Its begin is zero if even that can't be read.
type damagedFile struct {
	candidate
	err error // with the file's name
}

// WithoutDamage leaves out the damaged files, if the others lead to the same point. It reads all files that Select
// chooses, and has its parameters. damage has an error for each file that is left out.
func WithoutDamage(files []*backups.File, ownerOf func(name string) backups.Owner, revision uint64, millis int64) (
	sound []*backups.File, damage []error, err error,
) {
	var damaged []damagedFile
	sound = slices.Clone(files)
	leaveOut := func(f *backups.File, begin recording.Begin, err error) {
		damaged = append(damaged, damagedFile{candidate{Backup: f.Named(), begin: begin}, fmt.Errorf("%s: %w", f.Name(), err)})
		sound = slices.DeleteFunc(sound, func(other *backups.File) bool { return other == f })
	}
	for _, f := range files {
		f.Rewind()
		_, err := recording.NewReader(f)
		f.Rewind()
		if clusterbackup.IsDamaged(err) {
			leaveOut(f, recording.Begin{}, err)
		}
	}
	var lead []*backups.File
	var reached recording.Position
	for known := -1; known < len(damaged); {
		known, lead = len(damaged), nil
		s, err := Select(sound, ownerOf, revision, millis)
		if err != nil {
			return nil, nil, err
		}
		for _, i := range s.Lead {
			f := s.Files[i]
			sum, err := recording.Summarize(f)
			f.Rewind()
			if clusterbackup.IsDamaged(err) {
				leaveOut(f, s.Sources[i].Begin, err)
				break
			} else if err != nil {
				return nil, nil, fmt.Errorf("%s: %w", f.Name(), err)
			}
			lead = append(lead, f)
			if len(lead) == 1 || sum.To.Index > reached.Index {
				reached = sum.To
			}
		}
	}
	isPassed := revision != 0 && reached.Revision >= revision || millis != 0 && reached.TimeMillis > millis
	isWhole := len(damaged) == 0 || hasNoGap(lead)
	for _, d := range damaged {
		if !isWhole || !d.isAvoidedBy(lead, reached, isPassed) {
			return nil, nil, fmt.Errorf("%w; no other files reach the same point: put it back from a copy, or take an earlier point with --at", d.err)
		}
		damage = append(damage, d.err)
	}
	return sound, damage, nil
}

func hasNoGap(lead []*backups.File) bool {
	var parts []io.Reader
	for _, f := range lead {
		parts = append(parts, f)
		defer f.Rewind()
	}
	return len(lead) > 0 && recording.Join(io.Discard, parts...) == nil
}

// isAvoidedBy reports whether files give all that this one would have. isPassed means that they reach the wanted point.
func (d *damagedFile) isAvoidedBy(lead []*backups.File, reached recording.Position, isPassed bool) bool {
	base := &candidate{Backup: lead[0].Named()}
	switch {
	case base.replaces(&d.candidate):
		return true
	case d.Group == "" || d.Owner != base.Owner:
		return false
	case isPassed:
		return true
	case d.Log:
		return false
	}
	// A full backup whose run wrote no log may begin another history.
	var ownLog, laterLog bool
	for _, f := range lead {
		c := &candidate{Backup: f.Named()}
		ownLog = ownLog || c.Log && d.follows(c)
		laterLog = laterLog || c.Log && compareAge(&d.candidate, c) < 0
	}
	return ownLog && (laterLog || d.begin.Group != "" && reached.Revision >= d.begin.From.Revision)
}
