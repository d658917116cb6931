package node_test

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/node"
	"lockstep/router/node/across"
	"lockstep/router/node/catalog"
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
	decode(m.t, text, &s)
	return s
}

func (m *member) failoverPlan(site string) (p api.FailoverPlan) {
	m.t.Helper()
	text := wait.Until(m.t, "a plan", func() (string, bool) {
		status, _, text := m.ask("GET", "/v1/sites/"+site+"/failover", "", nil)
		return text, status == 200
	})
	decode(m.t, text, &p)
	return p
}

func (m *member) failover(site string) api.FailoverPlan {
	m.t.Helper()
	p := m.failoverPlan(site)
	m.settle("POST", "/v1/sites/"+site+"/failover", fmt.Sprintf(`{"token": %q, "by": "ann", "revive_access": %t}`, p.Token, p.MayReviveAccess))
	return p
}

// beginFailover orders a failover that the test keeps from ending. A busy machine may need several
// tries to store the order within the short timeout.
func (m *member) beginFailover(site, token string) {
	m.t.Helper()
	wait.Until(m.t, "the failover is ordered", func() (string, bool) {
		status, _, text := m.ask("POST", "/v1/sites/"+site+"/failover?timeout=1", "application/json", fmt.Appendf(nil, `{"token": %q}`, token))
		return text, status == 200 || strings.Contains(text, "outcome_unknown")
	})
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
	decode(m.t, text, &o)
	return o.Revision
}

func (m *member) hasAccount(id string) bool {
	m.t.Helper()
	return strings.Contains(m.must("GET", "/v1/groups/bank/tables/accounts/rows?limit=1000", ""), fmt.Sprintf(`"id":%q`, id))
}

// readsAccount is hasAccount, and checks that reads by key agree. Only they use the cache of rows.
func (m *member) readsAccount(id string) bool {
	m.t.Helper()
	has := m.hasAccount(id)
	if row := m.readsAlike("", "bank", "accounts", id, balanceQuery(id), "linearizable")[0]; has != (row.Status == 200) {
		m.t.Errorf("a scan at %s finds %s: %t, but its key gets %s", m.cfg.Name, id, has, row.Body)
	}
	return has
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
	m.refusesBatches(why)
	wait.Until(m.t, m.cfg.Name+" refuses a line of a stream", func() (string, bool) {
		_, _, text := m.ask("POST", "/v1/groups/bank/transactions?timeout=1", "application/x-ndjson", []byte(`{"procedure": "open", "params": {"id": "x", "owner": "X", "balance": 1}}`+"\n"))
		return text, strings.Contains(text, why)
	})
	if text := m.must("GET", "/v1/status", ""); strings.Contains(text, "group recover") || strings.Contains(text, "elect one") {
		m.t.Errorf("the status gives wrong advice: %s", text)
	}
}

func TestSlowSitesAreSwitchedUnderLoad(t *testing.T) { simulate(t, testSitesAreSwitchedUnderLoad) }

