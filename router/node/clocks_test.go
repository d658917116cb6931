package node_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/testdata/bank"
)

// wrongClock is a machine's clock that can be set wrong.
type wrongClock struct{ off atomic.Int64 }

func (c *wrongClock) now() time.Time { return time.Now().Add(time.Duration(c.off.Load())) }

// txNow returns tx.now of a transaction sent to the node.
func (m *member) txNow() time.Time {
	m.t.Helper()
	var o struct{ Time time.Time }
	if err := json.Unmarshal([]byte(m.must("POST", "/v1/groups/bank/transactions", `{"steps": []}`)), &o); err != nil {
		m.t.Fatal(err)
	}
	return o.Time
}

// near checks that a group's time is close to real time.
func near(at time.Time) error {
	if off := time.Since(at); off.Abs() > 2*time.Second {
		return fmt.Errorf("tx.now is %v, real time %v", at, time.Now().UTC())
	}
	return nil
}

// The group's time follows the majority of clocks, not the primary's. Status names the wrong clock.
func TestSlowAPrimaryWithAWrongClock(t *testing.T) {
	t.Parallel()
	clocks := make([]wrongClock, 3)
	var nodes []*member
	for i := range clocks {
		var join []string
		if i > 0 {
			join = []string{nodes[0].cfg.Raft}
		}
		m := newMember(t, fmt.Sprintf("n%d", i+1), join...)
		node.SetClock(&m.cfg, clocks[i].now)
		m.start()
		nodes = append(nodes, m)
	}
	for _, n := range nodes {
		<-n.Ready()
	}
	nodes[0].must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1", "n2", "n3"]}`)
	nodes[0].must("PUT", "/v1/groups/bank/schema", bank.Schema)
	eventually(t, func() error {
		if status, _, text := nodes[0].ask("POST", "/v1/groups/bank/primary", "application/json", []byte(`{"node": "n2"}`)); status != 200 {
			return fmt.Errorf("handing over: %d %s", status, text)
		}
		return nil
	})
	for _, off := range []time.Duration{8 * time.Hour, -8 * time.Hour, 0} {
		clocks[1].off.Store(int64(off))
		for range 20 {
			if err := near(nodes[1].txNow()); err != nil {
				t.Fatalf("the primary's clock is %v off: %v", off, err)
			}
		}
		awaits(t, fmt.Sprintf("status tells that the clock of n2 is %v off", off), func() bool {
			var s api.ClusterStatus
			if err := json.Unmarshal([]byte(nodes[0].must("GET", "/v1/status", "")), &s); err != nil {
				t.Fatal(err)
			}
			told := false
			for _, x := range s.Troubles {
				told = told || x.Node == "n2" && strings.Contains(x.What, "the clock of n2")
			}
			return told == (off != 0)
		})
	}
	// A new token is valid immediately at every node.
	clocks[1].off.Store(int64(-8 * time.Hour))
	nodes[1].stop()
	nodes[1].start()
	<-nodes[1].Ready()
	// At first it knows only its own clock. With all three, it detects that its own is wrong.
	awaits(t, "n2 tells that its clock is wrong", func() bool {
		return strings.Contains(nodes[1].must("GET", "/v1/status", ""), "the clock of n2 is")
	})
	admin := nodes[0].grant("", "admin", "admin")
	awaits(t, "every node knows callers", func() bool {
		status, _ := nodes[0].as(admin, "PUT", "/v1/auth", `{"enabled": true}`)
		return status == 200
	})
	var made struct{ Token string }
	status, text := nodes[1].as(admin, "POST", "/v1/auth/tokens", `{"name": "till", "roles": ["writer"], "expires": "1h"}`)
	if err := json.Unmarshal([]byte(text), &made); status != 201 || err != nil {
		t.Fatalf("making a token: %d %s", status, text)
	}
	for _, n := range nodes {
		eventually(t, func() error {
			if status, text := n.as(made.Token, "POST", "/v1/groups/bank/transactions", `{"steps": []}`); status != 200 {
				return fmt.Errorf("a new token at %s: %d %s", n.cfg.Name, status, text)
			}
			return nil
		})
	}
}
