package trial

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/router/client"
)

var allKills = flag.Bool("kills", false, "kill each kind of node at each step of a rollout")

// rolloutSteps are in their order. Only a broken version reaches the last.
var rolloutSteps = []string{"accepted", "first-on-trial", "verify", "first-passed", "second-on-trial", "returning"}

// usualKills run without the flag.
var usualKills = []string{"good/verify/primary-on-trial", "broken/returning/on-trial"}

// Issue 43: "A rollout survives kills of the primary and of holders at every step." The killed node
// stays down until the rollout has ended.
func TestSlowARolloutSurvivesKills(t *testing.T) {
	r := startRollouts(t)
	for _, kind := range []string{"good", "broken"} {
		for _, step := range rolloutSteps {
			for _, victim := range []string{"primary", "on-trial", "other", "primary-on-trial"} {
				name := kind + "/" + step + "/" + victim
				if kind == "good" && step == "returning" || !*allKills && !slices.Contains(usualKills, name) {
					continue
				}
				if !t.Run(name, func(t *testing.T) { r.killAt(t, kind == "broken", step, victim) }) {
					return // the next case would begin in an unknown state
				}
			}
		}
	}
	ctx := benchtest.Context(t)
	checks, err := r.checkRows(ctx)
	succeed(t, errors.Join(err, checks.Failure()))
	t.Logf("%+v", checks)
	r.cluster.Kill(r.cluster.Nodes()...)
	succeed(t, r.awaitOnly(ctx, nil))
}

// killedRollouts is the cluster that all cases use, one after another.
type killedRollouts struct {
	deployedApp
	current string // the version that the holders run
}

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startRollouts(t *testing.T) *killedRollouts {
	ctx := benchtest.Context(t)
	self, err := os.Executable()
	succeed(t, err)
	c, err := cluster.Open(ctx, cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "shop", Schema: deployedSchema, Auth: true, Deployed: true})
	succeed(t, err)
	t.Cleanup(func() { succeed(t, c.Close(t.Failed())) })
	r := &killedRollouts{deployedApp: deployedApp{cluster: c, group: c.Group, program: self, healthyWithin: time.Minute}}
	succeed(t, r.prepare(ctx))
	r.current = r.nextVersion()
	d, err := r.deploy(ctx, r.current, noFlaw)
	succeed(t, err)
	succeed(t, d.Await(ctx, nil))
	return r
}

func (r *killedRollouts) killAt(t *testing.T, broken bool, step, victim string) {
	ctx, cancel := context.WithTimeout(t.Context(), cluster.StartTime)
	defer cancel()
	node := r.arrange(ctx, t, step, victim)
	version, flaw, want := r.nextVersion(), noFlaw, client.RolloutDone
	if broken {
		flaw, want = failsLater, client.RolloutFailed
	}
	d, release := r.reach(ctx, t, version, flaw, step)
	if r.cluster.Kill(node) != 1 {
		t.Fatalf("%s was not running", node.Name)
	}
	release()

	err := d.Await(ctx, nil)
	if got := d.Task.Rollout; got.Status != want || (err != nil) != broken || broken && !strings.Contains(got.Why, "verify") {
		t.Fatalf("the rollout must be %s, but is %+v: %v", want, got, err)
	}
	if !broken {
		r.current = version
	}
	_, err = r.awaitVersion(ctx, r.current)
	succeed(t, err)
	succeed(t, r.cluster.Start(node))
	succeed(t, r.cluster.WaitReady(ctx))
	succeed(t, await.Until(ctx, "only the holders run and write", func(context.Context) error {
		task, err := r.awaitVersion(ctx, r.current) // a holder may move to the restarted node
		if err != nil {
			return err
		}
		return errors.Join(r.tryTokens(ctx, task), r.only(task.Holders))
	}))
}

