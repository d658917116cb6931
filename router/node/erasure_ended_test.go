package node_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/router/api"
)

func listsPlace(e api.Erasure, kind, name string) bool {
	return slices.ContainsFunc(e.Remains, func(r api.Remainder) bool { return r.Kind == kind && r.Name == name })
}

func TestAListedPlaceStaysListedUntilAnErasureCoversItsEnd(t *testing.T) {
	simulate(t, testAListedPlaceStaysListedUntilAnErasureCoversItsEnd)
}

func testAListedPlaceStaysListedUntilAnErasureCoversItsEnd(t *testing.T) {
	p := newPlantation(t, 3, 1, fastTicks)
	n1 := p.nodes[0]
	p.must("PUT", "/settings", `{"key_retention": "1m"}`)
	leftBehind([]*member{p.nodes[1], p.nodes[2], n1}, func() {}) // recovers the catalog, whose new shard must not hide later forks
	each(p.nodes[1:], (*member).start)
	p.do(`{"later": {"id": "'reminder'", "in": "30d", "call": "look", "params": {"id": "'%s'"}}}`, p.plant("a delayed call", engine.LeftDelayedCalls))
	n1.must("POST", "/v1/groups/early/restore?history=true&from=bank&nodes=n1", "")
	n1.run("/v1/tasks/backup/run?group=early", 200)
	n1.beginErasure()
	n1.must("POST", "/v1/groups/late/restore?history=true&from=bank&nodes=n1", "")
	n1.erasureIs(api.ErasureDone)

	p.do(`{"forget": {"id": "'reminder'"}}`)
	n1.must("DELETE", "/v1/groups/early", "")
	n1.must("DELETE", "/v1/groups/late", "")
	p.wantFound(p.values)
	e := n1.erasure()
	for _, want := range []api.Remainder{
		{Kind: engine.LeftDelayedCalls}, {Kind: api.RemainsInFork, Name: "early"}, {Kind: api.RemainsInFork, Name: "late"},
	} {
		if !listsPlace(e, want.Kind, want.Name) {
			t.Errorf("%+v has ended after the erasure, and is not among %+v", want, e.Remains)
		}
	}

	n1.must("POST", "/v1/groups", `{"name": "late", "nodes": ["n1"]}`) // a namesake's backups must not be listed
	n1.must("PUT", "/v1/groups/late/schema", erasedSchema)
	n1.run("/v1/tasks/backup/run?group=late", 200)
	n1.beginErasure()
	e = n1.erasureIs(api.ErasureDone)
	if len(e.Remains) != 1 || !listsPlace(e, api.RemainsInForkBackups, n1.cfg.BackupDir) || !strings.Contains(e.Remains[0].Do, "early") {
		t.Errorf("only the backup of a deleted fork remains, but the status is %+v", e)
	}
	if files := p.filesWith(p.values[0]); len(files) != 1 || filepath.Dir(files[0]) != n1.cfg.BackupDir {
		t.Errorf("only that backup must have the call, but it is in %q", files)
	}

	admin, tenant := n1.grant("", "admin", "admin"), n1.grant("", "tenant", "operator@bank")
	n1.enableAuthentication(admin)
	if text := n1.answers(tenant, "GET", erasurePath, "", 200); strings.Contains(text, "early") || !strings.Contains(text, api.RemainsInForkBackups) {
		t.Errorf("a tenant must learn of the backup, but not the name: %s", text)
	}
}

// setAsideWithItsLog recovers a group without a node. That returns, and keeps its old log until p.halt is cleared.
func (p *plantation) setAsideWithItsLog(m *member, group string) {
	m.crash()
	p.nodes[0].rebuild(group)
	p.halt.Store(new(func(node, step string) bool { return node == m.cfg.Name && strings.HasPrefix(step, "remove the log") }))
	m.start()
}

func TestTheLogOfSetAsideDataIsNotForgotten(t *testing.T) {
	simulate(t, testTheLogOfSetAsideDataIsNotForgotten)
}

// n2 returns with a copy from before a recovery. It keeps that log until after it has cleaned its files.
func testTheLogOfSetAsideDataIsNotForgotten(t *testing.T) {
	p := newPlantation(t, 3, 2, fastTicks)
	n1, n2 := p.nodes[0], p.nodes[1]
	p.must("PUT", "/settings", `{"key_retention": "1m"}`)
	key := p.plantIn("n2/raft/", "a deleted row")
	p.put("people", key)
	p.remove("people", key)
	p.must("POST", "/verify", "") // n2 has it all
	p.setAsideWithItsLog(n2, "bank")
	n1.beginErasure()
	if e := n1.erasureIs(api.ErasureDone); !listsPlace(e, api.RemainsSetAside, "aside/2-2") {
		t.Fatalf("the status lists only %+v", e.Remains)
	}

	p.halt.Store(nil)
	n1.awaitAside()
	p.wantFound(p.values)
	e := n1.erasure()
	if !listsPlace(e, api.RemainsSetAside, "raft") {
		t.Errorf("the files of n2's log have the row, but the status lists only %+v", e.Remains)
	}
	n1.beginErasure()
	if e = n1.erasureIs(api.ErasureDone); len(e.Remains) > 0 || p.filesWith(p.values[0]) != nil {
		t.Errorf("after the next erasure, %+v remains, and the row is in %q", e.Remains, p.filesWith(p.values[0]))
	}
}

