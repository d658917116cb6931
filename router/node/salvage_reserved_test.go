package node_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/engine/recording"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/node"
	"lockstep/router/node/datadir"
)

// salvageFromFolder returns the recording of a group's only copy in a stopped node's folder.
func (m *member) salvageFromFolder(group string) (api.SetAside, []byte) {
	m.t.Helper()
	var file bytes.Buffer
	page, err := node.SalvageFolder(m.t.Context(), m.cfg.Data, api.SalvageSpec{Group: group, Limit: 1}, &file)
	if err != nil {
		m.t.Fatal(err)
	}
	return page.From, file.Bytes()
}

func TestSlowASalvagedGroupStaysReservedForAdmins(t *testing.T) {
	simulate(t, testASalvagedGroupStaysReservedForAdmins)
}

func testASalvagedGroupStaysReservedForAdmins(t *testing.T) {
	n := cluster(t, 1, 0)[0]
	n.must("POST", "/v1/groups", `{"name": "open", "nodes": ["n1"]}`)
	n.must("POST", "/v1/groups", `{"name": "labelled", "nodes": ["n1"], "labels": {"lockstep_access": "admins"}}`)
	n.must("PUT", "/v1/groups/open/schema", `{"topics": {"jobs": {}}}`)
	n.must("PUT", "/v1/groups/labelled/schema", `{"topics": {"jobs": {}}}`)
	n.stop()
	system, file := n.salvageFromFolder("system")
	n.start()
	n.awaitReady()
	n.restore("/v1/groups/secrets/restore", file)

	for group, want := range map[string]bool{"open": false, "labelled": true, "secrets": true} {
		n.stop()
		_, file := n.salvageFromFolder(group)
		n.start()
		n.awaitReady()
		fork := n.restore("/v1/groups/"+group+"-lost/restore", file)
		if got := callers.IsReserved(fork.Labels); got != want {
			t.Errorf("the fork of %s is reserved: %v, want %v", group, got, want)
		}
	}

	// No catalog knows the group now, as if it had been deleted.
	n.stop()
	if err := os.RemoveAll(filepath.Join(n.cfg.Data, datadir.GroupsDir, system.ID)); err != nil {
		t.Fatal(err)
	}
	for _, group := range []string{"secrets", "labelled"} {
		_, file = n.salvageFromFolder(group)
		begin, _, err := recording.Peek(bytes.NewReader(file))
		if err != nil || !strings.Contains(begin.Settings, "lockstep_access") {
			t.Errorf("without a catalog, the recording of %s has the settings %q (%v)", group, begin.Settings, err)
		}
	}
}

func TestSlowTheForkOfADeletedGroupStaysReserved(t *testing.T) {
	simulate(t, testTheForkOfADeletedGroupStaysReserved)
}

func testTheForkOfADeletedGroupStaysReserved(t *testing.T) {
	nodes := cluster(t, 3, 0)
	n1, n3 := nodes[0], nodes[2]
	setAsideOnN3(nodes, `{"lockstep_access": "admins"}`)
	n1.must("DELETE", "/v1/groups/bank", "")
	n3.stop() // so that only its folder remembers
	n3.start()
	n1.awaitAside("bank on n3")
	n1.salvage("POST", "bank?as=found")
	if fork, _ := n3.Catalog().Group("found"); !callers.IsReserved(fork.Labels) {
		t.Errorf("the fork has the labels %v", fork.Labels)
	}
}

// setAsideOnN3 creates the group bank, and recovers it without a transaction that only n3 has.
func setAsideOnN3(nodes []*member, labels string) {
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	n1.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n2", "n3"], "labels": `+labels+`}`)
	n2.must("PUT", "/v1/groups/bank/schema", `{"topics": {"jobs": {}}}`)
	n2.stop()
	snapshot := n2.copyOfFolder()
	n2.start()
	n3.takeOver("bank")
	n3.must("POST", transactions, emptyTransaction)
	n3.stop()
	n2.stop()
	n2.cfg.Data = snapshot
	n1.stop()
	n1.remove("runs.json") // or else it would stop n2 as an old copy
	n3.remove("runs.json")
	each([]*member{n1, n2}, (*member).start)
	n2.awaitReady()
	n2.rebuild("bank")
	n3.start()
	n1.awaitAside("bank on n3")
}
