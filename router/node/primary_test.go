package node_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"lockstep/router/api"
	"lockstep/txlog/testkit/wait"
)

// tellers each send transfers of 1 from a to b to one node, until stop. They never retry, and
// report any answer other than a commit.
type tellers struct {
	t       *testing.T
	done    chan struct{}
	working sync.WaitGroup
	commits atomic.Int64
}

func (s *tellers) work(at *member, client *http.Client) {
	const body = `{"procedure": "transfer", "params": {"from": "a", "to": "b", "amount": 1}}`
	s.working.Go(func() {
		for {
			select {
			case <-s.done:
				return
			default:
			}
			rs, err := client.Post("http://"+at.cfg.HTTP+"/v1/groups/bank/transactions", "application/json", strings.NewReader(body))
			if err != nil {
				s.t.Errorf("at %s: %v", at.cfg.Name, err)
				return
			}
			var doc map[string]any
			err = json.NewDecoder(rs.Body).Decode(&doc)
			rs.Body.Close()
			if err != nil || rs.StatusCode != http.StatusOK {
				s.t.Errorf("at %s: %d %v, %v", at.cfg.Name, rs.StatusCode, doc, err)
				return
			}
			s.commits.Add(1)
		}
	})
}

// more waits for further commits.
func (s *tellers) more(n int64) {
	want := s.commits.Load() + n
	wait.Until(s.t, fmt.Sprintf("%d commits", want), func() (int64, bool) {
		if s.t.Failed() {
			s.t.FailNow()
		}
		n := s.commits.Load()
		return n, n >= want
	})
}

func (m *member) handOver(group, to string) (h api.Handover) {
	m.t.Helper()
	text := m.must("POST", "/v1/groups/"+group+"/primary", fmt.Sprintf(`{"node": %q}`, to))
	decode(m.t, text, &h)
	return h
}

// A handover refuses no request. Under load, the primary moves through all nodes and back, then
// stops as on SIGTERM. Every transaction is executed exactly once.
func TestSlowHandoverRefusesNothing(t *testing.T) {
	t.Parallel()
	nodes := three(t)
	nodes[0].must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 1000000}}`)
	nodes[0].must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "b", "owner": "B", "balance": 0}}`)
	work := &tellers{t: t, done: make(chan struct{})}
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 16}}
	defer client.CloseIdleConnections()
	for range 3 {
		work.work(nodes[0], client)
		work.work(nodes[1], client)
	}
	for i, to := range []string{"n1", "n2", "n3", "n2", "n1", "n3"} {
		work.more(50)
		h := nodes[i%3].handOver("bank", to)
		if h.Primary != to || h.From == "" || h.Changed != (h.From != to) {
			t.Errorf("handed over to %s: %+v", to, h)
		}
		if again := nodes[(i+1)%3].handOver("bank", to); again.Changed || again.Primary != to || again.From != to {
			t.Errorf("asked again for %s: %+v", to, again)
		}
	}
	work.more(50)
	nodes[2].stop()
	work.more(50)
	close(work.done)
	work.working.Wait()
	row := nodes[0].must("GET", "/v1/groups/bank/tables/accounts/rows?key=b", "")
	if want := fmt.Sprintf(`"balance":%d,`, work.commits.Load()); !strings.Contains(row, want) {
		t.Errorf("%d transfers of 1 were acknowledged, and b is %s", work.commits.Load(), row)
	}
	nodes[2].start()
	nodes[2].awaitReady()
	if r := nodes[0].verify(); !r.Equal {
		t.Errorf("the replicas differ: %+v", r)
	}
}

// An impossible handover is refused with the reason, and changes nothing.
func TestSlowHandoverIsRefusedWithTheReason(t *testing.T) {
	t.Parallel()
	nodes := three(t)
	nodes[0].must("POST", "/v1/groups", `{"name": "pair", "nodes": ["n1", "n2"]}`)
	refused := func(group, body string, status int, code, says string) {
		t.Helper()
		is, header, text := nodes[1].ask("POST", "/v1/groups/"+group+"/primary", "application/json", []byte(body))
		if is != status || !strings.Contains(text, `"code":"`+code+`"`) || !strings.Contains(text, says) {
			t.Errorf("%s: %d %s", body, is, text)
		}
		if is == http.StatusServiceUnavailable && header.Get("Retry-After") == "" {
			t.Errorf("%s: no Retry-After", body)
		}
	}
	refused("none", `{"node": "n1"}`, 404, "unknown_group", "none")
	refused("bank", `{"node": "n9"}`, 404, "not_found", `no node \"n9\"`)
	refused("pair", `{"node": "n3"}`, 422, "invalid", "it has no copy of the group; lockstep partition add pair n3")
	nodes[1].handOver("bank", "n1")
	nodes[1].must("POST", "/v1/nodes/n3/drain", "")
	refused("bank", `{"node": "n3"}`, 409, "node_draining", "lockstep node undrain n3")
	nodes[1].must("POST", "/v1/nodes/n3/undrain", "")
	if h := nodes[1].handOver("bank", "n3"); h.Primary != "n3" {
		t.Errorf("n3 did not become primary after undraining: %+v", h)
	}
	nodes[1].handOver("bank", "n1")
	nodes[2].stop()
	refused("bank", `{"node": "n3"}`, 503, "unavailable", "it does not answer")
	if g := nodes[1].group(); g.Primary != "n1" {
		t.Errorf("after refusals the primary is %q", g.Primary)
	}
	// The group still works.
	nodes[1].must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`)
}

func TestFollowersNameThePrimarysAddress(t *testing.T) {
	t.Parallel()
	nodes := sharedCluster(t, 3, 3)
	wait.Until(t, "two nodes name the third", func() ([]string, bool) {
		var named []string
		primary := ""
		for _, n := range nodes {
			_, header, _ := n.ask("POST", n.bankPath()+"/transactions", "application/json", []byte(`{"steps": [{"require": {"expr": "true", "code": "never"}}]}`))
			if address := header.Get("Lockstep-Primary"); address != "" {
				named = append(named, address)
			} else {
				primary = n.cfg.HTTP
			}
		}
		return named, slices.Equal(named, []string{primary, primary})
	})
}

func TestANodeWithoutACopyNamesThePrimarysAddress(t *testing.T) {
	t.Parallel()
	nodes := sharedCluster(t, 3, 1)
	const transaction = `{"steps": [{"require": {"expr": "true", "code": "never"}}]}`
	for path, request := range map[string][2]string{
		"/transactions": {"application/json", transaction},
		"/batch":        {"application/x-ndjson", `{"transaction": ` + transaction + `}`},
	} {
		wait.Until(t, "the answer from "+path+" names n1", func() (string, bool) {
			status, header, _ := nodes[2].ask("POST", nodes[2].bankPath()+path, request[0], []byte(request[1]))
			address := header.Get("Lockstep-Primary")
			return address, status == http.StatusOK && address == nodes[0].cfg.HTTP
		})
	}
}
