package node_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/engine/program"
	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/txlog/testkit/wait"
)

// oldSite is a node that has crashed and was given up. Only its log has the account "logged".
type oldSite struct {
	*member
	successor *member
	state     string // the bank's folder
	flushed   string // a copy of that from before "logged"
	logged    uint64 // the revision
}

// loseSite opens the given accounts without the standby, and flushes them. Then it opens "logged".
func loseSite(t *testing.T, flushed []string, beforeCrash func(*member), change ...func(*node.Config)) *oldSite {
	east, west := sites(t, 1, change...)
	o := &oldSite{member: east[0], successor: west[0], flushed: filepath.Join(t.TempDir(), "state")}
	o.openAccount("kept")
	o.successor.hasAccount("kept")
	o.successor.stop()
	for _, id := range flushed {
		o.openAccount(id)
	}
	o.state = o.CopyFolder("bank")
	o.stop()
	o.check(os.CopyFS(o.flushed, os.DirFS(o.state)))
	o.start()
	o.settle("POST", "/v1/sites/east/override", "")
	o.logged = o.openAccount("logged")
	beforeCrash(o.member)
	o.crash()
	o.successor.start()
	o.successor.failover("west")
	return o
}

func (o *oldSite) check(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Error(err)
	}
}

// returnsWith starts the node, and causes a fault just before it turns to its old bank.
func (o *oldSite) returnsWith(fault func()) {
	var done atomic.Bool
	node.Halt(&o.cfg, func(at string) bool {
		if at == "wipe 1-1" && !done.Swap(true) { // the old catalog goes first, when all old replicas have stopped
			o.check(os.RemoveAll(o.state)) // it may have been flushed since
			o.check(os.CopyFS(o.state, os.DirFS(o.flushed)))
			fault()
		}
		return false
	})
	o.start()
}

// learnsWithoutState stops the node when it knows of the failover, and starts it without its old bank's files.
func (o *oldSite) learnsWithoutState() {
	var h halting
	h.at("set aside " + filepath.Base(o.state))
	node.Halt(&o.cfg, h.of("n1"))
	o.start()
	awaits(o.t, "the node turns to its old bank", func() bool { return h.first.Load() != nil })
	o.stop()
	h.at("")
	checks, _ := filepath.Glob(filepath.Join(o.cfg.Data, "checks", filepath.Base(o.state)+".*"))
	for _, path := range append(checks, o.state) {
		o.check(os.RemoveAll(path))
	}
	o.start()
}

// lists waits until the list has the bank in a certain condition, and status has a notice.
func (o *oldSite) lists(what string, is func(api.SetAside) bool) {
	o.t.Helper()
	wait.Until(o.t, what, func() (list api.SetAsideList, ok bool) {
		status, _, text := o.successor.ask("GET", "/v1/salvage", "", nil)
		ok = status == 200 && json.Unmarshal([]byte(text), &list) == nil
		list.Copies = slices.DeleteFunc(list.Copies, func(c api.SetAside) bool { return c.Group == "system" })
		return list, ok && len(list.Copies) == 1 && is(list.Copies[0])
	})
	o.successor.untilStatus("data is set aside", advisesSalvage)
}

func (o *oldSite) offers(ids string) {
	o.t.Helper()
	wait.Until(o.t, "salvage has "+ids, func() (page api.Salvage, ok bool) {
		status, _, text := o.successor.ask("GET", "/v1/salvage/bank", "", nil)
		return page, status == 200 && json.Unmarshal([]byte(text), &page) == nil && lostIDs(page) == ids
	})
}

// isStandby waits until the node has a current copy of the new bank.
func (o *oldSite) isStandby() {
	o.t.Helper()
	o.openAccount("new")
	o.successor.settle("PUT", "/v1/sites/east/standby", "")
}

func (o *oldSite) asideState() string {
	return filepath.Join(o.cfg.Data, "aside", filepath.Base(o.state))
}

// flip inverts a byte in each file that matches. A second call repairs the files.
func (o *oldSite) flip(pattern string, where func(data []byte) int) {
	paths, _ := filepath.Glob(pattern)
	flipped := false
	for _, path := range paths {
		data, err := os.ReadFile(path)
		o.check(err)
		if at := where(data); at >= 0 {
			f, err := os.OpenFile(path, os.O_WRONLY, 0)
			o.check(err)
			_, err = f.WriteAt([]byte{^data[at]}, int64(at))
			o.check(err)
			o.check(f.Close())
			flipped = true
		}
	}
	if !flipped {
		o.t.Errorf("there is nothing to damage in %s", pattern)
	}
}

func (o *oldSite) flipTables(state string) {
	o.flip(filepath.Join(state, "*", "*.sst"), func([]byte) int { return 0 })
}

func TestSlowADamagedOldStateKeepsItsLog(t *testing.T) { simulate(t, testADamagedOldStateKeepsItsLog) }

