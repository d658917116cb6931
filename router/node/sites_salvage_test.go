package node_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/txlog/testkit/wait"
)

// setAside waits until exactly the given nodes are missing, and lists the data of the others, except former catalogs.
func (m *member) setAside(missing ...string) (copies []string) {
	m.t.Helper()
	list := wait.Until(m.t, "the nodes answer", func() (list api.SetAsideList, ok bool) {
		status, _, text := m.ask("GET", "/v1/salvage", "", nil)
		return list, status == 200 && json.Unmarshal([]byte(text), &list) == nil && slices.Equal(list.Missing, missing)
	})
	for _, c := range list.Copies {
		if c.Group != "system" {
			copies = append(copies, c.Group+" on "+c.Node)
		}
	}
	return copies
}

func (m *member) salvage(method, path string) (page api.Salvage) {
	m.t.Helper()
	decode(m.t, m.must(method, "/v1/salvage/"+path, ""), &page)
	return page
}

func lostIDs(page api.Salvage) (ids string) {
	for _, tx := range page.Transactions {
		ids += tx.ID + " "
	}
	return ids
}

func advisesSalvage(s *api.ClusterStatus) bool {
	return slices.ContainsFunc(s.Troubles, func(t api.Trouble) bool {
		return t.Severity == api.Notice && strings.Contains(t.Do, "lockstep group salvage")
	})
}

func TestSlowLostTransactionsAreSalvaged(t *testing.T) { simulate(t, testLostTransactionsAreSalvaged) }

func testLostTransactionsAreSalvaged(t *testing.T) {
	east, west := sites(t, 2)
	n1, n2, n3 := east[0], east[1], west[0]
	n1.must("POST", "/v1/groups", `{"name": "idle", "nodes": ["n1"]}`)
	n1.must("PUT", "/v1/groups/idle/schema", `{"topics": {"jobs": {}}}`)
	n1.settle("PUT", "/v1/sites/west/standby", "")
	kept := n1.openAccount("kept")
	each(west, func(m *member) {
		m.hasAccount("kept")
		m.must("GET", "/v1/groups/idle/topics", "")
	})
	each(west, (*member).stop) // after a crash, the plan might announce an earlier revision
	n1.openAccount("a")
	n1.denies("POST", "/v1/groups/bank/transactions", `{"steps": [{"require": {"expr": "false", "code": "unwanted"}}]}`, "unwanted")
	last := n1.openAccount("b")
	n1.must("POST", "/v1/groups", `{"name": "empty", "nodes": ["n1"]}`)
	n1.failTimers()
	n1.denies("POST", timedGroup+"/transactions", `{"steps": [{"require": {"expr": "false", "code": "unwanted"}}]}`, "unwanted")
	each(east, (*member).crash)
	each(west, (*member).start)
	n3.failover("west")
	n3.openAccount("new")
	n3.setAside("n1", "n2") // n4 looks at its own former data first
	n3.denies("GET", "/v1/salvage/bank", "", "except perhaps on n1 and n2")

	n2.start()
	if got := n3.setAside("n1"); !slices.Equal(got, []string{"bank on n2"}) {
		t.Errorf("with n2 alone, the list has %v", got)
	}
	n1.start()
	wait.Until(t, "only the idle group's data is deleted", func() ([]string, bool) {
		got := n3.setAside()
		return got, slices.Equal(got, []string{"bank on n1", "bank on n2", "empty on n1", "timed on n1"})
	})
	n3.untilStatus("data is set aside", advisesSalvage)

	for _, m := range []*member{n3, n2} { // the second request finds the fork
		page := m.salvage("POST", "bank?as=found")
		if from := page.From; from.Kept != kept || from.AtLeast || from.Last != last || lostIDs(page) != "open-a open-b " || len(page.Transactions[0].Changes) == 0 {
			t.Errorf("revisions %d to %d are lost, and the answer is %+v", kept+1, last, page)
		}
	}
	if rows := n3.must("GET", "/v1/groups/found/tables/accounts/rows", ""); !strings.Contains(rows, `"id":"b"`) || strings.Contains(rows, `"id":"new"`) || n3.hasAccount("b") {
		t.Errorf("the fork has %s", rows)
	}
	first := n1.salvage("GET", "bank?limit=1")
	if second := n1.salvage("GET", fmt.Sprint("bank?limit=1&after=", first.Next)); lostIDs(first) != "open-a " || lostIDs(second) != "open-b " || second.Next != 0 {
		t.Errorf("the pages are %+v and %+v", first, second)
	}
	n3.denies("POST", "/v1/salvage/bank?as=bank", "", "already_exists")
	n3.denies("POST", "/v1/salvage/bank", "", "name the fork")
	n3.denies("GET", "/v1/salvage/bank?failover=2", "", "not_found")
	n3.denies("DELETE", fmt.Sprint("/v1/salvage/bank?through=", last-1), "", "nothing was deleted")
	n3.must("DELETE", fmt.Sprint("/v1/salvage/bank?through=", last), "")

	n3.salvage("POST", "empty?as=empty")
	if page := n3.salvage("POST", "timed?as=timed"); !page.From.Unknown || len(page.Transactions) == 0 || !strings.Contains(strings.Join(page.Notes, "\n"), "have no entry in the change feed") {
		t.Errorf("the group that only the old site knew has %+v", page)
	}
	if text := n3.must("GET", timedGroup+"/timers", ""); !strings.Contains(text, `"paused":true`) {
		t.Errorf("the fork's timers are %s", text)
	}

	for _, group := range []string{"bank", "empty", "timed", "bank", "system"} {
		n3.must("DELETE", "/v1/salvage/"+group, "")
	}
	n3.untilStatus("nothing is set aside", func(s *api.ClusterStatus) bool { return !advisesSalvage(s) })
	n1.stop()
	n1.start()
	if got := n3.setAside(); got != nil {
		t.Errorf("%v is left", got)
	}
	// A fork's first copy is aside too for a while, because it gives up its vote.
	wait.Until(t, "the folders are deleted", func() ([]string, bool) {
		left := slices.Concat(n1.aside(), n2.aside())
		return left, left == nil
	})
	n3.must("GET", "/v1/groups/found/tables/accounts/rows?key=b", "")
}

