package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/engine/recording"
	"lockstep/router/backups"
	"lockstep/router/node/clusterbackup"
)

// pastOf finds a group in a cluster's backup, if names mean all its files there. The points then say which
// files count, and how far they must reach. Otherwise the error is clusterbackup.ErrNone.
func (r *backupFlags) pastOf(ctx context.Context, names []string, target, at string) (past *clusterbackup.Past, skipped []string, err error) {
	folder, groups := wholeGroups(names)
	if len(groups) == 0 || slices.Contains(groups[1:], target) {
		return nil, nil, clusterbackup.ErrNone
	}
	past, err = r.pastIn(ctx, folder, groups[0], at)
	return past, groups[1:], err
}

func (r *backupFlags) pastIn(ctx context.Context, folder, group, at string) (*clusterbackup.Past, error) {
	place, done, err := r.place(folder)
	if err != nil {
		return nil, err
	}
	defer done()
	revision, _ := strconv.ParseUint(at, 10, 64) // the node refuses what is neither
	when, _ := time.Parse(time.RFC3339, at)
	return clusterbackup.FindPast(ctx, place, group, revision, when)
}

// clusterFolder returns the folder of a cluster's backup, if names mean all files of a group there. It fails if one is missing.
func (r *backupFlags) clusterFolder(ctx context.Context, names []string) (string, error) {
	folder, groups := wholeGroups(names)
	if len(groups) == 0 {
		return "", nil
	}
	_, err := r.pastIn(ctx, folder, groups[0], "")
	if errors.Is(err, clusterbackup.ErrNone) {
		return "", nil
	}
	return folder, err
}

// noteUnnamedPacks says what unnamedPacks has found.
func noteUnnamedPacks(w io.Writer, names []string) {
	for _, sentence := range unnamedPacks(names) {
		fmt.Fprintln(w, sentence)
	}
}

// unnamedPacks has a sentence for each group whose files lie beside its sign, and don't include it. That happens
// when a shell expands a narrower pattern than GROUP-*.
func unnamedPacks(names []string) (sentences []string) {
	seen := map[string]bool{}
	for _, name := range names {
		seen[filepath.Clean(name)] = true
	}
	for _, name := range names {
		folder, last := filepath.Split(name)
		for _, b := range backups.Recordings([]backups.Backup{{Name: last}}) {
			sign := filepath.Join(folder, backups.SignName(b.Group))
			if seen[sign] {
				continue
			}
			seen[sign] = true
			if _, err := os.Stat(sign); err == nil {
				const leavesOut = "This leaves out the logs of %s that are in packs. For its newest state, name '%s-*'."
				sentences = append(sentences, fmt.Sprintf(leavesOut, cli.Plain(b.Group), cli.Plain(folder+b.Group)))
			}
		}
	}
	return sentences
}

// wholeGroups recognizes FOLDER/GROUP-*. If a shell has expanded that, the signs tell the group, and the
// others whose names begin with its own.
func wholeGroups(names []string) (folder string, groups []string) {
	pattern, last := backups.Split(names[0])
	folders := backups.Places(pattern)
	if len(folders) != 1 {
		return "", nil
	}
	if group, ok := strings.CutSuffix(strings.TrimSuffix(last, ".lockstep"), "-*"); ok && len(names) == 1 {
		return folders[0], []string{group}
	}
	for _, name := range names {
		_, last := backups.Split(name)
		if group, ok := backups.SignOf(last); ok {
			groups = append(groups, group)
		}
	}
	slices.Sort(groups)
	isOther := func(name string) bool {
		place, last := backups.Split(name)
		return place != pattern || !strings.HasPrefix(last, groups[0]+"-")
	}
	if len(groups) == 0 || slices.ContainsFunc(names, isOther) {
		return "", nil
	}
	return folders[0], groups
}

// checkOneHistory refuses files from a folder that began anew together with those from another. Their names and indexes may be equal.
func checkOneHistory(files []*backups.File) error {
	folders, anew := map[string]bool{}, false
	for _, f := range files {
		folder, _ := backups.Split(f.Name())
		_, name := backups.Split(folder)
		folders[strings.TrimPrefix(folder, "./")] = true
		anew = anew || clusterbackup.BeganAnew(name)
	}
	if anew && len(folders) > 1 {
		return fmt.Errorf("the files are from folders with different histories or keys; name one (lockstep status shows the current one):\n  %s",
			strings.Join(slices.Sorted(maps.Keys(folders)), "\n  "))
	}
	return nil
}

// checkPast is like checkRecording.
func checkPast(ctx context.Context, a *cli.App, past *clusterbackup.Past) (s recording.Summary, err error) {
	defer a.Waiting("checking the files")()
	err = past.Check(ctx, func(joined io.Reader) (err error) {
		s, err = recording.Summarize(joined)
		return err
	})
	return s, err
}

func restorePast(a *cli.App, cmd *cobra.Command, f *restoreFlags, past *clusterbackup.Past, group string) error {
	s, err := checkPast(cmd.Context(), a, past)
	if err != nil {
		return err
	}
	noteDamage(a.Err, past.Damage())
	if past.EndsJustBefore {
		fmt.Fprintf(a.Err, "The backup ends at %s, shortly before --at. Any changes after that time are missing.\n", timeText(past.Time().UnixMilli()))
		f.At = ""
	}
	var sent atomic.Uint64
	joined, done := past.Open(cmd.Context())
	err = makeGroup(a, cmd, f, group, io.TeeReader(joined, &countingWriter{w: io.Discard, n: &sent}), restoreProgress(group, &sent, s.Bytes))
	return cmp.Or(done(), err)
}
