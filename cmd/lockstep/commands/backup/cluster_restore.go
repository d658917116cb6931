package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/api"
	"lockstep/router/client"
	"lockstep/router/node/backup"
	"lockstep/router/node/catalog"
	"lockstep/router/node/clusterbackup"
	"lockstep/router/node/monitor"
)

const (
	// A step of a restore has at most stepRows rows, for the budget of a transaction, and about stepBytes, for proxies.
	stepRows  = 50
	stepBytes = 256 << 10
	// copiesPatience is how long the restore waits for copies while none of them gets ready.
	copiesPatience = 30 * time.Minute
)

const keepSequencesHelp = "don't let the sequences of an earlier state jump by a million, although they may then issue a number twice"

// restoreRun is one run of lockstep cluster restore.
type restoreRun struct {
	app  *cli.App
	cmd  *cobra.Command
	conn *cli.Connection
	form cli.Format
	cl   *client.Client
	plan *clusterPlan
	from *backupFlags
	// revive restores access as it was at the point, in spite of later revocations.
	revive        bool
	keepSequences bool
	// incomplete accepts a point that lacks groups.
	incomplete bool
	// overrule puts copies on nodes that the policies exclude, if they allow too few.
	overrule bool
	// revoked has the ids of the point's tokens that must not come back.
	revoked []string
}

func clusterRestore(a *cli.App) *cobra.Command {
	var from backupFlags
	var at string
	var onlyPlan, yes, revive, keepSequences, incomplete, overrule bool
	c := command.Remote(a, &cobra.Command{
		Use:   "restore SOURCE",
		Short: "Fill a new, empty cluster from the backup of a whole cluster",
		Long: `Fill a new cluster without groups from the backup of a whole cluster. SOURCE is the
folder or s3://BUCKET/PREFIX that lockstep cluster backup or backup.cluster wrote to.
The nodes may differ in names and number. Applications keep their tokens, ids, settings,
consumers and deployed programs.

The command checks all files and shows its plan before it changes anything. If it is
interrupted, repeat it. The plan lists the policies that the new nodes can't meet. A group
goes only to nodes that its policy allows, unless you give --overrule-policy.

Give --token-file with the file recovery.token of a new node, or a token of the new
cluster's admin. Authentication stays on. In an open cluster, it is turned on before any row
arrives if the original had it. If no admin would be left, the command creates one and
prints its token. Revocations after the point stay in force, as far as the files know them.
Tokens that were revoked after the backup's end work again. A script must confirm that
with --yes.

The cluster then takes requests, but runs no tasks, push, timers, mirrors or backups until
lockstep cluster resume. So you can rehearse this beside the original.`,
		Example: `  lockstep cluster restore vault --plan
  lockstep cluster restore vault --token-file /var/lib/lockstep/recovery.token
  lockstep cluster restore s3://vault/bank --identity backup.key --at 2026-01-31T12:00:00Z`,
		Args: cobra.ExactArgs(1),
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, args []string) (err error) {
		if err := refuseEmptyAt(cmd); err != nil {
			return err
		}
		when, err := parseAt(at)
		if err != nil {
			return err
		}
		ctx, stop := cli.UntilSignal(cmd.Context())
		defer stop()
		cmd.SetContext(ctx)
		place, done, err := from.place(args[0])
		if err != nil {
			return err
		}
		defer done()
		set, err := clusterbackup.FindAt(ctx, place, when)
		if errors.Is(err, clusterbackup.ErrNone) {
			return fmt.Errorf("%w: check the name; lockstep restore takes the backups of single groups", err)
		} else if err != nil {
			return err
		}
		r := &restoreRun{
			app: a, cmd: cmd, conn: conn, form: form, from: &from,
			revive: revive, keepSequences: keepSequences, incomplete: incomplete, overrule: overrule,
		}
		if r.cl, err = conn.Client(); err != nil {
			return err
		}
		defer func() { r.cl.Close() }()
		now, err := r.prepare(set, when)
		if err == nil && form == cli.FormatTable {
			err = a.ShowValue(form, r.plan, r.plan.write)
		}
		if err == nil && !onlyPlan {
			err = r.checkPolicies()
		}
		if err == nil && !onlyPlan && now.Status == api.NotRestored {
			err = r.confirm(!yes && a.CanAsk(), yes || revive)
		}
		if err == nil && !onlyPlan {
			if err = r.restore(now); err != nil && ctx.Err() != nil {
				err = errors.New("interrupted: repeat the command to continue")
			}
		}
		if err != nil || form == cli.FormatTable {
			return err
		}
		return a.ShowValue(form, r.plan, nil)
	})
	from.flags(c)
	c.Flags().StringVar(&at, "at", "", "restore the last consistent moment up to this `TIME`, such as 2026-01-31T12:00:00Z")
	c.Flags().BoolVar(&onlyPlan, "plan", false, "only check the files and show the plan")
	c.Flags().BoolVar(&revive, reviveFlag, false, "restore tokens and roles as they were at the point, even if they were revoked later")
	c.Flags().BoolVar(&keepSequences, "keep-sequences", false, keepSequencesHelp)
	c.Flags().BoolVar(&incomplete, "accept-missing-groups", false, "restore the other groups if the backup lacks some")
	c.Flags().BoolVar(&overrule, overruleFlag, false, "put copies on nodes that the policies exclude, if they allow too few; the audit log records it")
	c.Flags().BoolVar(&yes, "yes", false, "confirm the plan without a question; a script needs it if the backup has tokens")
	return c
}

