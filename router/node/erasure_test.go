package node_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/internal/simkit"
	"lockstep/txlog/testkit/wait"
)

func (m *member) beginErasure() (e api.Erasure) {
	m.t.Helper()
	decode(m.t, m.must("POST", erasurePath, ""), &e)
	return e
}

// untilErasure waits for a status of the latest erasure. It also waits for a node that has just started.
func (m *member) untilErasure(what string, is func(api.Erasure) bool) api.Erasure {
	m.t.Helper()
	return wait.Until(m.t, "the erasure "+what, func() (e api.Erasure, holds bool) {
		a := m.send("GET", erasurePath, "")
		if a.status == 503 {
			return api.Erasure{Status: a.body}, false
		}
		a.is(200).into(&e)
		return e, is(e)
	})
}

func (m *member) erasure() api.Erasure {
	m.t.Helper()
	return m.untilErasure("has a status", func(api.Erasure) bool { return true })
}

func (m *member) erasureIs(status string) api.Erasure {
	m.t.Helper()
	return m.untilErasure("is "+status, func(e api.Erasure) bool { return e.Status == status })
}

func unconfirmed(e api.Erasure) (names []string) {
	for _, n := range e.Nodes {
		if !n.Confirmed {
			names = append(names, n.Node)
		}
	}
	slices.Sort(names)
	return names
}

// begin begins an erasure, and checks that it waits for the drops.
func (p *plantation) begin() {
	p.t.Helper()
	e := p.nodes[0].beginErasure()
	waitsForDrops := slices.Contains(e.WaitsFor, "the dropped table old") && slices.Contains(e.WaitsFor, "the dropped column people.note")
	if e.Status != api.ErasureWaiting || !waitsForDrops || e.Overdue || len(unconfirmed(e)) != len(p.nodes) {
		p.t.Fatalf("at its beginning, the erasure is %+v", e)
	}
	p.purgeDrops()
}

// passFilesHour waits until ticks have ended all that they can. Files go by the date, so it then moves all clocks.
func (p *plantation) passFilesHour() {
	p.t.Helper()
	p.nodes[0].untilErasure("waits only for files", func(e api.Erasure) bool {
		return slices.Equal(e.WaitsFor, []string{"removed files and ended uploads"})
	})
	p.clock.off.Add(int64(time.Hour))
}

// finish waits for the erasure, and searches at once.
func (p *plantation) finish() api.Erasure {
	p.t.Helper()
	e := p.nodes[0].erasureIs(api.ErasureDone)
	if len(e.Nodes) != len(p.nodes) || unconfirmed(e) != nil || e.ErasedRevision != e.Revision || e.Overdue {
		p.t.Errorf("at its end, the erasure is %+v", e)
	}
	p.wantErased(e)
	p.nodes[0].equalCopies(len(p.nodes[0].copies("bank")))
	wantParts(p.t, p.must("GET", "/tables/people/rows?key=stays", ""), `"name":"twin"`, `"code":27`)
	return e
}

// wantFullTime repeats a transaction for nearly as long as its id must be known, and calls begin after the first time.
func (p *plantation) wantFullTime(begin func()) {
	p.t.Helper()
	send := func() string {
		return fieldIn(p.must("POST", "/transactions", `{"id": "repeated", "steps": []}`), "revision")
	}
	const margin = 200 * time.Millisecond // for the request itself
	sent, first := time.Now(), send()
	begin()
	staysIdle(p.t, erasureKeyRetention/erasureSpeed-margin-time.Since(sent))
	if again := send(); again != first {
		p.t.Errorf("the transaction of revision %s was executed again, at %s", first, again)
	}
	if e := p.nodes[0].erasure(); !slices.Contains(e.WaitsFor, "ids and outcomes") {
		p.t.Errorf("while an id is kept, the erasure is %+v", e)
	}
}

func plantEverywhere(t *testing.T) *plantation {
	p := newPlantation(t, 5, 3)
	p.plantInCluster()
	p.plantInState()
	p.findAndHurry()
	return p
}

func TestSlowAnErasureLeavesNothingThatItDoesNotName(t *testing.T) {
	t.Parallel()
	simulateCase(t, "in a busy group", testErasureInABusyGroup)
	simulateCase(t, "in an idle group with a node that returns later", testErasureWithAnAbsentNode)
	simulateCase(t, "with a crash at each step", testErasureWithCrashes)
	t.Run("with a power loss at each step", func(t *testing.T) { simulateWithDisks(t, testErasureWithPowerLosses) })
	simulateCase(t, "while a copy moves", testErasureWhileACopyMoves)
	simulateCase(t, "across a recovery", testErasureAcrossARecovery)
	simulateCase(t, "with a continuous backup", testErasureWithAContinuousBackup)
}

