package backup

import (
	"context"
	"slices"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/node/across"
	"lockstep/router/node/clusterbackup"
)

const (
	// newGroupPatience is how long a new group may lack its first backup before a point counts as incomplete.
	newGroupPatience = 15 * time.Second
	// shownFolders limits the other folders that a plan names.
	shownFolders = 5
)

func findMoment(ctx context.Context, a *cli.App, set *clusterbackup.Set, at time.Time) (*clusterbackup.Point, error) {
	defer progress(a, func() string { return "looking for the moment: " + sizeText(uint64(set.Read.Load())) + " of logs read" })()
	p, err := set.Moment(ctx, at)
	if err != nil || !waitsForDoubtful(p) {
		return p, err
	}
	c, err := readCatalog(ctx, set, p, "")
	if err != nil {
		return nil, err
	}
	var deleted []uint64
	for _, g := range p.Groups {
		if isStranger(g, c) {
			deleted = append(deleted, g.FirstShard)
		}
	}
	if len(deleted) == 0 {
		return p, nil
	}
	return set.MomentWithout(ctx, at, deleted)
}

// waitsForDoubtful reports whether transactions are left out for a group that may have been deleted.
func waitsForDoubtful(p *clusterbackup.Point) bool {
	return slices.ContainsFunc(p.Groups, func(g clusterbackup.Group) bool {
		other, _ := p.Group(g.WaitsFor)
		return other.Doubtful
	})
}

func isStranger(g clusterbackup.Group, c *clusterbackup.Contents) bool {
	row, exists := c.Group(g.Name)
	return g.Doubtful && (!exists || across.Identity(row).Shard != g.FirstShard)
}

// withoutStrangers leaves out the groups that the point's catalog has deleted, or not created yet.
func withoutStrangers(p *clusterbackup.Point, c *clusterbackup.Contents) *clusterbackup.Point {
	own := *p
	own.Groups = slices.DeleteFunc(slices.Clone(p.Groups), func(g clusterbackup.Group) bool { return isStranger(g, c) })
	return &own
}

// noteGaps says why the point lacks groups of its catalog.
func (plan *clusterPlan) noteGaps() {
	p := plan.point
	for _, g := range plan.contents.Groups {
		if _, has := p.Group(g.Name); has {
			continue
		}
		plan.leftOut = append(plan.leftOut, g.Name)
		reason := "it was created or deleted between two points"
		if i := slices.IndexFunc(p.Gaps, func(gap clusterbackup.Gap) bool { return gap.Group == g.Name }); i >= 0 {
			reason = p.Gaps[i].Reason
			if p.Time.Sub(p.Gaps[i].Absent) > newGroupPatience {
				plan.lacks = append(plan.lacks, g.Name)
			}
		} else if slices.Contains(p.Missing, g.Name) {
			reason = "its first backup was not complete yet"
		}
		plan.note("%s is left out with its tasks and its parts of transactions across groups, because %s. Another point or folder may have it.", g.Name, reason)
	}
	for _, g := range p.Groups {
		if g.WaitsFor == "" && p.Time.Sub(g.Time) > newGroupPatience {
			plan.note("The files have %s only until %s, because its log wasn't saved after that.", clusterbackup.Describe(g.Name), timeText(g.Time.UnixMilli()))
		}
	}
}

// noteOthers names the folders that were not chosen.
func (plan *clusterPlan) noteOthers() {
	others := plan.set.Others
	for _, f := range others[:min(len(others), shownFolders)] {
		plan.note("The place also has %s.", f)
	}
	if len(others) > shownFolders {
		plan.note("It has %d more folders; see lockstep backup list.", len(others)-shownFolders)
	}
}

// noteEarlier says why the point is before the time that was asked for.
func (plan *clusterPlan) noteEarlier(asked time.Time) {
	if plan.point.Short != "" {
		plan.note("The point is earlier than --at, because %s.", plan.point.Short)
	} else if asked.Truncate(time.Millisecond).After(plan.point.Time) {
		plan.note("The point is earlier than --at, because the backup ends there.")
	}
}
