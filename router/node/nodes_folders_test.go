package node_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/config"
	"lockstep/txlog/cert"
	"lockstep/txlog/testkit/wait"
)

// copyOfFolder copies the folder of a stopped node, as tar or rsync would.
func (m *member) copyOfFolder() string {
	m.t.Helper()
	to := filepath.Join(m.t.TempDir(), m.cfg.Name)
	if err := os.CopyFS(to, os.DirFS(m.cfg.Data)); err != nil {
		m.t.Fatal(err)
	}
	return to
}

// remove deletes parts of a stopped node's folder.
func (m *member) remove(parts ...string) {
	m.t.Helper()
	for _, part := range parts {
		if err := os.RemoveAll(filepath.Join(m.cfg.Data, part)); err != nil {
			m.t.Fatal(err)
		}
	}
}

// refusedOrEnds starts a node that must not keep running, and returns why.
func (m *member) refusedOrEnds() (err error) {
	m.t.Helper()
	if m.Node, err = node.Start(m.t.Context(), m.cfg); err != nil {
		return err
	}
	m.t.Cleanup(m.stop)
	return m.ends()
}

// codeIn returns the code for --accept-loss that an error offers, or "".
func codeIn(err error) string {
	if found := regexp.MustCompile(`(?:--accept-loss|code) (\w+)`).FindStringSubmatch(err.Error()); found != nil {
		return found[1]
	}
	return ""
}

// awaitCause waits until the status says why another node is away, and returns the advice.
func (m *member) awaitCause(away *member, cause string) (do string) {
	m.t.Helper()
	m.untilStatus(away.cfg.Name+" is away: "+cause, func(s *api.ClusterStatus) bool {
		return slices.ContainsFunc(s.Troubles, func(x api.Trouble) bool {
			do = x.Do
			return x.Node == away.cfg.Name && strings.Contains(x.What, cause)
		})
	})
	return do
}

// replaceAsTold follows a remedy that asks for an empty folder and --replace.
func (m *member) replaceAsTold(remedy string, other *member) {
	m.t.Helper()
	m.cfg.Data, m.cfg.Replace = m.t.TempDir(), strings.Contains(remedy, "--replace")
	if join := regexp.MustCompile(`--join ([\d.:,]+\d)`).FindStringSubmatch(remedy); join != nil {
		m.cfg.Join, m.cfg.Bootstrap = strings.Split(join[1], ","), false
	}
	m.start()
	other.untilStatus("three copies vote and nothing is wrong", func(s *api.ClusterStatus) bool {
		return len(s.Nodes) == 3 && len(s.Catalog.Voters) == 3 && len(s.Troubles) == 0 && partitionOf(s.Groups[0], m.cfg.Name).Votes
	})
}

func wantFinal(t *testing.T, err error, parts ...string) {
	t.Helper()
	if !node.Final(err) {
		t.Errorf("a restart is tried after: %v", err)
	}
	wantParts(t, err.Error(), parts...)
}

// All nodes are put back to copies, and that of n1 is the newest. The others must not outvote it.
func TestSlowOldFoldersHelpToLoseNothing(t *testing.T) { simulate(t, testOldFoldersHelpToLoseNothing) }

func testOldFoldersHelpToLoseNothing(t *testing.T) {
	nodes := three(t)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	old := map[*member]string{}
	for _, m := range nodes[1:] {
		m.stop()
		old[m] = m.copyOfFolder()
		m.start()
		m.awaitReady()
	}
	n1.openAccount("acknowledged")
	n1.answerHas("", "/v1/groups/bank/tables/accounts/rows?key=acknowledged&consistency=local", `"balance"`)
	each(nodes, (*member).stop)
	n1.cfg.Data, n2.cfg.Data, n3.cfg.Data = n1.copyOfFolder(), old[n2], old[n3]

	// n3 starts first, so the first handshake with n1 ends it. n2 asks at its start, and its log shows its age too.
	n3.start()
	n1.start()
	err := n3.ends()
	wantFinal(t, err, "is an old copy", "n1 remembers", "lockstep group recover", "--replace")
	n3.cfg.AcceptLoss = codeIn(err)
	wantFinal(t, n3.refusedOrEnds(), "is an old copy")
	n2.remove("runs.json")
	wantFinal(t, n2.refusedOrEnds(), "is an old copy", "n1 remembers")
	wait.Until(t, "n1 names the cause", func() ([]api.Trouble, bool) {
		all := n1.Troubles()
		return all, slices.ContainsFunc(all, func(x api.Trouble) bool { return x.Node == "n2" && strings.Contains(x.What, "is an old copy") })
	})

	for _, group := range []string{"system", "bank"} {
		n1.answerHas("", "/v1/groups/"+group+"/recover", `"token"`)
		n1.rebuild(group)
	}
	n2.cfg.Data, n2.cfg.Replace = t.TempDir(), true
	n2.start()
	n3.replaceAsTold(err.Error(), n1)
	n3.answerHas("", "/v1/groups/bank/tables/accounts/rows?key=acknowledged&consistency=local", `"balance"`)
}

