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
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/engine/lang"
	"lockstep/engine/recording"
	"lockstep/engine/replay"
	"lockstep/engine/store"
	"lockstep/router/backups"
	"lockstep/router/node/clusterbackup"
	"lockstep/txlog/system"
)

// The memory of the store in which a backup is executed.
const (
	verifyCacheBytes    = 256 << 20
	verifyMemTableBytes = 32 << 20
)

type verifyFlags struct {
	replayFlags
	quick  bool
	at     string
	maxAge time.Duration
	began  time.Time // the check itself may take hours
}

func backupVerify(a *cli.App) *cobra.Command {
	var f verifyFlags
	c := &cobra.Command{
		Use:   "verify FILE…",
		Short: "Check that backups can be restored",
		Long: `Check backups on this machine, without a node: one file, the files of groups, or the
folder with the backup of a whole cluster. The command checks every checksum, and that no
file is missing. Then it executes the backup as a restore would, and compares every
digest. --quick leaves out that last step. A damaged file fails the check, even if a
restore can go around it.

Of several folders in a place, it takes the newest, unless they overlap in time.

Exit codes: 0 intact, 1 damaged, incomplete or too old, 2 wrong usage.`,
		Example: `  lockstep backup verify vault --max-age 10m
  lockstep backup verify 's3://backups/bank-*' --identity backup.key`,
		Args: cobra.MinimumNArgs(1),
		RunE: a.Runs(func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("max-age") && f.maxAge <= 0 {
				return cli.Usagef("--max-age: must be positive, for example 10m")
			} else if f.maxAge > 0 && f.at != "" {
				return cli.Usagef("--max-age is about the newest point: leave out --at")
			}
			if err := refuseEmptyAt(cmd); err != nil {
				return err
			}
			f.began = time.Now()
			ctx, stop := cli.UntilSignal(cmd.Context())
			defer stop()
			if len(args) == 1 && mayBeFolder(args[0]) {
				if err := f.verifyCluster(ctx, a, args[0]); !errors.Is(err, clusterbackup.ErrNone) {
					return err
				}
				if info, err := os.Stat(args[0]); err == nil && info.IsDir() {
					args = []string{filepath.Join(args[0], "*.lockstep")}
				}
			}
			if f.at != "" {
				return cli.Usagef("--at needs the backup of a whole cluster: name its folder, without a pattern")
			}
			folder, err := f.from.clusterFolder(ctx, args)
			if err != nil {
				return err
			}
			noteUnnamedPacks(a.Err, args)
			files, err := f.from.find(ctx, args...)
			if err != nil {
				return err
			}
			defer closeAll(files)
			if len(files) == 1 && !f.quick && f.maxAge == 0 {
				return replayFile(a, cmd, args[0], &f.replayFlags)
			}
			// Whoever names only logs wants each checked by itself.
			onlyLogs := len(args) == 1 && strings.Contains(filepath.Base(args[0]), "*-log")
			enough := f.quick && f.maxAge == 0 && (len(files) == 1 || onlyLogs)
			return f.verifyGroups(ctx, a, files, folder, enough)
		}),
	}
	f.form.AddFlag(c)
	f.from.flags(c)
	c.Flags().BoolVar(&f.quick, "quick", false, "don't execute the groups' backups")
	c.Flags().StringVar(&f.at, "at", "", "for a whole cluster: check the last consistent moment up to this `TIME`")
	c.Flags().DurationVar(&f.maxAge, "max-age", 0, "fail if the backup is older than this")
	c.Flags().StringVar(&f.dir, "dir", "", "`FOLDER` for temporary files, with room for the group's data (default: the system's)")
	return c
}

// mayBeFolder is false for files and patterns. A bucket doesn't tell its folders from its files.
func mayBeFolder(name string) bool {
	if address, _, _ := strings.Cut(name, "?"); strings.HasPrefix(address, "s3://") {
		return !strings.ContainsAny(address, "*[") && !strings.HasSuffix(address, ".lockstep")
	}
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}

// verifyCluster takes the steps of lockstep cluster restore that need no cluster.
func (f *verifyFlags) verifyCluster(ctx context.Context, a *cli.App, name string) error {
	at, err := parseAt(f.at)
	if err != nil {
		return err
	}
	place, done, err := f.from.place(name)
	if err != nil {
		return err
	}
	defer done()
	set, err := clusterbackup.FindAt(ctx, place, at)
	if err != nil {
		return err
	}
	p, err := findMoment(ctx, a, set, at)
	if err != nil {
		return err
	}
	plan, err := newClusterPlan(ctx, a, set, p, f.dir)
	if err != nil {
		return err
	}
	if err := plan.each(ctx, a, "checking", plan.Groups, func(_ groupPlan, r io.Reader) error { return f.execute(ctx, r) }); err != nil {
		return err
	}
	if others, _ := place.List(ctx, ""); len(others) > 0 && place.Place() != set.Place() {
		plan.note("The backups of single groups beside it were not checked. For those, name '%s/*.lockstep'.", strings.TrimSuffix(place.Place(), "/"))
	}
	plan.noteEarlier(at)
	failure := cmp.Or(f.checkAge("the backup", p.Reached()), damageFailure(set.Damage()))
	if len(plan.lacks) > 0 {
		failure = fmt.Errorf("the backup is incomplete: it lacks %s, and only the rest can be restored; see lockstep status, or try another time with --at",
			strings.Join(plan.lacks, ", "))
	}
	return cmp.Or(a.ShowValue(f.form, plan, func(w io.Writer) error {
		err := plan.write(w)
		if failure == nil {
			fmt.Fprintln(w, "\n"+f.conclusion(plan))
		}
		return err
	}), failure)
}

