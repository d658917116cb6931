package rollout

import (
	"slices"
	"time"
)

const (
	// keptVersions is how many versions of a task stay in its group.
	keptVersions = 5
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
	keep := map[string]bool{}
	for i, f := range versions {
		runs := slices.ContainsFunc(r.Versions(), func(v Version) bool { return v.ID == f.ID })
		if i == 0 || runs || f.ID == r.Former {
			keep[f.ID] = true
		}
	}
	needed, lastNamed := map[string]bool{}, map[string]uint64{}
	for _, f := range versions {
		if len(keep) < keptVersions {
			keep[f.ID] = true
		}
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
