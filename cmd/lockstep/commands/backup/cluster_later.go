package backup

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"strings"
	"time"

	"lockstep/engine/lang"
	"lockstep/router/callers"
	"lockstep/router/node/catalog"
	"lockstep/router/node/clusterbackup"
	"lockstep/txlog/system"
)

// readCatalog executes the catalog's backup up to a point. dir is for temporary files.
func readCatalog(ctx context.Context, set *clusterbackup.Set, p *clusterbackup.Point, dir string) (*clusterbackup.Contents, error) {
	env, err := lang.NewEnv()
	if err != nil {
		return nil, err
	}
	if dir, err = system.MkdirTemp(dir, "lockstep-restore-"); err != nil {
		return nil, fmt.Errorf("make a temporary folder: %w", err)
	}
	defer system.RemoveAll(dir)
	var c *clusterbackup.Contents
	err = set.AroundDamage(func() (err error) {
		state := filepath.Join(dir, catalog.SystemGroup)
		if err := system.RemoveAll(state); err != nil { // of an earlier try
			return err
		}
		c, err = set.Contents(ctx, p, env, state)
		return err
	})
	return c, err
}

// catalogReader reads the catalogs of one folder. Most points share theirs, so it executes each only once.
type catalogReader struct {
	set     *clusterbackup.Set
	byIndex map[uint64]catalogResult
}

type catalogResult struct {
	contents *clusterbackup.Contents
	err      error
}

// at returns the catalog of the newest point up to a time, or of all if that is zero, and the point's time.
func (r catalogReader) at(ctx context.Context, at time.Time) (*clusterbackup.Contents, time.Time, error) {
	p, err := r.set.Point(ctx, at)
	if err != nil {
		return nil, time.Time{}, err
	}
	share, _ := p.Group(catalog.SystemGroup)
	result, known := r.byIndex[share.Index]
	if !known {
		result.contents, result.err = readCatalog(ctx, r.set, p, "")
		r.byIndex[share.Index] = result
	}
	return result.contents, p.Time, result.err
}

// newestCatalog returns a folder's newest readable catalog between two times, or nil. The plan notes what is unreadable.
func (plan *clusterPlan) newestCatalog(ctx context.Context, set *clusterbackup.Set, first, last time.Time) *clusterbackup.Contents {
	r := catalogReader{set, map[uint64]catalogResult{}}
	if set == plan.set {
		share, _ := plan.point.Group(catalog.SystemGroup)
		r.byIndex[share.Index] = catalogResult{contents: plan.contents}
	}
	newest, _, failure := r.at(ctx, time.Time{})
	if failure == nil {
		return newest
	}
	// A damaged file spoils all points after it, which may be thousands. So this bisects.
	reached := plan.Point
	for low, high := first.UnixMilli(), last.UnixMilli(); low <= high && ctx.Err() == nil; {
		middle := low + (high-low)/2
		contents, at, err := r.at(ctx, time.UnixMilli(middle))
		if err != nil {
			high = middle - 1
			continue
		}
		low = middle + 1
		if at.After(reached) {
			newest, reached = contents, at
		}
	}
	plan.noteUnread(set.Place(), reached, failure)
	return newest
}

func (plan *clusterPlan) noteUnread(place string, after time.Time, why error) {
	plan.note("Revocations after %s can't be read from %s, so check the tokens and roles. The reason: %v.", timeText(after.UnixMilli()), place, why)
}

// laterCatalogs returns the newest catalog of the point's folder, and of the cluster's other folders that
// reach beyond the point. source is what the user has named. Nothing here may keep the data from coming back.
func (plan *clusterPlan) laterCatalogs(ctx context.Context, from *backupFlags, source string) (later []*clusterbackup.Contents) {
	add := func(set *clusterbackup.Set, first, last time.Time) {
		if c := plan.newestCatalog(ctx, set, first, last); c != nil {
			later = append(later, c)
		}
	}
	add(plan.set, plan.Point, time.Now())

	parent, own := splitFolder(plan.Place)
	if own != plan.point.Backup {
		return later // a renamed folder is no longer in its place
	}
	address := parent
	if _, query, has := strings.Cut(source, "?"); has && isBucket(source) {
		address += "?" + query
	}
	place, done, err := from.place(address)
	if err != nil {
		plan.noteUnread(parent, plan.Point, err)
		return later
	}
	defer done()
	folders, err := clusterbackup.Folders(ctx, place)
	if err != nil {
		plan.noteUnread(parent, plan.Point, err)
	}
	for _, f := range folders {
		sibling := f.Cluster != "" && f.Name != own && strings.Contains(own, f.Cluster)
		if !sibling || f.Points == 0 {
			continue
		}
		if !f.Last.After(plan.Point) {
			plan.earlier = append(plan.earlier, f)
			continue
		}
		set, err := f.Open(ctx)
		if err != nil {
			plan.noteUnread(f.Place, plan.Point, err)
			continue
		}
		plan.siblings = append(plan.siblings, f.Place)
		add(set, f.First, f.Last)
	}
	return later
}

// revokedEarlier returns the tokens that the cluster's earlier folders have revoked. A recovery of the
// catalog or a snapshot of the volumes has brought them back.
func (plan *clusterPlan) revokedEarlier(ctx context.Context) (tokens []callers.Token) {
	if len(plan.contents.Directory().Tokens) == 0 {
		return nil
	}
	for _, f := range plan.earlier {
		var c *clusterbackup.Contents
		set, err := f.Open(ctx)
		if err == nil {
			c, _, err = catalogReader{set, map[uint64]catalogResult{}}.at(ctx, time.Time{})
		}
		if err == nil && !plan.contents.ComparableWith(c) {
			err = errors.New("the two audit logs have no record in common")
		}
		if err != nil {
			plan.note("The earlier folder %s was not searched for lost revocations. That matters only after a recovery or a snapshot. The reason: %v.", f.Place, err)
		} else if revoked := plan.contents.RevokedIn(c); len(revoked) > 0 {
			tokens = append(tokens, revoked...)
			plan.siblings = append(plan.siblings, f.Place)
		}
	}
	return tokens
}

func isBucket(place string) bool { return strings.HasPrefix(place, "s3://") }

// splitFolder returns the place that has a folder, and the folder's name.
func splitFolder(folder string) (parent, name string) {
	if isBucket(folder) {
		parent, name = path.Split(strings.TrimRight(folder, "/"))
		return strings.TrimRight(parent, "/"), name
	}
	if whole, err := filepath.Abs(folder); err == nil {
		folder = whole
	}
	return filepath.Dir(folder), filepath.Base(folder)
}
