package node_test

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/catalog"
	"lockstep/txlog"
	"lockstep/txlog/testkit/wait"
)

// sites starts size nodes in each of the sites east and west, with the bank in the east and the west as standby.
func sites(t *testing.T, size int, change ...func(*node.Config)) (east, west []*member) {
	all := cluster(t, 2*size, size, append(change, func(cfg *node.Config) {
		cfg.Labels = map[string]string{"site": "east"}
		if cfg.Name > fmt.Sprint("n", size) {
			cfg.Labels["site"] = "west"
		}
	})...)
	all[0].settle("PUT", "/v1/sites/west/standby", "")
	return all[:size], all[size:]
}

// settle repeats a request until its change is complete, as the commands do.
func (m *member) settle(method, path, body string) (s api.SiteStatus) {
	m.t.Helper()
	text := wait.Until(m.t, path+" is done", func() (string, bool) {
		status, _, text := m.ask(method, path, "application/json", []byte(body))
		if status/100 == 4 && !strings.Contains(text, "node_unavailable") {
			m.t.Fatalf("%s %s: %d %s", method, path, status, text)
		}
		return text, status == 200
	})
	if err := json.Unmarshal([]byte(text), &s); err != nil {
		m.t.Fatal(err)
	}
	return s
}

func (m *member) failoverPlan(site string) (p api.FailoverPlan) {
	m.t.Helper()
	text := wait.Until(m.t, "a plan", func() (string, bool) {
		status, _, text := m.ask("GET", "/v1/sites/"+site+"/failover", "", nil)
		return text, status == 200
	})
	if err := json.Unmarshal([]byte(text), &p); err != nil {
		m.t.Fatal(err)
	}
	return p
}

func (m *member) failover(site string) api.FailoverPlan {
	m.t.Helper()
	p := m.failoverPlan(site)
	m.settle("POST", "/v1/sites/"+site+"/failover", fmt.Sprintf(`{"token": %q, "by": "ann"}`, p.Token))
	return p
}

func (m *member) sites() (s api.SiteStatus) {
	m.t.Helper()
	return m.settle("GET", "/v1/sites", "")
}

// openAccount opens an account and returns the revision.
func (m *member) openAccount(id string) uint64 {
	m.t.Helper()
	var o struct{ Revision uint64 }
	text := wait.Until(m.t, m.cfg.Name+" takes a write", func() (string, bool) {
		status, _, text := m.ask("POST", "/v1/groups/bank/transactions", "application/json", fmt.Appendf(nil, `{"id": "open-%s", "procedure": "open", "params": {"id": %[1]q, "owner": "O", "balance": 1}}`, id))
		return text, status == 200
	})
	if err := json.Unmarshal([]byte(text), &o); err != nil {
		m.t.Fatal(err)
	}
	return o.Revision
}

func (m *member) hasAccount(id string) bool {
	m.t.Helper()
	return strings.Contains(m.must("GET", "/v1/groups/bank/tables/accounts/rows?limit=1000", ""), fmt.Sprintf(`"id":%q`, id))
}

// servesNothing checks that a node is fenced for the given reason.
func (m *member) servesNothing(why string) {
	m.t.Helper()
	wait.Until(m.t, m.cfg.Name+" has opened its copy and is fenced", func() (string, bool) {
		status, _, text := m.ask("GET", "/v1/groups/bank/tables/accounts/rows?consistency=local", "", nil)
		return text, status == 200 && strings.Contains(m.sites().Fenced, why)
	})
	for method, path := range map[string]string{"POST": "transactions", "GET": "tables/accounts/rows"} {
		var body []byte
		if method == "POST" {
			body = []byte(`{"procedure": "open", "params": {"id": "x", "owner": "X", "balance": 1}}`)
		}
		// The node asks its peers, and on a busy machine their refusals may come too late.
		wait.Until(m.t, m.cfg.Name+" refuses "+path, func() (string, bool) {
			status, _, text := m.ask(method, "/v1/groups/bank/"+path+"?timeout=2", "application/json", body)
			if status < 500 {
				m.t.Fatalf("%s %s at %s: %d %s", method, path, m.cfg.Name, status, text)
			}
			return text, strings.Contains(text, why)
		})
	}
	if text := m.must("GET", "/v1/status", ""); strings.Contains(text, "group recover") || strings.Contains(text, "elect one") {
		m.t.Errorf("the status gives wrong advice: %s", text)
	}
}

func each(nodes []*member, do func(*member)) {
	var all sync.WaitGroup
	for _, m := range nodes {
		all.Go(func() { do(m) })
	}
	all.Wait()
}

