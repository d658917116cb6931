package rollout

import (
	"slices"
	"time"

	"lockstep/router/api"
)

const (
	// keptVersions is how many versions that have worked stay in a task's group, and keptAttempts how many
	// others. They count apart, so that broken versions leave something to return to.
	keptVersions = 5
	keptAttempts = 3
	// programGrace protects an uploaded program whose definition is yet to come.
	programGrace = time.Hour
)

// File is a stored version or program.
type File struct {
	ID       string
	Revision uint64 // of the group, when it was last written
	Stored   time.Time
	Program  string // the one that a version names
}

// Obsolete returns the ids of the versions and programs that a group no longer needs. versions is
// sorted newest first.
func Obsolete(r *Rollout, versions, programs []File, now time.Time) (oldVersions, oldPrograms []string) {
	keep := r.kept(versions)
	needed, lastNamed := map[string]bool{}, map[string]uint64{}
	for _, f := range versions {
		if keep[f.ID] {
			needed[f.Program] = true
		} else {
			oldVersions = append(oldVersions, f.ID)
		}
		lastNamed[f.Program] = max(lastNamed[f.Program], f.Revision)
	}
	for _, v := range r.Versions() { // somebody may have removed their files
		if v.Definition != nil && v.Definition.Program != nil {
			needed[v.Definition.Program.SHA256] = true
		}
	}
	for _, f := range programs {
		awaited := f.Revision > lastNamed[f.ID] && now.Sub(f.Stored) < programGrace
		if !needed[f.ID] && !awaited {
			oldPrograms = append(oldPrograms, f.ID)
		}
	}
	return oldVersions, oldPrograms
}

// kept returns the ids of the versions that stay.
func (r *Rollout) kept(versions []File) map[string]bool {
	var worked, unknown, attempts []string
	keep := map[string]bool{r.Former: true}
	for i, f := range versions {
		if i == 0 || slices.ContainsFunc(r.Versions(), func(v Version) bool { return v.ID == f.ID }) {
			keep[f.ID] = true
		}
		switch {
		case r.hasWorked(f.ID):
			worked = append(worked, f.ID)
		case r.StatusOf(f.ID) == api.VersionStored: // it may have worked before a restore, or for a deleted task
			unknown = append(unknown, f.ID)
		default:
			attempts = append(attempts, f.ID)
		}
	}
	fill := func(ids []string, places int) {
		for _, id := range ids {
			if keep[id] {
				places--
			}
		}
		for _, id := range ids {
			if places > 0 && !keep[id] {
				keep[id], places = true, places-1
			}
		}
	}
	fill(append(worked, unknown...), keptVersions)
	fill(attempts, keptAttempts)
	return keep
}
