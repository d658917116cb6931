package node_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/router/node"
)

const (
	notesPath  = "/v1/groups/g/schema"
	notesTable = "tables: {t: {key: [id], columns: {id: {type: int}, n2: {type: string}, n3: {type: string}}}}"
)

func TestANodeEndsTheDropsOfAQuietGroup(t *testing.T) {
	t.Parallel()
	var hours, pace atomic.Int64
	m := cluster(t, 1, 0, func(cfg *node.Config) {
		cfg.Overrides.DropsAfter = func(time.Duration) <-chan time.Time {
			tick := make(chan time.Time, 1)
			time.AfterFunc(5*time.Millisecond, func() { tick <- time.Now().Add(time.Duration(hours.Add(pace.Load())) * time.Hour) })
			return tick
		}
	})[0]
	awaits(t, "the cluster can purge", func() bool { return m.format().Version >= engine.FormatGuards })
	m.must("POST", "/v1/groups", `{"name": "g", "nodes": ["n1"]}`)
	m.must("PUT", notesPath, notesTable)
	m.must("PUT", notesPath, "{}")
	kept := func() bool { return strings.Contains(m.must("GET", notesPath, ""), `"kept_until"`) }
	if !kept() {
		t.Fatal("the drop has ended before its time")
	}
	pace.Store(1)
	awaits(t, "the drop has ended", func() bool { return !kept() })
}

// n1 is the primary, n2 has a copy, and n3 has none. Each of these two drops the column of its name.
func TestEveryNodeRefusesBreaksAndPurges(t *testing.T) {
	t.Parallel()
	nodes := sharedCluster(t, 3, 0)
	m := nodes[0]
	awaits(t, "the cluster can purge", func() bool { return m.format().Version >= engine.FormatGuards })
	m.createOwn(m.bank, "n1", "n2")
	schema := m.bankPath() + "/schema"
	m.must("PUT", schema, notesTable)
	m.handOver(m.bank, "n1")
	without := notesTable
	for _, other := range nodes[1:] {
		expect, column := other.expecter(""), other.cfg.Name
		without = strings.Replace(without, ", "+column+": {type: string}", "", 1)
		expect("PUT", schema+"?breaks=refuse", without, 409, "breaks_dependants", `"kind":"feed"`)
		expect("PUT", schema, without, 200, `"changed":true`)
		expect("POST", schema+"/restore?name=t."+column+"&breaks=refuse", "", 409, "inserts must now set it")
		expect("POST", schema+"/purge?name=t."+column, "", 200)
		expect("POST", schema+"/restore?name=t."+column, "", 404)
	}
}
