package rolling

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

const (
	// pollEvery is the time between two looks at the cluster.
	pollEvery = 250 * time.Millisecond
	// leastUptime is how old a process must be before it is restarted. A new one is then known by a
	// start in the second half of that time or later. An uptime is rounded down, and is from a report
	// that may be two seconds old, so that half must be more than three seconds.
	leastUptime = 8 * time.Second
	// lateness is how long a node may take to stop after its command has ended. Some commands only
	// request a restart.
	lateness = time.Minute
	// stopTime is how long a node may be reported after it was told to stop.
	stopTime = 15 * time.Second
)

// Cluster is the part of client.Client that a run uses.
type Cluster interface {
	Status(ctx context.Context) (*client.Status, error)
	Nodes(ctx context.Context) (json.RawMessage, error)
	Tasks(ctx context.Context, group string) ([]client.Task, json.RawMessage, error)
	SetNode(ctx context.Context, node string, change client.NodeChange) (json.RawMessage, error)
	DrainNode(ctx context.Context, node string, partitions, wait bool) (json.RawMessage, error)
	UndrainNode(ctx context.Context, node string) (json.RawMessage, error)
	Verify(ctx context.Context, group string, timeout time.Duration) (*client.Verification, error)
}

// Run is one use of the command. Call either Plan and then Restart, or Cancel.
type Run struct {
	Cluster Cluster
	Command Command
	Nodes   []string // empty: all
	// StepTimeout limits each step, and AnswerTimeout each attempt within it.
	StepTimeout, AnswerTimeout time.Duration
	// AllowDowntime accepts that groups with too few copies stop while a node restarts.
	AllowDowntime bool
	// Continue skips the nodes that an unfinished run has restarted, whatever its command was. Again
	// restarts them too.
	Continue, Again bool

	// Exec runs a command, and ends it when ctx ends.
	Exec func(ctx context.Context, call Call) error
	// Say reports a step. Waiting reports what the step waits for, and "" when it no longer does.
	Say, Waiting func(text string)

	id    string
	began time.Time
	found map[string]mark // the marks when it began
	marks map[string]mark

	holders map[string]holders // by group, before the current turn
}

func newID() string { return strings.ToLower(rand.Text()[:6]) }

// Outcome is the result of a run.
type Outcome struct {
	Nodes    []Restarted `json:"nodes"`
	Verified []string    `json:"verified"` // groups
}

// Restarted is a node after its restart.
type Restarted struct {
	Node    string `json:"node"`
	Status  string `json:"status"`
	Version string `json:"version"`
}

// Restart takes the turns, and compares the copies. After an error, Left describes the state.
func (r *Run) Restart(ctx context.Context, turns []Turn) (*Outcome, error) {
	if r.Again {
		if err := r.removeMarks(ctx, func(m mark) bool { return !m.begun() }); err != nil {
			return nil, err
		}
	}
	for i, t := range turns {
		if t.Done {
			r.Say(t.Node + ": was restarted by the earlier run")
			continue
		}
		r.Say(fmt.Sprintf("%s: node %d of %d", t.Node, i+1, len(turns)))
		if err := r.take(ctx, t); err != nil {
			return nil, err
		}
	}
	out, err := r.verify(ctx, turns)
	if err != nil {
		return nil, err
	}
	if r.verified() == "" && len(turns) > 0 {
		if err := r.setMark(ctx, turns[0].Node, mark{step: stepVerified}); err != nil {
			return nil, err
		}
	}
	return out, r.removeMarks(ctx, func(mark) bool { return true })
}

// take takes one node's turn, or what is left of it.
func (r *Run) take(ctx context.Context, t Turn) error {
	r.holders = map[string]holders{}
	restarted, err := r.resume(ctx, t.Node)
	if err == nil && !restarted {
		err = r.restart(ctx, t)
	}
	if err != nil {
		return err
	}
	goals := map[string]uint64{}
	v, err := r.await(ctx, "waiting for "+t.Node+" to catch up", r.StepTimeout, func(v *view) error { return v.behind(t.Node, goals) })
	if err != nil {
		return err
	}
	r.Say(fmt.Sprintf("%s: has restarted with version %s, and has caught up", t.Node, v.node(t.Node).Version))
	if err := r.undrain(ctx, v, t.Node); err != nil {
		return err
	}
	if err := r.setMark(ctx, t.Node, mark{step: stepDone}); err != nil {
		return err
	}
	return r.awaitHolders(ctx)
}

