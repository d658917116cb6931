package client

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"lockstep/txlog/sleep"
)

// rolloutPoll is the time between two questions about a rollout.
const rolloutPoll = 100 * time.Millisecond

// Values of TaskRollout.Status.
const (
	RolloutRunning   = "running"   // holders get the new version, one at a time
	RolloutDone      = "done"      // all have it
	RolloutReturning = "returning" // it has failed, and holders get the former version back
	RolloutFailed    = "failed"    // all have the former version again
)

// TaskRollout describes how a version of a deployed task replaces another.
type TaskRollout struct {
	ID      uint64    `json:"id"`   // later rollouts have higher ones
	From    string    `json:"from"` // empty for the first version
	To      string    `json:"to"`
	Status  string    `json:"status"`
	Started time.Time `json:"started"`
	Ended   time.Time `json:"ended"`
	Passed  []string  `json:"passed"` // the slots where the new version has passed
	Slot    string    `json:"slot"`   // the one that changes now
	Why     string    `json:"why"`    // what it waits for, or why it has failed
	Node    string    `json:"node"`
	Output  []string  `json:"output"` // the last lines of the failed version, which can be any text
	Down    string    `json:"down"`   // where and why the former version doesn't stay up after its return
}

// ShortVersion abbreviates the id of a version for people.
func ShortVersion(id string) string { return id[:min(len(id), 12)] }

// RolloutError says that a version has not become the current one.
type RolloutError struct {
	Task, Version string
	// Failed is the version's rollout. It is nil if somebody changed or deleted the task before the
	// version had passed or failed.
	Failed *TaskRollout
	// ReplacedBy is the version that was deployed then, if any.
	ReplacedBy string
	// Down is set if the version is the one that has returned after another's failure, and doesn't stay up.
	Down string
}

func (e *RolloutError) Error() string {
	text := fmt.Sprintf("version %s of %s ", ShortVersion(e.Version), e.Task)
	switch {
	case e.Failed != nil && e.Failed.Node != "":
		return text + "has failed on " + e.Failed.Node + ": " + e.Failed.Why
	case e.Failed != nil:
		return text + "has failed: " + e.Failed.Why
	case e.Down != "":
		return text + "doesn't stay up: " + e.Down
	case e.ReplacedBy != "":
		return text + "was replaced by version " + ShortVersion(e.ReplacedBy) + " before it was seen to pass"
	}
	return text + "has not passed: the task was deleted, or defined without a program"
}

// Deployment is a version that was given to the cluster. The cluster rolls it out, whether anybody
// waits for that or not.
type Deployment struct {
	Version string // its id
	Task    *Task  // as last seen

	client *Client
	failed *TaskRollout
}

// Await waits until all holders run the version. If that fails, it waits until they have the former
// one again, and returns a *RolloutError. progress, if set, gets each state of the task.
//
// Await continues through failovers. It gives up when ctx ends, or when no server has answered for
// Config.Timeout.
func (d *Deployment) Await(ctx context.Context, progress func(*Task)) error {
	ctx = d.client.KeepCaller(ctx)
	r := d.Task.Rollout
	wasNew := r != nil && r.To == d.Version && r.From != d.Version
	for {
		if progress != nil {
			progress(d.Task)
		}
		if ended, err := d.verdict(wasNew); ended {
			return err
		}
		switch err := d.refresh(ctx); {
		case err == nil:
		case d.failed != nil || HasCode(err, "not_found"):
			return d.failure("")
		default:
			return err
		}
	}
}

// verdict judges the last state. wasNew says that the version was on its way to replace another, so
// that only passing can have made it the current one.
func (d *Deployment) verdict(wasNew bool) (ended bool, err error) {
	r := d.Task.Rollout
	switch {
	case d.failed != nil && (r == nil || r.ID != d.failed.ID):
		return true, d.failure("")
	case r == nil:
		if d.Task.Deployed == d.Version {
			return true, nil
		}
		return true, d.failure(d.Task.Deployed)
	case r.To == d.Version && (r.Status == RolloutReturning || r.Status == RolloutFailed):
		d.failed = r
		return r.Status == RolloutFailed, d.failure("")
	case r.To == d.Version:
		return r.Status == RolloutDone, nil
	case r.From == d.Version && wasNew: // it has passed, and another has followed
		return true, nil
	case r.From == d.Version && r.Status == RolloutFailed && r.Down != "":
		return true, &RolloutError{Task: d.Task.Task, Version: d.Version, Down: r.Down}
	case r.From == d.Version && (r.Status == RolloutReturning || r.Status == RolloutFailed): // another is taken back
		return r.Status == RolloutFailed, nil
	}
	return true, d.failure(r.To)
}

func (d *Deployment) failure(replacedBy string) error {
	return &RolloutError{Task: d.Task.Task, Version: d.Version, Failed: d.failed, ReplacedBy: replacedBy}
}

// refresh reads the task again after a pause. It skips the states of nodes that are behind.
func (d *Deployment) refresh(ctx context.Context) error {
	for began := time.Now(); sleep.For(ctx, rolloutPoll); {
		asking, cancel := context.WithTimeout(ctx, d.client.cfg.Timeout)
		t, err := d.client.Task(asking, d.Task.Group, d.Task.Task)
		cancel()
		switch {
		case err == nil && t.lastChange() >= d.Task.lastChange():
			d.Task = t
			return nil
		case ctx.Err() != nil:
		case err != nil && !isOutage(err):
			return err
		case time.Since(began) >= d.client.cfg.Timeout:
			return cmp.Or[error](err, &Problem{Status: http.StatusServiceUnavailable, Code: "starting", Outcome: NotApplied, Retryable: true, Detail: "the node that answers doesn't know the rollout yet"})
		}
	}
	return ctx.Err()
}

// lastChange returns the revision of the catalog at which somebody last defined the task.
func (t *Task) lastChange() uint64 {
	if t.Rollout != nil {
		return t.Rollout.ID
	}
	return t.Version
}
