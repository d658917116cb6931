package node_test

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/txlog/testkit/wait"
)

// Nodes bootstrap a cluster together. A node that lost its data never starts a second cluster, even
// if the others don't answer.
func TestSlowNodesBeginTogether(t *testing.T) {
	simulate(t, testNodesBeginTogether)
}

func testNodesBeginTogether(t *testing.T) {
	nodes := begin(t, "lan")
	n1, others := nodes[0], nodes[1:]
	for _, m := range nodes {
		m.stop()
	}
	n1.cfg.Data = filepath.Join(t.TempDir(), "n1")
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if _, err := node.Start(ctx, n1.cfg); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("without its data, and the others silent: %v", err)
	}

	refused := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		n, err := node.Start(ctx, n1.cfg)
		if err == nil {
			err = errors.Join(errors.New("it starts"), n.Stop(ctx))
		}
		refused <- err
	}()
	awaits(t, "n1 waits for the others", func() bool {
		conn, err := simulated.newProcess().Dial(t.Context(), n1.cfg.Raft)
		return err == nil && conn.Close() == nil
	})
	for _, m := range others { // its lack of a cluster doesn't delay them
		m.start()
	}
	for _, m := range others {
		m.awaitReady()
	}
	if err := <-refused; !strings.Contains(err.Error(), "--replace") {
		t.Errorf("without its data: %v", err)
	}
}

// If elections take seconds, the others belong to no cluster for that long.
func TestNodesBeginTogetherFarApart(t *testing.T) {
	simulate(t, testNodesBeginTogetherFarApart)
}

func testNodesBeginTogetherFarApart(t *testing.T) {
	begin(t, "wan")
}

// If all nodes only join, they wait for each other and report what is missing.
func TestNodesThatAllJoinSayHowToBegin(t *testing.T) {
	simulate(t, testNodesThatAllJoinSayHowToBegin)
}

func testNodesThatAllJoinSayHowToBegin(t *testing.T) {
	n1, n2 := newMember(t, "n1"), newMember(t, "n2")
	for _, m := range []*member{n1, n2} {
		m.cfg.Join, m.cfg.Bootstrap = []string{n1.cfg.Raft, n2.cfg.Raft}, false
	}
	ctx, cancel := context.WithCancel(context.Background())
	other := make(chan error, 1)
	go func() {
		_, err := node.Start(ctx, n2.cfg)
		other <- err
	}()
	const missing = "start each node with --bootstrap too"
	var logs logBuffer
	n1.cfg.Log = logs.logger()
	one := make(chan error, 1)
	go func() {
		_, err := node.Start(ctx, n1.cfg)
		one <- err
	}()
	wait.Until(t, "the log says how to begin", func() (string, bool) { text := logs.String(); return text, strings.Contains(text, missing) })
	cancel()
	if err := wait.For(t, "n1 to give up", one); err == nil || !strings.Contains(err.Error(), missing) {
		t.Errorf("two nodes that wait for each other: %v", err)
	}
	if wait.For(t, "n2 to give up", other) == nil {
		t.Error("n2 starts without a cluster")
	}
}

// begin bootstraps three nodes together, and waits until all vote.
func begin(t *testing.T, profile string) []*member {
	t.Helper()
	nodes := []*member{newMember(t, "n1"), newMember(t, "n2"), newMember(t, "n3")}
	var all []string
	for _, m := range nodes {
		all = append(all, m.cfg.Raft)
	}
	var starting sync.WaitGroup
	for _, m := range nodes {
		m.cfg.Join, m.cfg.Profile = all, profile // each also has Bootstrap
		t.Cleanup(m.stop)
		starting.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), patience)
			defer cancel()
			var err error
			if m.Node, err = node.Start(ctx, m.cfg); err != nil {
				t.Errorf("%s: %v", m.cfg.Name, err)
			}
		})
	}
	starting.Wait()
	if t.Failed() {
		t.FailNow()
	}
	for _, m := range nodes {
		m.awaitReady()
	}
	awaits(t, "all vote in one cluster", func() bool {
		return !slices.ContainsFunc(nodes, func(m *member) bool {
			part := nodes[0].node(m.cfg.Name).Catalog
			return part != "leader" && part != "voter"
		})
	})
	return nodes
}

// Unreachable nodes are not lost. All nodes restart, first with swapped addresses, then with new
// ones. Each time they find each other and keep their data.
func TestSlowAllNodesGetOtherAddresses(t *testing.T) {
	simulate(t, testAllNodesGetOtherAddresses)
}

func testAllNodesGetOtherAddresses(t *testing.T) {
	nodes := three(t)
	open := func(id string) {
		t.Helper()
		nodes[0].must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "`+id+`", "owner": "O", "balance": 100}}`)
	}
	restart := func(raft ...string) {
		for _, n := range nodes {
			n.crash()
		}
		for i, n := range nodes {
			n.cfg.Raft, n.cfg.Bootstrap, n.cfg.Join = raft[i], false, nil
			n.start()
		}
	}
	open("a")
	restart(nodes[1].cfg.Raft, nodes[2].cfg.Raft, nodes[0].cfg.Raft)
	for _, n := range nodes {
		n.awaitReady()
	}
	open("b")
	restart(freeAddress(t), freeAddress(t), freeAddress(t))
	s := nodes[0].untilStatus("the others are looked for at their former addresses", func(s *api.ClusterStatus) bool {
		return s.Catalog.Status == api.HealthNoQuorum
	})
	for _, x := range s.Troubles {
		run, join, lost := strings.Index(x.Do, "run"), strings.Index(x.Do, "--join"), strings.Index(x.Do, "lockstep")
		if x.Severity == api.Critical && (run < 0 || join < run || lost >= 0 && lost < join) {
			t.Errorf("%s: want advice to check the nodes first, then --join; got %s", x.What, x.Do)
		}
	}
	// Follow the advice: give one node the addresses, and the others learn them from it.
	nodes[0].stop()
	nodes[0].cfg.Join = []string{nodes[1].cfg.Raft, nodes[2].cfg.Raft}
	nodes[0].start()
	for _, n := range nodes {
		n.awaitReady()
	}
	open("c")
	if r := nodes[2].verify(); !r.Equal || len(r.Partitions) != 3 || r.Revision < 4 {
		t.Errorf("the replicas are %+v", r)
	}
}
