package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"lockstep/router/client"
	"lockstep/router/tasks"
)

// awaitHolder waits until a node holds the task. After a timeout, the error starts with done and
// gives the reason.
func awaitHolder(ctx context.Context, cl *client.Client, t *client.Task, done string) (*client.Task, error) {
	for t.Status != "assigned" {
		last := t.Epoch
		for _, h := range t.Holders {
			last = max(last, h.Epoch)
		}
		next, err := cl.AwaitTask(ctx, t.Group, t.Task, last)
		if err != nil && !errors.Is(err, context.DeadlineExceeded) {
			return nil, err
		}
		if err == nil {
			t = next
		}
		if t.Status != "assigned" && (err != nil || ctx.Err() != nil) {
			why := ""
			if t.Why != "" {
				why = ": " + t.Why
			}
			return nil, exit(exitUnavailable, fmt.Errorf("%s, and nobody holds it yet%s (lockstep policy explain %s --group %s shows the reason for each node)", done, why, t.Task, t.Group))
		}
	}
	return t, nil
}

// acceptTimeout is how long a new holder has to accept or refuse its task.
const acceptTimeout = 3 * time.Second

// awaitAccepted waits a moment for a holder that accepts the task. If a node can't run it,
// the task moves on, so a refusal is final only if it lasts.
func awaitAccepted(ctx context.Context, cl *client.Client, t *client.Task) (*client.Task, error) {
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	limit := time.After(acceptTimeout)
	var refusal error
	for len(t.Run) > 0 || t.Webhook != "" {
		if ok, err := accepted(t); ok {
			return t, nil
		} else if err != nil {
			refusal = exit(exitRefused, err)
		}
		select {
		case <-tick.C:
		case <-limit:
			return t, refusal
		case <-ctx.Done():
			return t, refusal
		}
		next, err := cl.Task(ctx, t.Group, t.Task)
		if err != nil {
			return nil, cmp.Or(refusal, err)
		}
		if next.Epoch != t.Epoch {
			limit = time.After(acceptTimeout)
		}
		t = next
	}
	return t, nil
}

// accepted reports whether the holder has started the task, or why it can't. It returns neither
// while that is unknown.
func accepted(t *client.Task) (bool, error) {
	e := t.Execution
	if e == nil {
		return false, nil
	}
	switch phase := tasks.Phase(e.Phase); {
	case phase == tasks.PhaseRefused:
		return false, fmt.Errorf("the task is defined, but its holder %s refuses it: %s", t.Holder, e.Detail)
	case phase == tasks.PhaseRunning:
		return e.PID != 0, nil
	case phase == "", phase == tasks.PhasePaused, phase == tasks.PhaseStopping:
		return false, nil
	case len(t.Run) > 0 && strings.HasPrefix(e.Exit, tasks.NotStarted):
		return false, fmt.Errorf("the task is defined, but on its holder %s %s", t.Holder, e.Exit)
	}
	return true, nil
}