// arrange returns the node to kill. It moves the primary to that node or away from it.
func (r *killedRollouts) arrange(ctx context.Context, t *testing.T, step, victim string) (node *cluster.Node) {
	onTrial := 0
	if slices.Index(rolloutSteps, step) >= slices.Index(rolloutSteps, "first-passed") {
		onTrial = 1
	}
	succeed(t, await.Until(ctx, "the primary is in its place", func(context.Context) error {
		task, err := r.awaitVersion(ctx, r.current)
		if err != nil {
			return err
		}
		trial, other := task.Holders[onTrial].Holder, task.Holders[1-onTrial].Holder
		nodes := r.cluster.Nodes()
		primary := nodes[slices.IndexFunc(nodes, func(n *cluster.Node) bool { return n.Name != trial && n.Name != other })].Name
		if victim == "primary-on-trial" {
			primary = trial
		}
		if node, err = r.cluster.Node(map[string]string{"primary": primary, "on-trial": trial, "other": other, "primary-on-trial": trial}[victim]); err != nil {
			return err
		}
		if now, err := r.cluster.Primary(ctx); err != nil || now == primary {
			return err
		}
		return errors.Join(r.cluster.MakePrimary(ctx, primary), errors.New("the primary is moving"))
	}))
	return node
}

// reach deploys a version and returns at a step. The rollout can't leave that slot's turn before release.
func (r *killedRollouts) reach(ctx context.Context, t *testing.T, version, flaw, step string) (d *client.Deployment, release func()) {
	file := func(what, version, slot string) string { return filepath.Join(r.folder, what+"-"+version+"-"+slot) }
	first, second, unhealthy := file("hold", version, deployedTask), file("hold", version, secondSlot), file("unhealthy", r.current, secondSlot)
	noted := func(what, slot string) error {
		return await.Until(ctx, slot+" is "+what, func(context.Context) error { _, err := os.Stat(file(what, version, slot)); return err })
	}
	shown := func(meets func(*client.TaskRollout) bool) error {
		_, err := r.awaitRollout(ctx, d, "the step "+step, meets)
		return err
	}
	succeed(t, errors.Join(os.WriteFile(first, nil, 0o600), os.WriteFile(second, nil, 0o600)))
	for _, next := range rolloutSteps[:slices.Index(rolloutSteps, step)+1] {
		var err error
		switch next {
		case "accepted":
			d, err = r.deploy(ctx, version, flaw)
		case "first-on-trial":
			err = noted("started", deployedTask)
		case "verify":
			err = noted("verifying", deployedTask)
		case "first-passed":
			err = errors.Join(os.Remove(first), shown(func(r *client.TaskRollout) bool { return len(r.Passed) == 1 }))
		case "second-on-trial":
			err = noted("started", secondSlot)
		case "returning":
			err = errors.Join(os.WriteFile(unhealthy, nil, 0o600), os.Remove(second), shown(func(r *client.TaskRollout) bool { return r.Status == client.RolloutReturning }))
		}
		succeed(t, err)
	}
	return d, func() { succeed(t, errors.Join(os.RemoveAll(first), os.RemoveAll(second), os.RemoveAll(unhealthy))) }
}

func (r *killedRollouts) awaitOnly(ctx context.Context, holders []client.TaskHolder) error {
	return harness.Await(ctx, cluster.StartTime, "no process is left behind", func(context.Context) error { return r.only(holders) })
}

// only returns an error unless the holders are the only processes with the folder among their arguments.
func (r *killedRollouts) only(holders []client.TaskHolder) error {
	var want, got []string
	for _, h := range holders {
		want = append(want, strconv.Itoa(h.Execution.PID))
	}
	all, err := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, path := range all {
		words, _ := os.ReadFile(path) // it may have ended
		if args := strings.Split(string(words), "\x00"); slices.Contains(args, r.folder) && (args[1] != "keep" || holders == nil) {
			got = append(got, filepath.Base(filepath.Dir(path)))
		}
	}
	slices.Sort(want)
	if slices.Sort(got); !slices.Equal(got, want) {
		return fmt.Errorf("the processes %v run, and the holders are %v", got, want)
	}
	return err
}