// confirm gets the operator's consent. A script needs it only if groups are missing, or if tokens come back.
func (r *restoreRun) confirm(asks, acceptsOldTokens bool) error {
	if len(r.plan.lacks) > 0 && !r.incomplete {
		return cli.Usagef("nothing was restored, because this point lacks %s: try an earlier one with --at, or give --accept-missing-groups",
			cli.Plain(strings.Join(r.plan.lacks, ", ")))
	}
	mayRevive := r.plan.Authentication && r.plan.Tokens > 0
	if asks {
		does := "fills the cluster as shown"
		if mayRevive {
			does = "lets tokens work again that were revoked after the backup's end, and " + does
		}
		return r.app.Confirm(&cli.Destruction{Does: does, Name: "restore", Passing: true})
	}
	if mayRevive && !acceptsOldTokens {
		return cli.Usagef("tokens that were revoked after the backup's end would work again: give --yes to confirm that, " +
			"and revoke them again before clients reach the cluster")
	}
	return nil
}

// prepare makes the plan, and checks the files. An interrupted restore keeps its point.
func (r *restoreRun) prepare(set *clusterbackup.Set, at time.Time) (now api.ClusterRestore, err error) {
	ctx := r.cmd.Context()
	guarded, err := r.chooseCaller()
	if err != nil {
		return now, err
	}
	if now, err = ask[api.ClusterRestore](r.cmd, r.conn, r.cl.ClusterRestore); client.HasCode(err, "unauthenticated") {
		return now, fmt.Errorf("%w; give --token-file DATA/recovery.token of a new node; "+
			"or, to continue a restore, give the token that it has printed, or that of one of the original's admins", err)
	} else if err != nil {
		return now, err
	}
	status, err := r.status()
	if err != nil {
		return now, err
	}
	if now.Status == api.NotRestored && len(status.Groups) > 0 {
		return now, errors.New(backup.OwnGroups(status.Groups[0].Name))
	}
	chosen, err := findMoment(ctx, r.app, set, at)
	p := chosen
	if err == nil && now.Status != api.NotRestored {
		if p, err = clusterbackup.DecodePoint([]byte(now.Point)); err == nil && !continues(p, chosen, at, now.Status == api.Paused) {
			err = fmt.Errorf("this cluster was filled from %s at %s: repeat that restore with --at %[2]s, or restore into new nodes with empty data folders", p.Backup, timeText(p.Time.UnixMilli()))
		}
	}
	if err == nil {
		r.plan, err = newClusterPlan(ctx, r.app, set, p, "")
	}
	if err != nil {
		return now, err
	}
	r.plan.noteEarlier(at)
	if chosen.Time.After(p.Time) {
		r.plan.note("This continues an interrupted restore, and keeps its point. The backup now reaches %s; for that, restore into new nodes.", timeText(chosen.Time.UnixMilli()))
	}
	if err := r.keepRevocations(now); err != nil {
		return now, err
	}
	if guarded && !r.plan.Authentication {
		r.plan.Authentication = true
		r.plan.note("The original had no authentication, and this cluster keeps it on. Give the applications tokens, and the tasks roles.")
	}
	var names []string
	for _, n := range status.Nodes {
		names = append(names, n.Name)
	}
	sites, err := ask[api.SiteStatus](r.cmd, r.conn, r.cl.Sites)
	if err != nil {
		return now, err
	}
	voting := slices.DeleteFunc(status.Nodes, func(n api.NodeStatus) bool {
		return n.Status == "draining" || n.Status == "drained" || n.Dedicated != "" || sites.Standby != "" && n.Labels[catalog.SiteLabel] != sites.Active
	})
	r.plan.fit(names, len(voting))
	if err := r.fitPolicies(now, voting); err != nil {
		return now, err
	}
	return now, r.plan.each(ctx, r.app, "checking", r.missing(now), discard)
}

// continues reports whether a command that has chosen a point repeats the restore of p. A living original adds
// points meanwhile. But a finished restore must not pass for that of another point.
func continues(p, chosen *clusterbackup.Point, at time.Time, finished bool) bool {
	if at.IsZero() {
		return p.Backup == chosen.Backup && (!finished || p.Time.Equal(chosen.Time))
	}
	return p.Backup == chosen.Backup && !p.Time.After(at) && !p.Time.Before(chosen.Time)
}

