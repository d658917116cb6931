package node_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
)

// These tests change rows on disk, so that the winning replicas have data that the log doesn't lead to.

// alterOwners opens an account, restarts all nodes, and meanwhile gives it another owner on each.
func alterOwners(nodes []*member, before func(), owners ...string) {
	nodes[0].must("POST", transactions, `{"procedure": "open", "params": {"id": "a", "owner": "Alice", "balance": 1}}`)
	before()
	var folders []string
	for _, m := range nodes {
		m.hasAccount("a")
		folders = append(folders, m.CopyFolder("bank"))
	}
	each(nodes, (*member).stop)
	for i, owner := range owners {
		if owner != "Alice" {
			alter(nodes[i].t, folders[i], "Alice", owner)
		}
	}
	each(nodes, (*member).start)
}

// hasOwner checks the account's owner in a group, and that the node was rebuilt at most once.
func (m *member) hasOwner(group, owner string) {
	m.t.Helper()
	if row := m.must("GET", "/v1/groups/"+group+"/tables/accounts/rows?key=a", ""); !strings.Contains(row, owner) {
		m.t.Errorf("at %s the row of %s is %s, want %s", m.cfg.Name, group, row, owner)
	}
	if found, _ := filepath.Glob(filepath.Join(m.cfg.Data, "checks", "*.diverged.json")); len(found) > 1 {
		m.t.Errorf("%s has diverged again, and lost its old data: %v", m.cfg.Name, found)
	}
}

func TestSlowTrustSpreadsDataThatTheLogLacks(t *testing.T) {
	simulate(t, testTrustSpreadsDataThatTheLogLacks)
}

func testTrustSpreadsDataThatTheLogLacks(t *testing.T) {
	dir := t.TempDir()
	nodes := checked(t, func(_ string, cfg *node.Config) {
		cfg.BackupDir, cfg.BackupWhole = dir, time.Hour
		node.Halt(cfg, func(step string) bool { return step == "prevent replay" }) // the primary must not rely on that
	})
	n1, n2 := nodes[0], nodes[1]
	n1.must("PUT", "/v1/policies/second", `{"policy": "second", "task": "backup", "require": ["node.name == 'n2'"]}`) // its log stays
	fullBackup := func() bool {
		awaits(t, "n2 makes the backups", func() bool { return n1.task("/v1/tasks/backup?group=bank").Holder == "n2" })
		return strings.Contains(string(n1.run("/v1/tasks/backup/run?group=bank", 200).Result), `"file"`)
	}
	alterOwners(nodes, func() { fullBackup() }, "Anne1", "Anne2", "Anne3")
	each(nodes, (*member).knowsOfHold)

	n1.must("POST", "/v1/groups/bank/trust?timeout=2m", `{"node": "n2"}`)
	if d := n1.rebuilt("n1", "n3"); !strings.Contains(d.Reason, "not what the chosen copy has") {
		t.Errorf("n1 was rebuilt because %s", d.Reason)
	}
	each(nodes, func(m *member) { m.hasOwner("bank", "Anne2") })
	const forkAt = "/v1/groups/fork/restore?history=true&from=bank&at="
	// The log and the backup both have the revision of the choice, with Alice.
	choice := fmt.Sprint(forkAt, n2.group().Revision)
	n2.denies("POST", choice, "", "may have data that was rejected")
	n2.denies("POST", forkAt+time.Now().UTC().Format(time.RFC3339Nano), "", "may have data that was rejected")
	fork := fmt.Sprint(forkAt, n2.openAccount("b"))
	n2.denies("POST", fork, "", "after the next backup")
	if !fullBackup() {
		t.Error("the next backup builds on rejected data")
	}
	n2.denies("POST", choice, "", "The backups don't lead to the group's data") // now they have the verdict
	n2.denies("POST", fork+"000", "", "From the backups: the recording does not reach there")
	n2.must("POST", fork, "")
	n2.hasOwner("fork", "Anne2")
}

func TestSlowAMajoritySpreadsDataThatTheLogLacks(t *testing.T) {
	simulate(t, testAMajoritySpreadsDataThatTheLogLacks)
}

func testAMajoritySpreadsDataThatTheLogLacks(t *testing.T) {
	nodes := checked(t)
	alterOwners(nodes, func() {}, "Malic", "Alice", "Malic")
	nodes[0].rebuilt("n2")
	nodes[1].hasOwner("bank", "Malic")
	if c := nodes[0].awaitAside("bank on n2")[0]; c.Cause != api.ByDivergence {
		t.Errorf("the list has %+v", c)
	}
	nodes[0].untilStatus("data is set aside", advisesSalvage)
	nodes[0].salvage("POST", "bank?as=found")
	nodes[0].hasOwner("found", "Alice")
	nodes[0].must("DELETE", "/v1/salvage/bank", "")
	nodes[0].awaitAside()
	nodes[1].hasOwner("bank", "Malic")
}

