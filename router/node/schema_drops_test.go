package node_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/engine"
	"lockstep/router/node"
)

// With drops=refuse, a change keeps all columns of the schema that it replaces, even if other
// changes race with it.
func TestACarefulChangeDropsNothing(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.must("POST", "/v1/groups", `{"name": "notes", "nodes": ["n1"]}`)
	type change struct {
		version uint64
		more    bool // it has a column more than the others
		careful bool
	}
	var mu sync.Mutex
	var done []change
	// The procedure's name makes each document unique.
	put := func(query, procedure string, more bool) changeAnswer {
		column := ""
		if more {
			column = ", more: {type: int, optional: true}"
		}
		status, a := m.putSchema(t, query, fmt.Sprintf(`{tables: {notes: {columns: {id: {type: int}%s}, key: [id]}}, procedures: {%s: {steps: [{let: {x: "1"}}], return: "x"}}}`, column, procedure))
		if status/100 == 2 {
			mu.Lock()
			defer mu.Unlock()
			done = append(done, change{a.Version, more, query != ""})
		}
		return a
	}
	var others sync.WaitGroup
	stop := make(chan struct{})
	others.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-stop:
				return
			default:
				put("", fmt.Sprintf("careless%d", i), i%2 == 0)
			}
		}
	})
	const wanted = 25
	applied, refused := 0, 0
	for end := time.Now().Add(patience); applied < wanted || refused < wanted; {
		switch a := put("?drops=refuse&breaks=allow", fmt.Sprintf("careful%d", applied+refused), false); {
		case a.Version > 0:
			applied++
		case a.Code == "drops_data" && strings.Contains(a.Detail, "tables.notes.columns.more"):
			refused++
		case a.Code != "changed":
			t.Errorf("%+v", a)
		}
		if time.Now().After(end) {
			t.Fatalf("%d changes were applied and %d refused, want %d of each", applied, refused, wanted)
		}
	}
	close(stop)
	others.Wait()
	slices.SortFunc(done, func(a, b change) int { return int(a.version) - int(b.version) })
	for i := 1; i < len(done); i++ {
		if done[i].careful && done[i-1].more {
			t.Errorf("version %d dropped a column of version %d", done[i].version, done[i-1].version)
		}
	}
}

// A request that joins a running change also learns what it drops.
func TestSlowACarefulClientDoesNotJoinAChangeThatDrops(t *testing.T) {
	simulate(t, testACarefulClientDoesNotJoinAChangeThatDrops)
}

func testACarefulClientDoesNotJoinAChangeThatDrops(t *testing.T) {
	m, halted := haltableChanges(t)
	const rows = 1500
	m.writeNotes(rows)
	slow := strings.Replace(notes(slowCheck, ""), "text: {type: string}", "", 1)
	if status, a := m.putSchema(t, "?drops=refuse", slow); status != 409 || a.Code != "drops_data" {
		t.Errorf("before it begins: %d %+v", status, a)
	}
	halted.Store(true)
	answer := make(chan changeAnswer, 1)
	go func() {
		_, a := m.putSchema(t, "?timeout=50", slow)
		answer <- a
	}()
	awaits(t, "the change begins", m.isBuilding)
	joined := make(chan string, 1)
	go func() {
		_, _, text := m.ask("PUT", "/v1/groups/notes/schema?timeout=50", "application/yaml", []byte(slow))
		joined <- text
	}()
	_, _, text := m.ask("PUT", "/v1/groups/notes/schema?drops=refuse", "application/yaml", []byte(slow))
	if want := fmt.Sprintf(`"lost":[{"place":"tables.notes.columns.text","rows":%d,"all":true}]`, rows); !strings.Contains(text, want) || !strings.Contains(text, `"dropping":{"schema":1,"revision":`) || !strings.Contains(text, `"log_from_start":true`) {
		t.Errorf("while it is under way: %s", text)
	}
	synctest.Wait() // until the other request has joined
	halted.Store(false)
	if a := <-answer; a.Version == 0 {
		t.Errorf("the change itself: %+v", a)
	}
	if text := <-joined; !strings.Contains(text, `"lost":[{"place":"tables.notes.columns.text"`) || strings.Contains(text, "drops_data") {
		t.Errorf("a request that joins and accepts drops: %s", text)
	}
}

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
