package recovery

import (
	"errors"
	"strings"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/reconcile"
	"lockstep/txlog"
)

// The plan chooses like an election: by the last entry's term, then by its index. It never chooses
// a witness, or a diverged or empty replica.
func TestThePlanOfARecovery(t *testing.T) {
	const a, b, c, w = txlog.NodeID(1), txlog.NodeID(2), txlog.NodeID(3), txlog.NodeID(4)
	cat := &catalog.Catalog{}
	for id, name := range map[txlog.NodeID]string{a: "a", b: "b", c: "c", w: "w"} {
		cat.Nodes = append(cat.Nodes, catalog.Node{ID: id, Name: name})
		row := catalog.Replica{Group: "g", Node: id, ID: uint64(id), Kind: catalog.KindData}
		if id == w {
			row.Kind = catalog.KindWitness
		}
		cat.AllReplicas = append(cat.AllReplicas, row)
	}
	g := catalog.Group{Name: "g", Shard: 7}
	has := func(id txlog.NodeID, term, index, revision uint64) recoverAnswer {
		return recoverAnswer{Open: true, Shard: 7, Replica: uint64(id), Applied: index - 1, LastTerm: term, LastIndex: index, Revision: revision}
	}
	differs, joins, elsewhere, leads := has(b, 9, 99, 99), has(b, 9, 99, 99), has(b, 9, 99, 99), has(b, 3, 20, 15)
	differs.Diverged, joins.Applied, joins.LastIndex, elsewhere.Shard, leads.Majority = true, 0, 0, 6, true
	replays, closed := has(b, 3, 20, 0), recoverAnswer{Unready: true, Shard: 7, Replica: uint64(b), LastTerm: 3, LastIndex: 20}
	replays.Applied = 0
	// If the last replica is lost, the plan offers the data of replaced ones.
	kept := func(applied, last, revision uint64) recoverAnswer {
		return recoverAnswer{Replaced: &reconcile.ReplacedReplica{Replica: 9, Applied: applied, LastIndex: last, Revision: revision}}
	}
	outvoted := has(a, 3, 20, 16)
	outvoted.Outvoted = true
	rejoins := has(b, 3, 20, 15)
	rejoins.Replaced = kept(99, 99, 99).Replaced
	unapplied, applied := kept(10, 120, 9), kept(119, 0, 100)
	unapplied.Replaced.Term, applied.Replaced.Term = 5, 4
	witness := recoverAnswer{Heard: map[string]heardReplica{c.String(): {Revision: 30}}}
	for _, k := range []struct {
		name    string
		answers map[txlog.NodeID]recoverAnswer
		node    string
		refused string
	}{
		{"the higher term", map[txlog.NodeID]recoverAnswer{a: has(a, 2, 50, 40), b: has(b, 3, 20, 15)}, "b", ""},
		{"the longer log", map[txlog.NodeID]recoverAnswer{a: has(a, 3, 21, 15), b: has(b, 3, 20, 15)}, "a", ""},
		{"one that differs", map[txlog.NodeID]recoverAnswer{a: has(a, 2, 9, 5), b: differs}, "a", ""},
		{"an outvoted one with the same log", map[txlog.NodeID]recoverAnswer{a: outvoted, b: has(b, 3, 20, 15)}, "b", ""},
		{"an outvoted one with a longer log", map[txlog.NodeID]recoverAnswer{a: outvoted, b: has(b, 3, 19, 15)}, "b", ""},
		{"only an outvoted one", map[txlog.NodeID]recoverAnswer{a: outvoted}, "a", ""},
		{"one that joins", map[txlog.NodeID]recoverAnswer{a: has(a, 2, 9, 5), b: joins}, "a", ""},
		{"one of a former shard", map[txlog.NodeID]recoverAnswer{a: has(a, 2, 9, 5), b: elsewhere}, "a", ""},
		{"a majority", map[txlog.NodeID]recoverAnswer{a: has(a, 2, 9, 5), b: leads}, "", "quorum_present"},
		{"the replica that was replaced last", map[txlog.NodeID]recoverAnswer{a: kept(10, 12, 9), b: kept(14, 0, 13), w: witness}, "b", ""},
		{"a member and a replaced replica", map[txlog.NodeID]recoverAnswer{a: kept(20, 99, 15), b: has(b, 3, 20, 15), w: witness}, "b", ""},
		{"a member that is behind a replaced replica", map[txlog.NodeID]recoverAnswer{a: kept(99, 99, 99), b: has(b, 3, 20, 15)}, "a", ""},
		{"a replaced replica that is ahead, and a later one", map[txlog.NodeID]recoverAnswer{a: applied, b: has(b, 3, 20, 15), c: unapplied}, "a", ""},
		{"a member that is behind its predecessor", map[txlog.NodeID]recoverAnswer{a: has(a, 3, 50, 40), b: rejoins}, "b", ""},
		{"one that has not replayed its log", map[txlog.NodeID]recoverAnswer{a: has(a, 2, 9, 5), b: replays}, "b", ""},
		{"the best one is not open", map[txlog.NodeID]recoverAnswer{a: has(a, 2, 9, 5), b: closed}, "", "starting"},
		{"an equal one is not open", map[txlog.NodeID]recoverAnswer{b: closed, c: has(c, 3, 20, 15)}, "c", ""},
		{"a witness alone", map[txlog.NodeID]recoverAnswer{w: witness}, "", "no_copy"},
	} {
		p, err := recoveryOf(cat, g, k.answers)
		var refused *api.Problem
		switch {
		case k.refused != "":
			if !errors.As(err, &refused) || refused.Code != k.refused {
				t.Errorf("%s: %+v %v", k.name, p, err)
			}
		case err != nil || p.Node != k.node:
			t.Errorf("%s: %+v %v", k.name, p, err)
		}
	}
	p, err := recoveryOf(cat, g, map[txlog.NodeID]recoverAnswer{a: has(a, 3, 21, 15), w: witness})
	if err != nil || len(p.MayBeLost) != 1 || p.MayBeLost[0] != (api.LostRevisions{Node: "c", From: 16, To: 30}) || p.Unapplied != 1 || !strings.Contains(p.Warnings[0], "b, c") {
		t.Errorf("what may be lost: %+v %v", p, err)
	}
	other, err := recoveryOf(cat, g, map[txlog.NodeID]recoverAnswer{a: has(a, 3, 22, 15), w: witness})
	if err != nil || other.Token == p.Token {
		t.Errorf("another log has the same token: %v", err)
	}
	// An outvoted member keeps the leader in office, whose log then grows with each request that it can't commit.
	before, _ := recoveryOf(cat, g, map[txlog.NodeID]recoverAnswer{a: outvoted, b: leads})
	leads.LastIndex += 5
	if grown, err := recoveryOf(cat, g, map[txlog.NodeID]recoverAnswer{a: outvoted, b: leads}); err != nil || grown.Token != before.Token {
		t.Errorf("the plan can never be confirmed: %v", err)
	}
	leads.Revision++
	if committed, err := recoveryOf(cat, g, map[txlog.NodeID]recoverAnswer{a: outvoted, b: leads}); err != nil || committed.Token == before.Token {
		t.Errorf("another revision has the same token: %v", err)
	}
	g.Origin = &catalog.Origin{NodeID: a}
	var refused *api.Problem
	if _, err := recoveryOf(cat, g, map[txlog.NodeID]recoverAnswer{w: witness}); !errors.As(err, &refused) || !strings.Contains(refused.Detail, "rebuilt from the copy on node a") {
		t.Errorf("while it is rebuilt: %v", err)
	}
}

