package node_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// showsText waits until the answer to a GET contains a text.
func (m *member) showsText(path, want string) {
	m.t.Helper()
	eventually(m.t, func() error {
		if _, _, text := m.ask("GET", path, "", nil); !strings.Contains(text, want) {
			return fmt.Errorf("%q is missing in %s", want, text)
		}
		return nil
	})
}

func TestMistakesAndFailuresAreReported(t *testing.T) {
	t.Parallel()
	n1 := newMember(t, "n1")
	n1.cfg.Replace = true
	if err := n1.refused(); !strings.Contains(err.Error(), "replace is given without join") {
		t.Errorf("--bootstrap --replace on an empty folder: %v", err)
	}
	n1.cfg.Join, n1.cfg.BackupDir = []string{n1.cfg.Raft}, filepath.Join(t.TempDir(), "backups")
	n1.start()
	n2, n3 := newMember(t, "n2", n1.cfg.Raft), newMember(t, "n3", n1.cfg.Raft)
	for _, n := range []*member{n2, n3} {
		n.start()
		n.awaitReady()
	}
	// With data, --bootstrap doesn't need the node's own address in --join.
	n1.stop()
	n1.cfg.Join = []string{n2.cfg.Raft}
	n1.start()
	n1.awaitReady()

	// Only the primary has a place for backups, so it holds the task.
	n1.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1", "n2", "n3"]}`)
	n1.must("PUT", "/v1/policies/first", `{"policy": "first", "task": "primary", "require": ["node.name == 'n1'"]}`)
	awaits(t, "n1 is primary and holds backup", func() bool {
		return n1.task("/v1/tasks/primary?group=bank").Holder == "n1" && n1.task("/v1/tasks/backup?group=bank").Holder == "n1"
	})
	if err := errors.Join(os.RemoveAll(n1.cfg.BackupDir), os.WriteFile(n1.cfg.BackupDir, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	n1.ask("POST", "/v1/tasks/backup/run?group=bank", "application/json", nil)
	n2.showsText("/v1/status", `"severity":"warning","group":"bank","what":"the last backup of bank failed on n1`)

	var labels []string
	for i := range 64 {
		labels = append(labels, fmt.Sprintf(`"l%d": "x"`, i))
	}
	n1.must("PATCH", "/v1/nodes/n2", `{"labels": {`+strings.Join(labels, ",")+`}}`)
	n1.refuses("PATCH", "/v1/nodes/n2", `{"labels": {"more": "x"}}`, 422, "invalid", "at most 64 labels")

	n2.stop()
	n3.stop()
	n1.showsText("/v1/status", "catalog has no majority")
	n1.refuses("PUT", "/v1/tasks/sweep", `{"group": "bank"}`, 503, "no_quorum", "certificates")
}
