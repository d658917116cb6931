package node_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/config"
	"lockstep/router/node/internal/simkit"
	"lockstep/testdata/bank"
	"lockstep/txlog/testkit/ports"
	"lockstep/txlog/testkit/wait"
)

// member is a node of a test's cluster, in this process.
type member struct {
	t    *testing.T
	cfg  node.Config
	bank string // the name of the test's bank
	*node.Node
}

func (m *member) bankPath() string { return "/v1/groups/" + m.bank }

func freeAddress(t *testing.T) string {
	if simulated != nil {
		return simulated.freeAddress()
	}
	port, err := ports.Hold(t)
	if err != nil {
		t.Fatal(err)
	}
	return ports.Address(port)
}

// baseConfig describes a node with its data below dir. It begins a cluster unless it joins one.
func baseConfig(name, dir string, join ...string) node.Config {
	cfg := node.Defaults()
	cfg.Name, cfg.Data = name, filepath.Join(dir, name)
	cfg.Bootstrap, cfg.Join = len(join) == 0, join
	cfg.Overrides.NoSpreading = true // many tests look up a primary, and rely on it later
	return cfg
}

// localConfig is baseConfig with free ports of the real machine.
func localConfig(name, dir string, join ...string) (cfg node.Config, err error) {
	cfg = baseConfig(name, dir, join...)
	if cfg.HTTP, err = ports.TakeAddress(); err != nil {
		return cfg, err
	}
	cfg.Raft, err = ports.TakeAddress()
	return cfg, err
}

func newMember(t *testing.T, name string, join ...string) *member {
	cfg := baseConfig(name, t.TempDir(), join...)
	cfg.HTTP, cfg.Raft = freeAddress(t), freeAddress(t) // held while the node is down
	cfg.BackupCluster = config.Never                    // most tests that give it a place look for a single group's files
	if simulated != nil {
		cfg.Sockets = simulated.newProcess()
		cfg.Log = slog.New(slog.NewTextHandler(&simulated.log, nil))
	} else {
		node.Patient(&cfg)
	}
	node.EndsWith(&cfg, t.Context())
	node.Disk(&cfg, func() (free, total uint64) { return 50 << 30, 100 << 30 }) // a fuller one would be a trouble in status
	return &member{t: t, cfg: cfg, bank: "bank"}
}

func (m *member) start() {
	m.t.Helper()
	if simulated != nil {
		// A restart may take no time, so the client may not have noticed yet that its connection has ended.
		http.DefaultClient.CloseIdleConnections()
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	n, err := node.Start(ctx, m.cfg)
	if err != nil {
		m.t.Fatal(err)
	}
	m.Node = n
	m.t.Cleanup(m.stop)
}

func (m *member) stop() {
	if m.Node == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := m.Node.Stop(ctx); err != nil {
		m.t.Errorf("%s did not stop cleanly: %v", m.cfg.Name, err)
	}
	m.Node = nil
}

// refused starts a node that must not start, and returns why.
func (m *member) refused() error {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	n, err := node.Start(ctx, m.cfg)
	if err == nil {
		m.Node = n
		m.stop()
		m.t.Fatalf("%s starts", m.cfg.Name)
	}
	return err
}

// crash stops a node abruptly: nothing is handed over or flushed.
func (m *member) crash() {
	m.t.Helper()
	if process, ok := m.cfg.Sockets.(*simkit.Host); ok {
		process.Kill()
		m.cfg.Sockets = simulated.newProcess()
	}
	m.Node.Crash()
	m.Node = nil
}

// ends waits until a node reports a fatal error, and stops it.
func (m *member) ends() error {
	m.t.Helper()
	err := wait.For(m.t, m.cfg.Name+" to end", m.Failed())
	m.stop()
	return err
}

// cluster starts nodes n1, n2, … with the bank on the first of them.
func cluster(t *testing.T, nodes, copies int, change ...func(cfg *node.Config)) []*member {
	all := make([]*member, nodes)
	for i := range all {
		var join []string
		if i > 0 {
			all[0].awaitReady() // an earlier attempt to join would be repeated only after a pause
			join = []string{all[0].cfg.Raft}
		}
		all[i] = newMember(t, fmt.Sprintf("n%d", i+1), join...)
		if nodes == 1 {
			node.Alone(&all[i].cfg)
		}
		for _, f := range change {
			f(&all[i].cfg)
		}
		all[i].start()
	}
	for _, m := range all {
		m.awaitReady()
	}
	var names []string
	for _, m := range all[:copies] {
		names = append(names, fmt.Sprintf("%q", m.cfg.Name))
	}
	if copies > 0 {
		all[0].must("POST", "/v1/groups", fmt.Sprintf(`{"name": "bank", "nodes": [%s]}`, strings.Join(names, ",")))
		all[0].must("PUT", "/v1/groups/bank/schema", bank.Schema)
	}
	// Stopping all at once is faster.
	t.Cleanup(func() {
		var stopping sync.WaitGroup
		for _, m := range all {
			stopping.Go(m.stop)
		}
		stopping.Wait()
	})
	return all
}

// three starts a cluster of three with the bank.
func three(t *testing.T, change ...func(cfg *node.Config)) []*member {
	nodes := cluster(t, 3, 0, change...)
	nodes[1].must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1", "n2", "n3"]}`)
	nodes[2].must("PUT", "/v1/groups/bank/schema", bank.Schema)
	// A node is ready before it has its vote, and many tests stop one next.
	for _, m := range nodes {
		m.untilStatus("all vote on the catalog", func(s *api.ClusterStatus) bool { return len(s.Catalog.Voters) == len(nodes) })
	}
	return nodes
}

// inBothFormats runs a test on a cluster that records senders, and on one that doesn't yet.
func inBothFormats(t *testing.T, nodes int, test func(t *testing.T, all []*member, guarded bool)) {
	t.Parallel()
	for _, format := range []uint32{engine.FormatGuards - 1, engine.FormatGuards} {
		t.Run(fmt.Sprint("format ", format), func(t *testing.T) {
			t.Parallel()
			test(t, cluster(t, nodes, 0, func(cfg *node.Config) { node.KnowFormat(cfg, format) }), format == engine.FormatGuards)
		})
	}
}

// guardedNode starts a node with a format, the group g, and authentication.
func guardedNode(t *testing.T, format uint32, schema string) (m *member, admin string) {
	m = cluster(t, 1, 0, func(cfg *node.Config) { node.KnowFormat(cfg, format) })[0]
	m.awaitFormat(format)
	m.must("POST", "/v1/groups", `{"name": "g", "nodes": ["n1"]}`)
	m.must("PUT", "/v1/groups/g/schema", schema)
	admin = m.grant("", "admin", "admin")
	m.enableAuthentication(admin)
	return m, admin
}

func each(nodes []*member, do func(*member)) {
	var all sync.WaitGroup
	for _, m := range nodes {
		all.Go(func() { do(m) })
	}
	all.Wait()
}

// logBuffer captures a node's log at all levels.
type logBuffer struct {
	mu sync.Mutex
	bytes.Buffer
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Buffer.Write(p)
}

func (b *logBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Buffer.String()
}

func (b *logBuffer) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(b, &slog.HandlerOptions{Level: slog.LevelDebug}))
}
