package trial

import (
	"context"
	"fmt"
	"strings"
	"time"

	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/router/client"
)

// dayTask is an application's task. One node of the group holds it at a time.
const dayTask = "mailer"

// prefer writes a policy that prefers the given nodes for a task of the clients' group.
func (d *day) prefer(ctx context.Context, policy, task string, nodes ...string) error {
	doc := map[string]any{
		"policy": policy, "task": task, "groups": fmt.Sprintf("group.name == '%s'", d.cluster.Group),
		"prefer": []map[string]any{{"expr": fmt.Sprintf("node.name in ['%s']", strings.Join(nodes, "', '")), "weight": 10}},
		"hold":   "0s", "margin": 1, "priority": 10,
	}
	_, err := d.cluster.Request(ctx, "PUT", "/v1/policies/"+policy, doc)
	return err
}

func (d *day) deletePolicy(ctx context.Context, policy string) error {
	_, err := d.cluster.Request(ctx, "DELETE", "/v1/policies/"+policy, nil)
	return err
}

// changePolicy writes a policy that prefers another primary, and deletes it when the primary has
// moved.
func changePolicy(ctx context.Context, d *day) (string, error) {
	before, wanted, err := harness.Succession(ctx, d.cluster)
	if err != nil {
		return "", err
	}
	const policy = "evening-shift"
	if err := d.prefer(ctx, policy, "primary", wanted); err != nil {
		return "", err
	}
	began := time.Now()
	if err := d.awaitPrimary(ctx, load.RecoveryTime, wanted); err != nil {
		return "", err
	}
	took := time.Since(began)
	return fmt.Sprintf("a policy prefers %s as the primary; it took over from %s after %.1f s", wanted, before, took.Seconds()), d.deletePolicy(ctx, policy)
}

// taskAt waits until a task has a holder; the given one unless it is empty.
func (d *day) taskAt(ctx context.Context, task, holder string) (h *client.Task, err error) {
	err = harness.Await(ctx, load.RecoveryTime, "task "+task+" has its holder", func(ctx context.Context) (err error) {
		if h, err = d.cluster.Client().Task(ctx, "", task); err != nil {
			return err
		}
		if h.Holder == "" || holder != "" && h.Holder != holder {
			return fmt.Errorf("its holder is %q", h.Holder)
		}
		return nil
	})
	return h, err
}

// moveTask defines a task of an application, and moves it with a policy.
func moveTask(ctx context.Context, d *day) (string, error) {
	if _, err := d.cluster.Request(ctx, "PUT", "/v1/tasks/"+dayTask, map[string]string{"group": d.cluster.Group}); err != nil {
		return "", err
	}
	first, err := d.taskAt(ctx, dayTask, "")
	if err != nil {
		return "", err
	}
	have, err := d.copies(ctx, d.cluster.Group)
	if err != nil {
		return "", err
	}
	wanted := have[0]
	if wanted == first.Holder {
		wanted = have[1]
	}
	const policy = "mail-elsewhere"
	if err := d.prefer(ctx, policy, dayTask, wanted); err != nil {
		return "", err
	}
	next, err := d.taskAt(ctx, dayTask, wanted)
	if err != nil {
		return "", err
	}
	if next.Epoch <= first.Epoch {
		return "", fmt.Errorf("task %s moved from %s to %s, but its epoch changed from %d to %d", dayTask, first.Holder, wanted, first.Epoch, next.Epoch)
	}
	what := fmt.Sprintf("task %s moved from %s (epoch %d) to %s (epoch %d), reason %s", dayTask, first.Holder, first.Epoch, next.Holder, next.Epoch, next.Reason)
	if err := d.deletePolicy(ctx, policy); err != nil {
		return "", err
	}
	_, err = d.cluster.Request(ctx, "DELETE", "/v1/tasks/"+dayTask, nil)
	return what, err
}