// resume takes over a turn that an earlier run has begun, and reports whether its command has worked.
func (r *Run) resume(ctx context.Context, node string) (restarted bool, err error) {
	m, began := r.marks[node], time.Now()
	if m.step != stepRestarting {
		return false, nil
	}
	// The node may be stopping or starting at this moment. If it stays away, or its old process stays,
	// the command gets another chance.
	v, err := r.await(ctx, "waiting for "+node, min(lateness, r.StepTimeout), func(v *view) error {
		if v.uptime(node) > 0 && !v.beganAfter(node, m.after) && time.Since(began) < stopTime {
			return errors.New("the earlier command may still restart it")
		}
		return answers(v, node)
	})
	if _, late := errors.AsType[*lateError](err); late || err == nil && (r.Again || !v.beganAfter(node, m.after)) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, r.setMark(ctx, node, m)
}

func answers(v *view, node string) error {
	if v.uptime(node) == 0 {
		return fmt.Errorf("%s does not answer", node)
	}
	return nil
}

// restart drains a node, runs its command, and waits for its new process.
func (r *Run) restart(ctx context.Context, t Turn) error {
	node, m := t.Node, r.marks[t.Node]
	// A node that its earlier command has left down can't be drained, and nothing depends on it.
	down := func(v *view) bool { return m.step == stepRestarting && v.node(node).Status == "unavailable" }
	mayStop := func(v *view) error {
		switch status := v.node(node).Status; {
		case down(v):
			return nil
		case status != "available" && status != "drained" && (status != "draining" || !r.marks[node].begun()):
			return fmt.Errorf("%s is %s", node, status)
		case v.uptime(node) < leastUptime:
			return fmt.Errorf("%s has only just started", node)
		}
		return v.obstacle(node, r.AllowDowntime)
	}
	checking := "checking that " + node + " may stop"
	v, err := r.await(ctx, checking, r.StepTimeout, mayStop)
	if err != nil {
		return err
	}
	next := mark{step: stepDraining, undrain: m.undrain || v.node(node).Status == "available"}
	if !down(v) {
		if err := r.countHolders(ctx, v, node); err != nil {
			return err
		}
		if err := r.setMark(ctx, node, next); err != nil {
			return err
		}
		drained, err := r.drain(ctx, v, node)
		if refused(err) && !m.begun() { // the node is as it was, so its turn has not begun
			return errors.Join(err, r.removeMark(ctx, node))
		}
		if err != nil {
			return err
		}
		next.undrain = next.undrain && drained || m.undrain
		// Draining takes time, and may move the node's vote on the catalog.
		if v, err = r.await(ctx, checking, r.StepTimeout, mayStop); err != nil {
			return err
		}
	}
	// The margin also allows for the clock of another machine that continues the run.
	next.step, next.after = stepRestarting, v.at.Add(-v.uptime(node)/2).Unix()
	if down(v) {
		next.after-- // the new process may begin within this second
	}
	if err := r.setMark(ctx, node, next); err != nil {
		return err
	}
	r.Say(node + ": running " + cli.CommandLine(t.Command...))
	if err := r.execute(ctx, t); err != nil {
		return err
	}
	return r.awaitProcess(ctx, node, next.after)
}

func (r *Run) drain(ctx context.Context, v *view, node string) (drained bool, err error) {
	if v.node(node).Status == "drained" {
		return true, nil
	}
	r.Say(node + ": draining")
	err = r.until(ctx, "draining "+node, r.StepTimeout, func(ctx context.Context) error {
		_, err := r.Cluster.DrainNode(ctx, node, false, true)
		return err
	})
	switch {
	case !client.HasCode(err, "last_copy"):
		return err == nil, err
	case !r.AllowDowntime:
		return false, fmt.Errorf("%w; --allow-downtime restarts it without a drain", err)
	}
	r.Say(node + ": is not drained, because a group has no other node for its primary")
	return false, nil
}

func (r *Run) execute(ctx context.Context, t Turn) error {
	limited, cancel := context.WithTimeout(ctx, r.StepTimeout)
	defer cancel()
	switch err := r.Exec(limited, t.call); {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return interrupted("running the command for " + t.Node)
	case limited.Err() != nil:
		return &lateError{"running the command for " + t.Node, r.StepTimeout, errors.New("it was ended")}
	default:
		return fmt.Errorf("the command for %s failed: %w", t.Node, err)
	}
}

// awaitProcess waits until a node runs in a process that began after a time.
func (r *Run) awaitProcess(ctx context.Context, node string, after int64) error {
	ended, patience := time.Now(), min(lateness, r.StepTimeout/2)
	_, err := r.await(ctx, "waiting for "+node+" to restart", r.StepTimeout, func(v *view) error {
		switch {
		case v.beganAfter(node, after):
			return nil
		case v.uptime(node) == 0:
			return answers(v, node)
		case time.Since(ended) > patience:
			return final{fmt.Errorf("the command restarted nothing: %v after it, %s still runs the process that began %v ago", patience, node, v.uptime(node))}
		}
		return errors.New("its old process still runs")
	})
	return err
}