func testADamagedOldStateKeepsItsLog(t *testing.T) {
	o := loseSite(t, []string{"flushed"}, func(*member) {})
	o.returnsWith(func() { o.flipTables(o.state) })
	o.lists("the state is damaged", func(c api.SetAside) bool { return c.Error != "" && c.Incomplete != "" })
	o.isStandby()
	o.successor.denies("GET", "/v1/salvage/bank", "", "can't read its set-aside data")
	o.stop()
	o.flipTables(o.asideState())
	o.start()
	o.offers("open-flushed open-logged ")
}

func TestSlowAnOldLogIsAppliedWhenAFaultHasPassed(t *testing.T) {
	simulate(t, testAnOldLogIsAppliedWhenAFaultHasPassed)
}

func testAnOldLogIsAppliedWhenAFaultHasPassed(t *testing.T) {
	o := loseSite(t, []string{"flushed"}, func(*member) {})
	obstacle := filepath.Join("v1-000001", "stuck.log") // the store fails to remove this
	o.returnsWith(func() { o.check(os.MkdirAll(filepath.Join(o.state, obstacle, "file"), 0o700)) })
	o.lists("the disk fails", func(c api.SetAside) bool { return strings.Contains(c.Incomplete, "stuck.log") })
	o.isStandby()
	o.check(os.RemoveAll(filepath.Join(o.asideState(), obstacle)))
	o.lists("the copy is complete", func(c api.SetAside) bool { return c.Error == "" && c.Incomplete == "" && c.Last == o.logged })
	o.offers("open-flushed open-logged ")
	if o.HasLogOf(o.state) {
		t.Error("the log was applied, and is still there")
	}
}

// It runs in real time, because the log's Pebble repeats a failed compaction without a pause.
func TestSlowADamagedOldLogStaysUntilItIsDiscarded(t *testing.T) {
	t.Parallel()
	o := loseSite(t, []string{"flushed"}, func(m *member) {
		for i := range 4 { // so the damaged block has nothing that other groups need
			m.must("POST", "/v1/groups/bank/transactions", fmt.Sprintf(`{"id": "filler-%d", "params": {"text": %q}, "steps": [{"require": {"expr": "params.text != ''", "code": "empty"}}]}`, i, strings.Repeat("x", 40<<10)))
		}
	})
	o.returnsWith(func() {
		o.flip(filepath.Join(o.cfg.Data, "raft", "*", "*", "logdb-*", "*.sst"), func(data []byte) int { return bytes.Index(data, []byte("filler-1")) })
	})
	o.lists("the log is damaged", func(c api.SetAside) bool { return c.Error == "" && strings.Contains(c.Incomplete, "damaged") })
	o.isStandby()
	o.successor.denies("POST", "/v1/salvage/bank?as=bank", "", "give the fork a new name")
	if page := o.successor.salvage("POST", "bank?as=found"); !strings.HasPrefix(lostIDs(page), "open-flushed ") || !strings.Contains(strings.Join(page.Notes, "\n"), "lacks the end of its log") {
		t.Errorf("the answer is %+v", page)
	}
	o.successor.untilKinds("found", "(n1) n2") // a needless compaction would meet the damaged file
	if !o.HasLogOf(o.state) {
		t.Fatal("the log was deleted")
	}
	o.stop()

	var crashing atomic.Bool
	crashing.Store(true)
	node.Halt(&o.cfg, func(at string) bool { return strings.HasPrefix(at, "discard ") && crashing.Load() })
	o.start()
	o.lists("the log is still damaged", func(c api.SetAside) bool { return c.Incomplete != "" })
	o.successor.denies("DELETE", "/v1/salvage/bank", "", "halted")
	o.crash()
	crashing.Store(false)
	o.start()
	awaits(t, "the discard is finished", func() bool {
		_, err := os.Stat(o.asideState())
		return o.successor.setAside() == nil && os.IsNotExist(err)
	})
	if o.HasLogOf(o.state) {
		t.Error("the log was discarded, and is still there")
	}
}

// The state has no more than the failover kept, so only the log prevents its deletion.
func TestSlowAnOldLogWithAGapIsNotDeleted(t *testing.T) {
	simulate(t, testAnOldLogWithAGapIsNotDeleted)
}

