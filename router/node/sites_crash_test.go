package node_test

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/catalog"
	"lockstep/txlog"
	"lockstep/txlog/testkit/wait"
)

// A failover continues by itself if all nodes of the new site crash at any step.
func TestSlowAFailoverSurvivesCrashes(t *testing.T) {
	t.Parallel()
	for _, step := range []string{"promise of n4", "tell n4", "order the renewal", "begin system", "record of system", "fail over bank", "move bank"} {
		simulateCase(t, step, func(t *testing.T) {
			var halting, reached atomic.Bool
			east, west := sites(t, 2, func(cfg *node.Config) {
				node.Halt(cfg, func(at string) bool {
					halts := at == step && halting.Load()
					reached.CompareAndSwap(false, halts)
					return halts
				})
			})
			n3 := west[0]
			east[0].openAccount("a")
			n3.hasAccount("a")
			each(east, (*member).crash)
			halting.Store(true)
			order := fmt.Sprintf(`{"token": %q}`, n3.failoverPlan("west").Token)
			awaits(t, "the step", func() bool {
				n3.ask("POST", "/v1/sites/west/failover?timeout=1", "application/json", []byte(order))
				return reached.Load()
			})
			each(west, (*member).crash)
			halting.Store(false)
			each(west, (*member).start)
			wait.Until(t, "the failover ends", func() (string, bool) {
				status, _, text := n3.ask("POST", "/v1/sites/west/failover?timeout=2", "application/json", []byte(order))
				if strings.Contains(text, "lockstep site override west") { // it ended before, so this is a site that starts again
					n3.ask("POST", "/v1/sites/west/override", "", nil)
				}
				return text, status == 200
			})
			if s := n3.settle("POST", "/v1/sites/west/failover", order); s.Failovers == 0 || s.Active != "west" {
				t.Errorf("the sites are %+v", s)
			}
			if n3.openAccount("b"); !n3.hasAccount("a") {
				t.Error("the account is lost")
			}
		})
	}
}

// The active site is lost while a switch has moved only some votes.
func TestSlowAFailoverEndsASwitch(t *testing.T) { simulate(t, testAFailoverEndsASwitch) }

func testAFailoverEndsASwitch(t *testing.T) {
	var halting atomic.Bool
	east, west := sites(t, 2, func(cfg *node.Config) {
		node.Halt(cfg, func(at string) bool { return at == "take out of bank" && halting.Load() })
	})
	n3 := west[0]
	halting.Store(true)
	n3.must("POST", "/v1/sites/west/switch?wait=false", "")
	n3.untilStatus("both sites vote", func(s *api.ClusterStatus) bool {
		return !slices.ContainsFunc(s.Groups[0].Partitions, func(p api.PartitionStatus) bool { return !p.Votes })
	})
	n3.openAccount("a")
	each(east, (*member).crash)
	halting.Store(false)
	n3.failover("west")
	if n3.openAccount("b"); !n3.hasAccount("a") {
		t.Error("the account is lost")
	}
	n3.untilKinds("bank", "(n1) (n2) n3 n4")
}

// A node that slept through a switch has replicas that its own catalog takes for members.
func TestSlowAFailoverIsPlannedByTheNewestCatalog(t *testing.T) {
	simulate(t, testAFailoverIsPlannedByTheNewestCatalog)
}

func testAFailoverIsPlannedByTheNewestCatalog(t *testing.T) {
	east, west := sites(t, 3)
	n1, n4, n6 := east[0], west[0], west[2]
	n6.crash()
	n1.must("POST", "/v1/groups", `{"name": "later", "copies": 1}`)
	n1.settle("PUT", "/v1/sites/west/standby", "")
	n1.openAccount("a")
	n4.hasAccount("a")
	each(east, (*member).crash)
	n6.start()
	n6.failover("west")
	n6.untilKinds("later", "(n1) n4")
	if !n6.hasAccount("a") {
		t.Error("the account is lost")
	}
}

// The node that a group was rebuilt on is lost before the others have copied its state.
func TestSlowTheSourceOfAFailoverIsLost(t *testing.T) { simulate(t, testTheSourceOfAFailoverIsLost) }

func testTheSourceOfAFailoverIsLost(t *testing.T) {
	var halting atomic.Bool
	east, west := sites(t, 3, func(cfg *node.Config) {
		node.Halt(cfg, func(at string) bool {
			return at == "let in to bank" && halting.Load() || at == "promise of n6" && !halting.Load()
		})
	})
	n4, n5 := west[0], west[1]
	east[0].openAccount("a")
	each(west, func(m *member) { m.hasAccount("a") })
	each(east, (*member).crash)
	p := n5.failoverPlan("west")
	n5.denies("POST", "/v1/sites/west/failover", fmt.Sprintf(`{"token": %q}`, p.Token), "nothing has changed") // the next try skips an era
	halting.Store(true)
	n5.beginFailover("west", p.Token)
	source := west[slices.IndexFunc(west, func(m *member) bool { return m.cfg.Name == p.Groups[1].Node })]
	lost := source.openAccount("lost")
	if source != n4 {
		n5 = n4
	}
	n5.untilStatus("the catalog has its votes", func(s *api.ClusterStatus) bool { return len(s.Catalog.Voters) == 3 && s.Catalog.Incarnation > 0 })
	awaits(t, "the old copy is aside", func() bool { return n5.aside() != nil })
	source.crash()
	halting.Store(false)
	n5.rebuild("bank")
	if next := n5.openAccount("b"); next < lost+1_000_000 || !n5.hasAccount("a") {
		t.Errorf("the group continues at revision %d after %d", next, lost)
	}
}

