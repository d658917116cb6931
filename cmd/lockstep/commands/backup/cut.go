package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/cmd/lockstep/taskrun"
	"lockstep/engine/recording"
	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/client"
	"lockstep/txlog/outfile"
	"lockstep/txlog/sleep"
)

const (
	// cutHold is the longest time for which a cut holds updates, even if the command is killed.
	cutHold = 3 * time.Second
	// cutPatience outlasts the longest hold of another transaction. cutPause lies between two tries.
	cutPatience = 6 * time.Minute
	cutPause    = time.Second
)

// groupCut names revisions that several groups had at one instant, when no transaction across them was
// half applied.
type groupCut struct {
	Time   time.Time  `json:"time"`
	Groups []cutPoint `json:"groups"`
}

// cutPoint is a group's revision in a cut. The owner identifies the backups that lead there.
type cutPoint struct {
	Group    string `json:"group"`
	Revision uint64 `json:"revision"`
	backups.Owner
}

func backupCut(a *cli.App) *cobra.Command {
	var out string
	c := command.Remote(a, &cobra.Command{
		Use:   "cut GROUP GROUP… --out FILE",
		Short: "Back up several groups at one consistent point",
		Long: `Back up several groups, so that every transaction across them is restored completely or
not at all. The command runs each group's backup, holds their updates for a moment to
note their revisions, and runs the backups again to save the log up to there.

FILE gets the revisions, for lockstep restore --cut. The data goes to backup.dir.`,
		Example: `  lockstep backup cut eu us --out friday.json`,
		Args:    cobra.MinimumNArgs(2),
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, args []string) error {
		if out == "" {
			return cli.Usagef("name the file for the cut with --out FILE")
		}
		if !cmd.Flags().Changed("timeout") {
			conn.Timeout = cli.OperationTimeout
		}
		return writeCut(a, cmd, conn, form, slices.Compact(slices.Sorted(slices.Values(args))), out)
	})
	cli.ShowOperationTimeout(c)
	c.Flags().StringVar(&out, "out", "", "the `FILE` to write; - is standard output")
	return c
}

func writeCut(a *cli.App, cmd *cobra.Command, conn *cli.Connection, form cli.Format, groups []string, out string) error {
	target, err := a.OutFile(out, outfile.Create)
	if err != nil {
		return cli.Usagef("--out: %w", err)
	}
	defer target.Discard()
	conn.NeedsMajority(cmd)
	ctx, cl, release, err := conn.Open(cmd)
	if err != nil {
		return err
	}
	defer release()
	c, err := backUpCut(ctx, a, cl, groups)
	if err != nil {
		return err
	}
	doc, err := json.Marshal(c)
	if err != nil {
		return err
	}
	if _, err = fmt.Fprintf(target, "%s\n", doc); err == nil {
		err = target.Commit()
	}
	if err != nil || cli.IsOutput(out) {
		return err
	}
	return a.Show(form, doc, func(w io.Writer) error {
		t := cli.NewTable(w, "GROUP", "REVISION")
		for _, p := range c.Groups {
			t.Add(p.Group, p.Revision)
		}
		return t.Write(w)
	})
}

// backUpCut takes a cut between two backups of each group. The first has a state before the cut,
// and the second has the log from there.
func backUpCut(ctx context.Context, a *cli.App, cl *client.Client, groups []string) (c groupCut, err error) {
	before := make([]*client.TaskRun, len(groups))
	for i, group := range groups {
		if before[i], err = runBackup(ctx, a, cl, group); err != nil {
			return c, err
		}
	}
	if c, err = awaitCut(ctx, a, cl, groups); err != nil {
		return c, err
	}
	for i := range c.Groups {
		p := &c.Groups[i]
		for reached := false; !reached; { // a run may have begun before the cut, or on a copy that lags
			if _, err := runBackup(ctx, a, cl, p.Group); err != nil {
				return c, err
			}
			task, err := cl.Task(ctx, p.Group, "backup")
			if err != nil {
				return c, err
			}
			if reached, err = p.reachedBy(task.Runs, before[i].ID); err != nil {
				return c, err
			}
		}
		if err := p.checkBase(ctx, cl, before[i]); err != nil {
			return c, err
		}
	}
	return c, nil
}

