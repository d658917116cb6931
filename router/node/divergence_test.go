package node_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"lockstep/engine/entry"
	"lockstep/engine/store"
	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/datadir"
	"lockstep/testdata/bank"
)

// checked starts three nodes that compare their replicas often.
func checked(t *testing.T, change ...func(name string, cfg *node.Config)) []*member {
	all := cluster(t, 3, 0, func(cfg *node.Config) {
		cfg.CheckEvery, cfg.ScrubEvery = 200*time.Millisecond, 400*time.Millisecond
		for _, f := range change {
			f(cfg.Name, cfg)
		}
	})
	all[1].must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1", "n2", "n3"]}`)
	all[2].must("PUT", "/v1/groups/bank/schema", bank.Schema)
	return all
}

func partitionOf(g api.GroupStatus, name string) api.PartitionStatus {
	for _, p := range g.Partitions {
		if p.Node == name {
			return p
		}
	}
	return api.PartitionStatus{}
}

// rebuilt waits until diverged replicas are equal, full members with new replica ids. It returns
// what was found about the first.
func (m *member) rebuilt(names ...string) *api.Divergence {
	m.t.Helper()
	g := m.until(fmt.Sprint("the rebuild of ", names), func(g api.GroupStatus) bool {
		return g.Primary != "" && g.Held == "" && !slices.ContainsFunc(names, func(name string) bool {
			p := partitionOf(g, name)
			return p.Divergence == nil || p.Status != "available" || p.Role == "joining"
		})
	})
	if r := m.verify(); !r.Equal || len(r.Partitions) != 3 {
		m.t.Errorf("after the rebuild of %s the replicas are %+v", names, r)
	}
	return partitionOf(g, names[0]).Divergence
}

// lead makes a node the bank's primary.
func (m *member) lead() {
	m.t.Helper()
	m.until(m.cfg.Name+" is primary", func(g api.GroupStatus) bool {
		if g.Primary == m.cfg.Name {
			return true
		}
		m.tryToLead()
		return false
	})
}

// tryToLead requests leadership of the bank once. A lagging or removed replica doesn't get it.
func (m *member) tryToLead() {
	ctx, cancel := context.WithTimeout(m.t.Context(), time.Second)
	defer cancel()
	_ = m.Lead(ctx, "bank") // the caller retries
}

// alter replaces a text with another of the same length in a stopped node's rows. All checksums
// stay valid.
func alter(t *testing.T, dir, from, to string) {
	t.Helper()
	s, err := store.Open(store.Options{Dir: dir, FS: vfs.Default, MemTableBytes: store.MinMemTableBytes})
	if err != nil {
		t.Fatal(err)
	}
	const rows = 0x04
	it, b, changed := s.NewIter([]byte{rows}, []byte{rows + 1}), s.NewBatch(), 0
	for ok := it.First(); ok; ok = it.Next() {
		if value := bytes.Replace(it.Value(), []byte(from), []byte(to), 1); !bytes.Equal(value, it.Value()) {
			b.Set(it.Key(), value)
			changed++
		}
	}
	for _, err := range []error{it.Err(), it.Close(), b.Commit(), s.Flush(), s.Close()} {
		if err != nil {
			t.Fatal(err)
		}
	}
	if changed == 0 {
		t.Fatalf("no row has %q", from)
	}
}

func (m *member) evidence(t *testing.T, d *api.Divergence) datadir.Evidence {
	t.Helper()
	raw, err := os.ReadFile(d.Evidence)
	if err != nil {
		t.Fatal(err)
	}
	var e datadir.Evidence
	if err := json.Unmarshal(raw, &e); err != nil {
		t.Fatal(err)
	}
	return e
}

// scrubbed waits, as primary, until a scrub has verified the current revision.
func (m *member) scrubbed() {
	m.t.Helper()
	m.lead()
	want := fmt.Sprintf("lockstep_verified_revision{digest=\"content\",group=\"bank\"} %d\n", m.group().Revision)
	awaits(m.t, "the metrics have "+want, func() bool {
		if m.group().Primary != m.cfg.Name {
			m.tryToLead()
		}
		return strings.Contains(m.must("GET", "/metrics", ""), want)
	})
}

