package node_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"lockstep/router/api"
	"lockstep/testdata/bank"
)

// A recreated group reuses no revisions or epochs. A revision read from the old group therefore
// can't overwrite a row of the new one.
func TestRecreatedGroupReusesNoRevisions(t *testing.T) {
	t.Parallel()
	nodes := sharedCluster(t, 3, 3)
	name, group := nodes[0].bank, nodes[0].bankPath()
	open := func(m *member) (o struct{ Revision uint64 }) {
		if err := json.Unmarshal([]byte(m.must("POST", group+"/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`)), &o); err != nil {
			t.Fatal(err)
		}
		return o
	}
	epoch := func(m *member) (s api.TaskStatus) {
		awaits(t, "the primary is recorded", func() bool { s = m.task("/v1/tasks/primary?group=" + name); return s.Holder != "" })
		return s
	}
	first, before := open(nodes[0]), epoch(nodes[0])
	for i := range 2 {
		nodes[1].must("DELETE", group, "")
		nodes[2].createOwn(name, "n1", "n2", "n3")
		nodes[0].must("PUT", group+"/schema", bank.Schema)
		next, after := open(nodes[i]), epoch(nodes[i])
		if next.Revision < first.Revision+1_000_000 || next.Revision > first.Revision+1_000_100 || after.Epoch <= before.Epoch+1_000_000 {
			t.Errorf("after revision %d and epoch %d come %d and %d", first.Revision, before.Epoch, next.Revision, after.Epoch)
		}
		// A consumer of the old group has rows that the new one never had.
		for from, status := range map[uint64]int{0: 200, first.Revision: 410, next.Revision - 1: 200} {
			got, text := nodes[2].as("", "GET", fmt.Sprint(group+"/changes?follow=false&from=", from), "")
			if want := map[int]string{200: `"op":"insert"`, 410: `"code":"compacted"`}[status]; got != status || !strings.Contains(text, want) {
				t.Errorf("the changes from %d on: %d %s", from, got, text)
			}
		}
		if _, _, text := nodes[0].ask("POST", fmt.Sprintf("%s-fork/restore?from=%s&at=%d", group, name, first.Revision), "", nil); !strings.Contains(text, "the group never had revision") {
			t.Errorf("a fork at a revision of the first group: %s", text)
		}
		first, before = next, after
	}
	if v := nodes[1].verify(); !v.Equal {
		t.Errorf("the replicas are %+v", v)
	}
	// A group with an unused name starts normally.
	nodes[1].createOwn(name+"-other", "n1")
	if text := nodes[1].must("PUT", group+"-other/schema", bank.Schema); !strings.Contains(text, `"version":1,`) {
		t.Errorf("the first schema of a new name: %s", text)
	}
}