func (r *restoreRun) status() (api.ClusterStatus, error) {
	return ask[api.ClusterStatus](r.cmd, r.conn, func(ctx context.Context) (json.RawMessage, error) {
		s, err := r.cl.Status(ctx)
		if err != nil {
			return nil, err
		}
		return s.Raw, nil
	})
}

// missing returns the groups that are still to be restored.
func (r *restoreRun) missing(now api.ClusterRestore) []groupPlan {
	return slices.DeleteFunc(slices.Clone(r.plan.Groups), func(g groupPlan) bool { return now.Status == api.Paused || slices.Contains(now.Restored, g.Name) })
}

func (r *restoreRun) restore(now api.ClusterRestore) error {
	if now.Status != api.Paused {
		if err := r.fill(now); err != nil {
			return fmt.Errorf("%w; the restore is not finished: repeat the command to continue", err)
		}
	}
	if err := r.awaitCopies(); err != nil {
		return err
	}
	fmt.Fprintln(r.app.Err, "\nThe cluster is restored, and takes requests. Its tasks, push, timers, mirrors and backups are paused.\nOnce the original is gone, run: lockstep cluster resume")
	return nil
}

// fill adds the callers, turns authentication on, and only then adds the groups.
func (r *restoreRun) fill(now api.ClusterRestore) error {
	if err := r.step(api.RestoreStep{Point: string(r.plan.point.Encode())}); err != nil {
		return err
	}
	tables := catalog.RestoredTables()
	// Once a group exists, the operator may have used the cluster, and revoked a token.
	for i := 0; i < len(tables)-1 && len(now.Restored) == 0; i++ {
		if err := r.store(tables[i].Name); err != nil {
			return err
		}
	}
	if now.Status == api.Restoring && r.revoked != nil {
		if err := r.removeRevoked(); err != nil {
			return err
		}
	}
	if r.plan.Authentication {
		if err := r.requireCallers(); err != nil {
			return fmt.Errorf("turn authentication on: %w", err)
		}
	}
	err := r.plan.each(r.cmd.Context(), r.app, "restoring", r.missing(now), func(g groupPlan, recording io.Reader) error {
		o := client.RestoreOptions{Copies: g.Copies, By: cli.WhoAmI(), Wait: r.conn.Timeout, WithSettings: true, OfCluster: true, KeepSequences: r.keepSequences}
		o.OverrulePolicy = r.overrule
		if err := fitSequencesToNode(r.cmd.Context(), r.cl, &o); err != nil {
			return err
		}
		_, err := r.cl.Restore(r.cmd.Context(), g.Name, o, recording)
		return err
	})
	if err == nil {
		err = r.store(tables[len(tables)-1].Name)
	}
	if err != nil {
		return err
	}
	return r.step(api.RestoreStep{Finish: true})
}

func (r *restoreRun) step(s api.RestoreStep) error {
	ctx, cancel := r.conn.Context(r.cmd)
	defer cancel()
	_, err := r.cl.ContinueRestore(ctx, s)
	return err
}

// store sends the rows of one of the catalog's tables.
func (r *restoreRun) store(table string) error {
	for rows := r.plan.contents.Rows[table]; len(rows) > 0; {
		n, size := 1, len(rows[0])
		for ; n < min(len(rows), stepRows) && size+len(rows[n]) <= stepBytes; n++ {
			size += len(rows[n])
		}
		if err := r.step(api.RestoreStep{Table: table, Rows: rows[:n]}); err != nil {
			return err
		}
		rows = rows[n:]
	}
	return nil
}

// awaitCopies waits until every group has its copies. Until then, one disk has all its data.
func (r *restoreRun) awaitCopies() error {
	var waiting atomic.Pointer[string]
	waiting.Store(new(""))
	defer progress(r.app, func() string { return "copying to the other nodes: " + *waiting.Load() })()
	for changed := time.Now(); ; {
		status, err := r.status()
		if err != nil {
			return fmt.Errorf("the cluster is restored, but its copies can't be watched: %w; see lockstep status", err)
		}
		var names []string
		for _, g := range status.Groups {
			if slices.ContainsFunc(g.Partitions, func(p api.PartitionStatus) bool { return p.Role == monitor.RoleJoining }) {
				names = append(names, g.Name)
			}
		}
		text := strings.Join(names, ", ")
		if *waiting.Swap(&text) != text {
			changed = time.Now()
		}
		if names == nil {
			return nil
		}
		if time.Since(changed) > copiesPatience || !cli.Pause(r.cmd.Context(), 200*time.Millisecond) {
			return cli.Exit(cli.ExitUnavailable, fmt.Errorf("the cluster is restored, but copies of %s are still joining: see lockstep status", text))
		}
	}
}
