package trial

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/router/client"
)

const (
	// stormHealthyWithin limits each wait of a rollout. rolloutTime allows for all of them, and for
	// failovers, after which they begin again.
	stormHealthyWithin = 20 * time.Second
	rolloutTime        = 5 * time.Minute
	// rolloutPause leaves most of the machine to the storm's other clients.
	rolloutPause = 2 * time.Second
)

// deployTrial rolls out good and broken versions of an application during a storm, in a group of its own.
type deployTrial struct {
	deployedApp
	current string         // the last version that was done
	ended   map[string]int // the number of rollouts by their status
	wrong   check.Finding
}

func newDeployTrial(ctx context.Context, c *cluster.Cluster, program string) (*deployTrial, error) {
	t := &deployTrial{ended: map[string]int{}}
	t.deployedApp = deployedApp{cluster: c, group: c.Group + "-deployed", program: program, healthyWithin: stormHealthyWithin}
	if err := addStormGroup(ctx, c, t.group, stormGroups+1, deployedSchema); err != nil {
		return nil, err
	}
	if err := t.prepare(ctx); err != nil {
		return nil, err
	}
	return t, t.roll(ctx, noFlaw, true)
}

// expectLeaving is called before a node leaves the cluster. t is nil in a storm that deploys nothing.
func (t *deployTrial) expectLeaving() {
	if t != nil {
		t.nodeLeft.Store(true)
	}
}

// work rolls out versions until stop closes, and writes with the tokens of the last epochs.
func (t *deployTrial) work(ctx context.Context, stop <-chan struct{}) error {
	late := func(ctx context.Context, stop <-chan struct{}) error {
		return await.Repeat(ctx, stop, func() error { return t.writeLate(ctx) })
	}
	return await.Beside(ctx, late, func(ctx context.Context) error {
		return await.Repeat(ctx, stop, func() error {
			t.release(ctx)
			return t.roll(ctx, []string{crashes, failsLater, noFlaw}[t.versions%3], false)
		})
	})
}

// release ends an epoch of the first slot, because the faults may spare all holders. It may fail during them.
func (t *deployTrial) release(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, operationTime)
	defer cancel()
	if task, err := t.cluster.Client().Task(ctx, t.group, deployedTask); err == nil {
		_, _ = t.cluster.Client().ReleaseTask(ctx, t.group, deployedTask, task.Epoch)
	}
}

// writeLate takes turns among the last four epochs, of which two are usually over.
func (t *deployTrial) writeLate(ctx context.Context) error {
	tokens, err := t.tokens()
	if err != nil || len(tokens) == 0 || !await.Sleep(ctx, featurePause) {
		return err
	}
	epochs := slices.Sorted(maps.Keys(tokens))
	epoch := epochs[len(epochs)-1-t.late%min(4, len(epochs))]
	if err := t.writeAs(ctx, t.group, epoch, tokens[epoch]); err != nil && !t.shutOut(err) && !temporary(err) {
		return fmt.Errorf("writing with the token of epoch %d: %w", epoch, err)
	}
	return nil
}

// roll deploys the next version, and waits for the end of its rollout. Faults may fail a good version,
// but nothing may let a broken one pass.
func (t *deployTrial) roll(ctx context.Context, flaw string, calm bool) error {
	ctx, cancel := context.WithTimeout(ctx, rolloutTime)
	defer cancel()
	version := t.nextVersion()
	var d *client.Deployment
	err := persist(ctx, rolloutPause, func() (err error) {
		d, err = t.deploy(ctx, version, flaw)
		return err
	})
	if err != nil {
		return fmt.Errorf("deploying %s in %s: %w", version, t.group, err)
	}
	task, err := t.awaitRollout(ctx, d, "the rollout of "+version+" ends", hasEnded)
	if err != nil {
		return err
	}
	done := task.Rollout.Status == client.RolloutDone
	if t.ended[task.Rollout.Status]++; done {
		t.current = version
	}
	// Faults may leave only one node for both slots. A flaw of the vacant one can't show then.
	shows := flaw == crashes || calm && flaw != noFlaw || slices.Contains(task.Rollout.Passed, flaw)
	if done && shows || !done && flaw == noFlaw && calm {
		t.wrong.Add("the rollout of %s with the flaw %q is %+v", version, flaw, task.Rollout)
	}
	return nil
}

