package trial

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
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
	s, err := d.cluster.Client().Status(ctx)
	if err != nil {
		return "", fmt.Errorf("reading the cluster's status: %w", err)
	}
	before := primaryOf(s, d.cluster.Group)
	wanted, err := cluster.Successor(s, d.cluster.Group)
	if err != nil {
		return "", err
	}
	const policy = "evening-shift"
	if err := d.prefer(ctx, policy, "primary", wanted); err != nil {
		return "", err
	}
	began := time.Now()
	within, cancel := context.WithTimeout(ctx, load.RecoveryTime)
	defer cancel()
	err = await.Until(within, "the policy has moved the primary", func(ctx context.Context) error {
		s, err := d.cluster.Client().Status(ctx)
		if err != nil {
			return err
		}
		if now := primaryOf(s, d.cluster.Group); now != wanted {
			return fmt.Errorf("the primary is %q, want %s", now, wanted)
		}
		return nil
	})
	if err != nil {
		return "", err
	}
	took := time.Since(began)
	return fmt.Sprintf("a policy prefers %s as the primary; it took over from %s after %.1f s", wanted, before, took.Seconds()), d.deletePolicy(ctx, policy)
}

// heldTask is the state of a task.
type heldTask struct {
	Holder string `json:"holder"`
	Epoch  uint64 `json:"epoch"`
	Reason string `json:"reason"`
}

// taskAt waits until a task has a holder; the given one unless it is empty.
func (d *day) taskAt(ctx context.Context, task, holder string) (h heldTask, err error) {
	ctx, cancel := context.WithTimeout(ctx, load.RecoveryTime)
	defer cancel()
	err = await.Until(ctx, "task "+task+" has its holder", func(ctx context.Context) error {
		answer, err := d.cluster.Request(ctx, "GET", "/v1/tasks/"+url.PathEscape(task), nil)
		if err != nil {
			return err
		}
		if err := json.Unmarshal(answer, &h); err != nil {
			return fmt.Errorf("reading the task %s: %w: %.300s", task, err, answer)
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