func TestSlowSitesAreSwitchedUnderLoad(t *testing.T) {
	t.Parallel()
	east, west := sites(t, 3)
	n1, n4 := east[0], west[0]
	if got, voters := n1.kinds("bank"), n1.status().Catalog.Voters; got != "n1 n2 n3 (n4) (n5) (n6)" || !slices.Equal(voters, []string{"n1", "n2", "n3"}) {
		t.Fatalf("the copies are %s, and %v vote on the catalog", got, voters)
	}
	n4.must("POST", "/v1/groups", `{"name": "later", "copies": 1}`)
	n1.untilKinds("later", "n1 (n4)")
	n1.denies("POST", "/v1/groups", `{"name": "far", "nodes": ["n5"]}`, "outside the active site")
	n1.denies("PATCH", bankCopies+"/n4", `{"kind": "data"}`, "outside the active site")
	n1.denies("DELETE", bankCopies+"/n4", "", "would get this copy")
	n4.denies("GET", "/v1/sites/west/failover", "", "site east still answers")
	n1.denies("POST", "/v1/sites/north/switch", "", "are east and west")

	l := startLoad(t, slices.Concat(east, west))
	l.through("there", func() { n1.settle("POST", "/v1/sites/west/switch", "") })
	if got, s := n1.kinds("bank"), n1.status(); got != "(n1) (n2) (n3) n4 n5 n6" || !slices.Equal(s.Catalog.Voters, []string{"n4", "n5", "n6"}) {
		t.Errorf("the copies are %s, and %v vote on the catalog", got, s.Catalog.Voters)
	}
	l.through("back", func() { n4.settle("POST", "/v1/sites/east/switch", "") })
	n1.untilKinds("bank", "n1 n2 n3 (n4) (n5) (n6)")
	n1.untilKinds("later", "n1 (n4)")
	l.stop(n4)

	n1.must("DELETE", "/v1/sites/west/standby", "")
	n1.must("PATCH", bankCopies+"/n4", `{"kind": "data"}`)
}

func TestSlowAStandbySiteTakesOver(t *testing.T) {
	t.Parallel()
	east, west := sites(t, 3)
	n1, n4 := east[0], west[0]
	kept := n1.openAccount("kept")
	each(west, func(m *member) { m.hasAccount("kept") })
	each(west, (*member).crash)
	lost := n1.openAccount("lost")
	n1.must("POST", "/v1/groups", `{"name": "unknown", "nodes": ["n1"]}`)
	each(east, (*member).crash)

	n4.start()
	wait.Until(t, "one node can't fail over", func() (string, bool) {
		_, _, text := n4.ask("GET", "/v1/sites/west/failover", "", nil)
		return text, strings.Contains(text, "only 1 of 3 answer")
	})
	each(west[1:], (*member).start)
	p := n4.failover("west")
	if i := slices.IndexFunc(p.Groups, func(g api.KeptGroup) bool { return g.Group == "bank" }); i < 0 || p.Groups[i].Revision+p.Groups[i].Unapplied < kept || p.Groups[i].Revision > kept || p.Groups[i].Revision > 0 && p.Groups[i].Time.IsZero() {
		t.Errorf("the plan keeps %+v, want revision %d", p.Groups, kept)
	}
	if got, voters := n4.kinds("bank"), n4.status().Catalog.Voters; got != "(n1) (n2) (n3) n4 n5 n6" || len(voters) != 3 {
		t.Errorf("the copies are %s, and %v vote on the catalog", got, voters)
	}
	if first := n4.openAccount("new"); first < catalog.EraGap || !n4.hasAccount("kept") || n4.hasAccount("lost") {
		t.Errorf("the new era begins at %d", first)
	}
	n4.denies("GET", fmt.Sprintf("/v1/groups/bank/changes?from=%d&follow=false", lost), "", "unknown_revision")
	if again := n4.failoverPlan("west"); again.Token != "" {
		t.Errorf("a second failover is offered: %+v", again)
	}
	each(west, func(m *member) {
		awaits(t, "the new site's old data is deleted", func() bool { return m.aside() == nil })
	})

	// The old site starts alone, and then meets the new one.
	each(west, (*member).stop)
	each(east, (*member).start)
	each(east, func(m *member) { m.servesNothing("can't know whether site west has taken over") })
	each(west, (*member).start)
	n4.untilKinds("bank", "(n1) (n2) (n3) n4 n5 n6")
	n4.settle("POST", "/v1/sites/west/switch", "")
	if r := n1.verify(); !r.Equal || len(r.Partitions) != 6 || n1.hasAccount("lost") {
		t.Errorf("the old site has %+v", r)
	}
	if got := n1.aside(); len(got) != 2 {
		t.Errorf("n1 has set aside %v, want its bank and the group that only it knew", got)
	}
	n4.settle("POST", "/v1/sites/east/switch", "")
	n1.openAccount("back")
}

