package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/history"
	"lockstep/engine/entry"
	"lockstep/engine/recording"
	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/client"
	groupbackup "lockstep/router/node/backup"
	"lockstep/router/node/clusterbackup"
)

const oldSiteWarning = "This uses the backups of the site that was active before a failover. Their last transactions may be ones that the cluster has lost."

// restoreFlags are shared by restore and fork.
type restoreFlags struct {
	conn cli.Connection
	form cli.Format
	client.RestoreOptions
	from backupFlags
}

func (f *restoreFlags) flags(c *cobra.Command) {
	f.conn.AddFlags(c)
	f.form.AddFlag(c)
	c.Flags().StringSliceVar(&f.Nodes, "nodes", nil, "the `NODES` on which its copies start")
	c.Flags().IntVar(&f.Copies, "copies", 0, "number of copies, on nodes that Lockstep chooses; default 3, or as many as there are nodes")
	c.Flags().BoolVar(&f.WithSettings, "with-settings", false, "fail if the original's settings and labels are unknown")
	c.Flags().BoolVar(&f.DefaultSettings, "default-settings", false, "give it the default settings and no labels, instead of the original's")
	c.Flags().BoolVar(&f.NoHistory, "no-history", false, "leave out the past: earlier revisions, deleted rows, ids, messages and drops")
	c.Flags().BoolVar(&f.KeepSequences, "keep-sequences", false, keepSequencesHelp)
	c.Flags().BoolVar(&f.OverrulePolicy, overruleFlag, false, "let the data reach nodes that its policy, or its original's, excludes; the audit log records it")
}

func (f *restoreFlags) check() error {
	switch {
	case len(f.Nodes) > 0 && f.Copies != 0:
		return cli.Usagef("give --nodes or --copies, not both")
	case f.WithSettings && f.DefaultSettings:
		return cli.Usagef("give --with-settings or --default-settings, not both")
	case f.Copies < 0:
		return cli.Usagef("--copies: must be at least 1")
	}
	f.By, f.Wait = cli.WhoAmI(), f.conn.Timeout
	return nil
}

func restoreCommand(a *cli.App) *cobra.Command {
	var f restoreFlags
	var group, cutFile, suffix string
	c := &cobra.Command{
		Use:   "restore FILE… (--group NAME | --cut FILE)",
		Short: "Create a new group from a backup",
		Long: `Create a new group from a backup or any recording (lockstep replay export), in any
cluster. The file is checked first. Then a node executes it and compares its digests.
Outcomes are restored too, so a transaction that is resent with its id doesn't run
twice. So are earlier revisions with their deleted rows. --no-history leaves out all
of that, as for lockstep group fork. The group keeps its settings and labels.

--at restores the state at a revision or time within the recording. If you give several
files, such as full backups and the logs between them, the command picks those it needs.
The new group's revisions and sequences jump by a million, so that none is reused. An
existing group is never changed, and an interrupted restore leaves nothing behind.

Schedules, delayed calls, push consumers and the removal of expired files and messages
are paused in the new group. The command says how to resume them. Rows still expire.

The pattern 'bank-*' means the backups of the group bank, not those of bank-noon.

--cut restores several groups at one consistent point (lockstep backup cut).`,
		Example: `  lockstep restore bank.lockstep --group bank
  lockstep restore bank.lockstep --group bank-noon --at 2026-01-31T12:00:00Z
  lockstep restore 'backups/bank-*' --group bank-noon --at 2026-01-31T12:00:00Z
  lockstep restore 's3://backups/bank-*' --group bank --identity backup.key
  lockstep restore 'backups/*' --cut friday.json --suffix -friday`,
		Args: cobra.MinimumNArgs(1),
		RunE: a.Runs(func(cmd *cobra.Command, args []string) error {
			switch {
			case cutFile != "" && (group != "" || f.At != ""):
				return cli.Usagef("--cut names the groups and revisions: leave out --group and --at")
			case cutFile == "" && suffix != "":
				return cli.Usagef("--suffix needs --cut")
			case cutFile == "" && group == "":
				return cli.Usagef("name the new group with --group NAME")
			}
			if err := cmp.Or(refuseEmptyAt(cmd), f.check()); err != nil {
				return err
			}
			if cutFile != "" {
				return restoreCut(a, cmd, &f, args, cutFile, suffix)
			}
			return restoreGroup(a, cmd, &f, args, group)
		}),
	}
	f.flags(c)
	f.from.flags(c)
	c.Flags().StringVar(&group, "group", "", "the `NAME` of the new group")
	c.Flags().StringVar(&cutFile, "cut", "", "restore all groups of the cut in this `FILE`")
	c.Flags().StringVar(&suffix, "suffix", "", "with --cut: append `TEXT` to the names of the groups")
	c.Flags().StringVar(&f.At, "at", "", "the last `REVISION` to restore, or a TIME such as 2026-01-31T12:00:00Z")
	return c
}

// refuseEmptyAt keeps a variable that was never set from standing for the newest point.
func refuseEmptyAt(cmd *cobra.Command) error {
	if at := cmd.Flags().Lookup("at"); at.Changed && at.Value.String() == "" {
		return cli.Usagef("--at is empty: write a time such as 2026-01-31T12:00:00Z, or leave it out for the newest point")
	}
	return nil
}

