package node_test

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/txlog"
)

const (
	reuseVerified = "reused data matches"
	onlyWrites    = "compared=writes"
	reuseRefused  = "can't reuse the data"
)

// demotions watches a cluster whose logs are compacted often, so that a new copy would be sent the state.
type demotions struct {
	halting
	log    logBuffer
	states atomic.Int32 // of the bank, that any node has installed
}

type countedStates struct {
	txlog.StateMachine
	count *atomic.Int32
}

func (c countedStates) RecoverFromSnapshot(r io.Reader, stop <-chan struct{}) error {
	c.count.Add(1)
	return c.StateMachine.RecoverFromSnapshot(r, stop)
}

func (d *demotions) watch(cfg *node.Config) {
	node.Halt(cfg, d.of(cfg.Name))
	cfg.Log, cfg.Overrides.SnapshotEntries = d.log.logger(), 400
	cfg.Overrides.Plant = func(name string, sm txlog.StateMachine) txlog.StateMachine {
		if name != "bank" {
			return sm
		}
		return countedStates{sm, &d.states}
	}
}

func (d *demotions) logged(text string) int { return strings.Count(d.log.String(), text) }

func (d *demotions) awaitStep(t *testing.T) {
	t.Helper()
	awaits(t, "a node comes to: "+*d.step.Load(), func() bool { return d.first.Load() != nil })
}

// outgrow waits until no node's log begins with the group.
func outgrow(t *testing.T, nodes []*member) {
	t.Helper()
	awaitsAll(t, nodes, "the log is compacted", func(m *member) bool {
		m.must("POST", transactions, emptyTransaction)
		return m.SendsState("bank")
	})
}

func (m *member) setKind(node, kind, query string) {
	m.t.Helper()
	m.must("PATCH", bankCopies+"/"+node+query, fmt.Sprintf(`{"kind": %q}`, kind))
}

// hasOneCopy waits until only the present replica has files, and none of them is a flag.
func (m *member) hasOneCopy() {
	m.t.Helper()
	awaits(m.t, m.cfg.Name+" has one copy", func() bool {
		own := filepath.Base(m.CopyFolder("bank"))
		return m.aside() == nil && !slices.ContainsFunc(m.onDisk(), func(path string) bool {
			return !slices.Contains([]string{own, own + ".equal.json"}, filepath.Base(path))
		})
	})
}

// The demoted node or the primary is killed before each step. The copy then votes again, and is demoted anew.
func TestSlowADemotedCopyReusesItsDataAfterEachKill(t *testing.T) {
	simulate(t, testADemotedCopyReusesItsDataAfterEachKill)
}

func testADemotedCopyReusesItsDataAfterEachKill(t *testing.T) {
	var d demotions
	nodes := three(t, d.watch, func(cfg *node.Config) { cfg.Overrides.SnapshotEntries = 0 })
	n1, n3 := nodes[0], nodes[2]
	n1.ask("POST", transactions+"?timeout=300", "application/x-ndjson", []byte(strings.Repeat(emptyTransaction+"\n", 10_001)))
	outgrow(t, nodes)
	d.states.Store(0)
	l := startLoad(t, nodes)
	steps := []string{"take out of bank", "let in to bank", "stop bank", "hand down bank", "copy the log of bank", "rename bank", "wipe 2-", "compare bank"}
	for i, step := range append(steps, "compare bank") {
		l.through("killed before: "+step, func() {
			n1.lead()
			d.at(step)
			n1.setKind("n3", "standby", "?wait=false")
			d.awaitStep(t)
			victim := n3
			if *d.first.Load() != "n3" || i == len(steps) {
				victim = n1
			}
			victim.crash()
			d.at("")
			victim.start()
			victim.awaitReady()
			n1.setKind("n3", "standby", "")
			n3.hasOneCopy()
			n1.setKind("n3", "data", "")
		})
		if verified := d.logged(reuseVerified); verified != i+1 || d.states.Load() > 0 {
			t.Fatalf("killed before %q: %d copies were verified, and %d states were sent\n%s", step, verified, d.states.Load(), d.refusals())
		}
	}
	n3.lead()
	l.stop(n3)
	n1.equalCopies(3)
}

func (d *demotions) refusals() string {
	return strings.Join(slices.DeleteFunc(strings.Split(d.log.String(), "\n"), func(line string) bool { return !strings.Contains(line, "standby") }), "\n")
}

// The primary compacts its log several times while the copy is no member, and keeps what that needs.
func TestSlowTheLogIsKeptForADemotedCopy(t *testing.T) { simulate(t, testTheLogIsKeptForADemotedCopy) }