// An order that reached no majority must not stop the cluster later.
func TestSlowAFailoverThatWasNotStoredHasNoEffect(t *testing.T) {
	simulate(t, testAFailoverThatWasNotStoredHasNoEffect)
}

func testAFailoverThatWasNotStoredHasNoEffect(t *testing.T) {
	east, west := sites(t, 3, func(cfg *node.Config) { node.Halt(cfg, func(at string) bool { return at == "promise of n5" }) })
	n4 := west[0]
	each(east, (*member).crash)
	n4.denies("POST", "/v1/sites/west/failover", fmt.Sprintf(`{"token": %q}`, n4.failoverPlan("west").Token), "nothing has changed")
	n4.denies("GET", "/v1/groups/system/recover", "", "use lockstep site failover west")
	n4.crash()
	each(east, (*member).start)
	east[0].openAccount("a")
	n4.start()
	n4.openAccount("b")
	if s := n4.sites(); s.Active != "east" || s.Failovers != 0 {
		t.Errorf("the sites are %+v", s)
	}
}

// The first node has no --join, so it knows its peers only from a catalog that it can no longer read.
func TestSlowANodeStartsAfterLosingItsVoteInTheCatalog(t *testing.T) {
	simulate(t, testANodeStartsAfterLosingItsVoteInTheCatalog)
}

func testANodeStartsAfterLosingItsVoteInTheCatalog(t *testing.T) {
	var halting atomic.Bool
	halting.Store(true)
	nodes := cluster(t, 4, 0, func(cfg *node.Config) {
		node.Halt(cfg, func(at string) bool { return at == "rejoin" && halting.Load() })
	})
	n1, n2 := nodes[0], nodes[1]
	n2.untilStatus("three nodes vote", func(s *api.ClusterStatus) bool { return len(s.Catalog.Voters) == 3 })
	n2.must("POST", "/v1/nodes/n1/drain", "")
	n2.untilStatus("n1 has no vote", func(s *api.ClusterStatus) bool {
		return len(s.Catalog.Voters) == 3 && !slices.Contains(s.Catalog.Voters, "n1")
	})
	n1.stop()
	halting.Store(false)
	n1.start()
	n1.awaitReady()
}

// heldSnapshot sends no state while held is set.
type heldSnapshot struct {
	txlog.StateMachine
	held *atomic.Bool
}

func (s heldSnapshot) SaveSnapshot(fixed any, w io.Writer, stop <-chan struct{}) error {
	if s.held.Load() {
		<-stop
		return txlog.ErrStopped
	}
	return s.StateMachine.SaveSnapshot(fixed, w, stop)
}

// The others have left their catalog for one that they never receive. They return to it, also after a restart.
func TestSlowTheNodeThatRebuildsTheCatalogIsLost(t *testing.T) {
	simulate(t, testTheNodeThatRebuildsTheCatalogIsLost)
}

func testTheNodeThatRebuildsTheCatalogIsLost(t *testing.T) {
	var held atomic.Bool
	east, west := sites(t, 3, func(cfg *node.Config) {
		cfg.Overrides.Plant = func(group string, sm txlog.StateMachine) txlog.StateMachine {
			if group != catalog.SystemGroup {
				return sm
			}
			return heldSnapshot{sm, &held}
		}
	})
	east[0].openAccount("a")
	each(west, func(m *member) { m.hasAccount("a") })
	each(east, (*member).crash)
	order := fmt.Sprintf(`{"token": %q}`, west[0].failoverPlan("west").Token)
	held.Store(true)
	var others []*member
	awaits(t, "two nodes have heard the new catalog's leader", func() bool {
		west[0].ask("POST", "/v1/sites/west/failover?timeout=1", "application/json", []byte(order))
		others = slices.DeleteFunc(slices.Clone(west), func(m *member) bool { return !m.AwaitsCatalog() || !m.CatalogHasLeader() })
		return len(others) == 2
	})
	source := west[slices.IndexFunc(west, func(m *member) bool { return !slices.Contains(others, m) })]
	source.crash()
	held.Store(false)
	others[1].crash()
	others[1].start()
	awaitsAll(t, others, "the former catalog is back", func(m *member) bool { return !m.AwaitsCatalog() })
	others[0].failover("west")
	// The lost node may have used the revisions of the first failover.
	if first := others[1].openAccount("b"); first < 2*catalog.EraGap+1_000_000 || !others[1].hasAccount("a") {
		t.Errorf("the group goes on at revision %d, or has lost its account", first)
	}
	source.start()
	era := others[0].sites().Failovers // on a busy machine, a repeated order may have planned a later one
	awaits(t, "the lost node follows", func() bool { return era >= 2 && source.sites().Failovers == era && source.sites().Fenced == "" })
}

// The node goes back to its former catalog for a while, and must not wait for the new one to be set aside.
func TestSlowANodeThatWaitedForTheNewCatalogListsItsData(t *testing.T) {
	simulate(t, testANodeThatWaitedForTheNewCatalogListsItsData)
}

func testANodeThatWaitedForTheNewCatalogListsItsData(t *testing.T) {
	east, west := sites(t, 3)
	n1, n5, majority := east[0], west[1], []*member{west[0], west[2]}
	each(east, (*member).crash)
	n5.failover("west")
	n5.untilStatus("the catalog has its votes", func(s *api.ClusterStatus) bool { return len(s.Catalog.Voters) == 3 })
	each(majority, (*member).crash)
	n1.start()
	<-time.After(30 * time.Second) // longer than its patience

	each(slices.Concat(majority, east[1:]), (*member).start)
	wait.Until(t, "every node lists its data", func() (string, bool) {
		status, text := n5.as("", "GET", "/v1/salvage", "")
		return text, status == 200 && !strings.Contains(text, `"missing"`)
	})
}