func restoreGroup(a *cli.App, cmd *cobra.Command, f *restoreFlags, names []string, group string) error {
	if past, skipped, err := f.from.pastOf(cmd.Context(), names, group, f.At); err == nil {
		noteSkipped(cmd, skipped)
		return restorePast(a, cmd, f, past, group)
	} else if !errors.Is(err, clusterbackup.ErrNone) {
		return err
	}
	if sentences := unnamedPacks(names); sentences != nil && f.At == "" {
		return cli.Usagef("nothing was restored. %s For an earlier one, give --at", strings.Join(sentences, " "))
	}
	all, err := f.from.find(cmd.Context(), names...)
	if err != nil {
		return err
	}
	defer closeAll(all)
	files, skipped, err := backups.OfOneGroup(all, group)
	if err != nil {
		return err
	}
	noteSkipped(cmd, skipped)
	return withFilesToRestore(cmd.ErrOrStderr(), files, f.At, func(lead []*backups.File) error {
		if slices.ContainsFunc(files, func(other *backups.File) bool { return eraOf(other) > eraOf(lead[0]) }) {
			fmt.Fprintln(cmd.ErrOrStderr(), oldSiteWarning)
		}
		return restoreFiles(a, cmd, f, lead, group)
	})
}

func noteSkipped(cmd *cobra.Command, groups []string) {
	if len(groups) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "Skipping the backups of other groups: %s.\n", cli.Plain(strings.Join(groups, ", ")))
	}
}

// eraOf returns how many failovers between sites came before a backup.
func eraOf(f *backups.File) uint64 { return backups.RunOf(filepath.Base(f.Name())) / entry.EraGap }

// restoreFiles checks the files and sends them as one recording.
func restoreFiles(a *cli.App, cmd *cobra.Command, f *restoreFlags, files []*backups.File, group string) error {
	var n atomic.Uint64
	var size uint64
	var parts []io.Reader
	for _, file := range files {
		s, err := checkRecording(a, file)
		if err != nil {
			return err
		}
		size += s.Bytes
		parts = append(parts, io.TeeReader(file, &countingWriter{w: io.Discard, n: &n}))
	}
	body := parts[0]
	if len(parts) > 1 {
		out, in := io.Pipe()
		defer out.Close()
		go func() { in.CloseWithError(recording.Join(in, parts...)) }()
		body = out
	}
	return makeGroup(a, cmd, f, group, body, restoreProgress(group, &n, size))
}

func restoreProgress(group string, n *atomic.Uint64, size uint64) func() string {
	return func() string {
		if n.Load() >= size {
			return "opening the group " + group
		}
		return fmt.Sprintf("restoring %s: %d%% of %s", group, 100*n.Load()/max(size, 1), sizeText(size))
	}
}

// pointAt reads --at. The node refuses what is neither a revision nor a time.
func pointAt(at string) (revision uint64, millis int64) {
	revision, _ = strconv.ParseUint(at, 10, 64)
	if t, err := time.Parse(time.RFC3339, at); err == nil {
		millis = t.UnixMilli()
	}
	return revision, millis
}

// filesToRestore selects the files needed to reach a revision or time, and says what it leaves out.
func filesToRestore(notes io.Writer, all []*backups.File, at string) (files []*backups.File, err error) {
	if err := checkOneHistory(all); err != nil {
		return nil, err
	}
	revision, millis := pointAt(at)
	s, err := groupbackup.Select(all, backups.OwnerOf, revision, millis)
	if err != nil {
		return nil, err
	}
	if len(all) == 1 {
		return all, nil
	}
	for _, note := range s.Notes {
		fmt.Fprintln(notes, cli.Plain(note))
	}
	for _, i := range s.Lead {
		files = append(files, s.Files[i])
	}
	if len(files) == 0 {
		return nil, errors.New("none of the files has a state from before that point: add an older backup")
	}
	return files, nil
}