// Only the number of revisions can make a comparison due here.
func TestABusyGroupIsComparedBeforeItsTime(t *testing.T) {
	t.Parallel()
	const revisions = 5
	n := checked(t, func(_ string, cfg *node.Config) {
		cfg.CheckEvery, cfg.ScrubEvery = time.Hour, 0
		cfg.CheckRevisions = revisions
	})[0]
	for i := range revisions {
		n.openAccount(fmt.Sprint("a", i))
	}
	compared := regexp.MustCompile(`lockstep_verified_revision\{digest="running",group="bank"\} [1-9]`)
	awaits(t, "a comparison of the running digests", func() bool {
		return compared.MatchString(n.must("GET", "/metrics", ""))
	})
}

// Data altered on disk doesn't show in the running digest, so the scrub must find it, even on the
// primary.
func TestSlowAlteredDataIsFoundAndRebuilt(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, scrubber, bad string }{{"subscriber", "n1", "n2"}, {"primary", "n3", "n3"}} {
		simulateCase(t, c.name, func(t *testing.T) {
			nodes := checked(t, func(name string, cfg *node.Config) {
				if name != c.scrubber {
					cfg.ScrubEvery = 0
				}
			})
			by := map[string]*member{}
			for _, n := range nodes {
				by[n.cfg.Name] = n
			}
			bad := by[c.bad]
			nodes[0].must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "Alice", "balance": 100}}`)
			by[c.scrubber].scrubbed()
			dir := bad.CopyFolder("bank")
			bad.stop()
			nodes[0].must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "b", "owner": "Bob", "balance": 1}}`)
			alter(t, dir, "Alice", "Malic")
			bad.start()
			bad.awaitReady()
			nodes[0].until(c.bad+" was found", func(g api.GroupStatus) bool {
				// The current leader must scrub, and a restart may have changed the leader.
				if partitionOf(g, c.bad).Divergence == nil && g.Primary != c.scrubber {
					by[c.scrubber].tryToLead()
				}
				return partitionOf(g, c.bad).Divergence != nil
			})
			d := nodes[0].rebuilt(bad.cfg.Name)
			e := bad.evidence(t, d)
			// The change is found by the next scrub, or when the restart replays the log up to the last
			// verified revision.
			if d.Kind != "content" || e.Own.Content == e.Majority.Content || e.Own.Running != e.Majority.Running || e.Own.Content == "" ||
				len(e.Agreed) != 2 || e.EqualRevision != 2 || e.Revision != 2 && e.Revision != 3 {
				t.Errorf("the evidence is %+v", e)
			}
			if _, err := os.Stat(e.Data); err != nil || strings.HasPrefix(e.Data, filepath.Join(bad.cfg.Data, "groups")) {
				t.Errorf("the old data was not set aside: %s, %v", e.Data, err)
			}
			for _, n := range nodes {
				if row := n.must("GET", "/v1/groups/bank/tables/accounts/rows?key=a&consistency=local", ""); !strings.Contains(row, "Alice") {
					t.Errorf("at %s the row is %s", n.cfg.Name, row)
				}
			}
		})
	}
}

// divider, once enabled, makes one replica draw different random values.
type divider struct{ on atomic.Bool }

func (d *divider) change(salt byte) func([]byte) []byte {
	return func(cmd []byte) []byte {
		if entry.KindOf(cmd) != entry.KindBatch || !d.on.Load() {
			return cmd
		}
		var r entry.Reader
		if _, err := r.Reset(cmd); err != nil {
			return cmd
		}
		b, err := r.Batch()
		if err != nil {
			return cmd
		}
		var it entry.Item
		for r.Next(&it) {
			b.Items = append(b.Items, it)
		}
		b.Seed[0] ^= salt
		return entry.AppendBatch(nil, &b)
	}
}

const drawing = `{"steps": [{"insert": {"table": "accounts", "row": {"id": "tx.uuid(0)", "owner": "'R'", "balance": 1}}}]}`

// One replica draws different random values. The running digest detects it at the next checkpoint.
func TestSlowNondeterminismIsFound(t *testing.T) {
	simulate(t, testNondeterminismIsFound)
}