func TestAFailoverIsNotPlannedByAnOutvotedCatalog(t *testing.T) {
	outvoted, sound := recoverAnswer{Revision: 9, Outvoted: true}, recoverAnswer{Revision: 5}
	if isNewerCatalog(outvoted, sound) || !isNewerCatalog(sound, outvoted) {
		t.Error("the outvoted catalog counts as the newer one")
	}
	if isNewerCatalog(recoverAnswer{}, outvoted) || !isNewerCatalog(outvoted, recoverAnswer{}) {
		t.Error("a node without a catalog counts as newer")
	}
}

func TestAGroupWithoutACopyLeadsToFormerCopies(t *testing.T) {
	cat := &catalog.Catalog{
		Nodes:       []catalog.Node{{ID: 1, Name: "n1-lost-f9fd6847"}},
		AllReplicas: []catalog.Replica{{Group: "solo", Node: 1, ID: 1, Kind: catalog.KindData}},
	}
	restored := catalog.Group{Name: "solo", Shard: 7, Origin: &catalog.Origin{NodeID: 1}}
	_, err := recoveryWithBackups(cat, restored, nil, api.BackupList{})
	if err == nil || strings.Contains(err.Error(), "n1-lost") {
		t.Fatalf("the answer is %v", err)
	}
	for _, command := range []string{"lockstep group salvage solo", "lockstep group salvage --data FOLDER"} {
		if !strings.Contains(err.Error(), command) {
			t.Errorf("the answer lacks %q: %v", command, err)
		}
	}
}
