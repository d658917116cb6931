package shipping

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/node/catalog"
	"lockstep/router/node/clusterbackup"
	"lockstep/router/node/internal/upgrade"
	"lockstep/router/node/process"
	"lockstep/router/node/remote"
)

const (
	opPurge       = "purge_backup"
	opPurgeSingle = "purge_single_backups"
	// purgeWait is enough to save a large group in full. purgePoll is how long one question waits for that.
	purgeWait = 24 * time.Hour
	purgePoll = 3 * time.Second
	// expiryEvery is the longest time between two looks for the expired backups of single groups.
	expiryEvery = time.Hour
	// maxLeftFiles limits the files that one node names. A repeated purge names the next.
	maxLeftFiles = 20
)

// purges has the purges that this node's writer has begun, by group. One outlasts the request that has ordered it.
type purges struct {
	mu      sync.Mutex
	byGroup map[string]*purge
}

type purge struct {
	done   chan struct{}
	ended  time.Time
	result purgeProgress
}

type purgeProgress struct {
	Done    bool     `json:"done"`
	Folders []string `json:"folders"`
	Error   string   `json:"error"`
	// Doubt says why files may be left, although it is done.
	Doubt string `json:"doubt,omitempty"`
}

// singlePurge is one node's part in a purge.
type singlePurge struct {
	Place string `json:"place"` // empty if it had no backup of the single group
	// Left has the partly written files and renamed copies. Somebody may be using them, so they are only named.
	Left []string `json:"left"`
}

// PurgeBackup implements clusterroutes.Logs.
func (s *Service) PurgeBackup(ctx context.Context, group string) (api.BackupPurge, error) {
	out := api.BackupPurge{Group: group, Places: []string{}}
	if err := s.Catalog.CatchUp(ctx); err != nil {
		return out, err
	}
	cat := s.Catalog.Current()
	if err := upgrade.Check("purging a backup needs", engine.FormatSafety, cat.Format); err != nil {
		return out, err
	}
	_, out.Exists = cat.Group(group)
	refuse := func(detail string) error { return &api.Problem{Code: "invalid", Group: group, Detail: detail} }
	switch ships := s.anyNodeShips(cat); {
	case group == catalog.SystemGroup:
		return out, refuse("every point needs the catalog, so it can't be purged: name a group")
	case !out.Exists && !cat.HadGroup(group):
		return out, api.UnknownGroup(group)
	case cat.Restore.Pauses():
		return out, refuse("a restored cluster changes no backup until lockstep cluster resume")
	case !ships && out.Exists:
		return out, refuse("the group would be left without a backup, because no node backs up the cluster: set backup.dir and backup.cluster")
	case ships:
		p, err := s.awaitPurge(ctx, group)
		if err != nil {
			return out, err
		}
		out.Places = append(out.Places, p.Folders...)
		if p.Doubt != "" {
			out.Failures = append(out.Failures, p.Doubt)
		}
	}
	named := map[string]bool{}
	for _, row := range cat.Nodes { // each may have its own folder
		var p singlePurge
		var err error
		if row.ID == s.Self.ID {
			p, err = s.purgeSingle(ctx, group)
		} else {
			err = s.Remote.AskNode(ctx, row.ID, remote.Question{Op: opPurgeSingle, Document: group}, &p)
		}
		if err != nil {
			out.Failures = append(out.Failures, purgeFailure(row.Name, err))
			continue
		}
		if p.Place != "" && !slices.Contains(out.Places, p.Place) {
			out.Places = append(out.Places, p.Place)
		}
		for _, path := range p.Left {
			if !named[path] {
				out.Failures = append(out.Failures, fmt.Sprintf("%s has %s, a partly written backup or a renamed copy: remove it", row.Name, path))
			}
			named[path] = true
		}
	}
	return out, nil
}

// purgeFailure says what a node has left, and what to do. A node that answers has a problem with its place.
func purgeFailure(node string, err error) string {
	remedy := fmt.Sprintf("start it, or run lockstep node remove %s and delete this group's files from its backup.dir", node)
	if _, hasAnswered := errors.AsType[*api.Problem](err); hasAnswered {
		remedy = "repair its backup.dir"
	}
	return fmt.Sprintf("%s can't check its backup.dir for backups of the single group (%v): %s", node, err, remedy)
}

// awaitPurge also orders it again from a writer that has taken over.
func (s *Service) awaitPurge(ctx context.Context, group string) (purgeProgress, error) {
	detail := "the purge is not complete yet: repeat it to wait for its end"
	why := "lockstep status says if the backup fails"
	for ctx.Err() == nil {
		var p purgeProgress
		err := s.askWriter(ctx, remote.Question{Op: opPurge, Document: group}, &p)
		switch {
		case p.Error != "":
			return p, &api.Problem{Code: "invalid", Group: group, Detail: "the purge is not complete: " + p.Error}
		case p.Done:
			return p, nil
		case err != nil && ctx.Err() == nil:
			why = "the last error was: " + err.Error()
			process.Sleep(ctx, writerPoll)
		}
	}
	return purgeProgress{}, &api.Problem{Code: "outcome_unknown", Group: group, Detail: detail + "; " + why}
}

