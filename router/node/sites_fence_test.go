package node_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"lockstep/router/node"
	"lockstep/router/node/catalog"
	"lockstep/txlog/testkit/wait"
)

// These tests cover how a site keeps from serving beside its successor, or using its revisions.

// With one node in each site, no election and no message stands between a start and a write.
func TestSlowASiteStartsWithoutItsStandby(t *testing.T) {
	simulate(t, testASiteStartsWithoutItsStandby)
}

func testASiteStartsWithoutItsStandby(t *testing.T) {
	east, west := sites(t, 1)
	n1, n2 := east[0], west[0]
	n2.crash()
	n1.openAccount("a")
	awaits(t, "the status says that the standby is away", func() bool { return strings.Contains(n1.sites().Groups[0].Reason, "are away") })
	n1.denies("PUT", "/v1/sites/west/standby", "", "no answer from n2")
	n1.denies("PUT", "/v1/sites/west/standby?wait=false", "", "no answer from n2")
	n1.crash()
	n2.start()
	wait.Until(t, "the standby can't be overridden", func() (string, bool) {
		_, _, text := n2.ask("POST", "/v1/sites/west/override", "", nil)
		return text, strings.Contains(text, "lockstep site failover west")
	})
	n2.crash()
	n1.start()
	n1.servesNothing("lockstep site override east")
	n1.denies("POST", "/v1/sites/west/override", "", "not in site west, but in east")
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
	simulate(t, testASiteStopsBeforeTheRevisionsOfAFailover)
}

func testASiteStopsBeforeTheRevisionsOfAFailover(t *testing.T) {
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
	n1.refusesBatches("next revisions of bank")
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
	simulate(t, testSingleNodesRestartWithoutTheStandby)
}

func testSingleNodesRestartWithoutTheStandby(t *testing.T) {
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

// The old site may go on from a group's mark, and from what a deleted group of a name has reached.
func TestSlowAFailoverSkipsWhatTheOldSiteMayUse(t *testing.T) {
	simulate(t, testAFailoverSkipsWhatTheOldSiteMayUse)
}

func testAFailoverSkipsWhatTheOldSiteMayUse(t *testing.T) {
	const mark, reached = 3 * catalog.EraGap, catalog.EraGap - 1
	east, west := sites(t, 1)
	n1, n2 := east[0], west[0]
	kept := n1.openAccount("a")
	n2.hasAccount("a")
	wait.Works(t, func() error { return n1.RaiseCounter(t.Context(), catalog.RevisionCounter+"deleted", reached) })
	wait.Works(t, func() error { return n1.RaiseCounter(t.Context(), catalog.MarkCounter+"bank", mark) })
	awaits(t, "the standby has the mark", func() bool { return n2.StandbyMark("bank") == mark })
	n1.crash()
	n2.failover("west")
	first := n2.openAccount("b")
	if first <= mark+catalog.EraGap {
		t.Errorf("the bank goes on at revision %d", first)
	}
	const changes = "/v1/groups/bank/changes?follow=false&from="
	n2.must("GET", fmt.Sprint(changes, kept), "")
	n2.must("GET", fmt.Sprint(changes, first-1), "")
	// The group jumps twice, and the old site may have had the revision in between too.
	for _, lost := range []uint64{kept + 1, kept + 1_000_000, mark} {
		n2.denies("GET", fmt.Sprint(changes, lost), "", "unknown_revision")
	}
	if until := slices.Collect(maps.Values(n2.Catalog().LongGaps("bank"))); !slices.Equal(until, []uint64{mark + catalog.EraGap}) {
		t.Errorf("the search for lost parts ends at %v", until)
	}
	if after := n2.Catalog().BeginsAfter("deleted").Revision; after < reached+catalog.EraGap {
		t.Errorf("a group with a deleted one's name would begin after revision %d", after)
	}
}