func TestTheSetAsideLogOfADeletedForkIsNotForgotten(t *testing.T) {
	simulate(t, testTheSetAsideLogOfADeletedForkIsNotForgotten)
}

func testTheSetAsideLogOfADeletedForkIsNotForgotten(t *testing.T) {
	p := newPlantation(t, 3, 1, fastTicks)
	n1, n2 := p.nodes[0], p.nodes[1]
	p.must("PUT", "/settings", `{"key_retention": "1m"}`)
	n1.must("POST", "/v1/groups/staging/restore?history=true&from=bank&nodes=n1,n2", "")
	n1.untilKinds("staging", "n1 n2")
	n1.must("POST", "/v1/groups/staging/verify", "") // n2 has it all
	p.setAsideWithItsLog(n2, "staging")
	n1.awaitAside("staging on n2")
	n1.must("DELETE", "/v1/groups/staging", "")
	n1.beginErasure()
	isAside := func(r api.Remainder) bool { return r.Node == "n2" && strings.HasPrefix(r.Name, "aside/") }
	if e := n1.erasureIs(api.ErasureDone); !slices.ContainsFunc(e.Remains, isAside) {
		t.Fatalf("the status lists only %+v", e.Remains)
	}

	p.halt.Store(nil)
	n1.untilErasure("lists the files of n2's log", func(e api.Erasure) bool { return listsPlace(e, api.RemainsSetAside, "raft") })
}

func TestDamagedNotesOfErasuresHideNoLog(t *testing.T) {
	simulate(t, testDamagedNotesOfErasuresHideNoLog)
}

func testDamagedNotesOfErasuresHideNoLog(t *testing.T) {
	p := newPlantation(t, 1, 1, fastTicks)
	n1 := p.nodes[0]
	p.must("PUT", "/settings", `{"key_retention": "1m"}`)
	n1.must("POST", "/v1/groups", `{"name": "other", "nodes": ["n1"]}`)
	n1.must("PUT", "/v1/groups/other/schema", erasedSchema)
	n1.must("PUT", "/v1/groups/other/settings", `{"key_retention": "1m"}`)
	n1.beginErasure()
	n1.erasureIs(api.ErasureDone)

	n1.crash()
	if err := os.WriteFile(filepath.Join(n1.cfg.Data, "erased.json"), []byte(`{"2": {"ma`), 0o600); err != nil {
		t.Fatal(err)
	}
	n1.start()
	if e := n1.erasure(); !listsPlace(e, api.RemainsSetAside, "raft") {
		t.Errorf("n1 can't know what its log's files have, but the status lists only %+v", e.Remains)
	}

	n1.must("POST", "/v1/groups/other/erasure", "") // it replaces the damaged file
	awaits(t, "the other group is erased", func() bool {
		var e api.Erasure
		n1.send("GET", "/v1/groups/other/erasure", "").is(200).into(&e)
		return e.Status == api.ErasureDone
	})
	n1.crash()
	n1.start()
	if e := n1.erasure(); !listsPlace(e, api.RemainsSetAside, "raft") {
		t.Errorf("after another group's erasure, the status lists only %+v", e.Remains)
	}

	n1.beginErasure()
	if e := n1.erasureIs(api.ErasureDone); len(e.Remains) > 0 {
		t.Errorf("after the next erasure, %+v remains", e.Remains)
	}
}

func TestAnErasureWaitsForTheCopyOfADeletedFork(t *testing.T) {
	simulate(t, testAnErasureWaitsForTheCopyOfADeletedFork)
}

func testAnErasureWaitsForTheCopyOfADeletedFork(t *testing.T) {
	p := newPlantation(t, 2, 1, fastTicks)
	n1 := p.nodes[0]
	p.must("PUT", "/settings", `{"key_retention": "1m"}`)
	key := p.plant("a row that the fork has too")
	p.put("people", key)
	n1.must("POST", "/v1/groups/staging/restore?history=true&from=bank&nodes=n2", "")
	n1.untilKinds("staging", "n2")
	p.remove("people", key)
	p.halt.Store(new(func(node, step string) bool { return node == "n2" && strings.HasPrefix(step, "wipe ") }))
	n1.send("DELETE", "/v1/groups/staging?timeout=1s", "") // it can't end while n2 keeps its copy

	n1.beginErasure()
	n1.untilErasure("lacks only n2, because of that copy", func(e api.Erasure) bool {
		hasCopy := func(n api.NodeErasure) bool { return strings.Contains(n.Detail, "doesn't run") }
		return slices.Equal(unconfirmed(e), []string{"n2"}) && slices.ContainsFunc(e.Nodes, hasCopy)
	})
	p.halt.Store(nil)
	p.wantErased(n1.erasureIs(api.ErasureDone))
}
