package catalog

import (
	"strings"

	"lockstep/engine/value"
)

// A group that is deleted and made again is another group under the same name. Who still
// holds a revision, a position in the feed or an epoch of the first one must not meet them
// in the second. So the catalog keeps, for each name that was given up, how far its groups
// got, and the next one begins well beyond (BeginsAfter).

const (
	// These counters are followed by the group's name.
	RevisionCounter = "reached/"
	EpochCounter    = "reached_epoch/"
	// reachedMargin is what the next group leaves out: more than a group can reach between
	// the last that was heard of it and its end.
	reachedMargin = 1_000_000
	// UnknownRevision is the revision that a group is taken to have reached of which no node
	// knows anything: 10,000 a second for three years.
	UnknownRevision = 1 << 40
)

// Progress is how far groups of a name got.
type Progress struct{ Revision, Epoch uint64 }

func (r *Progress) Raise(revision, epoch uint64) {
	r.Revision, r.Epoch = max(r.Revision, revision), max(r.Epoch, epoch)
}

func (c *Catalog) addReached(row value.Value) {
	name, next := Text(row, "name"), uint64(Number(row, "next"))
	if c.reached == nil {
		c.reached = map[string]Progress{}
	}
	if group, ok := strings.CutPrefix(name, RevisionCounter); ok {
		c.reached[group] = Progress{next, c.reached[group].Epoch}
	} else if group, ok := strings.CutPrefix(name, EpochCounter); ok {
		c.reached[group] = Progress{c.reached[group].Revision, next}
	}
}

// BeginsAfter are the revision and the epoch that the next group of a name goes on after; 0:
// the name is new.
func (c *Catalog) BeginsAfter(group string) Progress {
	r, ok := c.reached[group]
	if !ok {
		return Progress{}
	}
	return Progress{r.Revision + reachedMargin, r.Epoch + reachedMargin}
}