// undrain returns a node to service if this restart took it out. It leaves a node that an operator has
// begun to empty since, because undraining would cancel that.
func (r *Run) undrain(ctx context.Context, v *view, node string) error {
	if n := v.node(node); !r.marks[node].undrain || n.Evacuating || n.Removing {
		if n.Status != "available" {
			r.Say(node + ": stays drained, because this restart did not drain it")
		}
		return nil
	}
	err := r.until(ctx, "undraining "+node, r.StepTimeout, func(ctx context.Context) error {
		_, err := r.Cluster.UndrainNode(ctx, node)
		return err
	})
	if err == nil {
		r.Say(node + ": is in service again")
	}
	return err
}

// verify compares the copies of the groups on the restarted nodes.
func (r *Run) verify(ctx context.Context, turns []Turn) (*Outcome, error) {
	v, err := r.await(ctx, "listing the groups", r.StepTimeout, func(*view) error { return nil })
	if err != nil {
		return nil, err
	}
	out := &Outcome{Verified: []string{}}
	for _, t := range turns {
		out.Nodes = append(out.Nodes, Restarted{t.Node, v.node(t.Node).Status, v.node(t.Node).Version})
	}
	for _, g := range v.Groups {
		if !slices.ContainsFunc(turns, func(t Turn) bool { return g.copyOn(t.Node) != nil }) {
			continue
		}
		r.Say("comparing the copies of " + g.Name)
		if err := r.compare(ctx, v, g.Name, turns); err != nil {
			return nil, err
		}
		out.Verified = append(out.Verified, g.Name)
	}
	return out, nil
}

func (r *Run) compare(ctx context.Context, v *view, group string, turns []Turn) error {
	doing := "comparing the copies of " + group
	result, err := r.Cluster.Verify(ctx, group, r.StepTimeout)
	switch {
	case ctx.Err() != nil:
		return interrupted(doing)
	case err != nil:
		return fmt.Errorf("%s: %w", doing, err)
	case result.Differ() || result.Complete() && !result.Equal:
		return fmt.Errorf("the copies of %s differ at revision %d: lockstep verify %s shows them", group, result.Revision, group)
	}
	for _, p := range result.Partitions {
		leftOut := !slices.ContainsFunc(turns, func(t Turn) bool { return t.Node == p.Node })
		switch {
		case p.Error == "":
		case leftOut && v.node(p.Node).Status == "unavailable":
			r.Say(fmt.Sprintf("the copy of %s on %s was not compared, because that node is unavailable", group, p.Node))
		default:
			return cli.Exit(cli.ExitUnavailable, fmt.Errorf("the copy of %s on %s could not be compared: %s", group, p.Node, p.Error))
		}
	}
	return nil
}

// removeMarks removes the chosen marks, that of stepVerified last.
func (r *Run) removeMarks(ctx context.Context, chosen func(mark) bool) error {
	for _, last := range []bool{false, true} {
		for _, node := range slices.Sorted(maps.Keys(r.marks)) {
			if m := r.marks[node]; chosen(m) && last == (m.step == stepVerified) {
				if err := r.removeMark(ctx, node); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// Cancel ends an unfinished restart: it undrains what that has drained, and forgets its progress.
func (r *Run) Cancel(ctx context.Context) error {
	v, err := r.begin(ctx)
	if err != nil {
		return err
	}
	if len(r.marks) == 0 {
		r.Say("nothing to do: no restart is unfinished")
		return nil
	}
	for _, node := range slices.Sorted(maps.Keys(r.marks)) {
		if !r.marks[node].begun() {
			r.Say(node + ": was restarted")
		} else if err := r.undrain(ctx, v, node); err != nil {
			return err
		}
	}
	if err = r.removeMarks(ctx, func(mark) bool { return true }); err == nil {
		r.Say("the restart is cancelled")
	}
	return err
}

// Left describes what a run that has stopped leaves behind. It is empty if that is nothing.
func (r *Run) Left() string {
	var done, sentences []string
	for _, node := range slices.Sorted(maps.Keys(r.marks)) {
		if m := r.marks[node]; !m.begun() {
			done = append(done, node)
		} else if m.undrain {
			sentences = append(sentences, node+" is unfinished, and stays drained.")
		} else {
			sentences = append(sentences, node+" is unfinished.")
		}
	}
	if len(done) > 0 {
		sentences = slices.Insert(sentences, 0, "Restarted: "+strings.Join(done, ", ")+".")
	}
	return strings.Join(sentences, " ")
}