func testNondeterminismIsFound(t *testing.T) {
	var d divider
	nodes := checked(t, func(name string, cfg *node.Config) {
		cfg.ScrubEvery = 0
		if name == "n2" {
			node.Plant(cfg, "bank", d.change(1))
		}
	})
	nodes[1].lead() // the primary itself
	nodes[0].must("POST", "/v1/groups/bank/transactions", drawing)
	d.on.Store(true)
	nodes[0].must("POST", "/v1/groups/bank/transactions", drawing)
	d.on.Store(false) // the primary has executed it; the replica that replaces this one must not differ again
	nodes[0].until("n2 was found", func(g api.GroupStatus) bool { return partitionOf(g, "n2").Divergence != nil })
	found := nodes[0].rebuilt("n2")
	e := nodes[1].evidence(t, found)
	if found.Kind != "running" || e.Own.Running == e.Majority.Running || e.Revision <= e.EqualRevision || len(e.Agreed) != 2 {
		t.Errorf("the evidence is %+v", e)
	}
	awaits(t, "the log of the replica that was replaced is removed", func() bool { return !nodes[1].HasLog("bank", found.Replica) })
	if text := nodes[1].must("GET", "/metrics", ""); !strings.Contains(text, `lockstep_divergences_total{digest="running",group="bank"} 1`) {
		t.Error("the metrics don't report the divergence")
	}
}

// A node killed after detecting its divergence must never serve the bad data again, whether or not
// the replica was already removed.
func TestSlowRestartAfterTheFinding(t *testing.T) {
	simulate(t, testRestartAfterTheFinding)
}

func testRestartAfterTheFinding(t *testing.T) {
	var d divider
	var step atomic.Pointer[string]
	halt := func(at string) { step.Store(&at) }
	halt("replace")
	nodes := checked(t, func(name string, cfg *node.Config) {
		cfg.ScrubEvery = 0
		if name == "n2" {
			node.Plant(cfg, "bank", d.change(1))
			node.Halt(cfg, func(at string) bool { return at == *step.Load() })
		}
	})
	bad, good := nodes[1], nodes[0]
	old := bad.CopyFolder("bank")
	d.on.Store(true)
	good.must("POST", "/v1/groups/bank/transactions", drawing)
	rows := good.must("GET", "/v1/groups/bank/tables/accounts/rows", "")
	is := func(status string) func(api.GroupStatus) bool {
		return func(g api.GroupStatus) bool { return partitionOf(g, "n2").Status == status }
	}
	same := func(when string) {
		t.Helper()
		if got := bad.must("GET", "/v1/groups/bank/tables/accounts/rows?consistency=local", ""); got != rows {
			t.Errorf("%s n2 answers %s, the others %s", when, got, rows)
		}
	}
	good.until("n2 was found", is("diverged"))
	d.on.Store(false)
	same("right after the finding")
	if status, _, text := bad.ask("GET", "/readyz", "", nil); status != 503 || !strings.Contains(text, "diverged") {
		t.Errorf("it is ready: %d %s", status, text)
	}
	bad.stop()
	bad.start()
	good.until("n2 was known to differ after a restart", is("diverged"))
	same("restarted before it was replaced,")
	halt("aside") // the catalog has a new replica id, but the old data has not moved
	good.until("n2 lost its membership", func(g api.GroupStatus) bool { return partitionOf(g, "n2").Role == "joining" })
	same("replaced in the catalog,")
	bad.stop()
	halt("")
	bad.start()
	found := good.rebuilt("n2")
	same("rebuilt,")
	if _, err := os.Stat(old); !os.IsNotExist(err) {
		t.Errorf("the old data is still in its place: %v", err)
	}
	if e := bad.evidence(t, found); e.Data == "" {
		t.Errorf("the evidence does not name the old data: %+v", e)
	}
	bad.stop() // and it stays so
	bad.start()
	bad.awaitReady()
	if r := good.verify(); !r.Equal {
		t.Errorf("after another restart the replicas are %+v", r)
	}
}

// A stopped replica misses a verdict against it and learns of it while opening, before the node has
// registered it. It is rebuilt like any other.
func TestSlowFoundWhileItIsOpened(t *testing.T) {
	simulate(t, testFoundWhileItIsOpened)
}

