package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/jobs"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/monitor"
	"lockstep/router/node/placer"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

const (
	// jobTime limits a run of verify or backup. It is enough to scrub a terabyte at the default
	// rate. verifyJobTime limits the wait for lagging or absent replicas.
	jobTime       = 24 * time.Hour
	verifyJobTime = 15 * time.Minute
)

func (wl *Runner) jobSubject() subject.Subject {
	return subject.Subject{
		Name: "jobs",
		Questions: subject.Questions{
			"run": wl.withReplica(func(ctx context.Context, _ *replica.Replica, q remote.Question) (any, error) {
				return wl.beginHere(ctx, q.Group, q.Task)
			}),
		},
		Collectors: []prometheus.Collector{wl.Collector()},
		Holder: subject.Holder{
			Hold:      func() { wl.jobs.Hold(wl.heldJobs()) },
			Interrupt: wl.jobs.Stop,
		},
	}
}

// startJobs starts the runner for verify and backup.
func (wl *Runner) startJobs() {
	wl.jobs = jobs.New(jobs.Config{Node: wl.Self.Config.Name, Do: wl.doJob, Record: wl.Catalog.RecordRun, Next: policy.NextRun, Now: wl.Self.Clock.Now, Log: wl.Self.Log})
}

// heldJobs returns the verify and backup tasks that this node holds.
func (wl *Runner) heldJobs() []jobs.Assignment {
	cat := wl.Catalog.Current()
	var out []jobs.Assignment
	for _, g := range cat.Groups {
		c := wl.Replicas.Get(g.Name)
		if c == nil || !c.CaughtUp() { // a replica that catches up replays assignments of the past
			continue
		}
		for _, t := range c.State.Tasks().List {
			if t.Holder != uint64(wl.Self.ID) || t.Name != policy.TaskVerify && t.Name != policy.TaskBackup {
				continue
			}
			a := jobs.Assignment{Key: jobs.Key{Group: g.Name, Task: t.Name}, Epoch: t.Epoch, Since: time.UnixMilli(t.SinceMillis)}
			if a.Schedule = wl.scheduleOf(g, t.Name); a.Schedule != "" {
				runs, err := wl.Catalog.Runs(g.Name, t.Name)
				if err != nil {
					a.Schedule = "" // without the history it might run twice; a current run continues
				} else {
					a.Last = jobs.Last(runs, wl.jobs.Running())
				}
			}
			out = append(out, a)
		}
	}
	return out
}

// scheduleOf returns the task's schedule from the policies. Empty means on request only.
func (wl *Runner) scheduleOf(g catalog.Group, task string) string {
	d := wl.Placer.PolicySet().Deciding(&policy.Input{Now: wl.Self.Clock.Now(), Group: policy.Group{Name: g.Name, Labels: g.Labels}, Task: policy.Task{Name: task}})
	return d.Schedule
}

// doJob does one run of a job.
func (wl *Runner) doJob(ctx context.Context, run jobs.Run, progress func(string)) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, jobTime)
	defer cancel()
	if run.Task == policy.TaskBackup {
		return wl.Backup.Run(ctx, run, progress)
	}
	return wl.doVerify(ctx, run, progress)
}

// doVerify compares a group's replicas at one revision.
func (wl *Runner) doVerify(ctx context.Context, run jobs.Run, progress func(string)) (any, error) {
	progress(fmt.Sprintf("comparing %d copies", len(wl.Catalog.Current().DataReplicas(run.Group))))
	ctx, cancel := context.WithTimeout(ctx, verifyJobTime)
	defer cancel()
	report, err := wl.Verifier.Verify(ctx, run.Group)
	if err != nil {
		return nil, err
	}
	if report.Equal {
		return report, nil
	}
	var wrong []string
	for _, p := range report.Partitions {
		if p.Error != "" {
			wrong = append(wrong, p.Node+": "+p.Error)
		}
	}
	if len(wrong) > 0 {
		return report, fmt.Errorf("not every copy could be checked: %s", strings.Join(wrong, "; "))
	}
	return report, fmt.Errorf("the copies differ at revision %d", report.Revision)
}

// RunTask starts verify or backup. If wait is set, it waits until the run or ctx ends.
func (wl *Runner) RunTask(ctx context.Context, group, name string, wait bool) (api.TaskRun, error) {
	run, err := wl.beginRun(ctx, group, name)
	if err != nil || !wait {
		return run, err
	}
	sys := wl.Replicas.System()
	for {
		revision := sys.State.Position().Revision
		runs, err := wl.Catalog.Runs(group, name)
		if err != nil {
			wl.Self.Log.Warn("a run has begun, but its end can't be awaited", "group", group, "task", name, "reason", err)
			return run, nil // an error would say that it has not begun
		}
		for _, r := range runs {
			if r.ID == run.ID && r.Status != jobs.Running {
				return r, nil
			}
		}
		if sys.State.WaitRevision(ctx, revision+1) != nil {
			return run, nil // the run continues
		}
	}
}

