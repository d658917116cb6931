package backup

import (
	"context"
	"errors"
	"slices"

	"lockstep/router/backups"
	"lockstep/router/node/clusterbackup"
)

// filesByPlace returns all backups and logs of some groups in a place, also those in backups of the whole cluster.
func filesByPlace(ctx context.Context, root *backups.Store, groups []string) (byPlace map[string][]backups.Backup, err error) {
	folders, err := untilDone(ctx, func() ([]clusterbackup.Folder, error) { return clusterbackup.Folders(ctx, root) })
	places := []*backups.Store{root}
	for _, f := range folders {
		if f.Place != root.Place() {
			places = append(places, root.Within(f.Name))
		}
	}
	byPlace = map[string][]backups.Backup{}
	for _, place := range places {
		files, unread := untilDone(ctx, func() ([]backups.Backup, error) { return filesIn(ctx, place, groups) })
		byPlace[place.Place()], err = files, errors.Join(err, unread)
	}
	return byPlace, err
}

func filesIn(ctx context.Context, place *backups.Store, groups []string) ([]backups.Backup, error) {
	entries, err := place.Entries(ctx)
	if err != nil {
		return nil, err
	}
	files := backups.Recordings(entries)
	packed, errs := place.Members(ctx, backups.Packs(entries))
	for _, m := range slices.Concat(packed...) {
		files = append(files, m.Backup)
	}
	return slices.DeleteFunc(files, func(f backups.Backup) bool { return !slices.Contains(groups, f.Group) }), errors.Join(errs...)
}