func testTheLogIsKeptForADemotedCopy(t *testing.T) {
	var d demotions
	nodes := cluster(t, 2, 2, d.watch)
	n1, n2 := nodes[0], nodes[1]
	n1.lead()
	l := startLoad(t, nodes[:1])
	outgrow(t, nodes)
	d.at("hand down bank")
	n1.setKind("n2", "standby", "?wait=false")
	d.awaitStep(t)
	d.states.Store(0)
	from := n1.Follows("bank").Index
	awaits(t, "the log grows", func() bool { return n1.Follows("bank").Index > from+1200 })
	d.at("")
	n1.setKind("n2", "standby", "")
	l.stop(n2)
	if n1.equalCopies(2); d.states.Load() > 0 || d.logged(reuseVerified) != 1 {
		t.Errorf("%d states were sent\n%s", d.states.Load(), d.refusals())
	}
}

func incompressible() (text string) {
	for range 1500 {
		text += rand.Text()
	}
	return text
}

// editTables changes the files of a stopped copy's store.
func editTables(t *testing.T, folder string, edit func([]byte) []byte) {
	tables, _ := filepath.Glob(filepath.Join(folder, "*", "*.sst"))
	for _, table := range tables {
		raw, err := os.ReadFile(table)
		if err == nil {
			err = os.WriteFile(table, edit(raw), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// demoteSpoiled demotes n3 while it is stopped, and spoils its data. inner is a part of a file, which opening doesn't read.
func (d *demotions) demoteSpoiled(t *testing.T, spoil func(folder string, inner []byte)) (n1, n3 *member) {
	nodes := three(t, d.watch, func(cfg *node.Config) { cfg.ScrubEvery = 0 })
	n1, n3 = nodes[0], nodes[2]
	n1.must("POST", transactions, `{"procedure": "open", "params": {"id": "a", "owner": "Alice", "balance": 1}}`)
	file := incompressible()
	if status, _, text := n1.ask("PUT", "/v1/groups/bank/files/f", "text/plain", []byte(file)); status/100 != 2 {
		t.Fatal(text)
	}
	n3.hasAccount("a")
	folder := n3.CopyFolder("bank")
	n3.stop()
	spoil(folder, []byte(file[len(file)/2:][:10]))
	n1.setKind("n3", "standby", "?wait=false")
	old, _ := n1.Catalog().NodeNamed("n3")
	awaits(t, "n3 has a new replica id", func() bool {
		p, _ := n1.Catalog().Replica("bank", old.ID)
		return p.ID != p.FirstID
	})
	return n1, n3
}

// Nobody has noticed what happened to the data before the copy is demoted.
func TestSlowWrongDataIsNeverServedByADemotedCopy(t *testing.T) {
	t.Parallel()
	for reason, spoil := range map[string]func(t *testing.T, folder string, inner []byte){
		"its content at revision": func(t *testing.T, folder string, _ []byte) { alter(t, folder, "Alice", "Malic") },
		"can't be read": func(t *testing.T, folder string, inner []byte) {
			editTables(t, folder, func(raw []byte) []byte { return bytes.ReplaceAll(raw, inner, make([]byte, len(inner))) })
		},
	} {
		simulateCase(t, reason, func(t *testing.T) {
			var d demotions
			n1, n3 := d.demoteSpoiled(t, func(folder string, inner []byte) { spoil(t, folder, inner) })
			d.at("compare bank")
			n3.start()
			awaits(t, "the data is handed down", func() bool { return d.logged("reuses the data")+d.logged(reuseRefused) > 0 })
			if d.logged(reuseRefused) > 0 {
				t.Fatal(d.refusals())
			}
			d.awaitStep(t)
			_, header, row := n3.ask("GET", "/v1/groups/bank/tables/accounts/rows?key=a&consistency=local", "", nil)
			if !strings.Contains(row, "Alice") || header.Get("Lockstep-Served-By") == "" {
				t.Errorf("before the comparison, %q answers %s", header.Get("Lockstep-Served-By"), row)
			}
			d.at("")
			if got := n1.rebuilt("n3"); !strings.Contains(got.Reason, reason) || d.logged(reuseVerified) > 0 {
				t.Errorf("it was rebuilt because %s", got.Reason)
			}
			n3.hasOwner("bank", "Alice")
			select {
			case err := <-n3.Failed():
				t.Errorf("the node has stopped: %v", err)
			default:
			}
		})
	}
}

// The copy serves until it is demoted, and no checkpoint has shown yet that it wrote other rows.
func TestSlowADemotedCopyWithWrongWritesIsRebuilt(t *testing.T) {
	simulate(t, testADemotedCopyWithWrongWritesIsRebuilt)
}

func testADemotedCopyWithWrongWritesIsRebuilt(t *testing.T) {
	var d demotions
	var wrong divider
	nodes := three(t, d.watch, func(cfg *node.Config) {
		if cfg.CheckEvery, cfg.ScrubEvery = time.Hour, 0; cfg.Name == "n3" {
			node.Plant(cfg, "bank", wrong.change(1))
		}
	})
	n1, n3 := nodes[0], nodes[2]
	n1.openAccount("a")
	n3.hasAccount("a")
	wrong.on.Store(true)
	n1.must("POST", transactions, drawing)
	n1.openAccount("b")
	n3.hasAccount("b")
	d.at("compare bank")
	n1.setKind("n3", "standby", "?wait=false")
	d.awaitStep(t)
	wrong.on.Store(false)
	d.at("")
	if got := n1.rebuilt("n3"); got.Kind != "running" || d.logged(reuseVerified) > 0 {
		t.Errorf("it was rebuilt because %s", got.Reason)
	}
}

func TestSlowDataThatDoesNotOpenIsNotHandedDown(t *testing.T) {
	simulate(t, testDataThatDoesNotOpenIsNotHandedDown)
}

func testDataThatDoesNotOpenIsNotHandedDown(t *testing.T) {
	var d demotions
	n1, n3 := d.demoteSpoiled(t, func(folder string, _ []byte) {
		editTables(t, folder, func(raw []byte) []byte { return raw[:len(raw)/2] })
	})
	n3.start()
	if n1.equalCopies(3); d.logged(reuseRefused) == 0 || !strings.Contains(d.refusals(), "damaged") {
		t.Errorf("the log has\n%s", d.refusals())
	}
}

func TestSlowADemotedCopyIsSentTheStateIfItMust(t *testing.T) {
	t.Parallel()
	for reason, format := range map[string]uint32{"needs format 8": 7, "can't be compared": 8} {
		simulateCase(t, reason, func(t *testing.T) {
			var d demotions
			nodes := cluster(t, 2, 2, d.watch, func(cfg *node.Config) { node.KnowFormat(cfg, format) })
			n1, n2 := nodes[0], nodes[1]
			n1.awaitFormat(format)
			n1.openAccount("a")
			d.at("ask the voters of bank")
			n1.setKind("n2", "standby", "")
			if d.logged(reason) == 0 || d.logged(reuseRefused) == 0 || d.logged(reuseVerified) > 0 || !n2.hasAccount("a") {
				t.Errorf("the log has\n%s", d.refusals())
			}
			n1.equalCopies(2)
			n2.hasOneCopy()
		})
	}
}

// Nor does it read the data. The catalog's copies are sent again, and the switch waits for them too.
func TestSlowASwitchSendsNoState(t *testing.T) { simulate(t, testASwitchSendsNoState) }

func testASwitchSendsNoState(t *testing.T) {
	var d demotions
	east, west := sites(t, 2, d.watch)
	all := slices.Concat(east, west)
	l := startLoad(t, all)
	outgrow(t, all)
	d.states.Store(0)
	l.through("there", func() { east[0].settle("POST", "/v1/sites/west/switch", "") })
	l.through("back", func() { west[0].settle("POST", "/v1/sites/east/switch", "") })
	l.stop(east[0])
	if east[0].equalCopies(4); d.states.Load() > 0 || d.logged(reuseVerified) != 4 || d.logged(onlyWrites) != 4 {
		t.Errorf("%d states were sent\n%s", d.states.Load(), d.refusals())
	}
	each(all, (*member).hasOneCopy)
}

// The old site loses power in the middle of a switch, and the new one is lost for good.
func TestSlowAFailoverFindsDataThatIsBeingHandedDown(t *testing.T) {
	t.Parallel()
	for _, step := range []string{"copy the log of bank", "rename bank", "compare bank"} {
		simulateCase(t, step, func(t *testing.T) {
			var d demotions
			east, west := sites(t, 1, d.watch)
			n1, n2 := east[0], west[0]
			n1.openAccount("a")
			d.at(step)
			n1.must("POST", "/v1/sites/west/switch?wait=false", "")
			d.awaitStep(t)
			n2.untilStatus("the catalog has moved", func(s *api.ClusterStatus) bool { return slices.Equal(s.Catalog.Voters, []string{"n2"}) })
			awaits(t, "n1 follows the catalog", func() bool {
				return !slices.ContainsFunc(n2.sites().Pending, func(step string) bool { return strings.HasPrefix(step, "the catalog") })
			})
			n1.crash()
			n2.crash()
			d.at("")
			n1.start()
			if n1.failover("east"); !n1.hasAccount("a") {
				t.Error("the account is lost")
			}
		})
	}
}
