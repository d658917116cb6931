package node_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/datadir"
)

// recoveredAtN3 returns a cluster whose bank was recovered at n3. Only n1 and n2, which have crashed, have the account "lost".
func recoveredAtN3(t *testing.T) (n1, n3 *member, kept uint64) {
	nodes := three(t)
	n1, n3 = nodes[0], nodes[2]
	kept = n1.openAccount("kept")
	n3.hasAccount("kept")
	leftBehind(nodes, func() { n1.openAccount("lost") })
	n3.rebuild("bank")
	return n1, n3, kept
}

// removeByForce repeats the request, because it is refused while the node's copies are joining.
func (m *member) removeByForce(name string) {
	m.t.Helper()
	eventually(m.t, func() error {
		status, _, text := m.ask("DELETE", "/v1/nodes/"+name+"?force=true", "", nil)
		if status != 200 && status != 404 {
			return errors.New(text)
		}
		return nil
	})
}

// folderContents returns the content of each file in a stopped node's folder.
func (m *member) folderContents() map[string]string {
	m.t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(m.cfg.Data, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		files[path] = string(content)
		return err
	})
	if err != nil {
		m.t.Fatal(err)
	}
	return files
}

// restoreLostAccount gets the account "lost" back from a stopped node's folder.
func (m *member) restoreLostAccount(from *member, kept uint64) {
	t := m.t
	t.Helper()
	before := from.folderContents()
	list, err := node.ListFolder(t.Context(), from.cfg.Data)
	oldest := slices.IndexFunc(list.Copies, func(c api.SetAside) bool { return c.Group == "bank" })
	hasFault := slices.ContainsFunc(list.Copies, func(c api.SetAside) bool { return c.Error != "" || c.Incomplete != "" })
	if err != nil || oldest < 0 || hasFault {
		t.Fatalf("the folder has %+v (%v)", list, err)
	}
	var recording bytes.Buffer
	spec := api.SalvageSpec{Group: "bank", ID: list.Copies[oldest].ID, After: kept, Limit: 10}
	page, err := node.SalvageFolder(t.Context(), from.cfg.Data, spec, &recording)
	if err != nil || lostIDs(page) != "open-lost " {
		t.Fatalf("got %+v, %v", page, err)
	}
	if !maps.Equal(before, from.folderContents()) {
		t.Error("the folder has changed")
	}
	m.restore("/v1/groups/bank-lost/restore?nodes="+m.cfg.Name, recording.Bytes())
	m.must("GET", "/v1/groups/bank-lost/tables/accounts/rows?key=lost", "")
}

func namesRemovedBank(s *api.ClusterStatus) bool {
	return slices.ContainsFunc(s.Troubles, func(t api.Trouble) bool {
		return strings.Contains(t.What, "bank") && strings.Contains(t.Do, "group salvage --data")
	})
}

func TestSlowSetAsideDataStaysListedWhenItsNodeIsRemoved(t *testing.T) {
	simulate(t, testSetAsideDataStaysListedWhenItsNodeIsRemoved)
}

func testSetAsideDataStaysListedWhenItsNodeIsRemoved(t *testing.T) {
	n1, n3, kept := recoveredAtN3(t)
	n3.removeByForce("n2")
	n1.start()
	n3.awaitAside("bank on n1")
	n3.untilStatus("bank is set aside", func(s *api.ClusterStatus) bool { return strings.Contains(fmt.Sprint(s.Troubles), "data of bank") })
	if _, err := node.ListFolder(t.Context(), n1.cfg.Data); !errors.Is(err, datadir.ErrInUse) {
		t.Errorf("the folder of a running node gives %v", err)
	}

	n3.removeByForce("n1")
	wantFinal(t, n1.ends(), "was removed", "group salvage --data "+n1.cfg.Data)
	n3.awaitAside("bank on n1")
	n3.denies("GET", "/v1/salvage/bank", "", "group salvage --data")
	n3.restoreLostAccount(n1, kept)

	awaits(t, "the catalog has it", func() bool { return n3.HasRecordedRemovedData("bank") })
	n3.stop() // it forgets the last report of n1
	n3.start()
	n3.untilStatus("the data of n1 is named", namesRemovedBank)
	n3.must("DELETE", "/v1/salvage/bank?id="+n3.awaitAside("bank on n1")[0].ID, "")
	n3.awaitAside()
	n3.untilStatus("the data of n1 is given up", func(s *api.ClusterStatus) bool { return !namesRemovedBank(s) })
}

// Such a node has set nothing aside. After its crash, only its log may have the last transactions.
func TestSlowANodeThatIsRemovedBeforeItReturnsIsSalvaged(t *testing.T) {
	simulate(t, testANodeThatIsRemovedBeforeItReturnsIsSalvaged)
}

func testANodeThatIsRemovedBeforeItReturnsIsSalvaged(t *testing.T) {
	n1, n3, kept := recoveredAtN3(t)
	n3.removeByForce("n1")
	n3.denies("GET", "/v1/salvage/bank", "", "group salvage --data")
	n3.restoreLostAccount(n1, kept)

	n3.must("DELETE", "/v1/groups/bank-lost", "")
	n1.cfg.Join = []string{n3.cfg.Raft}
	n1.cfg.Bootstrap = false
	wantFinal(t, n1.refused(), "was removed", "group salvage --data")
	n3.restoreLostAccount(n1, kept)
}