// beginRun starts a run on the holder, or else on another node with a replica. It tries the
// primary last.
func (wl *Runner) beginRun(ctx context.Context, group, name string) (api.TaskRun, error) {
	s, err := wl.Task(ctx, group, name, nil)
	if err != nil {
		return api.TaskRun{}, err
	}
	cat := wl.Catalog.Current()
	// Just after a handover the new primary still holds the task, although it is about to move.
	if in, err := wl.Placer.TaskInput(group, name); err == nil && !slices.ContainsFunc(s.Runs, func(r jobs.Run) bool { return r.Status == jobs.Running }) {
		if leader := placer.PresentPrimary(&in); len(leader) > 0 && leader[0].Node == s.Holder {
			s.Holder = wl.Placer.PolicySet().Decide(&in).Choice()
		}
	}
	var order []txlog.NodeID
	if row, ok := cat.NodeNamed(s.Holder); ok {
		order = append(order, row.ID)
	}
	primary, _ := cat.NodeNamed(wl.Monitor.PrimaryOf(cat, group))
	replicas := cat.VotingReplicas(group)
	slices.SortStableFunc(replicas, func(a, b catalog.Replica) int {
		return cmp.Compare(b2i(a.Node == primary.ID), b2i(b.Node == primary.ID))
	})
	for _, p := range replicas {
		if !slices.Contains(order, p.Node) {
			order = append(order, p.Node)
		}
	}
	var last error = &api.Problem{Code: "no_primary", Group: group, Detail: "no node with a copy of the group is known"}
	inDoubt := false // a node may have begun the run without answering
	for _, id := range order {
		var run api.TaskRun
		if id == wl.Self.ID {
			run, err = wl.beginHere(ctx, group, name)
		} else {
			err = wl.Remote.AskNode(ctx, id, remote.Question{Op: "run", Group: group, Task: name}, &run)
		}
		p, known := errors.AsType[*api.Problem](err)
		switch {
		case err == nil || known && (p.Code == "outcome_unknown" || ctx.Err() != nil && !inDoubt):
			return run, err
		case ctx.Err() != nil:
			return run, runInDoubt(group)
		case !known:
			inDoubt = inDoubt || id != wl.Self.ID && !monitor.NotSent(err)
			err = &api.Problem{Code: "behind", Group: group, Detail: fmt.Sprintf("the node %s does not answer: %v", cat.NodeName(id), err)}
		}
		last = err
	}
	if inDoubt {
		last = runInDoubt(group)
	}
	return api.TaskRun{}, last
}

func b2i(b bool) int {
	if b {
		return 1
	}
	return 0
}

// beginHere begins a run on this node.
func (wl *Runner) beginHere(ctx context.Context, group, name string) (api.TaskRun, error) {
	if name == policy.TaskBackup && !wl.Backup.Configured() {
		return api.TaskRun{}, wl.Backup.NotConfiguredError()
	}
	if wl.Replicas.Get(group) == nil {
		return api.TaskRun{}, &api.Problem{Code: "starting", Group: group, Detail: "this node has no open copy of the group"}
	}
	run, err := wl.jobs.Start(ctx, jobs.Key{Group: group, Task: name}, jobs.ByRequest)
	if err != nil && ctx.Err() != nil {
		err = runInDoubt(group)
	} else if err != nil { // as a problem, so that another node can tell it from a lost answer
		err = &api.Problem{Code: "behind", Group: group, Detail: "the node " + wl.Self.Config.Name + " can't begin the run: " + err.Error()}
	}
	return run, err
}

func runInDoubt(group string) error {
	return &api.Problem{Code: "outcome_unknown", Group: group, Detail: "the run may have begun: look at the task's runs before you ask again"}
}

// runsWithProgress returns a job's recorded runs, with the progress of those on this node.
func (wl *Runner) runsWithProgress(group, task string) ([]jobs.Run, error) {
	out, err := wl.Catalog.Runs(group, task)
	if err != nil {
		return nil, err
	}
	for _, r := range wl.jobs.Running() {
		for i := range out {
			if out[i].ID == r.ID && r.ID != 0 && out[i].Status == jobs.Running {
				out[i].Detail = r.Detail
			}
		}
	}
	return out, nil
}