func (s *Service) answerPurge(ctx context.Context, q remote.Question) (any, error) {
	w := s.writer.Load()
	if w == nil {
		return nil, errNoWriter
	}
	p := s.beginPurge(w, q.Document)
	ctx, cancel := context.WithTimeout(ctx, purgePoll)
	defer cancel()
	select {
	case <-p.done:
	case <-ctx.Done():
		return purgeProgress{}, nil
	}
	s.purges.mu.Lock()
	defer s.purges.mu.Unlock()
	if s.purges.byGroup[q.Document] == p {
		delete(s.purges.byGroup, q.Document)
	}
	return p.result, nil
}

// beginPurge returns the purge that is under way, or that has just ended without an asker, or else a new one.
func (s *Service) beginPurge(w *clusterbackup.Writer, group string) *purge {
	s.purges.mu.Lock()
	defer s.purges.mu.Unlock()
	maps.DeleteFunc(s.purges.byGroup, func(_ string, p *purge) bool { return process.Closed(p.done) && time.Since(p.ended) > purgePoll })
	if p := s.purges.byGroup[group]; p != nil {
		return p
	}
	p := &purge{done: make(chan struct{})}
	s.purges.byGroup[group] = p
	s.Self.Go(func() {
		defer close(p.done)
		ctx, cancel := context.WithTimeout(s.Self.Ctx, purgeWait)
		defer cancel()
		folders, err := w.Purge(ctx, group)
		p.ended = time.Now()
		switch {
		case err == nil:
			p.result = purgeProgress{Done: true, Folders: folders}
			s.Self.Log.Info("a group's past was purged from the backup", "group", group, "folders", folders)
		case errors.Is(err, clusterbackup.ErrMayBeElsewhere):
			p.result = purgeProgress{Done: true, Folders: folders, Doubt: err.Error()}
		case s.writer.Load() == w: // otherwise the next writer gets the order
			p.result.Error = err.Error()
		}
	})
	return p
}

// purgeSingle removes what a group's own task backup has written, and looks for files that no purge removes.
func (s *Service) purgeSingle(ctx context.Context, group string) (p singlePurge, err error) {
	removed, err := s.removeSingle(ctx, group, func(backups.Backup) bool { return true })
	if err != nil || s.place == nil {
		return p, asProblem(err)
	}
	if removed {
		p.Place = s.place.Place()
	}
	partial, err := s.place.Partial(ctx)
	if backups.IsRefused(err) { // the right to list uploads is optional, and an erasure says if it is missing
		return p, nil
	}
	for _, f := range partial {
		_, isLiving := s.Catalog.Current().Continuing(f.Shard)
		isUnderWay := isLiving && s.Self.Clock.Now().Sub(f.Time) < time.Minute
		if f.Group == group && f.Cluster == s.clusterDigits() && !isUnderWay && len(p.Left) < maxLeftFiles {
			p.Left = append(p.Left, f.Path)
		}
	}
	return p, asProblem(err)
}

// expireSingle removes such backups of deleted groups when their time is over, and then waits.
func (s *Service) expireSingle(ctx context.Context, cat *catalog.Catalog) {
	rules := clusterbackup.Config{MaxAge: s.Self.Config.BackupMaxAge, DeletedAt: cat.DeletedAt}
	if now := s.Self.Clock.Now(); cat.HasDeletedBefore(now.Add(-rules.MaxAge)) {
		_, err := s.removeSingle(ctx, "", func(b backups.Backup) bool {
			end := rules.DeletedEnd(b.Group, b.Shard)
			return !end.IsZero() && end.Before(now)
		})
		if err != nil && ctx.Err() == nil {
			s.Self.Log.Warn("the backups of deleted groups can't be removed; retrying", "place", s.place.Place(), "error", err)
		}
	}
	process.Sleep(ctx, min(max(rules.MaxAge/4, time.Second), expiryEvery))
}

// removeSingle removes only this cluster's files. The empty group stands for all.
func (s *Service) removeSingle(ctx context.Context, group string, isWanted func(backups.Backup) bool) (removed bool, err error) {
	if s.place == nil {
		return false, nil
	}
	files, err := s.place.List(ctx, group)
	for _, b := range files {
		if b.Cluster == s.clusterDigits() && isWanted(b) {
			removed = true
			err = cmp.Or(err, s.place.Remove(ctx, b.Name))
		}
	}
	return removed, err
}
