package node_test

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/router/api"
)

// filesWith returns the nodes' files that have a text. Compression leaves a random one as it is.
func filesWith(t *testing.T, nodes []*member, text string) (paths []string) {
	for _, m := range nodes {
		err := filepath.WalkDir(m.cfg.Data, func(path string, d fs.DirEntry, err error) error {
			var content []byte
			if err == nil && d.Type().IsRegular() {
				content, err = os.ReadFile(path)
			}
			if bytes.Contains(content, []byte(text)) {
				paths = append(paths, path)
			}
			if os.IsNotExist(err) { // the node has just removed it
				return nil
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return paths
}

func TestSlowACopyWithoutHistoryHasNoDeletedRows(t *testing.T) {
	simulate(t, testACopyWithoutHistoryHasNoDeletedRows)
}

func testACopyWithoutHistoryHasNoDeletedRows(t *testing.T) {
	n1, name := cluster(t, 1, 1)[0], rand.Text()
	var opened, renamed struct{ Revision uint64 }
	const transactions = "/v1/groups/bank/transactions"
	decode(t, n1.must("POST", transactions, fmt.Sprintf(`{"procedure": "open", "params": {"id": "a", "owner": %q, "balance": 100}}`, name)), &opened)
	decode(t, n1.must("POST", transactions, `{"steps": [{"update": {"table": "accounts", "key": ["'a'"], "set": {"owner": "'nobody'"}}}]}`), &renamed)
	n1.must("POST", transactions, `{"procedure": "open", "params": {"id": "b", "owner": "B", "balance": 7}}`)
	var h api.History
	if decode(t, n1.must("GET", "/v1/groups/bank/past", ""), &h); h.IDs != 3 || h.SinceRevision > opened.Revision || h.SinceTime.IsZero() {
		t.Errorf("the history is %+v", h)
	}

	refusesThePast := func(m *member, group string) {
		t.Helper()
		for _, path := range []string{fmt.Sprint("/tables/accounts/rows?at_revision=", opened.Revision), fmt.Sprint("/changes?follow=false&from=", opened.Revision)} {
			if status, _, text := m.ask("GET", "/v1/groups/"+group+path, "", nil); status != 410 || strings.Contains(text, name) {
				t.Errorf("%s of %s: %d %s", path, group, status, text)
			}
		}
	}
	n1.refuses("POST", "/v1/groups/earlier/restore?from=bank", "", 400, "malformed", "upgrade it to get --with-history")
	if r := n1.restore("/v1/groups/present/restore?from=bank&history=false", nil); !r.NoHistory {
		t.Errorf("history=false has kept the history: %+v", r)
	}
	r := n1.restore(fmt.Sprint("/v1/groups/earlier/restore/no-history?from=bank&at=", renamed.Revision), nil)
	if !r.NoHistory || r.History.IDs != 2 || n1.balances("earlier") != "[{a 100}]" {
		t.Errorf("the fork of an earlier revision is %+v with %+v", r, r.History)
	}
	refusesThePast(n1, "earlier")

	// Another cluster has the name only if a restore brings it there.
	recording := []byte(n1.must("GET", "/v1/groups/bank/export?from=now", ""))
	nodes := cluster(t, 3, 0)
	m := nodes[1]
	m.restore("/v1/groups/bank/restore/no-history", recording)
	m.must("POST", transactions, `{"procedure": "transfer", "params": {"from": "a", "to": "b", "amount": 1}}`)
	awaits(t, "three copies agree", func() bool {
		var report api.VerifyReport
		status, _, text := m.ask("POST", "/v1/groups/bank/verify?timeout=60", "", nil)
		if status != 200 {
			return false
		}
		decode(t, text, &report)
		return report.Equal && len(report.Partitions) == 3
	})
	refusesThePast(m, "bank")
	if from := m.group().Recoveries; len(from) != 1 || !from[0].NoHistory || from[0].Backup != "a recording of bank" || from[0].Revision != renamed.Revision+1 {
		t.Errorf("the catalog says that it comes from %+v", from)
	}
	if paths := filesWith(t, nodes, name); paths != nil {
		t.Errorf("the replaced name is in %v", paths)
	}

	if r := m.restore("/v1/groups/whole/restore", recording); r.NoHistory || *r.History != h {
		t.Errorf("a plain restore has %+v, want %+v", r.History, h)
	}
	if filesWith(t, nodes, name) == nil {
		t.Error("the search doesn't find the name after a plain restore")
	}
}