func TestSlowAFailoverThatLosesNothingLeavesNothing(t *testing.T) {
	simulate(t, testAFailoverThatLosesNothingLeavesNothing)
}

func testAFailoverThatLosesNothingLeavesNothing(t *testing.T) {
	east, west := sites(t, 1)
	n1, n2 := east[0], west[0]
	n1.openAccount("a")
	n2.hasAccount("a")
	n1.crash()
	n2.failover("west")
	n1.start()
	awaits(t, "the old data is deleted", func() bool { return n2.setAside() == nil && n1.aside() == nil })
	n2.untilStatus("nothing is set aside", func(s *api.ClusterStatus) bool { return !advisesSalvage(s) })
}

func TestSlowOldDataOutlivesTheSourceOfAFailover(t *testing.T) {
	simulate(t, testOldDataOutlivesTheSourceOfAFailover)
}

func testOldDataOutlivesTheSourceOfAFailover(t *testing.T) {
	var halting atomic.Bool
	east, west := sites(t, 3, func(cfg *node.Config) {
		node.Halt(cfg, func(at string) bool { return at == "let in to bank" && halting.Load() })
	})
	n1, n4, n5 := east[0], west[0], west[1]
	n1.openAccount("a")
	each(west[1:], func(m *member) {
		m.hasAccount("a")
		m.stop()
	})
	n1.openAccount("b")
	n4.hasAccount("b")
	each(east, (*member).crash)
	halting.Store(true)
	each(west[1:], (*member).start)
	n5.beginFailover("west", n5.failoverPlan("west").Token)
	n5.untilStatus("the catalog has its votes", func(s *api.ClusterStatus) bool { return len(s.Catalog.Voters) == 3 && s.Catalog.Incarnation > 0 })
	awaits(t, "the old copy is aside", func() bool { return n5.aside() != nil })
	n1.start()
	if got := n5.setAside("n2", "n3"); got == nil {
		t.Fatal("the old data was deleted while only n4 had the group")
	}
	awaits(t, "n4 has recorded what it kept", func() bool { return !n5.salvage("GET", "bank?failover=1").From.AtLeast })
	n4.crash()
	halting.Store(false)
	n5.rebuild("bank")
	n5.openAccount("c")
	n1.answerHas("", "/v1/salvage/bank?failover=1", "open-b") // a node looks at its data again after a recovery
	if page := n1.salvage("GET", "bank?failover=1"); lostIDs(page) != "open-b " || n5.hasAccount("b") {
		t.Errorf("the recovery has lost b, and the answer is %+v", page)
	}
}