func runBackup(ctx context.Context, a *cli.App, cl *client.Client, group string) (*client.TaskRun, error) {
	for {
		run, err := taskrun.Run(ctx, a, cl, group, "backup", true)
		if err != nil {
			return nil, err
		}
		if run.Status != "running" || ctx.Err() != nil {
			return run, taskrun.Error(run, true)
		}
	}
}

// awaitCut tries again while other transactions hold rows.
func awaitCut(ctx context.Context, a *cli.App, cl *client.Client, groups []string) (groupCut, error) {
	defer a.Waiting("waiting for the transactions across " + strings.Join(groups, ", "))()
	ctx, cancel := context.WithTimeout(ctx, cutPatience)
	defer cancel()
	for {
		c, err := takeCut(ctx, cl, groups)
		if !client.HasCode(err, "row_held") {
			return c, err
		}
		if !sleep.For(ctx, cutPause) {
			return c, fmt.Errorf("the cut needs a moment without prepared transactions; wait for those that lockstep status lists, or pass a longer --timeout: %w", err)
		}
	}
}

// takeCut reads the revisions while a barrier is prepared in every group. The commit proves that
// the barriers stood all that time. Its own revisions would not do: once two groups are released, a
// third could record the commit of a later transaction between them.
func takeCut(ctx context.Context, cl *client.Client, groups []string) (groupCut, error) {
	t := client.Across{ID: client.NewID(), Hold: cutHold}
	for _, group := range groups {
		t.Parts = append(t.Parts, client.Part{Group: group, Barrier: true})
	}
	if _, err := cl.TransactAcross(ctx, groups[0], t); err != nil {
		return groupCut{}, err
	}
	c := groupCut{Time: time.Now().UTC().Truncate(time.Millisecond)}
	for _, group := range groups {
		r, err := cl.Query(ctx, group, []byte(`{"steps": [{"let": {"cut": "true"}}], "return": "cut"}`), client.ReadOptions{})
		if err != nil {
			_, abortErr := cl.Abort(ctx, groups[0], t.ID)
			return c, errors.Join(err, abortErr)
		}
		c.Groups = append(c.Groups, cutPoint{Group: group, Revision: r.Revision})
	}
	_, err := cl.Commit(ctx, groups[0], t.ID)
	return c, err
}

// reachedBy reports whether the runs after the given one saved the log up to the point, and notes
// whose log it is. The runs are ordered newest first. A gap is an error.
func (p *cutPoint) reachedBy(runs []client.TaskRun, after uint64) (bool, error) {
	for _, run := range slices.Backward(runs) {
		if run.ID <= after || run.Status != "done" {
			continue
		}
		var saved struct {
			Log  string
			Next struct{ Revision uint64 }
		}
		if err := cli.DecodeAnswer(run.Result, &saved); err != nil {
			return false, err
		}
		if saved.Log == "" {
			return false, fmt.Errorf("the backup of %s lacks the log up to the cut, because the log was compacted or the task moved to another node: repeat the command, if possible under less load", p.Group)
		}
		if saved.Next.Revision >= p.Revision {
			p.Owner = backups.OwnerOf(saved.Log)
			return true, nil
		}
	}
	return false, nil
}

// checkBase makes sure that retention has left a whole state from before the point.
func (p *cutPoint) checkBase(ctx context.Context, cl *client.Client, before *client.TaskRun) error {
	list, err := command.Decode[api.BackupList](cl.Backups(ctx, p.Group))
	if err != nil {
		return err
	}
	for _, b := range list.Backups {
		if backups.OwnerOf(b.Name) == p.Owner && backups.WholeUpTo(b.Name, before.ID) {
			return nil
		}
	}
	return fmt.Errorf("no backup of %s from before the cut is left: raise backup.keep or backup.max_age on node %s", p.Group, before.Node)
}