// A wrong digit in what n1 remembers doesn't stop n2, and n3 keeps its data without the file.
func TestSlowDamagedRunsStopNoNode(t *testing.T) { simulate(t, testDamagedRunsStopNoNode) }

func testDamagedRunsStopNoNode(t *testing.T) {
	nodes := three(t)
	n1, n3 := nodes[0], nodes[2]
	path := filepath.Join(n1.cfg.Data, "runs.json")
	digit := regexp.MustCompile(`(?s)"name": "n2",[^}]*"run": [1-9]\d*(\d),`)
	wait.Until(t, "n1 remembers n2", func() (string, bool) { raw, _ := os.ReadFile(path); return string(raw), digit.Match(raw) })
	each(nodes, (*member).stop)
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	raw[digit.FindSubmatchIndex(raw)[2]] ^= 1
	if err := os.WriteFile(path, raw, 0o640); err != nil {
		t.Fatal(err)
	}
	n3.remove("runs.json")
	var log logBuffer
	n1.cfg.Log = log.logger()
	for _, m := range nodes {
		m.start()
	}
	for _, m := range nodes {
		m.openAccount(m.cfg.Name)
	}
	n1.untilStatus("nothing is wrong", func(s *api.ClusterStatus) bool { return len(s.Troubles) == 0 })
	wantParts(t, log.String(), "doesn't match its checksum")
}

// A code that stays in the configuration accepts no other loss, even in a folder from before it was used.
func TestSlowACodeAcceptsOneLoss(t *testing.T) {
	t.Parallel()
	for _, format := range []uint32{engine.FormatUpkeep - 1, engine.FormatUpkeep} {
		simulateCase(t, fmt.Sprint("format ", format), func(t *testing.T) {
			n1 := cluster(t, 1, 1, func(cfg *node.Config) { node.KnowFormat(cfg, format) })[0]
			n1.openAccount("kept")
			n1.stop()
			before := n1.copyOfFolder()
			n1.remove("raft")
			err := n1.refused()
			n1.cfg.AcceptLoss = codeIn(err)
			wantFinal(t, err, "put it back", "--accept-loss", "whole group", "lockstep cluster restore")

			n1.cfg.Join = []string{freeAddress(t)}
			wantFinal(t, n1.refused(), "without --join")
			n1.cfg.Join = nil
			n1.start()
			n1.answerHas("", "/v1/groups/bank/tables/accounts/rows?key=kept", `"balance"`)
			n1.stop()
			if _, err := os.Stat(filepath.Join(n1.cfg.Data, "runs.json")); (err == nil) != (format == engine.FormatUpkeep) {
				t.Errorf("runs.json: %v", err)
			}

			n1.cfg.Data = before
			n1.remove("raft")
			if code := codeIn(n1.refused()); code == "" || code == n1.cfg.AcceptLoss {
				t.Errorf("the next code is %q", code)
			}
		})
	}
}

// Before format 8 only the catalog knows the peers.
func TestSlowANodeWithPeersIsOfferedNoSalvage(t *testing.T) {
	simulate(t, testANodeWithPeersIsOfferedNoSalvage)
}

func testANodeWithPeersIsOfferedNoSalvage(t *testing.T) {
	nodes := cluster(t, 2, 0, func(cfg *node.Config) { node.KnowFormat(cfg, engine.FormatUpkeep-1) })
	n1, n2 := nodes[0], nodes[1]
	each(nodes, (*member).stop)
	damaged := filepath.Join(n1.cfg.Data, "failover.json")
	if err := os.WriteFile(damaged, []byte("{"), 0o640); err != nil {
		t.Fatal(err)
	}
	err := n1.refusedOrEnds()
	if n1.cfg.AcceptLoss = codeIn(err); n1.cfg.AcceptLoss != "" {
		t.Errorf("a salvage is offered: %v", err)
	}
	wantFinal(t, n1.refusedOrEnds(), "--replace", "--join "+n2.cfg.Raft)
	if raw, err := os.ReadFile(damaged); !bytes.Equal(raw, []byte("{")) {
		t.Errorf("the folder was changed: %q, %v", raw, err)
	}
}

// Two clusters have used the same addresses, and n2 gets its folder from the wrong one.
func TestSlowAFolderOfAnotherClusterEnds(t *testing.T) { simulate(t, testAFolderOfAnotherClusterEnds) }

func testAFolderOfAnotherClusterEnds(t *testing.T) {
	nodes := cluster(t, 2, 0)
	n1, n2 := nodes[0], nodes[1]
	n2.awaitFormat(engine.NewestFormat)
	each(nodes, (*member).stop)
	former := n2.cfg.Data
	for _, m := range nodes {
		m.cfg.Data = t.TempDir()
		m.start()
		m.awaitReady()
	}
	n2.stop()
	n2.cfg.Data = former
	wantFinal(t, n2.refused(), "belongs to cluster")
	for _, x := range n1.Troubles() {
		if strings.Contains(x.Affects, "second cluster") {
			t.Errorf("the healthy node is blamed: %+v", x)
		}
	}
}

