package node_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"lockstep/router/node"
	"lockstep/testdata/bank"
)

// shared is the cluster of three behind sharedCluster. TestMain stops it.
var shared struct {
	start sync.Once
	err   error
	dir   string
	nodes []member
	banks atomic.Int64
}

// sharedCluster is like cluster, but all its callers use the same three nodes. Each gets a bank
// with a name of its own, and derives the names of other groups and of tasks from it. A caller must
// not stop a node or change anything that concerns the whole cluster. Slow tests don't use the
// cluster, because it would idle for minutes beside them.
func sharedCluster(t *testing.T, nodes, copies int) []*member {
	t.Helper()
	if shared.start.Do(func() { shared.err = startShared() }); shared.err != nil {
		t.Fatalf("start the shared cluster: %v", shared.err)
	}
	name := fmt.Sprint("bank-", shared.banks.Add(1))
	var all []*member
	for _, m := range shared.nodes[:nodes] {
		m.t, m.bank = t, name
		all = append(all, &m)
	}
	if copies > 0 {
		all[0].createOwn(name, []string{"n1", "n2", "n3"}[:copies]...)
		all[0].must("PUT", all[0].bankPath()+"/schema", bank.Schema)
	}
	return all
}

// createOwn creates a group that is deleted after the test, because even idle groups cost time.
func (m *member) createOwn(group string, nodes ...string) {
	m.t.Helper()
	m.must("POST", "/v1/groups", fmt.Sprintf(`{"name": %q, "nodes": ["%s"]}`, group, strings.Join(nodes, `", "`)))
	m.t.Cleanup(func() { m.ask("DELETE", "/v1/groups/"+group+"?wait=false", "", nil) })
}

// startShared takes no test, because the nodes outlive the one that comes first.
func startShared() (err error) {
	if shared.dir, err = os.MkdirTemp("", "lockstep-shared-"); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	var join []string
	for _, name := range []string{"n1", "n2", "n3"} {
		cfg, err := localConfig(name, shared.dir, join...)
		if err != nil {
			return err
		}
		node.Patient(&cfg)
		cfg.Overrides.NoSuccessor = func() bool { return true } // they only stop together
		n, err := node.Start(ctx, cfg)
		if err != nil {
			return err
		}
		shared.nodes, join = append(shared.nodes, member{cfg: cfg, Node: n}), []string{cfg.Raft}
		select {
		case <-n.Ready():
		case err := <-n.Failed():
			return fmt.Errorf("%s can't go on: %w", name, err)
		case <-ctx.Done():
			return fmt.Errorf("%s is not ready: %v", name, n.Unready())
		}
	}
	return nil
}

// stopShared does nothing if no test has used the cluster.
func stopShared() (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for _, m := range shared.nodes {
		err = errors.Join(err, m.Stop(ctx))
	}
	return errors.Join(err, os.RemoveAll(shared.dir))
}