func testSitesAreSwitchedUnderLoad(t *testing.T) {
	east, west := sites(t, 3)
	n1, n4 := east[0], west[0]
	if got, voters := n1.kinds("bank"), n1.status().Catalog.Voters; got != "n1 n2 n3 (n4) (n5) (n6)" || !slices.Equal(voters, []string{"n1", "n2", "n3"}) {
		t.Fatalf("the copies are %s, and %v vote on the catalog", got, voters)
	}
	n4.must("POST", "/v1/groups", `{"name": "later", "copies": 1}`)
	n1.untilKinds("later", "n1 (n4)")
	n1.denies("POST", "/v1/groups", `{"name": "far", "nodes": ["n5"]}`, "outside the active site")
	n1.denies("PATCH", bankCopies+"/n4", `{"kind": "data"}`, "outside the active site")
	n1.denies("DELETE", bankCopies+"/n4", "", "lockstep site standby west --off")
	n4.denies("GET", "/v1/sites/west/failover", "", "site east still answers")
	n1.denies("POST", "/v1/sites/north/switch", "", "are east and west")

	send := n1.openStream("")
	l := startLoad(t, slices.Concat(east, west))
	l.through("there", func() { n1.settle("POST", "/v1/sites/west/switch", "") })
	if answer := send(`{"steps": []}`); !strings.Contains(answer, `"committed"`) {
		t.Errorf("a stream that began at the replaced copy gets %s", answer)
	}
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

func TestSlowAStandbySiteTakesOver(t *testing.T) { simulate(t, testAStandbySiteTakesOver) }

func testAStandbySiteTakesOver(t *testing.T) {
	east, west := sites(t, 3)
	n1, n4 := east[0], west[0]
	kept := n1.openAccount("kept")
	each(west, func(m *member) { m.readsAccount("kept") })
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
	if first := n4.openAccount("new"); first < catalog.EraGap || !n4.readsAccount("kept") || n4.readsAccount("lost") {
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
	n1.ask("GET", "/v1/groups/bank/tables/accounts/rows?key=lost&consistency=local", "", nil) // caches the row
	each(west, (*member).start)
	n4.untilKinds("bank", "(n1) (n2) (n3) n4 n5 n6")
	n4.settle("POST", "/v1/sites/west/switch", "")
	if r := n1.verify(); !r.Equal || len(r.Partitions) != 6 || n1.readsAccount("lost") {
		t.Errorf("the old site has %+v", r)
	}
	if got := n1.aside(); len(got) != 3 {
		t.Errorf("n1 has set aside %v, want its catalog, its bank and the group that only it knew", got)
	}
	n4.settle("POST", "/v1/sites/east/switch", "")
	n1.openAccount("back")
}

// Otherwise each group that clients write to would add seconds to a failover.
func TestSlowAFailoverDoesNotWaitForWritesToTheLostSite(t *testing.T) {
	simulate(t, testAFailoverDoesNotWaitForWritesToTheLostSite)
}

func testAFailoverDoesNotWaitForWritesToTheLostSite(t *testing.T) {
	reached, resume := make(chan struct{}), make(chan struct{})
	hold, release := sync.OnceFunc(func() { close(reached); <-resume }), sync.OnceFunc(func() { close(resume) })
	defer release()
	east, west := sites(t, 1, func(cfg *node.Config) {
		node.Halt(cfg, func(step string) bool {
			if step == "move bank" { // the groups are rebuilt in turn
				hold()
			}
			return false
		})
	})
	n1, n2 := east[0], west[0]
	n1.must("POST", "/v1/groups", `{"name": "cards", "nodes": ["n1"]}`)
	n1.must("PUT", "/v1/groups/cards/schema", cardSchema)
	n1.settle("PUT", "/v1/sites/west/standby", "") // it waits for the new copy
	n2.must("GET", "/v1/groups/cards/tables/cards/rows", "")
	n1.crash()

	var running sync.WaitGroup
	order := fmt.Sprintf(`{"token": %q, "by": "ann"}`, n2.failoverPlan("west").Token)
	running.Go(func() {
		status, _, text := n2.ask("POST", "/v1/sites/west/failover", "application/json", []byte(order))
		t.Logf("failover: %d %s", status, text) // on a slow machine it may continue after the answer
	})
	wait.For(t, "the bank is being rebuilt", reached)
	var answer string
	running.Go(func() {
		_, _, answer = n2.ask("POST", cardTransactions, "application/json", []byte(addCard(1, "bob")))
	})
	awaits(t, "the write waits", func() bool {
		return strings.Contains(n2.must("GET", "/metrics", ""), `order_waiting{group="cards"} 1`)
	})
	release()
	running.Wait()
	if strings.Contains(answer, "no_quorum") || !strings.Contains(answer, "not_applied") && !strings.Contains(answer, "committed") {
		t.Errorf("the write ended with %s", answer)
	}
}

// A site that was cut off may be delivering a commit when it hears of the failover. The new site may lack
// that decision, so its groups must not get it, at this node or at one that has heard earlier. Likewise,
// a restored group would have the revisions of the old era, and a stream might lack its first lines.
func TestSlowWorkUnderWayDoesNotCrossAFailover(t *testing.T) {
	simulate(t, testWorkUnderWayDoesNotCrossAFailover)
}

func testWorkUnderWayDoesNotCrossAFailover(t *testing.T) {
	reached, resume := make(chan struct{}), make(chan struct{})
	hold, release := sync.OnceFunc(func() { close(reached); <-resume }), sync.OnceFunc(func() { close(resume) })
	defer release()
	place := t.TempDir()
	east, west := sites(t, 1, func(cfg *node.Config) {
		cfg.BackupDir = place
		node.Halt(cfg, func(step string) bool {
			if step == "restore late" {
				hold()
			}
			return false
		})
	})
	east[0].run("/v1/tasks/backup/run?group=bank", 200)
	restored := make(chan string, 1)
	go func() {
		_, _, text := west[0].ask("POST", "/v1/groups/late/restore?history=true&from=bank&timeout=120", "", nil)
		restored <- text
	}()
	wait.For(t, "the restored state is ready", reached)
	lines, feed := io.Pipe()
	defer feed.Close()
	stream := west[0].open("POST", "/v1/groups/bank/transactions", io.MultiReader(strings.NewReader(`{"steps": []}`+"\n"), lines), linesBody)
	defer stream.Body.Close()
	groups := west[0].Groups().(*across.Groups)
	before := groups.Pin(t.Context())
	bank, err := groups.Find(before, "bank")
	if err != nil {
		t.Fatal(err)
	}
	east[0].crash()
	west[0].failover("west")
	failedOver := time.Now()
	west[0].openAccount("a")
	if _, err := groups.Position(groups.Pin(before), bank); err == nil || router.ProblemOf(err).Code != "outcome_unknown" {
		t.Errorf("a call from before the failover ends with %v", err)
	}
	question, _ := json.Marshal(map[string]any{"Group": bank})
	if reply, err := groups.Answer(t.Context(), 0, question); !strings.Contains(string(reply), "failed over") {
		t.Errorf("a node of the old site gets %s, %v", reply, err)
	}
	wait.Works(t, func() error { _, err := groups.Position(groups.Pin(t.Context()), bank); return err })

	fmt.Fprintln(feed, `{"steps": []}`)
	feed.Close()
	if answers, err := io.ReadAll(stream.Body); !strings.Contains(string(answers), "has failed over") {
		t.Errorf("a stream from before the failover ends with %s, %v", answers, err)
	}
	release()
	if text := <-restored; !strings.Contains(text, "has failed over") || !strings.Contains(text, "not_applied") {
		t.Errorf("a restore from before the failover ends with %s", text)
	}
	west[0].restore("/v1/groups/late/restore?history=true&from=bank", nil)

	// Had the old site only been cut off, it would have gone on with its backups.
	west[0].denies("POST", "/v1/groups/then/restore?history=true&from=bank&at="+failedOver.UTC().Format(time.RFC3339Nano), "", "the site that the cluster left")
	west[0].run("/v1/tasks/backup/run?group=bank", 200)
	for owner, run := range map[backups.Owner]uint64{{}: 1, {Cluster: "0123456789abcdef", Shard: 2}: 2 * catalog.EraGap} { // and another cluster's
		if err := os.WriteFile(filepath.Join(place, backups.FileName(owner, "bank", time.Now().Add(time.Hour), 1, run)), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var list api.BackupList
	if err := json.Unmarshal([]byte(west[0].must("GET", "/v1/backups?group=bank", "")), &list); err != nil || backups.RunOf(list.Backups[0].Name)/catalog.EraGap != 1 {
		t.Errorf("the new site's backup is not the first of %+v: %v", list.Backups, err)
	}
}

// A node that loses its vote gets a new replica of the catalog. A majority answers all the while.
func TestSlowANodeSaysThatItsCatalogIsReplaced(t *testing.T) {
	simulate(t, testANodeSaysThatItsCatalogIsReplaced)
}

func testANodeSaysThatItsCatalogIsReplaced(t *testing.T) {
	var switching atomic.Bool
	reached, resume := make(chan struct{}), make(chan struct{})
	release := sync.OnceFunc(func() { close(resume) })
	defer release()
	east, west := sites(t, 1, func(cfg *node.Config) {
		node.Halt(cfg, func(step string) bool {
			if step == "opened "+catalog.SystemGroup && switching.CompareAndSwap(true, false) {
				close(reached)
				<-resume
			}
			return false
		})
	})
	switching.Store(true)
	west[0].must("POST", "/v1/sites/west/switch?wait=false", "")
	wait.For(t, "n1 opens its new replica", reached)
	east[0].answers("", "POST", "/v1/sites/west/switch", "", 503, "this node's copy of the catalog is closed")
	release()
	east[0].settle("POST", "/v1/sites/west/switch", "")
}

// unevenSites starts n1 and n2 in the east with the bank, and n3 as their standby.
func unevenSites(t *testing.T, change ...func(*node.Config)) (n1, n2, n3 *member) {
	all := cluster(t, 3, 2, append(change, func(cfg *node.Config) {
		if cfg.Labels = map[string]string{"site": "east"}; cfg.Name == "n3" {
			cfg.Labels["site"] = "west"
		}
	})...)
	all[0].settle("PUT", "/v1/sites/west/standby", "")
	return all[0], all[1], all[2]
}

func TestSlowVotesReturnFromASmallerSite(t *testing.T) { simulate(t, testVotesReturnFromASmallerSite) }

func testVotesReturnFromASmallerSite(t *testing.T) {
	var halting atomic.Bool
	n1, n2, n3 := unevenSites(t, func(cfg *node.Config) {
		node.Halt(cfg, func(at string) bool { return at == "take out of bank" && halting.Load() })
	})
	n1.denies("PATCH", "/v1/nodes/n2", `{"labels": {"site": "west"}}`, "first end the standby")
	n1.denies("PUT", "/v1/sites/north/standby", "", "are east and west")

	halting.Store(true)
	n3.must("POST", "/v1/sites/west/switch?wait=false", "")
	awaitsAll(t, []*member{n1, n2}, "the demoted copy has answered its requests", func(m *member) bool { return m.Retired("bank") })
	halting.Store(false)
	n3.settle("POST", "/v1/sites/west/switch", "")
	n3.untilKinds("bank", "(n1) (n2) n3")
	n3.settle("POST", "/v1/sites/east/switch", "")
	n3.untilKinds("bank", "n1 n2 (n3)")
}

func TestSlowAStandbysLagOutlastsAnElection(t *testing.T) {
	simulate(t, testAStandbysLagOutlastsAnElection)
}

func testAStandbysLagOutlastsAnElection(t *testing.T) {
	const lag = time.Second
	n1, n2, n3 := unevenSites(t)
	n1.handOver("bank", "n1")
	first := n1.openAccount("a")
	n2.untilStatus("the standby has reported", func(s *api.ClusterStatus) bool { return s.Groups[0].Partitions[2].Revision >= first })
	n3.crash()
	n1.openAccount("b")
	n2.hasAccount("b")
	n2.untilStatus("the standby is behind", func(s *api.ClusterStatus) bool { return s.Groups[0].Partitions[2].LagMillis >= lag.Milliseconds() })

	n1.handOver("bank", "n2")
	seen := wait.Until(t, "n2 measures the lag", func() (time.Duration, bool) { d := n2.PolicyLag("bank", "n3"); return d, d > 0 })
	shown := n2.untilStatus("the status has a lag", func(s *api.ClusterStatus) bool { return s.Groups[0].Partitions[2].LagMillis > 0 }).Groups[0].Partitions[2]
	if seen < lag || shown.LagMillis < lag.Milliseconds() {
		t.Errorf("policies see a lag of %v, and the status has %d ms, want at least %v", seen, shown.LagMillis, lag)
	}
}