func testErasureInABusyGroup(t *testing.T) {
	p := plantEverywhere(t)
	clients := startLoad(t, p.nodes[:p.copies])
	p.wantFullTime(p.begin)
	p.passFilesHour()
	p.finish()
	if gap := time.Duration(clients.gap.Load()); gap > time.Second {
		t.Errorf("no client could commit for %s", gap)
	}
	clients.stop(p.nodes[0])
}

func testErasureWithAnAbsentNode(t *testing.T) {
	p := plantEverywhere(t)
	n1, voter, former := p.nodes[0], p.nodes[1], p.nodes[4]
	n1.handOver("bank", "n1")
	voter.crash()
	former.crash()
	p.begin()
	p.passFilesHour()
	lacks := func(names ...string) func(api.Erasure) bool {
		return func(e api.Erasure) bool {
			return e.Status == api.ErasureCleaning && slices.Equal(unconfirmed(e), names)
		}
	}
	e := n1.untilErasure("lacks two nodes", lacks("n2", "n5"))
	for _, name := range unconfirmed(e) {
		if !slices.ContainsFunc(e.Remains, func(r api.Remainder) bool { return r.Kind == api.RemainsOnNode && r.Node == name }) {
			t.Errorf("%s is not among %+v", name, e.Remains)
		}
	}
	if e.Overdue {
		t.Errorf("the erasure is overdue before %s", e.Due)
	}
	const metric, overdue = `lockstep_erasure_overdue{group="bank"} `, "an erasure of bank is overdue"
	n1.awaitMetric(metric + "0")

	p.clock.off.Add(int64(e.Due.Sub(p.clock.now()) + time.Minute))
	n1.untilErasure("is overdue", func(e api.Erasure) bool { return e.Overdue })
	n1.awaitMetric(metric + "1")
	p.nodes[2].untilStatus(overdue, func(s *api.ClusterStatus) bool { return trouble(s, overdue) != nil })

	voter.start()
	n1.untilErasure("lacks the node without a copy", lacks("n5"))
	staysIdle(t, 5*time.Second) // the primary asks twice meanwhile
	if e := n1.erasure(); !lacks("n5")(e) {
		t.Errorf("without n5, the erasure is %+v", e)
	}
	former.start()
	p.finish()
	n1.untilStatus("nothing is overdue", func(s *api.ClusterStatus) bool { return trouble(s, overdue) == nil })
	if strings.Contains(n1.must("GET", "/metrics", ""), metric) {
		t.Error("the metric stays")
	}
}

// haltAt stops all nodes before a step of their cleaning. It returns a function that counts those that have got there.
func (p *plantation) haltAt(step string) (count func() int) {
	var mu sync.Mutex
	halted := map[string]bool{}
	p.halt.Store(new(func(node, at string) bool {
		if at != "erase bank: "+step {
			return false
		}
		mu.Lock()
		defer mu.Unlock()
		halted[node] = true
		return true
	}))
	return func() int {
		mu.Lock()
		defer mu.Unlock()
		return len(halted)
	}
}

// crashAll kills all nodes at once, so the stores lose what they haven't written. meanwhile runs before they start again.
func (p *plantation) crashAll(meanwhile func()) {
	simkit.LosePower(p.disks, func() { each(p.nodes, (*member).crash) })
	meanwhile()
	each(p.nodes, (*member).start)
	each(p.nodes, (*member).awaitReady)
}

func testErasureWithCrashes(t *testing.T) { newPlantation(t, 3, 3).crashAtEachStep() }

// The packages txlog and engine/store test a power loss at each write within the steps.
func testErasureWithPowerLosses(t *testing.T) {
	var disks []*simkit.Disk
	p := newPlantation(t, 3, 3, func(cfg *node.Config) {
		disk := simkit.NewDisk(t)
		disks = append(disks, disk)
		cfg.Data = filepath.Join(disk.Folder, cfg.Name)
	})
	p.disks = disks
	p.crashAtEachStep()
}