// No verdict names a standby.
func TestSlowAStandbyGetsDataThatTheLogLacks(t *testing.T) {
	simulate(t, testAStandbyGetsDataThatTheLogLacks)
}

func testAStandbyGetsDataThatTheLogLacks(t *testing.T) {
	nodes := cluster(t, 2, 1, func(cfg *node.Config) { cfg.CheckEvery, cfg.ScrubEvery = 200*time.Millisecond, 400*time.Millisecond })
	nodes[0].must("POST", bankCopies, `{"node": "n2", "kind": "standby"}`)
	alterOwners(nodes, func() {}, "Malic")
	nodes[0].equalCopies(2)
	nodes[1].hasOwner("bank", "Malic")
}

// A voter that can't compare itself with the choice could become the primary and spread its own data.
func TestSlowAVoterThatMissesTheChoiceIsRebuilt(t *testing.T) {
	t.Parallel()
	for _, restarts := range []bool{true, false} {
		simulateCase(t, fmt.Sprint("restarts=", restarts), func(t *testing.T) {
			var choosing atomic.Bool
			resume := make(chan struct{})
			release := sync.OnceFunc(func() { close(resume) })
			defer release()
			nodes := checked(t, func(_ string, cfg *node.Config) {
				node.Halt(cfg, func(step string) bool {
					if step == "order the choice" {
						choosing.Store(true)
						<-resume
					}
					return step == "verdict on scrub" && choosing.Load() // no later one finds it
				})
			})
			n2, n3 := nodes[1], nodes[2]
			alterOwners(nodes, func() {}, "Anne1", "Anne2", "Anne3")
			each(nodes, (*member).knowsOfHold)
			n2.lead()
			if !restarts {
				n3.stop()
			}
			var trusting sync.WaitGroup
			trusting.Go(func() { n2.must("POST", "/v1/groups/bank/trust?timeout=2m", `{"node": "n2"}`) })
			awaits(t, "the copies have answered", choosing.Load)
			if n3.stop(); restarts {
				n3.start()
			}
			release()
			if trusting.Wait(); !restarts {
				n2.until("n1 still votes", func(g api.GroupStatus) bool {
					return partitionOf(g, "n1").Status == "diverged" && !partitionOf(g, "n1").Votes && g.Status == api.HealthDegraded
				})
				n3.start()
			}
			n2.until("n3 is found", func(g api.GroupStatus) bool { return partitionOf(g, "n3").Divergence != nil })
			n2.rebuilt("n1", "n3")
			each(nodes, func(m *member) { m.hasOwner("bank", "Anne2") })
		})
	}
}

// Losers that restart don't vote, so only a recovery can go on. The choice may still have been wrong.
func TestSlowARecoveryKeepsRejectedData(t *testing.T) {
	simulate(t, testARecoveryKeepsRejectedData)
}

func testARecoveryKeepsRejectedData(t *testing.T) {
	var recovered atomic.Bool
	nodes := checked(t, func(_ string, cfg *node.Config) {
		node.Halt(cfg, func(step string) bool { return step == "take out of bank" && !recovered.Load() })
	})
	n2, losers := nodes[1], []*member{nodes[0], nodes[2]}
	alterOwners(nodes, func() {}, "Anne1", "Anne2", "Anne3")
	each(nodes, (*member).knowsOfHold)
	n2.must("POST", "/v1/groups/bank/trust?timeout=2m", `{"node": "n2"}`)
	n2.until("both have lost", func(g api.GroupStatus) bool {
		return partitionOf(g, "n1").Status == "diverged" && partitionOf(g, "n3").Status == "diverged"
	})
	kept := func(m *member) bool {
		found, _ := filepath.Glob(filepath.Join(m.cfg.Data, "checks", "*.data"))
		return len(found) == 1
	}
	each(nodes, (*member).stop)
	each(nodes, (*member).start)
	each(losers, func(m *member) { awaits(t, "the old data is moved", func() bool { return kept(m) }) })
	n2.rebuild("bank")
	recovered.Store(true)
	n2.equalCopies(3)
	each(losers, func(m *member) {
		if m.hasOwner("bank", "Anne2"); !kept(m) {
			t.Errorf("%s has deleted its old data", m.cfg.Name)
		}
	})
	n2.awaitAside("bank on n1", "bank on n3") // their former shard is listed too, until the group has confirmed it
	n2.must("DELETE", "/v1/groups/bank", "")
	for _, c := range n2.awaitAside("bank on n1", "bank on n3") { // it outlives the group
		n2.must("DELETE", "/v1/salvage/bank?id="+c.ID, "")
	}
	n2.must("POST", "/v1/groups", `{"name": "next", "nodes": ["n2"]}`) // the evidence goes with the next change
	each(losers, func(m *member) { awaits(t, "nothing is left", func() bool { return m.onDisk() == nil }) })
}
