package node_test

import (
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
	p := newPlantation(t, 1, 1, fastTicks)
	n1 := p.nodes[0]
	p.must("PUT", "/settings", `{"key_retention": "1m"}`)
	p.do(`{"later": {"id": "'reminder'", "in": "30d", "call": "look", "params": {"id": "'%s'"}}}`, p.plant("a delayed call", engine.LeftDelayedCalls))
	n1.must("POST", "/v1/groups/early/restore?from=bank&nodes=n1", "")
	n1.run("/v1/tasks/backup/run?group=early", 200)
	n1.beginErasure()
	n1.must("POST", "/v1/groups/late/restore?from=bank&nodes=n1", "")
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