// restoreCut restores every group of a cut. It checks all names and files before it creates one.
func restoreCut(a *cli.App, cmd *cobra.Command, f *restoreFlags, names []string, file, suffix string) error {
	c, err := readCut(file)
	if err != nil {
		return cli.Usagef("--cut: %w", err)
	}
	if err := checkNewGroups(cmd, &f.conn, c, suffix); err != nil {
		return err
	}
	all, err := f.from.find(cmd.Context(), names...)
	if err != nil {
		return err
	}
	defer closeAll(all)
	files := make([][]*backups.File, len(c.Groups))
	for i, p := range c.Groups {
		done := a.Waiting("checking the backups of " + cli.Plain(p.Group))
		files[i], err = p.filesAmong(a.Err, all)
		if done(); err != nil {
			return fmt.Errorf("group %s: %w; nothing was restored", p.Group, err)
		}
	}
	var made []string
	for i, p := range c.Groups {
		f.At = strconv.FormatUint(p.Revision, 10)
		if err := restoreFiles(a, cmd, f, files[i], p.Group+suffix); err != nil {
			if len(made) > 0 {
				err = fmt.Errorf("%w; the cut is incomplete: delete %s before you repeat the command", err, strings.Join(made, " and "))
			}
			return err
		}
		made = append(made, p.Group+suffix)
	}
	return nil
}

func readCut(file string) (c groupCut, err error) {
	in, err := os.Open(file)
	if err != nil {
		return c, err
	}
	defer in.Close()
	d := json.NewDecoder(in)
	d.DisallowUnknownFields()
	incomplete := func(p cutPoint) bool { return p.Group == "" || p.Revision == 0 || p.Shard == 0 }
	if d.Decode(&c) != nil || len(c.Groups) == 0 || slices.ContainsFunc(c.Groups, incomplete) {
		return c, fmt.Errorf("%s is not a file from lockstep backup cut", file)
	}
	return c, nil
}

func checkNewGroups(cmd *cobra.Command, conn *cli.Connection, c groupCut, suffix string) error {
	ctx, cl, release, err := conn.Open(cmd)
	if err != nil {
		return err
	}
	defer release()
	for _, p := range c.Groups {
		switch _, err := cl.Group(ctx, p.Group+suffix); {
		case err == nil:
			return fmt.Errorf("there is a group %s, and restoring never changes one: choose other names with --suffix, or delete it first", p.Group+suffix)
		case !client.HasCode(err, "unknown_group"):
			return err
		}
	}
	return nil
}

// filesAmong selects the backups that lead to the point, and checks that they reach it.
func (p *cutPoint) filesAmong(notes io.Writer, all []*backups.File) ([]*backups.File, error) {
	own := slices.DeleteFunc(slices.Clone(all), func(f *backups.File) bool { return backups.OwnerOf(filepath.Base(f.Name())) != p.Owner })
	if len(own) == 0 {
		return nil, fmt.Errorf("its backups are missing: add '%s-*-c%s-s%d.*'", p.Group, p.Cluster, p.Shard)
	}
	var files []*backups.File
	err := withFilesToRestore(notes, own, strconv.FormatUint(p.Revision, 10), func(lead []*backups.File) error {
		files = lead
		return p.checkReach(lead)
	})
	return files, err
}

func (p *cutPoint) checkReach(files []*backups.File) error {
	joined, done := join(files)
	s, err := recording.Summarize(joined)
	_ = done() // Summarize has got its error
	for _, file := range files {
		file.Rewind()
	}
	if err == nil && (s.From.Revision > p.Revision || s.To.Revision < p.Revision) {
		err = fmt.Errorf("the files have revisions %d to %d, but the cut is at %d: add the other backups and logs", s.From.Revision, s.To.Revision, p.Revision)
	}
	return err
}
