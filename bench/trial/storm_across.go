package trial

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/bench/serial"
	"lockstep/router/client"
)

// stormGroups is the number of groups that a storm's transactions span.
const stormGroups = 3

// acrossTrial contains a storm's clients that send transactions across groups.
type acrossTrial struct {
	groups   []string // the first one is the cluster's own
	payments *payments
	lister   *lister
}

// addStormGroup creates the i-th group after the cluster's own. Each leaves out another node, so that a
// fault can stop one group and spare the others, and so that nodes serve groups of which they have no copy.
func addStormGroup(ctx context.Context, c *cluster.Cluster, name string, i int, schema string) error {
	g, nodes := client.Group{Name: name}, c.Nodes()
	for n := range cluster.DefaultNodes {
		g.Nodes = append(g.Nodes, nodes[(i+n)%len(nodes)].Name)
	}
	if _, err := c.Client().CreateGroup(ctx, g); err != nil {
		return fmt.Errorf("creating the group %s: %w", name, err)
	}
	_, err := c.EnsureGroup(ctx, name, schema)
	return err
}

// newAcrossTrial adds groups to the cluster's own.
func newAcrossTrial(ctx context.Context, c *cluster.Cluster, seed uint64) (*acrossTrial, error) {
	groups := []string{c.Group}
	for i := 1; i < stormGroups; i++ {
		groups = append(groups, fmt.Sprintf("%s-%d", c.Group, i+1))
		if err := addStormGroup(ctx, c, groups[i], i, trialSchema); err != nil {
			return nil, err
		}
	}
	run := load.NewRun()
	t := &acrossTrial{
		groups:   groups,
		payments: &payments{cluster: c, groups: groups, run: run, seed: seed},
		lister:   &lister{cluster: c, across: groups, run: run, seed: seed, origin: time.Now()},
	}
	return t, t.payments.prepare(ctx)
}

// work runs the clients until stop closes.
func (t *acrossTrial) work(ctx context.Context, stop <-chan struct{}) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return t.payments.work(ctx, stop) })
	g.Go(func() error { return t.lister.work(ctx, stop) })
	return g.Wait()
}

func (t *acrossTrial) check(ctx context.Context) (check.Results, error) {
	checks, err := t.payments.check(ctx)
	lists := checkLists(t.lister.history)
	lists.Name = "across_serialisable"
	return append(checks, lists), err
}

// visitAcross sends each operation as a part in its list's group, and returns the lists that they
// saw. A single append is an ordinary transaction, which must respect the others' marks. There are
// no queries: two of them may see one transaction in one group and not yet in another.
func (l *lister) visitAcross(ctx context.Context, cl *client.Client, ops []serial.Op, id string) (json.RawMessage, error) {
	groupOf := func(name string) string { return l.across[crc32.ChecksumIEEE([]byte(name))%uint32(len(l.across))] }
	if len(ops) == 1 && !ops[0].Read {
		return visit(ctx, cl, groupOf(ops[0].List), ops, id)
	}
	t := client.Across{ID: id, Parts: make([]client.Part, len(ops))}
	for i, op := range ops {
		t.Parts[i].Group = groupOf(op.List)
		if err := json.Unmarshal(listDocument(ops[i:i+1]), &t.Parts[i]); err != nil {
			return nil, err
		}
	}
	o, err := cl.TransactAcross(ctx, groupOf(id), t)
	if err != nil {
		return nil, err
	}
	var seen []json.RawMessage
	for _, part := range o.Parts {
		var lists []json.RawMessage
		if err := json.Unmarshal(part.Result, &lists); err != nil {
			return nil, err
		}
		seen = append(seen, lists...)
	}
	return json.Marshal(seen)
}
