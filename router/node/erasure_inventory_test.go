package node_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockstep/router/api"
)

func listsForEver(e api.Erasure, kind, name string) bool {
	return slices.ContainsFunc(e.Remains, func(r api.Remainder) bool { return r.Kind == kind && r.Name == name && r.Never })
}

func TestADeletedGroupIsErased(t *testing.T) { simulate(t, testADeletedGroupIsErased) }

func testADeletedGroupIsErased(t *testing.T) {
	p := newPlantation(t, 3, 2)
	n1, n2, n3 := p.nodes[0], p.nodes[1], p.nodes[2]
	n1.run("/v1/tasks/backup/run?group=bank", 200)
	n1.must("POST", "/v1/groups/staging/restore?history=true&from=bank&nodes=n1", "")
	p.put("people", p.plantIn("raft/", "a row"))
	p.must("POST", "/verify", "")
	n1.must("DELETE", "/v1/groups/bank", "")
	p.wantFound(p.values)
	n3.send("POST", "/v1/groups/never/erasure", "").is(404)
	if e := n3.erasure(); e.Status != api.ErasureNone || !e.Deleted {
		t.Errorf("before it begins, the erasure is %+v", e)
	}

	n2.crash()
	awaits(t, "the erasure begins", func() bool { return n3.send("POST", erasurePath, "").status == 200 })
	n3.untilErasure("lacks only n2", func(e api.Erasure) bool {
		return e.Status == api.ErasureCleaning && slices.Equal(unconfirmed(e), []string{"n2"})
	})
	n2.start()
	e := n3.erasureIs(api.ErasureDone)
	if files := p.filesWith(p.values[0]); files != nil {
		t.Errorf("the row is still in %q", files)
	}
	hasBackups := listsForEver(e, api.RemainsInBackups, n1.cfg.BackupDir) || listsForEver(e, api.RemainsInBackups, n2.cfg.BackupDir)
	if !hasBackups || !listsPlace(e, api.RemainsInFork, "staging") {
		t.Errorf("the backup and the fork remain, but the status lists %+v", e.Remains)
	}

	n1.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"]}`)
	n1.must("DELETE", "/v1/groups/bank", "")
	if e := n1.erasure(); e.Status != api.ErasureNone {
		t.Errorf("a namesake that was deleted later has %+v", e)
	}
}

func TestAnErasureKnowsAllBackups(t *testing.T) { simulate(t, testAnErasureKnowsAllBackups) }

// bank is restored from clinic, which is a fork of bank's deleted namesake. The node has had another place since.
func testAnErasureKnowsAllBackups(t *testing.T) {
	p := newPlantation(t, 1, 1, fastTicks)
	n1, former := p.nodes[0], p.nodes[0].cfg.BackupDir
	n1.run("/v1/tasks/backup/run?group=bank", 200)
	n1.must("POST", "/v1/groups/clinic/restore?history=true&from=bank&nodes=n1", "")
	n1.run("/v1/tasks/backup/run?group=clinic", 200)
	n1.must("DELETE", "/v1/groups/bank", "")
	n1.must("POST", "/v1/groups/bank/restore?history=true&from=clinic&nodes=n1", "")
	n1.must("DELETE", "/v1/groups/clinic", "")
	p.must("PUT", "/settings", `{"key_retention": "1m"}`)
	n1.run("/v1/tasks/backup/run?group=bank", 200)
	n1.crash()
	n1.cfg.BackupDir = t.TempDir()
	n1.start()

	const name = "-20000101T000000Z-e1-r1.lockstep"
	staged, ofOther := filepath.Join(n1.cfg.Data, "sending", "bank"+name), filepath.Join(n1.cfg.Data, "sending", "bank-2"+name)
	partial := filepath.Join(n1.cfg.BackupDir, "bank"+name+".partial-0123")
	for _, path := range []string{staged, staged + ".note", staged + ".partial-0123", ofOther, partial} {
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	n1.erasure() // the group serves again
	n1.beginErasure()
	e := n1.erasureIs(api.ErasureDone)
	for _, kind := range []string{api.RemainsInBackups, api.RemainsInNamesakeBackups} {
		if !listsForEver(e, kind, former) {
			t.Errorf("the former place has %s for ever, but the status lists %+v", kind, e.Remains)
		}
	}
	namesOriginal := func(r api.Remainder) bool { return r.Name == former && r.Never && strings.Contains(r.Do, "clinic") }
	if !slices.ContainsFunc(e.Remains, namesOriginal) || !listsPlace(e, api.RemainsInUnfinishedBackup, partial) {
		t.Errorf("the original's backup and a partly written one remain, but the status lists %+v", e.Remains)
	}
	if left, err := filepath.Glob(filepath.Join(filepath.Dir(staged), "*")); err != nil || !slices.Equal(left, []string{ofOther}) {
		t.Errorf("only the other group's staged backup must stay, but these do: %q, %v", left, err)
	}
}