// With one node in each site, no election and no message stands between a start and a write.
func TestSlowASiteStartsWithoutItsStandby(t *testing.T) {
	t.Parallel()
	east, west := sites(t, 1)
	n1, n2 := east[0], west[0]
	n2.crash()
	n1.openAccount("a")
	awaits(t, "the status says that the standby is away", func() bool { return strings.Contains(n1.sites().Groups[0].Reason, "are away") })
	n1.denies("PUT", "/v1/sites/west/standby", "", "no answer from n2")
	n1.crash()
	n2.start()
	wait.Until(t, "the standby can't be overridden", func() (string, bool) {
		_, _, text := n2.ask("POST", "/v1/sites/west/override", "", nil)
		return text, strings.Contains(text, "lockstep site failover west")
	})
	n2.crash()
	n1.start()
	n1.servesNothing("lockstep site override east")
	n1.denies("POST", "/v1/sites/west/override", "", "not in site west")
	n1.must("POST", "/v1/sites/east/override", "")
	n1.openAccount("b")
	n1.crash()
	n1.start()
	n1.servesNothing("lockstep site override east")
	n2.start()
	n1.openAccount("c")
}

// A site that is cut off stops long before the revisions of a failover, however long it runs.
func TestSlowASiteStopsBeforeTheRevisionsOfAFailover(t *testing.T) {
	t.Parallel()
	const headroom = 20
	east, west := sites(t, 1, func(cfg *node.Config) { node.Headroom(cfg, headroom) })
	n1, n2 := east[0], west[0]
	accounts := 0
	write := func() (revision uint64) {
		accounts++
		return n1.openAccount(fmt.Sprint("a", accounts))
	}
	exhaust := func() {
		n2.crash()
		wait.Until(t, "the group stops", func() (string, bool) {
			status, _, text := n1.ask("POST", "/v1/groups/bank/transactions?timeout=1", "application/json", []byte(`{"steps": [{"upsert": {"table": "accounts", "row": {"id": "'x'", "owner": "'X'", "balance": "1"}}}]}`))
			return text, status == 503 && strings.Contains(text, "lockstep site standby west --off")
		})
	}

	// With its standby, a group goes on. Without it, all of the headroom is left.
	var last uint64
	for range 2 * headroom {
		last = write()
	}
	awaits(t, "the mark moves", func() bool { return n1.StandbyMark("bank") >= last-1 })
	exhaust()
	if got := n1.status().Groups[0].Revision; got < last+headroom-1 {
		t.Errorf("the group stopped at revision %d, only %d after the standby was lost", got, got-last)
	}
	n1.denies("GET", "/v1/groups/bank/tables/accounts/rows?timeout=1", "", "next revisions of bank")
	if s := n1.sites(); s.Fenced != "" {
		t.Errorf("one group has fenced the whole node: %s", s.Fenced)
	}
	if text := n1.must("GET", "/v1/status", ""); !strings.Contains(text, "next revisions of bank") || strings.Contains(text, "group recover") {
		t.Errorf("the status is %s", text)
	}
	n2.start()
	last = write()
	awaits(t, "the mark moves again", func() bool { return n1.StandbyMark("bank") >= last-1 })
	exhaust()
	n1.must("DELETE", "/v1/sites/west/standby", "")
	write()
}

func TestSlowSingleNodesRestartWithoutTheStandby(t *testing.T) {
	t.Parallel()
	east, west := sites(t, 3)
	each(west, (*member).crash)
	for _, m := range east {
		m.stop()
		m.start()
		m.awaitReady()
		m.openAccount(m.cfg.Name)
	}

	// An override reaches only the nodes that run, so the status names the others.
	each(east, (*member).crash)
	east[0].start()
	wait.Until(t, "the override", func() (string, bool) {
		status, _, text := east[0].ask("POST", "/v1/sites/east/override", "", nil)
		return text, status == 200
	})
	east[1].start()
	wait.Until(t, "the advice", func() (string, bool) {
		text := east[0].must("GET", "/v1/status", "")
		return text, strings.Contains(text, "fenced since their start: n2") && !strings.Contains(text, "elect one") && !strings.Contains(text, "group recover")
	})
}

// A failover continues by itself if all nodes of the new site crash at any step.
func TestSlowAFailoverSurvivesCrashes(t *testing.T) {
	t.Parallel()
	for _, step := range []string{"promise of n4", "tell n4", "order the renewal", "begin system", "record of system", "fail over bank", "move bank"} {
		t.Run(step, func(t *testing.T) {
			t.Parallel()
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
			n3.ask("POST", "/v1/sites/west/failover?timeout=1", "application/json", []byte(order))
			awaits(t, "the step", reached.Load)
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
func TestSlowAFailoverEndsASwitch(t *testing.T) {
	t.Parallel()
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
	t.Parallel()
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
func TestSlowTheSourceOfAFailoverIsLost(t *testing.T) {
	t.Parallel()
	var halting atomic.Bool
	east, west := sites(t, 3, node.QuickRecovery, func(cfg *node.Config) {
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
	n5.ask("POST", "/v1/sites/west/failover?timeout=1", "application/json", fmt.Appendf(nil, `{"token": %q}`, p.Token))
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
	t.Parallel()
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
	t.Parallel()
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
	t.Parallel()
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
	awaits(t, "the lost node follows", func() bool { return source.sites().Failovers == 2 && source.sites().Fenced == "" })
}
