package node_test

import (
	"context"
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/monitor"
	"lockstep/txlog/testkit/wait"
)

// A node is drained, undrained, removed, and added again with the same name and an empty disk.
// Commits continue throughout, and no acknowledged transaction is lost.
func TestSlowNodesLeaveUnderLoad(t *testing.T) { simulate(t, testNodesLeaveUnderLoad) }

func testNodesLeaveUnderLoad(t *testing.T) {
	nodes := cluster(t, 4, 3)
	n1, n2 := nodes[0], nodes[1]
	l := startLoad(t, nodes[1:])
	n1.lead()
	if err := n1.LeadSystem(t.Context()); err != nil {
		t.Fatal(err)
	}
	l.through("drain n1", func() { n2.must("POST", "/v1/nodes/n1/drain", "") })
	if d := n2.node("n1"); d.Status != "drained" || len(d.Primaries) > 0 || d.Catalog == "leader" || !slices.Equal(d.Partitions, []string{"bank"}) {
		t.Errorf("n1 is %+v", d)
	}
	if status, _, text := n2.ask("POST", "/v1/groups", "application/json", []byte(`{"name": "other", "nodes": ["n1"]}`)); status != 409 || !strings.Contains(text, "lockstep node undrain n1") {
		t.Errorf("a group on a drained node: %d %s", status, text)
	}
	n2.must("POST", "/v1/nodes/n1/undrain", "")
	if d := n2.node("n1"); d.Status != "available" {
		t.Errorf("n1 is %+v", d)
	}
	if status, _, text := n2.ask("DELETE", "/v1/nodes/n1", "application/json", nil); status != 409 || !strings.Contains(text, "lockstep node drain n1 --partitions") {
		t.Errorf("a node in use is removed: %d %s", status, text)
	}
	n1.lead()
	l.through("drain n1 with its copies", func() { n2.must("POST", "/v1/nodes/n1/drain", `{"partitions": true}`) })
	if got := n2.copies("bank"); !slices.Equal(got, []string{"n2", "n3", "n4"}) {
		t.Errorf("the replicas are on %v", got)
	}
	awaits(t, "n1 has wiped its copy", func() bool { return len(n1.onDisk()) == 0 })
	series := regexp.MustCompile(`.*(peer|node)="n1".*`)
	if !series.MatchString(n2.must("GET", "/metrics", "")) {
		t.Error("n2 has no metrics about n1")
	}
	l.through("remove n1", func() { n2.must("DELETE", "/v1/nodes/n1", "") })
	wait.Until(t, "the series of the removed node are gone", func() ([]string, bool) {
		left := series.FindAllString(n2.must("GET", "/metrics", ""), -1)
		return left, len(left) == 0
	})
	if err := n1.ends(); !errors.Is(err, monitor.ErrRemoved) {
		t.Errorf("n1 ends with %v", err)
	}
	n1.cfg.Join, n1.cfg.Bootstrap = []string{n2.cfg.Raft}, false
	if err := n1.refused(); !node.Final(err) || !errors.Is(err, monitor.ErrRemoved) || !strings.Contains(err.Error(), "an empty folder") {
		t.Errorf("a removed node comes back: %v", err)
	}
	n1.cfg.Data = filepath.Join(t.TempDir(), "n1")
	n1.start()
	n1.awaitReady()
	l.through("the new n1 gets a copy in place of n2's", func() {
		n1.must("POST", "/v1/groups/bank/partitions", `{"node": "n1", "replaces": "n2"}`)
	})
	l.stop(n1)
}

// Either of two nodes can be removed. The other continues alone with the catalog, even if it is
// killed immediately.
func TestSlowOneOfTwoNodesIsRemoved(t *testing.T) { simulate(t, testOneOfTwoNodesIsRemoved) }