// check runs after all faults. The holders must run the last version that was done, and take a new one.
// It ends the application, so that the copies can be compared.
func (t *deployTrial) check(ctx context.Context) (check.Results, error) {
	settle := func() {
		waiting, cancel := context.WithTimeout(ctx, cluster.Patience)
		defer cancel()
		err := await.Until(waiting, "only the holders write", func(context.Context) error {
			task, err := t.awaitVersion(waiting, t.current)
			if err != nil {
				return err
			}
			return t.tryTokens(waiting, task)
		})
		if err != nil {
			t.wrong.Add("%v", err)
		}
	}
	settle()
	if err := t.roll(ctx, failsLater, true); err != nil {
		return nil, err
	}
	settle()
	clones, err := t.clone(ctx)
	if err != nil {
		return nil, fmt.Errorf("forking and restoring %s: %w", t.group, err)
	}
	if err := t.roll(ctx, noFlaw, true); err != nil {
		return nil, err
	}
	settle()
	idle, err := t.checkIdle(ctx, clones)
	if err != nil {
		return nil, err
	}
	if err := t.cluster.Client().DeleteTask(ctx, deployedTask, client.TaskOptions{}); err != nil {
		return nil, fmt.Errorf("deleting the task %s: %w", deployedTask, err)
	}
	checks, err := t.checkRows(ctx)
	if err != nil {
		return nil, err
	}
	copies, err := t.cluster.CheckCopies(ctx, t.group)
	if err != nil {
		return nil, err
	}
	copies[0].Name = "deployed_" + copies[0].Name
	return append(checks, t.wrong.Result("rollouts_end", "%d are done, and %d have failed", t.ended[client.RolloutDone], t.ended[client.RolloutFailed]), idle, copies[0]), nil
}

// restoredClone ends the name of the restored group.
const restoredClone = "-restored"

// clone makes a fork and a restored group, and returns how many starts each has inherited.
func (t *deployTrial) clone(ctx context.Context) (map[string]int, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.StartTime)
	defer cancel()
	cl, fork, restored := t.cluster.Client(), t.group+"-fork", t.group+restoredClone
	if _, err := cl.Restore(ctx, fork, client.RestoreOptions{From: t.group, WithHistory: true}, nil); err != nil {
		return nil, err
	}
	backup, err := cl.Export(ctx, t.group, client.ExportOptions{From: "now"})
	if err != nil {
		return nil, err
	}
	defer backup.Close()
	if _, err := cl.Restore(ctx, restored, client.RestoreOptions{}, backup); err != nil {
		return nil, err
	}
	starts := map[string]int{}
	for _, group := range []string{fork, restored} {
		rows, err := t.rows(ctx, group, "starts")
		if err != nil {
			return nil, err
		}
		starts[group] = len(rows)
	}
	return starts, nil
}

// checkIdle checks that the clones have versions, but have started none during a whole rollout of their
// original. Its tokens don't work there.
func (t *deployTrial) checkIdle(ctx context.Context, clones map[string]int) (check.Result, error) {
	var f check.Finding
	tokens, err := t.tokens()
	if err != nil {
		return check.Result{}, err
	}
	for group, inherited := range clones {
		versions, e1 := t.cluster.Client().TaskVersions(ctx, group, deployedTask)
		tasks, _, e2 := t.cluster.Client().Tasks(ctx, group)
		starts, e3 := t.rows(ctx, group, "starts")
		if err := errors.Join(e1, e2, e3); err != nil {
			return check.Result{}, fmt.Errorf("checking %s: %w", group, err)
		}
		if len(versions.Versions) == 0 {
			f.Add("%s has no versions", group)
		}
		if len(starts) != inherited || slices.ContainsFunc(tasks, func(t client.Task) bool { return t.Kind == "application" }) {
			f.Add("%s has %d new starts, and the tasks %+v", group, len(starts)-inherited, tasks)
		}
		for epoch, token := range tokens {
			if t.writeAs(ctx, group, epoch, token) == nil {
				f.Add("the token of epoch %d works in %s", epoch, group)
			}
		}
	}
	return f.Result("forks_start_nothing", "a fork and a restored group"), nil
}