func testAnOldLogWithAGapIsNotDeleted(t *testing.T) {
	o := loseSite(t, nil, func(m *member) {
		logged := m.Follows("bank").Index
		awaits(t, "the log is shortened", func() bool {
			m.openAccount(fmt.Sprint(m.Follows("bank").Index))
			first, err := m.FirstEntry("bank")
			return err == nil && first > logged
		})
	}, func(cfg *node.Config) { cfg.Overrides.SnapshotEntries = 10 })
	var log logBuffer
	o.cfg.Log = log.logger()
	o.returnsWith(func() {})
	o.lists("the log has a gap", func(c api.SetAside) bool { return c.Last == c.Kept && strings.Contains(c.Incomplete, "is missing") })
	o.isStandby()
	o.successor.must("POST", "/v1/groups", `{"name": "later", "copies": 1}`)
	o.successor.untilKinds("later", "(n1) n2")
	o.successor.must("DELETE", "/v1/groups/later", "") // waits for the node's wipes
	if got := o.successor.setAside(); len(got) != 1 || !o.HasLogOf(o.state) {
		t.Errorf("the list has %v, and the log must stay", got)
	}
	if n := strings.Count(log.String(), "is missing"); n != 1 {
		t.Errorf("the node has logged the gap %d times", n)
	}
	o.successor.must("DELETE", "/v1/salvage/bank", "")
	if _, err := os.Stat(o.asideState()); !os.IsNotExist(err) || o.HasLogOf(o.state) {
		t.Errorf("after the discard, the state or the log is left: %v", err)
	}
}

// A witness has an empty folder too, but nothing in its log.
func TestSlowAnOldLogWithoutAStateIsApplied(t *testing.T) {
	t.Parallel()
	for _, folder := range []string{"empty", "missing"} {
		simulateCase(t, folder, func(t *testing.T) {
			o := loseSite(t, []string{"flushed"}, func(*member) {})
			if folder == "empty" {
				o.returnsWith(func() { o.check(errors.Join(os.RemoveAll(o.state), os.Mkdir(o.state, 0o700))) })
			} else {
				o.learnsWithoutState()
			}
			o.offers("open-flushed open-logged ")
		})
	}
}

func TestSlowAnOldStateThatHaltsIsNotComplete(t *testing.T) {
	simulate(t, testAnOldStateThatHaltsIsNotComplete)
}

func testAnOldStateThatHaltsIsNotComplete(t *testing.T) {
	o := loseSite(t, nil, func(*member) {})
	var mended atomic.Bool
	o.cfg.Overrides.Trace = func(name string) func(*program.Trace) {
		return func(*program.Trace) {
			if name == filepath.Base(o.state) && !mended.Load() {
				panic("a defect")
			}
		}
	}
	o.returnsWith(func() {})
	o.lists("the state has halted", func(c api.SetAside) bool { return strings.Contains(c.Incomplete, "can't execute entry") })
	mended.Store(true)
	o.offers("open-logged ")
}

// A state that has diverged takes entries without executing them, so its log must stay.
func TestSlowAnOldLogOutlivesADivergence(t *testing.T) { simulate(t, testAnOldLogOutlivesADivergence) }

func testAnOldLogOutlivesADivergence(t *testing.T) {
	o := loseSite(t, nil, func(m *member) {
		m.awaitMetric(fmt.Sprintf(`lockstep_verified_revision{digest="running",group="bank"} %d`, m.group().Revision))
		m.openAccount("last")
	}, func(cfg *node.Config) { // the verdicts in the log will not fit a correct replay
		cfg.CheckEvery = 200 * time.Millisecond
		node.Plant(cfg, "bank", func(cmd []byte) []byte { return bytes.ReplaceAll(cmd, []byte("logged"), []byte("loggex")) })
	})
	o.cfg.Overrides.Plant = nil
	o.returnsWith(func() {})
	o.offers("open-logged open-last ")
}

// A replaced copy's successor had received nothing when the site was lost.
func TestSlowAnEmptySuccessorHidesNoOldData(t *testing.T) {
	simulate(t, testAnEmptySuccessorHidesNoOldData)
}

func testAnEmptySuccessorHidesNoOldData(t *testing.T) {
	o := loseSite(t, nil, func(*member) {})
	shard, _, _ := strings.Cut(filepath.Base(o.state), "-")
	o.check(os.MkdirAll(filepath.Join(o.cfg.Data, "aside", shard+"-99"), 0o700))
	o.start()
	o.offers("open-logged ")
}

// A replaced copy's successor had not caught up when the site was lost.
func TestSlowTheFullestCopyOfANodeIsForked(t *testing.T) {
	simulate(t, testTheFullestCopyOfANodeIsForked)
}

func testTheFullestCopyOfANodeIsForked(t *testing.T) {
	o := loseSite(t, []string{"flushed"}, func(*member) {})
	shard, _, _ := strings.Cut(filepath.Base(o.state), "-")
	o.check(os.CopyFS(filepath.Join(o.cfg.Data, "aside", shard+"-99"), os.DirFS(o.flushed)))
	o.start()
	o.offers("open-flushed open-logged ")
	if got := o.successor.setAside(); len(got) != 2 {
		t.Errorf("the list has %v", got)
	}
	o.successor.salvage("POST", "bank?as=found")
	o.successor.must("GET", "/v1/groups/found/tables/accounts/rows?key=logged", "")
	o.successor.must("DELETE", "/v1/salvage/bank", "")
	if got := o.successor.setAside(); got != nil {
		t.Errorf("%v is left", got)
	}
}