func testFoundWhileItIsOpened(t *testing.T) {
	var d divider
	var bad *member
	nodes := checked(t, func(name string, cfg *node.Config) {
		cfg.ScrubEvery = 0
		if name == "n2" {
			node.Plant(cfg, "bank", d.change(1))
			node.Halt(cfg, func(at string) bool {
				for at == "opened bank" && d.on.Load() && t.Context().Err() == nil {
					if found, _ := filepath.Glob(filepath.Join(bad.cfg.Data, "checks", "*.diverged.json")); len(found) > 0 {
						break
					}
					<-time.After(10 * time.Millisecond)
				}
				return false
			})
		}
	})
	bad = nodes[1]
	nodes[0].lead()
	nodes[0].must("POST", "/v1/groups/bank/transactions", drawing)
	bad.stop()
	nodes[0].must("POST", "/v1/groups/bank/transactions", drawing)
	want := fmt.Sprintf("lockstep_verified_revision{digest=\"running\",group=\"bank\"} %d\n", nodes[0].group().Revision)
	nodes[0].awaitMetric(want)
	d.on.Store(true)
	bad.start()
	nodes[0].until("n2 was found", func(g api.GroupStatus) bool { return partitionOf(g, "n2").Divergence != nil })
	d.on.Store(false)
	nodes[0].rebuilt("n2")
}

// If evidence can't be written, as on a full disk, the node retries. Until then the replica is
// neither served nor replaced, and its log is paused.
func TestEvidenceIsWrittenWhenTheDiskTakesIt(t *testing.T) {
	simulate(t, testEvidenceIsWrittenWhenTheDiskTakesIt)
}

func testEvidenceIsWrittenWhenTheDiskTakesIt(t *testing.T) {
	var d divider
	nodes := checked(t, func(name string, cfg *node.Config) {
		cfg.ScrubEvery = 0
		if name == "n2" {
			node.Plant(cfg, "bank", d.change(1))
		}
	})
	bad := nodes[1]
	old := bad.CopyFolder("bank")
	inTheWay := filepath.Join(bad.cfg.Data, "checks", filepath.Base(old)+".diverged.json.new")
	if err := os.MkdirAll(inTheWay, 0o750); err != nil {
		t.Fatal(err)
	}
	d.on.Store(true)
	nodes[0].must("POST", "/v1/groups/bank/transactions", drawing)
	g := nodes[0].until("n2 was found", func(g api.GroupStatus) bool { return partitionOf(g, "n2").Divergence != nil })
	d.on.Store(false)
	if _, err := os.Stat(old); err != nil || partitionOf(g, "n2").Role == "joining" {
		t.Errorf("replaced before the evidence was saved: %v, %+v", err, g)
	}
	if err := os.Remove(inTheWay); err != nil {
		t.Fatal(err)
	}
	bad.evidence(t, nodes[0].rebuilt("n2"))
}

// Running digests are still compared during a scrub, which may take most of a day.
func TestSlowRunningDigestsAreComparedDuringAScrub(t *testing.T) {
	simulate(t, testRunningDigestsAreComparedDuringAScrub)
}

func testRunningDigestsAreComparedDuringAScrub(t *testing.T) {
	var d divider
	nodes := checked(t, func(name string, cfg *node.Config) {
		cfg.ScrubBytes = 100 << 10
		if name == "n2" {
			node.Plant(cfg, "bank", d.change(1))
		}
	})
	nodes[0].fillForScrub(30)
	reads := func() bool {
		return strings.Contains(nodes[0].must("GET", "/metrics", ""), `lockstep_scrub_read_bytes{group="bank"}`)
	}
	awaits(t, "a scrub reads", reads)
	d.on.Store(true)
	nodes[0].must("POST", "/v1/groups/bank/transactions", drawing)
	g := nodes[0].until("n2 was found", func(g api.GroupStatus) bool { return partitionOf(g, "n2").Divergence != nil })
	d.on.Store(false)
	if kind := partitionOf(g, "n2").Divergence.Kind; kind != "running" || !reads() {
		t.Errorf("found by the %s digest; scrub still running: %t", kind, reads())
	}
}

// fillForScrub adds rows that keep a scrub at the lowest rate busy for about some seconds.
func (m *member) fillForScrub(seconds int) {
	m.t.Helper()
	var lines bytes.Buffer
	rows := 17 * seconds
	for i := range rows {
		fmt.Fprintf(&lines, "{\"procedure\": \"open\", \"params\": {\"id\": \"a%d\", \"owner\": %q, \"balance\": 1}}\n", i, strings.Repeat("x", 3000))
	}
	if status, _, text := m.ask("POST", transactions, "application/x-ndjson", lines.Bytes()); status != 200 || strings.Count(text, `"committed"`) != rows {
		m.t.Fatalf("answered %d %.300s", status, text)
	}
}
