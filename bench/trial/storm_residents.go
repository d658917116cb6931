package trial

import (
	"context"
	"fmt"
	"slices"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/router/client"
)

// guaranteeFormat is the first format with quotas, primaries that spread, and a require that is a guarantee.
const guaranteeFormat = 10

// residentTrial has a group and its fork, which a policy keeps off the last node. Both heal, and that node is the only one
// without a copy, so each fault and each drain is a reason to use it. The group also has a quota (storm_quota.go).
type residentTrial struct {
	cluster     *cluster.Cluster
	group, fork string
	allowed     []*cluster.Node
	forbidden   *cluster.Node
	secret      string // is in every row

	quota    quotaCycle
	refusals int // by the policy
}

// newResidentTrial returns nil if the nodes' version gives no such guarantee.
func newResidentTrial(ctx context.Context, c *cluster.Cluster) (*residentTrial, error) {
	if guarantees, err := c.HasFormat(ctx, guaranteeFormat); err != nil || !guarantees {
		return nil, err
	}
	t := &residentTrial{cluster: c, group: c.Group + "-resident", fork: c.Group + "-resident-fork", secret: cluster.NewSecret()}
	t.allowed, t.forbidden = c.Nodes()[:cluster.DefaultNodes], c.Nodes()[cluster.DefaultNodes]
	if err := t.prepare(ctx); err != nil {
		return nil, fmt.Errorf("preparing %s: %w", t.group, err)
	}
	return t, nil
}

func (t *residentTrial) groups() []string { return []string{t.group, t.fork} }

// newClient returns one that prefers the forbidden node, so that the data passes through there.
func (t *residentTrial) newClient() (*client.Client, error) {
	return clientAt(t.cluster, len(t.allowed))
}

// prepare forks before the faults. A new fork has only one copy, so a fault that destroys a node's data could take it along.
func (t *residentTrial) prepare(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.StartTime)
	defer cancel()
	if err := addStormGroup(ctx, t.cluster, t.group, 0, residentSchema); err != nil {
		return err
	}
	_, err := t.cluster.Request(ctx, "PUT", "/v1/policies/residency", map[string]any{
		"policy": "residency", "task": "copy", "groups": fmt.Sprintf("group.name.startsWith('%s')", t.group),
		"require": []string{fmt.Sprintf("node.name != '%s'", t.forbidden.Name)}, // a node that is renewed keeps only its name
	})
	if err != nil {
		return err
	}
	cl, err := t.newClient()
	if err != nil {
		return err
	}
	defer cl.Close()
	if _, err := cl.PutGroupSettings(ctx, t.group, fmt.Appendf(nil, `{"moves": "heal", "heal_after": %q}`, stormHealAfter)); err != nil {
		return err
	}
	if err := t.writeRow(ctx, cl); err != nil {
		return err
	}
	forking := client.RestoreOptions{From: t.group, WithHistory: true, Copies: len(t.allowed), Wait: cluster.Patience}
	if _, err := cl.Restore(ctx, t.fork, forking, nil); err != nil {
		return err
	}
	return t.restoreCopies(ctx)
}

// work runs until stop closes.
func (t *residentTrial) work(ctx context.Context, stop <-chan struct{}) error {
	cl, err := t.newClient()
	if err != nil {
		return err
	}
	defer cl.Close()
	if err := await.Repeat(ctx, stop, func() error { return t.step(ctx, cl) }); err != nil {
		return fmt.Errorf("writing in %s: %w", t.group, err)
	}
	return nil
}

func (t *residentTrial) step(ctx context.Context, cl *client.Client) error {
	if err := t.turnQuota(ctx, cl); err != nil {
		return err
	}
	return t.askForForbidden(ctx, cl)
}

// askForForbidden asks in turn for a move and for a fork to the forbidden node. Amid faults, any error will do.
func (t *residentTrial) askForForbidden(ctx context.Context, cl *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, await.ProbeTime)
	defer cancel()
	var answer []byte
	var err error
	if t.refusals%2 == 0 {
		answer, err = cl.AddPartition(ctx, t.group, client.Partition{Node: t.forbidden.Name, Replaces: t.allowed[0].Name}, false)
	} else {
		answer, err = cl.Restore(ctx, t.group+"-stray", client.RestoreOptions{From: t.group, WithHistory: true, Nodes: []string{t.forbidden.Name}}, nil)
	}
	if err == nil {
		return fmt.Errorf("the policy forbids %s, but a request for a copy there was answered with %s", t.forbidden.Name, answer)
	}
	if client.HasCode(err, "policy_forbids") {
		t.refusals++
	}
	return nil
}

// areOn reports whether a node has copies that no other node may take. t is nil in a storm without residents.
func (t *residentTrial) areOn(n *cluster.Node) bool { return t != nil && n != t.forbidden }

// leave removes a node's copies, as the refusal of its drain advises.
func (t *residentTrial) leave(ctx context.Context, n *cluster.Node) error {
	for _, group := range t.groups() {
		if _, err := t.cluster.Request(ctx, "DELETE", cluster.PartitionsPath(group, n.Name), nil); err != nil {
			return err
		}
	}
	return nil
}

// restoringResidents undoes leave after a stroke. That must succeed, because the next wave may destroy another copy.
func restoringResidents(do strokeFunc) strokeFunc {
	return func(ctx context.Context, s *storm, k Stroke) (func() error, string, error) {
		end, what, err := do(ctx, s, k)
		if err == nil && s.residents != nil {
			err = s.residents.restoreCopies(ctx)
		}
		return end, what, err
	}
}

// restoreCopies returns when each allowed node has a vote in both groups.
func (t *residentTrial) restoreCopies(ctx context.Context) error {
	isUnsettled := func(p client.PartitionStatus) bool { return !p.Votes || p.Leaving || p.Replaces != "" }
	return persist(ctx, 0, func() error {
		for _, group := range t.groups() {
			for _, n := range t.allowed {
				if _, err := t.cluster.Request(ctx, "POST", cluster.PartitionsPath(group), client.Partition{Node: n.Name}); err != nil {
					return err
				}
			}
			g, err := harness.Group(ctx, t.cluster, group)
			if err != nil {
				return err
			}
			if len(g.Partitions) != len(t.allowed) || slices.ContainsFunc(g.Partitions, isUnsettled) {
				return fmt.Errorf("the copies of %s are %+v", group, g.Partitions)
			}
		}
		return nil
	})
}

// catchUp makes up for what the faults have prevented: a whole turn of the quota, and a refusal of each kind.
func (t *residentTrial) catchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.Patience)
	defer cancel()
	for t.quota.reached == 0 || t.quota.isLifting || t.refusals < 2 {
		if err := t.step(ctx, t.cluster.Client()); err != nil {
			return fmt.Errorf("the quota of %s is at %+v, and its policy has refused %d requests: %w", t.group, t.quota, t.refusals, err)
		}
	}
	return nil
}

// check searches the forbidden node, and compares the rows and the copies.
func (t *residentTrial) check(ctx context.Context) (check.Results, error) {
	if err := t.catchUp(ctx); err != nil {
		return nil, err
	}
	stay, err := t.cluster.CheckKeptOff(t.forbidden, t.secret)
	if err != nil {
		return nil, err
	}
	rows, err := t.checkRows(ctx)
	if err != nil {
		return nil, err
	}
	copies, err := t.cluster.CheckCopies(ctx, t.group)
	if err != nil {
		return nil, err
	}
	copies[0].Name = "resident_" + copies[0].Name
	return check.Results{stay, rows, copies[0]}, nil
}