// GroupFork returns the subcommand fork of lockstep group.
func GroupFork(a *cli.App) *cobra.Command {
	var f restoreFlags
	var dryRun bool
	c := &cobra.Command{
		Use:   "fork GROUP[@REVISION] NAME",
		Short: "Create a new group from the current or past state of another",
		Long: `Create a new group from the current or past state of another, to investigate a problem
or to experiment. A past state is rebuilt from the log if that reaches back to the
group's creation, otherwise from a backup on the answering node. The source group keeps
working. Schedules, delayed calls, push consumers and the removal of expired files and
messages are paused in the new group. The command says how to resume them. Rows still expire.

Choose what the new group has of the past. With --with-history, its readers see deleted rows
in earlier revisions and in the change feed. --no-history leaves out those, and all ids and
outcomes, messages, dropped tables and columns, failed calls, removed files and uploads.
It gives up a schema change in progress. Files, consumers, delayed calls and unfinished
runs over a table stay, and so do the settings and labels.

Roles with a pattern such as bank* reach the new group if its name fits. The command
names them. To see them first, give --dry-run, which checks nothing else.`,
		Example: `  lockstep group fork bank bank-trial --no-history
  lockstep group fork bank@1042 bank-debug --with-history`,
		Args: cobra.ExactArgs(2),
		RunE: a.Runs(func(cmd *cobra.Command, args []string) error {
			var past bool
			if f.From, f.At, past = strings.Cut(args[0], "@"); f.From == "" || past && f.At == "" {
				return cli.Usagef("%q names no group: write GROUP, or GROUP@REVISION", args[0])
			}
			if err := f.check(); err != nil {
				return err
			}
			if dryRun {
				return foreseeRoles(a, cmd, &f, args[1])
			}
			if f.WithHistory == f.NoHistory {
				return cli.Usagef("give either --no-history or --with-history, which lets the readers of %s see deleted rows", cli.Plain(args[1]))
			}
			return makeGroup(a, cmd, &f, args[1], nil, func() string { return "forking " + args[0] })
		}),
	}
	f.flags(c)
	c.Flags().BoolVar(&f.WithHistory, "with-history", false, "keep the past, so that the new group's readers can see deleted rows")
	c.Flags().BoolVar(&dryRun, "dry-run", false, "name the roles that would reach the new group, and create nothing")
	return c
}

// makeGroup restores a group, or forks one if body is nil.
func makeGroup(a *cli.App, cmd *cobra.Command, f *restoreFlags, group string, body io.Reader, progress func() string) error {
	ctx, cl, release, err := f.conn.OpenUntilInterrupt(cmd)
	if err != nil {
		return err
	}
	defer release()
	o := f.RestoreOptions
	if err := fitSequencesToNode(ctx, cl, &o); err != nil {
		return err
	}
	done := a.Progress(progress)
	doc, err := cl.Restore(ctx, group, o, body)
	done()
	if err != nil {
		if ctx.Err() != nil {
			return errors.New("interrupted; to see whether the group was created: lockstep group list")
		}
		return err
	}
	if err := a.Show(f.form, doc, func(w io.Writer) error { return restoredTable(w, doc) }); err != nil {
		return err
	}
	// A new group begins in the present era.
	var r api.Restored
	if json.Unmarshal(doc, &r) == nil && body == nil && r.Restored/entry.EraGap < r.Revision/entry.EraGap {
		fmt.Fprintln(a.Err, oldSiteWarning)
	}
	if r.SettingsUnknown && !f.DefaultSettings {
		fmt.Fprintf(a.Err, "The recording doesn't have the original's settings, so it has the defaults. See lockstep group settings %s.\n", cli.Plain(group))
	} else if len(r.LeftOut) > 0 {
		fmt.Fprintf(a.Err, "It has the defaults instead of the original's %s.\n", cli.Plain(strings.Join(r.LeftOut, ", ")))
	}
	history.NoteRestored(a.Err, &r)
	listRoles(a.Err, &r)
	listPauses(ctx, a.Err, cl, group)
	return nil
}

func restoredTable(w io.Writer, doc json.RawMessage) error {
	var r api.Restored
	if err := cli.DecodeAnswer(doc, &r); err != nil {
		return err
	}
	t := cli.NewTable(w)
	t.Add("group", fmt.Sprintf("%s, as %s was at revision %d, %s", r.Name, r.Recording, r.Restored, timeText(r.Time.UnixMilli())))
	t.Add("checked", fmt.Sprintf("%s executed again, %s equal", cli.Counted(r.Transactions, "transaction"), cli.Counted(r.Digests, "digest")))
	t.Add("now", fmt.Sprintf("at revision %d, primary %s", r.Revision, r.Primary))
	if r.NoHistory && r.History != nil {
		t.Add("left out", cmp.Or(history.PastText(r.History), "nothing"))
		t.Add("kept", history.KeptText(r.History))
	}
	return t.Write(w)
}

// listPauses says what a new group doesn't do by itself, and how to resume that. The group exists
// already, so a failure here must not fail the command. Older nodes have neither timers nor topics.
func listPauses(ctx context.Context, w io.Writer, cl *client.Client, group string) {
	name := cli.Plain(group)
	switch timers, err := cl.Timers(group).Info(ctx); {
	case err == nil && timers.Paused:
		fmt.Fprintln(w, cli.TimersPaused(group))
	case err != nil && !client.HasCode(err, "not_found"):
		fmt.Fprintf(w, "Its timers may be paused; see lockstep schedule list %s. They can't be read now: %v\n", name, err)
	}
	list, err := cl.Topics(ctx, group)
	if err != nil && !client.HasCode(err, "not_found") {
		fmt.Fprintf(w, "Its push delivery may be paused; see lockstep topic list %s. The topics can't be read now: %v\n", name, err)
	}
	for _, t := range list.Topics {
		for _, c := range t.Consumers {
			if c.Push != nil && c.Paused {
				fmt.Fprintf(w, "Push delivery is paused. Check the consumer's URL, then: lockstep consumer resume %s %s %s\n", name, cli.Plain(t.Name), cli.Plain(c.Name))
			}
		}
	}
}