// The old site may have committed other transactions than those at the end of the standby's log.
func TestSlowRevisionsBeyondThePlanAreNotDeleted(t *testing.T) {
	simulate(t, testRevisionsBeyondThePlanAreNotDeleted)
}

func testRevisionsBeyondThePlanAreNotDeleted(t *testing.T) {
	for range 3 {
		if failsOverWithAnUncommittedTail(t) {
			return
		}
	}
	t.Error("each time, the primary stepped down before it sent the transaction")
}

func failsOverWithAnUncommittedTail(t *testing.T) (staged bool) {
	east, west := sites(t, 2)
	primary, other := east[0], east[1]
	kept := primary.openAccount("a")
	if !strings.Contains(primary.must("GET", "/v1/groups/bank", ""), `"primary":"n1"`) {
		primary, other = other, primary
	}
	each(west, func(m *member) { m.hasAccount("a") })
	other.crash()
	primary.ask("POST", "/v1/groups/bank/transactions?timeout=1", "application/json", []byte(`{"id": "open-b", "procedure": "open", "params": {"id": "b", "owner": "O", "balance": 1}}`))
	primary.crash()
	west[0].failover("west")
	if !west[0].hasAccount("b") {
		each(west, (*member).stop)
		return false
	}
	primary.start()
	west[0].setAside(other.cfg.Name)
	west[0].untilStatus("the data stays", advisesSalvage)
	if page := west[0].salvage("GET", "bank"); page.From.Kept != kept || !page.From.AtLeast || lostIDs(page) != "open-b " {
		t.Errorf("the plan had revision %d, and the answer is %+v", kept, page)
	}
	return true
}

// The old site still has the copy that it was about to hand down. Without a catalog it can't do that.
func TestSlowAFailoverFindsADemotedCopyThatIsNotHandedDown(t *testing.T) {
	simulate(t, testAFailoverFindsADemotedCopyThatIsNotHandedDown)
}

func testAFailoverFindsADemotedCopyThatIsNotHandedDown(t *testing.T) {
	var h halting
	east, west := sites(t, 1, func(cfg *node.Config) { node.Halt(cfg, h.of(cfg.Name)) })
	n1, n2 := east[0], west[0]
	n1.openAccount("kept")
	h.at("hand down bank")
	n2.must("POST", "/v1/sites/west/switch?wait=false", "")
	awaits(t, "n1 is about to hand its copy down", func() bool { return h.first.Load() != nil })
	n1.untilStatus("only n2 votes", func(s *api.ClusterStatus) bool { return slices.Equal(s.Catalog.Voters, []string{"n2"}) })
	awaits(t, "n1 has left its first catalog", func() bool {
		_, err := os.Stat(filepath.Join(n1.cfg.Data, "groups", "1-1"))
		return err != nil
	})
	n1.must("GET", "/v1/audit", "")
	n2.crash()
	n1.failover("east")
	n1.answerHas("", "/v1/groups/bank/tables/accounts/rows?key=kept", `"balance"`)
}
