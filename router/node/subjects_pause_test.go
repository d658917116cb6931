package node_test

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/catalog"
	"lockstep/router/node/clusterbackup"
	"lockstep/router/node/config"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
)

// stepCounter stands in for one function with which a subject acts by itself.
type stepCounter struct {
	subject string
	calls   atomic.Int64
}

// countSteps replaces all such functions of the rows.
func countSteps(ctx context.Context, rows subject.List) (all []*stepCounter) {
	for i := range rows {
		row := &rows[i]
		newCounter := func() (count func()) {
			c := &stepCounter{subject: row.Name}
			all = append(all, c)
			return func() { c.calls.Add(1) }
		}
		if row.Holder.Hold != nil {
			row.Holder.Hold = newCounter()
		}
		if row.ByItself.OnNode != nil {
			count := newCounter()
			row.ByItself.OnNode = func(step context.Context, _ *catalog.Catalog) {
				count()
				<-step.Done() // so it is only called again if the pause has interrupted it
			}
		}
		if row.ByItself.OnPrimary != nil {
			count := newCounter()
			row.ByItself.OnPrimary = func(*replica.Replica) error {
				count()
				process.Sleep(ctx, 10*time.Millisecond)
				return nil
			}
		}
	}
	return all
}

// restoreEmptyBackup leaves a new cluster paused.
func (m *member) restoreEmptyBackup() {
	m.t.Helper()
	empty := clusterbackup.Point{Version: 1}
	restore, err := json.Marshal(api.RestoreStep{Point: string(empty.Encode()), Finish: true})
	if err != nil {
		m.t.Fatal(err)
	}
	awaits(m.t, "the new catalog accepts a restore", func() bool {
		status, _ := m.as("", "POST", "/v1/cluster/restore", string(restore))
		return status == 200
	})
}

func TestServicesAreHeldBackInARestoredCluster(t *testing.T) {
	t.Parallel()
	m := newMember(t, "n1")
	node.Alone(&m.cfg)
	m.cfg.BackupDir, m.cfg.BackupCluster = t.TempDir(), config.Continuous
	var counters []*stepCounter
	var pausedRounds atomic.Int64
	m.startWithSubjects(func(rows subject.List) subject.List {
		counters = countSteps(t.Context(), rows)
		clock := subject.Holder{WhilePaused: func() { pausedRounds.Add(1) }}
		return append(rows, subject.Subject{Name: "rounds", Holder: clock, DespitePause: "It only counts."})
	})
	var acting []string
	for _, c := range counters {
		acting = append(acting, c.subject)
		awaits(t, c.subject+" act in a new cluster", func() bool { return c.calls.Load() > 0 })
	}
	for _, name := range []string{"tasks", "jobs", "push", "deployments", "mirrors", "topics", "files", "drops", "backups of the whole cluster"} {
		if !slices.Contains(acting, name) {
			t.Errorf("%s act by themselves, but their row doesn't declare it", name)
		}
	}

	m.restoreEmptyBackup()
	awaits(t, "the steps from before the pause have ended", func() bool { return pausedRounds.Load() >= 3 })
	for _, c := range counters {
		c.calls.Store(0)
	}
	pausedRounds.Store(0)
	awaits(t, "the pause has lasted a whole round", func() bool { return pausedRounds.Load() >= 2 })
	for _, c := range counters {
		if calls := c.calls.Load(); calls > 0 {
			t.Errorf("%s took %d steps in the pause", c.subject, calls)
		}
	}

	m.must("POST", "/v1/cluster/resume", "")
	for _, c := range counters {
		awaits(t, c.subject+" act again", func() bool { return c.calls.Load() > 0 })
	}
}

func TestARestoredClusterKeepsItsDrops(t *testing.T) { simulate(t, testARestoredClusterKeepsItsDrops) }

func testARestoredClusterKeepsItsDrops(t *testing.T) {
	// Even a simulated day takes minutes. So for drops, each second counts as a day.
	var days atomic.Int64
	m := cluster(t, 1, 0, func(cfg *node.Config) {
		cfg.Overrides.DropsAfter = func(time.Duration) <-chan time.Time {
			tick := make(chan time.Time, 1)
			time.AfterFunc(time.Second, func() { tick <- time.Now().AddDate(0, 0, int(days.Add(1))) })
			return tick
		}
	})[0]
	m.restoreEmptyBackup()
	m.must("POST", "/v1/groups", `{"name": "g", "nodes": ["n1"]}`)
	m.must("PUT", notesPath, notesTable)
	m.must("PUT", notesPath, "{}")
	isKept := func() bool { return strings.Contains(m.must("GET", notesPath, ""), `"kept_until"`) }

	dropped := time.Now()
	awaits(t, "the drop is overdue", func() bool { return time.Since(dropped) > 10*time.Second })
	if !isKept() {
		t.Fatal("the drop was purged in the pause")
	}
	m.must("POST", "/v1/cluster/resume", "")
	awaits(t, "the drop has ended", func() bool { return !isKept() })
}

func TestServicesAreRefusedIfTheyForgetThePause(t *testing.T) {
	t.Parallel()
	for _, row := range []subject.Subject{
		{Name: "loops", Run: func() {}},
		{Name: "loops of replicas", OnReplica: func(*replica.Replica) {}},
		{Name: "reactions", OnCatalog: func(*catalog.Catalog) {}},
		{Name: "holders", Holder: subject.Holder{WhilePaused: func() {}}},
	} {
		m := newMember(t, "n1")
		node.Alone(&m.cfg)
		var err error
		m.Node, err = node.StartWithSubjects(t.Context(), m.cfg, withRow(row))
		if err == nil {
			m.stop()
			t.Errorf("a node has started with %s", row.Name)
		} else if !strings.Contains(err.Error(), "DespitePause") {
			t.Errorf("%s: the error lacks the remedy: %v", row.Name, err)
		}
	}
}
