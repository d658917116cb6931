package clusterbackup

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// purgeMark is a file which says that a log was purged below an index. Its name says all, except the group's name.
type purgeMark struct {
	shard, floor uint64
	time         time.Time
}

const purgeText = "The files of a log were purged up to the index in this name. Restores leave that group out of earlier points.\n"

var purgeForm = regexp.MustCompile(`^inventory\.purged\.s(\d{1,19})\.r(\d{1,19})\.(.+)\.txt$`)

func (m purgeMark) name() string {
	return fmt.Sprintf("%spurged.s%d.r%d.%s.txt", listPrefix, m.shard, m.floor, m.time.UTC().Format(pointStamp))
}

func (s *Set) marks() (all []purgeMark) {
	for name := range s.sizes {
		found := purgeForm.FindStringSubmatch(name)
		if found == nil {
			continue
		}
		shard, _ := strconv.ParseUint(found[1], 10, 64)
		floor, _ := strconv.ParseUint(found[2], 10, 64)
		if at, err := time.Parse(pointStamp, found[3]); err == nil {
			all = append(all, purgeMark{shard, floor, at})
		}
	}
	return all
}

func (s *Set) readMarks() {
	s.floors = map[uint64]uint64{}
	for _, m := range s.marks() {
		s.floors[m.shard] = max(s.floors[m.shard], m.floor)
	}
}

func (s *Set) markPurged(ctx context.Context, shard, floor uint64, now time.Time) error {
	if s.floors[shard] >= floor {
		return nil
	}
	return s.store.Put(ctx, purgeMark{shard, floor, now}.name(), []byte(purgeText), false)
}

func (s *Set) isPurged(f file) bool { return f.from < s.floors[f.Shard] }

// spentMarks returns the marks that are older than all points.
func (s *Set) spentMarks() (names []string) {
	for _, m := range s.marks() {
		if len(s.points) > 0 && m.time.Before(s.points[0].time) {
			names = append(names, m.name())
		}
	}
	return names
}

// leaveOutPurged turns the shares whose files were purged into gaps.
func (s *Set) leaveOutPurged(p *Point) {
	p.Groups = slices.DeleteFunc(p.Groups, func(g Group) bool {
		isPurged := g.Index < s.floors[g.Shard]
		if isPurged {
			p.Missing = append(p.Missing, g.Name)
			p.Gaps = append(p.Gaps, Gap{Group: g.Name, Reason: "its past was purged from the backup"})
		}
		return isPurged
	})
}