func testOneOfTwoNodesIsRemoved(t *testing.T) {
	nodes := cluster(t, 2, 2)
	n1, n2 := nodes[0], nodes[1]
	n1.must("DELETE", "/v1/nodes/n2?force=true", "")
	if err := n2.ends(); !errors.Is(err, monitor.ErrRemoved) {
		t.Errorf("n2 ends with %v", err)
	}
	n1.crash()
	n1.start()
	n1.awaitReady()
	n1.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "alone", "owner": "A", "balance": 1}}`)
	n1.must("POST", "/v1/groups", `{"name": "more", "nodes": ["n1"]}`)
}

// One command replaces a node, alive or dead. A node that lost its disk gets its name and replicas
// back.
func TestSlowReplacedNodes(t *testing.T) { simulate(t, testReplacedNodes) }

func testReplacedNodes(t *testing.T) {
	nodes := cluster(t, 5, 3)
	n1, n2, n3, n4, n5 := nodes[0], nodes[1], nodes[2], nodes[3], nodes[4]
	l := startLoad(t, []*member{n1, n5})
	if status, _, text := n1.ask("POST", "/v1/nodes/n2/replace", "application/json", []byte(`{"with": "n3"}`)); status != 409 || !strings.Contains(text, "node n3 has a copy of group bank itself") {
		t.Errorf("replacing with an ineligible node: %d %s", status, text)
	}
	l.through("n4 in n2's place", func() { n1.must("POST", "/v1/nodes/n2/replace", `{"with": "n4"}`) })
	if err := n2.ends(); !errors.Is(err, monitor.ErrRemoved) {
		t.Errorf("n2 ends with %v", err)
	}
	n4.crash()
	awaits(t, "n4 is away", func() bool { return n1.node("n4").Status == "unavailable" })
	l.through("n5 in the dead n4's place", func() { n1.must("POST", "/v1/nodes/n4/replace", `{"with": "n5"}`) })
	if got := n1.copies("bank"); !slices.Equal(got, []string{"n1", "n3", "n5"}) {
		t.Errorf("the replicas are on %v", got)
	}
	n3.crash()
	former := newMember(t, "n3", n1.cfg.Raft)
	former.cfg.Data, former.cfg.Replace = n3.cfg.Data, true
	n3.cfg.Data = filepath.Join(t.TempDir(), "n3")
	// Don't wait: a recent heartbeat doesn't mean that the node still answers.
	if err := n3.refused(); !strings.Contains(err.Error(), "--replace") {
		t.Errorf("another n3: %v", err)
	}
	n3.cfg.Replace = true
	l.through("n3 with an empty disk", func() {
		n3.start()
		awaits(t, "n3 has its copy again", func() bool {
			g := n1.group()
			p := partitionOf(g, "n3")
			return len(g.Partitions) == 3 && p.Status == "available" && p.Role != "joining" && p.Replaces == ""
		})
	})
	awaits(t, "the lost n3 is gone", func() bool { return len(n1.nodeNames()) == 3 })
	if err := former.refused(); !errors.Is(err, monitor.ErrRemoved) { // it was not lost after all
		t.Errorf("starting the former n3: %v", err)
	}
	l.stop(n1)
}

func (m *member) nodeNames() []string {
	m.t.Helper()
	var list struct{ Nodes []api.NodeDetail }
	decode(m.t, m.must("GET", "/v1/nodes", ""), &list)
	var names []string
	for _, d := range list.Nodes {
		names = append(names, d.Name)
	}
	return names
}

// An operator dedicates a node to one group and labels it.
func TestSlowDedicatedNodesAndLabels(t *testing.T) { simulate(t, testDedicatedNodesAndLabels) }

func testDedicatedNodesAndLabels(t *testing.T) {
	nodes := cluster(t, 4, 2)
	n1 := nodes[0]
	if status, _, text := n1.ask("PATCH", "/v1/nodes/n3", "application/json", []byte(`{"dedicated": "orders"}`)); status != 404 || !strings.Contains(text, `"code":"unknown_group"`) || !strings.Contains(text, "lockstep group create orders") {
		t.Errorf("dedicating to an unknown group: %d %s", status, text)
	}
	n1.must("POST", "/v1/groups", `{"name": "orders", "nodes": ["n4"]}`)
	n1.must("PATCH", "/v1/nodes/n3", `{"dedicated": "orders", "labels": {"zone": "eu-1"}}`)
	if d := n1.node("n3"); d.Dedicated != "orders" || d.Labels["zone"] != "eu-1" {
		t.Errorf("n3 is %+v", d)
	}
	if status, _, text := n1.ask("POST", "/v1/groups/bank/partitions", "application/json", []byte(`{"node": "n3"}`)); status != 409 || !strings.Contains(text, "dedicated to group orders") {
		t.Errorf("another group on it: %d %s", status, text)
	}
	if status, _, text := n1.ask("PATCH", "/v1/nodes/n1", "application/json", []byte(`{"dedicated": "orders"}`)); status != 409 || !strings.Contains(text, "has a copy of group bank") {
		t.Errorf("dedicating a node that has another group: %d %s", status, text)
	}
	// It stays dedicated when the group is recreated.
	n1.must("DELETE", "/v1/groups/orders", "")
	n1.must("PATCH", "/v1/nodes/n3", `{"dedicated": "orders"}`)
	n1.must("POST", "/v1/groups", `{"name": "orders", "copies": 2}`)
	if got := n1.copies("orders"); !slices.Contains(got, "n3") {
		t.Errorf("orders is on %v", got)
	}
	n1.must("POST", "/v1/groups", `{"name": "more", "copies": 3}`)
	if got := n1.copies("more"); !slices.Equal(got, []string{"n1", "n2", "n4"}) {
		t.Errorf("more is on %v", got)
	}
	nodes[2].stop()
	nodes[2].start()
	nodes[2].awaitReady()
	n1.must("PATCH", "/v1/nodes/n3", `{"dedicated": ""}`)
	if d := n1.node("n3"); d.Dedicated != "" || d.Labels["zone"] != "eu-1" {
		t.Errorf("started again, n3 is %+v", d)
	}
}

// Joining needs a token if the cluster started with one, or one was created later.
func TestJoinTokens(t *testing.T) { simulate(t, testJoinTokens) }

func testJoinTokens(t *testing.T) {
	const token = "a token that nobody guesses"
	n1 := newMember(t, "n1")
	n1.cfg.JoinToken = token
	n1.start()
	n1.awaitReady()
	n2 := newMember(t, "n2", n1.cfg.Raft)
	if err := n2.refused(); !strings.Contains(err.Error(), "--join-token") {
		t.Errorf("without a token: %v", err)
	}
	n2.cfg.JoinToken = "a token that somebody guessed"
	if err := n2.refused(); !strings.Contains(err.Error(), "not one of this cluster's") {
		t.Errorf("with a wrong one: %v", err)
	}
	n2.cfg.JoinToken = token
	n2.start()
	n2.awaitReady()
	var made api.Token
	decode(t, n2.must("POST", "/v1/tokens", `{"ttl": "1ms"}`), &made)
	n3 := newMember(t, "n3", n2.cfg.Raft)
	n3.cfg.JoinToken = made.Token
	if err := n3.refused(); !strings.Contains(err.Error(), "has expired") {
		t.Errorf("with an expired token: %v", err)
	}
	decode(t, n2.must("POST", "/v1/tokens", ""), &made)
	if list := n1.must("GET", "/v1/tokens", ""); strings.Contains(list, made.Token) || !strings.Contains(list, made.ID) || !strings.Contains(list, `"required":true`) {
		t.Errorf("the list is %s", list)
	}
	n3.cfg.JoinToken = made.Token
	n3.start()
	n3.awaitReady()
	n2.must("DELETE", "/v1/tokens/"+made.ID, "")
	n4 := newMember(t, "n4", n1.cfg.Raft)
	n4.cfg.JoinToken = made.Token
	if err := n4.refused(); !strings.Contains(err.Error(), "not one of this cluster's") {
		t.Errorf("with a revoked token: %v", err)
	}
	n3.stop() // members need none
	n3.cfg.JoinToken = ""
	n3.start()
	n3.awaitReady()
	n1.must("PUT", "/v1/tokens", `{"required": false}`)
	n4.cfg.JoinToken = ""
	n4.start()
	n4.awaitReady()
}

// The catalog has up to five voters. An absent voter is replaced, and returns without a vote.
func TestSlowCatalogVotersAreReplaced(t *testing.T) { simulate(t, testCatalogVotersAreReplaced) }

func testCatalogVotersAreReplaced(t *testing.T) {
	nodes := cluster(t, 7, 1)
	n1 := nodes[0]
	voters := func() (names []string) {
		for _, name := range n1.nodeNames() {
			if c := n1.node(name).Catalog; c == "voter" || c == "leader" {
				names = append(names, name)
			}
		}
		return names
	}
	awaits(t, "five vote", func() bool { return len(voters()) == 5 })
	var away *member
	for _, m := range nodes[1:] {
		if n1.node(m.cfg.Name).Catalog == "voter" {
			away = m
			break
		}
	}
	before, _ := n1.Catalog().NodeNamed(away.cfg.Name)
	away.crash()
	// This takes a minute, so it doesn't poll with requests.
	awaits(t, "it has a new replica id", func() bool {
		row, _ := n1.Catalog().NodeNamed(away.cfg.Name)
		return row.Replica != before.Replica
	})
	awaits(t, "another votes in its place", func() bool {
		v := voters()
		return len(v) == 5 && !slices.Contains(v, away.cfg.Name)
	})
	n1.must("POST", "/v1/groups", `{"name": "meanwhile", "copies": 3}`)
	away.start()
	away.awaitReady()
	if text := away.must("GET", "/v1/groups", ""); !strings.Contains(text, `"meanwhile"`) {
		t.Errorf("it is back, and knows of %s", text)
	}
	if c := n1.node(away.cfg.Name).Catalog; c != "follower" {
		t.Errorf("it is back as %s", c)
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := n1.LeadSystem(ctx); err != nil {
		t.Fatal(err)
	}
	n1.must("POST", "/v1/nodes/n2/drain", "") // its vote goes to one in service
	awaits(t, "another votes in the drained one's place", func() bool {
		v := voters()
		return len(v) == 5 && !slices.Contains(v, "n2")
	})
	// n2 refuses changes while it replaces its copy of the catalog by one without a vote.
	status := wait.Until(t, "n2 has a copy of the catalog", func() (int, bool) {
		status, _, text := nodes[1].ask("POST", "/v1/nodes/n2/undrain", "", nil)
		return status, !strings.Contains(text, `"code":"starting"`)
	})
	if status != 200 {
		t.Errorf("undraining n2 gives %d", status)
	}
}

// A joining node takes a dead voter's vote instead of adding a fourth, so it may fail too.
func TestANewcomerGetsTheVoteOfADeadNode(t *testing.T) {
	simulate(t, testANewcomerGetsTheVoteOfADeadNode)
}

func testANewcomerGetsTheVoteOfADeadNode(t *testing.T) {
	nodes := cluster(t, 3, 1)
	n1 := nodes[0]
	awaits(t, "three vote", func() bool { return n1.node("n2").Catalog != "follower" && n1.node("n3").Catalog != "follower" })
	nodes[2].crash()
	n4 := newMember(t, "n4", n1.cfg.Raft)
	n4.start()
	awaits(t, "n4 votes in the place of n3", func() bool { return n1.node("n4").Catalog == "voter" && n1.node("n3").Catalog == "follower" })
	n4.crash()
	n1.must("POST", "/v1/groups", `{"name": "more", "nodes": ["n1", "n2"]}`)
}
