package node_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"lockstep/router/backups"
	"lockstep/router/node"
	"lockstep/router/node/datadir"
	"lockstep/testdata/bank"
)

func TestSlowAForkOrRestoreTouchesNoForbiddenNode(t *testing.T) {
	simulate(t, testAForkOrRestoreTouchesNoForbiddenNode)
}

// n1 is in the EU and n2 isn't. n3 is in the EU, but its disk is below the reserve.
func testAForkOrRestoreTouchesNoForbiddenNode(t *testing.T) {
	all := cluster(t, 3, 0, func(cfg *node.Config) {
		cfg.Labels = map[string]string{"region": "eu"}
		switch cfg.Name {
		case "n2":
			cfg.Labels["region"] = "us"
		case "n3":
			node.Disk(cfg, func() (free, total uint64) { return 1 << 30, 100 << 30 })
		}
	})
	eu, us, full := all[0], all[1], all[2]
	eu.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"], "labels": {"home": "eu"}}`)
	eu.must("PUT", "/v1/groups/bank/schema", bank.Schema)
	eu.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`)
	eu.must("PUT", "/v1/policies/home", `{"policy": "home", "task": "copy",
		"groups": "group.name.startsWith('bank') && 'home' in group.labels", "require": ["node.labels.region == 'eu'"]}`)
	recording := []byte(eu.must("GET", "/v1/groups/bank/export?from=now", ""))

	const fork = "/restore?from=bank&history=true"
	us.restore("/v1/groups/bank-fork"+fork+"&copies=1", nil)
	us.restore("/v1/groups/bank-past"+fork+"&nodes=n1&at=1", nil)
	us.restore("/v1/groups/bank-upload/restore?nodes=n1", recording)
	full.restore("/v1/groups/bank-roomy"+fork+"&nodes=n1", nil)
	for _, group := range []string{"bank-fork", "bank-past", "bank-upload", "bank-roomy"} {
		if got := eu.copies(group); len(got) != 1 {
			t.Errorf("the copies of %s are %v", group, got)
		}
	}
	if got, want := us.balances("bank-fork"), eu.balances("bank"); got != want {
		t.Errorf("the fork has %s, and its original %s", got, want)
	}

	// The errors of the node that stages reach the caller.
	_, _, text := us.ask("POST", "/v1/groups/bank-cut/restore?nodes=n1", "application/vnd.lockstep.recording", recording[:len(recording)-9])
	wantParts(t, text, `"invalid"`, "nothing was made")

	// Another name, or the loss of its labels, would free the data.
	for _, path := range []string{"/v1/groups/trial" + fork, "/v1/groups/bank-bare" + fork + "&settings=false"} {
		_, _, text = eu.ask("POST", path+"&nodes=n1", "", nil)
		wantParts(t, text, "policy_forbids", "the policy home requires", "--overrule-policy")
	}
	us.restore("/v1/groups/trial"+fork+"&nodes=n1&overrule_policy=true", nil)
	wantParts(t, us.must("GET", "/v1/groups/bank-fork", ""), `"home":"eu"`)

	// Nobody knows which labels a deleted group had.
	bare := []byte(eu.must("GET", "/v1/groups/trial/export?from=now&settings=false", ""))
	eu.must("DELETE", "/v1/groups/trial", "")
	_, _, text = us.ask("POST", "/v1/groups/unknown/restore?nodes=n2", "application/vnd.lockstep.recording", bare)
	wantParts(t, text, "policy_forbids", "the labels of trial are unknown")

	// A backup was staged before the policy came.
	staged := filepath.Join(us.cfg.Data, "sending", backups.FileName(backups.Owner{}, "bank", time.Now(), 1, 1))
	if err := errors.Join(os.MkdirAll(filepath.Dir(staged), 0o700), os.WriteFile(staged, recording, 0o600)); err != nil {
		t.Fatal(err)
	}
	us.stop()
	us.start()
	us.awaitReady()
	awaits(t, "the staged backup is gone", func() bool {
		_, err := os.Stat(staged)
		return os.IsNotExist(err)
	})

	for _, m := range []*member{us, full} {
		if _, err := os.Stat(filepath.Join(m.cfg.Data, datadir.RestoresDir)); !os.IsNotExist(err) {
			t.Errorf("%s has staged a group: %v", m.cfg.Name, err)
		}
	}
	us.restore("/v1/groups/bank-abroad"+fork+"&nodes=n2&overrule_policy=true", nil)
}
