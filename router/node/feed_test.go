package node_test

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/txlog/testkit/wait"
)

// A node keeps forwarding requests until its new replica has caught up. Otherwise requests would
// wait for the replica, possibly until their deadline.
func TestSlowNodeAnswersWhileItsReplicaJoins(t *testing.T) {
	t.Parallel()
	var closed atomic.Bool
	closed.Store(true)
	opened := make(chan struct{})
	open := sync.OnceFunc(func() { close(opened) })
	nodes := cluster(t, 4, 3, func(cfg *node.Config) {
		name := cfg.Name
		node.Halt(cfg, func(step string) bool {
			if name == "n4" && step == "opened bank" {
				open()
			}
			return strings.HasPrefix(step, "let in") && closed.Load()
		})
	})
	n4 := nodes[3]
	n4.must("POST", "/v1/groups/bank/partitions?wait=false", `{"node": "n4"}`)
	wait.For(t, "n4 to open its copy", opened)
	began := time.Now()
	n4.must("POST", "/v1/groups/bank/transactions?timeout=60", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 1}}`)
	n4.must("GET", "/v1/groups/bank/tables/accounts/rows?key=a&timeout=60", "")
	if took := time.Since(began); took > 30*time.Second {
		t.Errorf("answers took %v while the replica waited to join", took)
	}
	closed.Store(false)
	n4.until("its copy is there", func(g api.GroupStatus) bool {
		for _, p := range g.Partitions {
			if p.Node == "n4" {
				return p.Role == "subscriber" && p.Status == "available"
			}
		}
		return false
	})
	n4.must("GET", "/v1/groups/bank/tables/accounts/rows?key=a&consistency=local", "")
}

// A restarted node gets forwarded requests before it has opened its replicas. The forwarder must
// retry, here at the same node, because no other has a replica.
func TestANodeThatOpensItsCopyIsAskedAgain(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 3, 1)
	n1, n2 := nodes[0], nodes[1]
	n1.stop()
	asked, over := make(chan struct{}), make(chan (<-chan struct{}), 1)
	node.Halt(&n1.cfg, func(step string) bool {
		if step == "opened bank" {
			select {
			case <-asked:
			case <-<-over:
			}
		}
		return false
	})
	n1.start()
	over <- n1.Over()
	go func() {
		defer close(asked)
		n1.awaitMetric(`lockstep_http_problems_total{code="no_primary"}`) // it is asked before it has opened its replica
	}()
	n2.must("POST", "/v1/groups/bank/transactions?timeout=60", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 1}}`)
	<-asked
}
