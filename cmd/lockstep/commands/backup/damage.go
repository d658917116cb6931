package backup

import (
	"fmt"
	"io"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/backups"
	groupbackup "lockstep/router/node/backup"
	"lockstep/router/node/clusterbackup"
)

// withFilesToRestore passes the files that lead to a point to use. If one is damaged, it tries again with others that do.
func withFilesToRestore(notes io.Writer, all []*backups.File, at string, use func(lead []*backups.File) error) error {
	lead, err := filesToRestore(notes, all, at)
	if err == nil {
		err = use(lead)
	}
	if !clusterbackup.IsDamaged(err) || len(all) == 1 {
		return err
	}
	revision, millis := pointAt(at)
	sound, damage, err := groupbackup.WithoutDamage(all, backups.OwnerOf, revision, millis)
	if err != nil {
		return err
	}
	noteDamage(notes, damage)
	if lead, err = filesToRestore(io.Discard, sound, at); err != nil {
		return err
	}
	return use(lead)
}

func noteDamage(w io.Writer, damage []error) {
	for _, err := range damage {
		fmt.Fprintf(w, "Going around a damaged file, because others reach the same point: %s.\n", cli.Plain(err.Error()))
	}
}

// damageFailure fails a check that could go around damaged files, because their place can't be trusted.
func damageFailure(damage []error) error {
	if len(damage) == 0 {
		return nil
	}
	return fmt.Errorf("%w; a restore goes around %s and reaches the same point, but check the place's disks, and make a full backup",
		damage[0], cli.Counted(len(damage), "damaged file"))
}