// A clone ends before it disturbs the original. A folder that was moved while its node was stopped just works.
func TestSlowACloneEndsAndAMovedFolderRuns(t *testing.T) {
	simulate(t, testACloneEndsAndAMovedFolderRuns)
}

func testACloneEndsAndAMovedFolderRuns(t *testing.T) {
	nodes := three(t)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	n1.stop()
	n3.stop() // a moved folder doesn't wait for it
	clone := newMember(t, "n1")
	clone.cfg.Data = n1.copyOfFolder()
	n1.cfg.Data = n1.copyOfFolder()
	n1.start()
	n1.awaitReady()
	err := clone.refused()
	wantFinal(t, err, "is a clone", n1.cfg.Raft)
	if strings.Contains(err.Error(), "--replace") {
		t.Errorf("the original would be replaced: %v", err)
	}
	n1.openAccount("afterwards")
	n3.start()
	n2.untilStatus("nothing is wrong", func(s *api.ClusterStatus) bool { return len(s.Troubles) == 0 })
}

func TestSlowTheFirstNodeLosesItsFolder(t *testing.T) { simulate(t, testTheFirstNodeLosesItsFolder) }

func testTheFirstNodeLosesItsFolder(t *testing.T) {
	nodes := three(t)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	n1.openAccount("kept")
	n1.stop()

	// The others call it.
	own := n1.cfg.Data
	n1.cfg.Data = t.TempDir()
	for range 2 { // a restart changes nothing
		wantFinal(t, n1.refusedOrEnds(), "runs no second cluster", "If that cluster is gone, stop the node at")
	}
	n3.awaitCause(n1, "has no groups")

	// Its folder is back, but damaged.
	n1.cfg.Data = own
	if err := os.Truncate(filepath.Join(own, "node.json"), 10); err != nil {
		t.Fatal(err)
	}
	wantFinal(t, n1.refused(), "node.json", "--replace", "--join")
	n3.awaitCause(n1, "node.json")

	// After a power failure it starts first. The others must not take their own folders for the wrong ones.
	n2.stop()
	n3.stop()
	n1.cfg.Data = t.TempDir()
	n1.start()
	n1.awaitReady()
	n2.start()
	err := n1.ends()
	wantFinal(t, err, "runs no second cluster")
	n3.start()

	// A second cluster with a group keeps running, and both clusters warn.
	second := newMember(t, "n1")
	second.start()
	second.awaitReady()
	second.must("POST", "/v1/groups", `{"name": "new", "nodes": ["n1"]}`)
	second.stop()
	second.cfg.Raft = n1.cfg.Raft
	second.start()
	second.awaitCause(second, "belongs to another cluster, and expects a member")
	n3.awaitCause(n1, "data")
	second.stop()

	n1.replaceAsTold(err.Error(), n3)
	n1.awaitReady()
	n1.must("GET", "/v1/groups/bank/tables/accounts/rows?key=kept", "")
}

// The other node has no majority alone, so the remedy begins with a recovery.
func TestSlowOneOfTwoNodesIsDamaged(t *testing.T) { simulate(t, testOneOfTwoNodesIsDamaged) }

func testOneOfTwoNodesIsDamaged(t *testing.T) {
	nodes := cluster(t, 2, 2)
	n1, n2 := nodes[0], nodes[1]
	n1.untilStatus("both vote", func(s *api.ClusterStatus) bool { return len(s.Catalog.Voters) == 2 })
	n1.openAccount("kept")
	n2.stop()
	n2.remove("raft")
	wantFinal(t, n2.refused(), "lockstep group recover", "--replace")
	for _, group := range []string{"system", "bank"} {
		n1.answerHas("", "/v1/groups/"+group+"/recover", `"token"`)
		n1.rebuild(group)
	}
	n2.cfg.Data, n2.cfg.Replace = t.TempDir(), true
	n2.start()
	n2.answerHas("", "/v1/groups/bank/tables/accounts/rows?key=kept&consistency=local", `"balance"`)
}

func TestSlowTheStatusNamesARefusedCertificate(t *testing.T) {
	simulate(t, testTheStatusNamesARefusedCertificate)
}

func testTheStatusNamesARefusedCertificate(t *testing.T) {
	ours, theirs := newAuthority(t), newAuthority(t)
	use := func(m *member, f cert.Files) {
		m.cfg.Security = config.Security{CACert: f.CA, Cert: f.Cert, Key: f.Key}
	}
	n1 := newMember(t, "n1")
	n2 := newMember(t, "n2", n1.cfg.Raft)
	for _, m := range []*member{n1, n2} {
		use(m, ours.node(m.cfg.Name))
		m.start()
		m.awaitReady()
	}
	n2.stop()
	use(n2, theirs.node("n2"))
	n2.start()
	wait.Until(t, "n1 names the authority", func() ([]api.Trouble, bool) {
		all := n1.Troubles()
		return all, slices.ContainsFunc(all, func(x api.Trouble) bool {
			return x.Node == "n2" && strings.Contains(x.What, "not signed by the cluster's authority")
		})
	})
}
