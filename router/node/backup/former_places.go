package backup

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"lockstep/router/backups"
	"lockstep/router/node/datadir"
)

// A node remembers each place for backups that it has had, because nothing removes the files there after backup.dir has changed.

// presentPlace returns the node's place in a form that means the same in any working directory, or "".
func (bk *Manager) presentPlace() string {
	if bk.backups == nil {
		return ""
	}
	place := bk.backups.Place()
	if abs, err := filepath.Abs(place); err == nil && !bk.backups.Shared() {
		return abs
	}
	return strings.TrimSuffix(place, "/")
}

// notePlace adds the present place to the file. A damaged file stays, so that each erasure reports it.
func (bk *Manager) notePlace() error {
	var places []string
	present := bk.presentPlace()
	isDamaged := bk.Dir.ReadJSON(datadir.BackupPlacesFile, &places) != nil
	if present == "" || isDamaged || slices.Contains(places, present) {
		return nil
	}
	if err := bk.Dir.WriteJSON(filepath.Join(bk.Dir.Path, datadir.BackupPlacesFile), append(places, present), true); err != nil {
		return fmt.Errorf("note the place for backups: %w", err)
	}
	return nil
}

// Holdings is all that a node knows of some groups' backups.
type Holdings struct {
	// ByGroup has those in the present place and in former folders.
	ByGroup map[string][]Generation
	// Partial has the partly written files of all groups in those places.
	Partial []backups.Unfinished
	// HidesUploads is the present bucket, if the node may not list its unfinished uploads.
	HidesUploads string
	// FormerBuckets aren't read, because the node's endpoint and keys may be those of another store by now.
	FormerBuckets []string
}

// HoldingsOf looks for groups by their names. After an error, it returns what it has found.
func (bk *Manager) HoldingsOf(ctx context.Context, groups []string) (Holdings, error) {
	var former []string
	err := bk.Dir.ReadJSON(datadir.BackupPlacesFile, &former) // an operator may have edited it
	former = slices.DeleteFunc(former, func(place string) bool { return place == bk.presentPlace() })

	h := Holdings{ByGroup: map[string][]Generation{}}
	if bk.backups != nil {
		err = errors.Join(err, bk.addHoldings(ctx, &h, bk.backups, groups))
	}
	for _, name := range former {
		if strings.HasPrefix(name, "s3://") {
			h.FormerBuckets = append(h.FormerBuckets, name)
			continue
		}
		place, unread := backups.New(backups.Config{Place: name})
		if unread == nil {
			unread = bk.addHoldings(ctx, &h, place, groups)
		}
		err = errors.Join(err, unread)
	}
	return h, err
}

func (bk *Manager) addHoldings(ctx context.Context, h *Holdings, place *backups.Store, groups []string) error {
	byPlace, err := filesByPlace(ctx, place, groups)
	for _, group := range groups {
		for _, g := range bk.generationsIn(byPlace, group) {
			g.InFormerPlace = place != bk.backups && g.Ends.IsZero() // otherwise, another node still writes there
			h.ByGroup[group] = append(h.ByGroup[group], g)
		}
	}
	partial, unread := untilDone(ctx, func() ([]backups.Unfinished, error) { return place.Partial(ctx) })
	h.Partial = append(h.Partial, partial...)
	if place.Shared() && backups.IsRefused(unread) { // that right is optional
		h.HidesUploads, unread = place.Place(), nil
	}
	return errors.Join(err, unread)
}
