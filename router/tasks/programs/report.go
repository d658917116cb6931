package programs

import (
	"slices"
	"strings"
)

const (
	// maxReasons and maxWhyBytes limit the text in a heartbeat. The number of versions has no limit of
	// its own, because a node must not look able to run those that were left out.
	maxReasons  = 16
	maxWhyBytes = 400
)

// Readiness says how far a node is with a version of a task.
type Readiness string

// The values of Readiness.
const (
	Ready    Readiness = "ready"
	Fetching Readiness = "fetching" // it will probably be ready in a moment
	Late     Readiness = "late"     // it has been trying for some seconds
	Unable   Readiness = "unable"
)

// Report is what a node tells the others about the versions that it might be asked to run.
type Report []Finding

// Finding has the versions with the same readiness for the same reason. A version is the revision of
// the catalog that wrote it, so it also identifies its task.
type Finding struct {
	Is       Readiness `json:"is"`
	Why      string    `json:"why,omitempty"`
	Versions []uint64  `json:"versions"`
}

// Add adds a version.
func (r *Report) Add(version uint64, is Readiness, why string) {
	if len(why) > maxWhyBytes {
		why = strings.ToValidUTF8(why[:maxWhyBytes], "") + "…"
	}
	same := func(f Finding) bool { return f.Is == is && f.Why == why }
	if why != "" && len(*r) >= maxReasons && !slices.ContainsFunc(*r, same) {
		why = "it has too many different reasons to report this one; fix those of other tasks first"
	}
	i := slices.IndexFunc(*r, same)
	if i < 0 {
		i, *r = len(*r), append(*r, Finding{Is: is, Why: why})
	}
	f := &(*r)[i]
	at, _ := slices.BinarySearch(f.Versions, version)
	f.Versions = slices.Insert(f.Versions, at, version)
}

// Of returns the finding about a version.
func (r Report) Of(version uint64) (is Readiness, why string) {
	for _, f := range r {
		if _, ok := slices.BinarySearch(f.Versions, version); ok {
			return f.Is, f.Why
		}
	}
	return Fetching, "it has not reported on this version yet"
}