func (p *plantation) crashAtEachStep() {
	t := p.t
	p.plantInState()
	p.findAndHurry()
	n1 := p.nodes[0]
	steps := []string{"it rewrites its copy", "it shortens the group's log", "it cleans the files of its logs", "it notes that it is done"}
	halted := p.haltAt(steps[0])
	p.begin()
	mark := n1.erasure().Revision
	crash := func(when, status string, meanwhile func()) {
		t.Helper()
		p.crashAll(meanwhile)
		if e := n1.erasure(); e.Status != status || e.Revision != mark {
			t.Fatalf("after a crash %s, the erasure is %+v", when, e)
		}
	}
	crash("before the sweep", api.ErasureWaiting, func() {})
	n1.untilErasure("has swept", func(e api.Erasure) bool { return slices.Contains(e.WaitsFor, "removed files and ended uploads") })
	crash("after the sweep", api.ErasureWaiting, func() {})
	p.passFilesHour()
	for i, step := range steps {
		awaits(t, "all nodes halt before "+step, func() bool { return halted() == len(p.nodes) })
		if e := n1.erasure(); len(unconfirmed(e)) != len(p.nodes) {
			t.Errorf("before %s, the erasure is %+v", step, e)
		}
		next := "the end"
		if i+1 < len(steps) {
			next = steps[i+1]
		}
		p.crashAll(func() { halted = p.haltAt(next) })
	}
	// The primary may not have heard of it yet.
	n1.untilErasure("is confirmed", func(e api.Erasure) bool { return unconfirmed(e) == nil })
	p.crashAll(func() {
		for _, m := range p.nodes {
			if notes, err := os.ReadFile(filepath.Join(m.cfg.Data, "erased.json")); len(notes) == 0 {
				t.Errorf("%s has confirmed, and then lost its note of that: %v", m.cfg.Name, err)
			}
		}
	})
	n1.erasureIs(api.ErasureDone)
	crash("at the end", api.ErasureDone, func() {})
	p.finish()
}

// n4 has confirmed before it gets a copy, from nodes that still have everything.
func testErasureWhileACopyMoves(t *testing.T) {
	p := newPlantation(t, 4, 3)
	p.plantInState()
	p.findAndHurry()
	n1 := p.nodes[0]
	p.haltAt("it rewrites its copy")
	p.begin()
	p.passFilesHour()
	n1.untilErasure("has only n4's word", func(e api.Erasure) bool { return slices.Equal(unconfirmed(e), []string{"n1", "n2", "n3"}) })
	n1.must("POST", bankCopies, `{"node": "n4"}`)
	n1.untilKinds("bank", "n1 n2 n3 n4")
	n1.must("DELETE", bankCopies+"/n3", "")
	n1.untilKinds("bank", "n1 n2 n4")
	if e := n1.erasure(); !slices.Contains(unconfirmed(e), "n4") {
		t.Errorf("with its new copy, n4 still counts as clean: %+v", e)
	}
	p.halt.Store(nil)
	p.finish()
}

// The rebuilt group has a new log beside the former one on n1, and n2 returns with an old copy.
func testErasureAcrossARecovery(t *testing.T) {
	p := newPlantation(t, 3, 2)
	p.anyStays = []string{api.RemainsSetAside}
	p.plantInState()
	p.findAndHurry()
	n1, n2 := p.nodes[0], p.nodes[1]
	p.begin()
	n2.crash()
	n1.rebuild("bank")
	n1.erasureIs(api.ErasureWaiting)
	n2.start()
	n1.must("POST", "/v1/groups/bank/partitions", `{"node": "n2"}`)
	n1.until("n2 votes again", func(g api.GroupStatus) bool { return len(g.Partitions) == 2 && g.Partitions[1].Votes })
	n2.crash()
	n1.rebuild("bank")                   // the catalog now names another log as the source
	p.must("POST", "/timers/resume", "") // old messages stay while a recovery's pause lasts
	n2.start()
	p.passFilesHour()
	p.finish()
}

func testErasureWithAContinuousBackup(t *testing.T) {
	p := newPlantation(t, 1, 1, shipsAt("n1"))
	p.anyStays = []string{api.RemainsInBackups}
	p.plantInState()
	p.findAndHurry()
	p.begin()
	p.passFilesHour()
	p.finish()
	if p.filesWith(p.values[0]) == nil {
		t.Errorf("the backup has lost %s", p.values[0].place)
	}
}

func TestASingleCopyIsErased(t *testing.T) { simulate(t, testASingleCopyIsErased) }

func testASingleCopyIsErased(t *testing.T) {
	p := newPlantation(t, 1, 1)
	if e := p.nodes[0].erasure(); e.Status != api.ErasureNone {
		t.Errorf("a new group has %+v", e)
	}
	p.plantInState()
	p.findAndHurry()
	p.wantFullTime(p.begin)
	p.passFilesHour()
	e := p.finish()

	// A later erasure doesn't hide the one that somebody waits for.
	p.nodes[0].beginErasure()
	wantParts(t, p.must("GET", fmt.Sprint("/erasure?revision=", e.Revision), ""), `"status":"done"`)
	wantParts(t, p.must("GET", fmt.Sprint("/erasure?revision=", e.Revision+1), ""), `"status":"waiting"`)
}