func (f *verifyFlags) checkAge(what string, reached time.Time) error {
	if age := f.began.Sub(reached); f.maxAge > 0 && age > f.maxAge {
		return fmt.Errorf("%s is too old: it has everything only until %s, %s ago, and --max-age is %s; see lockstep status",
			what, timeText(reached.UnixMilli()), age.Round(time.Second), f.maxAge)
	}
	return nil
}

// verifyNewest checks what lockstep restore would take of a group: by the points of a cluster's folder if
// there is one, or else from the files. It returns the time that the points give.
func (f *verifyFlags) verifyNewest(ctx context.Context, notes io.Writer, folder, group string, files []*backups.File) (reached time.Time, err error) {
	if folder == "" {
		return reached, withFilesToRestore(notes, files, "", func(lead []*backups.File) error {
			joined, done := join(lead)
			err := f.execute(ctx, joined)
			return cmp.Or(done(), err)
		})
	}
	past, err := f.from.pastIn(ctx, folder, group, "")
	if errors.Is(err, clusterbackup.ErrNone) {
		return f.verifyNewest(ctx, notes, "", group, files)
	} else if err != nil {
		return reached, err
	}
	return past.Time(), past.Check(ctx, func(joined io.Reader) error { return f.execute(ctx, joined) })
}

// conclusion calls only that complete which the point has.
func (f *verifyFlags) conclusion(plan *clusterPlan) string {
	if len(plan.leftOut) == 0 {
		return "The backup is " + f.verdict() + "."
	}
	return fmt.Sprintf("This point lacks %s. The rest is %s.", cli.Plain(strings.Join(plan.leftOut, ", ")), f.verdict())
}

func (f *verifyFlags) verdict() string {
	if f.quick {
		return "complete, and its checksums are right"
	}
	return "complete, and leads to the data that the cluster had"
}

// verifyGroups checks each file. Unless that is enough, it then checks those that lockstep restore would use for each group.
func (f *verifyFlags) verifyGroups(ctx context.Context, a *cli.App, files []*backups.File, folder string, enough bool) error {
	sets := map[[2]string][]*backups.File{} // by group and cluster
	newest := map[[2]string]int64{}
	var damage []error
	for _, file := range files {
		s, err := checkRecording(a, file)
		if folder != "" && backups.IsMissing(err) { // a node has merged it meanwhile
			continue
		}
		named := file.Named()
		isDamaged := clusterbackup.IsDamaged(err)
		if (isDamaged || backups.NeedsKey(err)) && named.Group != "" && !enough { // verifyNewest fails unless others replace it
			if isDamaged {
				damage = append(damage, err)
			}
			key := [2]string{named.Group, named.Cluster}
			sets[key] = append(sets[key], file)
			continue
		}
		if err == nil {
			err = showRecording(a, f.form, file.Name(), &s)
		}
		if err != nil {
			return err
		}
		key := [2]string{s.Group, backups.OwnerOf(filepath.Base(file.Name())).Cluster}
		sets[key] = append(sets[key], file)
		newest[key] = max(newest[key], s.TakenMillis)
	}
	if enough {
		return nil
	}
	for _, key := range slices.SortedFunc(maps.Keys(sets), func(x, y [2]string) int { return slices.Compare(x[:], y[:]) }) {
		group := cli.Plain(key[0])
		stop := a.Waiting("checking the backups of " + group)
		reached, err := f.verifyNewest(ctx, a.Err, folder, key[0], sets[key])
		stop()
		if err != nil {
			return fmt.Errorf("the newest state of %s can't be restored from these files: %w", group, err)
		}
		if err := f.checkAge("the backup of "+group, cmp.Or(reached, time.UnixMilli(newest[key]))); err != nil {
			return err
		}
		fmt.Fprintf(a.Err, "The newest backup of %s is %s.\n", group, f.verdict())
	}
	return damageFailure(damage)
}

// execute does with a recording what a node does when it restores it. With quick, it only reads it.
func (f *verifyFlags) execute(ctx context.Context, file io.Reader) error {
	if f.quick {
		s, err := recording.Summarize(file)
		if err == nil && s.GoesOn {
			err = errors.New("they have only a log: add the full backup before it")
		}
		return err
	}
	env, err := lang.NewEnv()
	if err != nil {
		return err
	}
	dir, err := system.MkdirTemp(f.dir, "lockstep-verify-")
	if err != nil {
		return cli.Usagef("--dir: %w", err)
	}
	defer system.RemoveAll(dir)
	cache := store.NewCache(verifyCacheBytes)
	defer cache.Close()
	_, err = replay.Restore(ctx, file, replay.Restoration{Env: env, Store: store.Options{Dir: dir, Cache: cache, MemTableBytes: verifyMemTableBytes}})
	return err
}

// join returns the files as one recording. Call done as for clusterbackup.Produce.
func join(files []*backups.File) (joined io.Reader, done func() error) {
	var parts []io.Reader
	for _, file := range files {
		file.Rewind()
		parts = append(parts, file)
	}
	return clusterbackup.Produce(func(w io.Writer) error { return recording.Join(w, parts...) })
}
