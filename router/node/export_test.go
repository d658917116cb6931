package node

import (
	"context"
	_ "embed"
	"encoding/json"
	"io"
	"path/filepath"
	"sync"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/partition"
	"lockstep/engine/program"
	"lockstep/engine/value"
	"lockstep/router/node/catalog"
	"lockstep/router/node/config"
	"lockstep/router/node/datadir"
	"lockstep/router/order"
	"lockstep/txlog"
)

// Patient has a node's copies wait longer for a silent leader than the machine is ever
// busy with something else.
func Patient(cfg *config.Config) { cfg.Overrides.ElectionTicks = 30 }

// Disk has a node find its disk as free and as large as the function says, in bytes.
func Disk(cfg *config.Config, of func() (free, total uint64)) {
	cfg.Overrides.Disk = func(context.Context, string) (uint64, uint64, error) {
		free, total := of()
		return free, total, nil
	}
}

// Defect has a node run a program that fails at each transaction of a group that deletes
// a row, while on is true.
func Defect(cfg *config.Config, group string, on func() bool) {
	cfg.Overrides.Trace = func(name string) func(*program.Trace) {
		return func(t *program.Trace) {
			for _, s := range t.Steps {
				if s.Kind == "delete" && name == group && on() {
					panic("index out of range [3] with length 3")
				}
			}
		}
	}
}

// Plant makes a node's copy of a group execute something else than what was
// ordered: change may alter each entry before the copy's engine is told it, as an
// engine would that reads a clock, or visits a map in its own order.
func Plant(cfg *config.Config, group string, change func(cmd []byte) []byte) {
	cfg.Overrides.Plant = func(name string, sm txlog.StateMachine) txlog.StateMachine {
		if name != group {
			return sm
		}
		return planted{sm, change}
	}
}

// Slow has a node's snapshots of a group last: each that is written or taken in waits
// for so long at its first byte. A newcomer is given up after alone, and a log is
// shortened after some entries.
func Slow(cfg *config.Config, group string, wait, alone time.Duration) {
	cfg.Overrides.AloneWait, cfg.Overrides.SnapshotEntries = alone, 10
	cfg.Overrides.Plant = func(name string, sm txlog.StateMachine) txlog.StateMachine {
		if name != group {
			return sm
		}
		return slow{sm, wait}
	}
}

type slow struct {
	txlog.StateMachine
	wait time.Duration
}

func (s slow) SaveSnapshot(fixed any, w io.Writer, stop <-chan struct{}) error {
	return s.StateMachine.SaveSnapshot(fixed, late{Writer: w, once: s.once(stop)}, stop)
}

func (s slow) RecoverFromSnapshot(r io.Reader, stop <-chan struct{}) error {
	return s.StateMachine.RecoverFromSnapshot(late{Reader: r, once: s.once(stop)}, stop)
}

func (s slow) once(stop <-chan struct{}) func() {
	return sync.OnceFunc(func() {
		select {
		case <-time.After(s.wait):
		case <-stop:
		}
	})
}

type late struct {
	io.Reader
	io.Writer
	once func()
}

func (l late) Read(b []byte) (int, error) { l.once(); return l.Reader.Read(b) }

func (l late) Write(b []byte) (int, error) { l.once(); return l.Writer.Write(b) }

// Halt has the node stop before a step of building a copy anew, while on is true:
// replace (naming a new replica in the catalog) or aside (moving the old data). It
// is also told "opened GROUP" when a copy's log has just been opened.
func Halt(cfg *config.Config, on func(step string) bool) { cfg.Overrides.Halt = on }

type planted struct {
	txlog.StateMachine
	change func([]byte) []byte
}

func (p planted) Apply(entries []entry.Raw) error {
	for i := range entries {
		entries[i].Cmd = p.change(append([]byte(nil), entries[i].Cmd...))
	}
	return p.StateMachine.Apply(entries)
}

// Lead makes the node the group's primary.
func (n *Node) Lead(ctx context.Context, group string) error {
	c := n.replicas.Get(group)
	if c == nil {
		return partition.ErrClosed
	}
	return c.Log.Transfer(ctx, n.self.ID)
}

// CopyFolder is where a group's copy is on disk.
func (n *Node) CopyFolder(group string) string {
	c := n.replicas.Get(group)
	return filepath.Join(n.dir.Path, datadir.GroupsDir, datadir.ReplicaName(c.Shard, c.Log.Replica()))
}

// HasLog tells whether the log of a replica is on disk.
func (n *Node) HasLog(group string, replica uint64) bool {
	return n.replicas.Logs().HasData(n.replicas.Get(group).Shard, replica)
}

// KnowTrialLanguage has a node run as a later program would, which knows one
// version of the language more.
func KnowTrialLanguage(c *config.Config, knows bool) {
	c.Overrides.Language = lang.NewEnv
	if knows {
		c.Overrides.Language = lang.NewTrialEnv
	}
}

//go:embed testdata/catalog-1.yaml
var firstCatalog []byte

// FirstCatalog has a node run as a program would that knows the first version of
// the catalog's schema.
func FirstCatalog(c *config.Config) {
	c.Overrides.CatalogSchema, c.Overrides.CatalogVersion = firstCatalog, 1
}

// CatalogVersion is the version of the catalog's schema as this node has read it.
func (n *Node) CatalogVersion() (is, latest int64) {
	return n.catalog.Current().Version, catalog.SchemaVersion
}

// LatestCatalog has a node run as this program does.
func LatestCatalog(c, as *config.Config) {
	c.Overrides.CatalogSchema, c.Overrides.CatalogVersion = as.Overrides.CatalogSchema, as.Overrides.CatalogVersion
}

// LeadSystem makes the node the system group's leader.
func (n *Node) LeadSystem(ctx context.Context) error {
	return n.replicas.System().Log.Transfer(ctx, n.self.ID)
}

// Assign has a node order an assignment of a task, as a supervisor would; holder is
// nil for nobody.
func Assign(ctx context.Context, n *Node, group, task string, holder *Node, reason entry.Reason) error {
	a := entry.Assign{Task: task, Reason: reason, Text: "a test wants it so"}
	if holder != nil {
		a.Holder = uint64(holder.self.ID)
	}
	c := n.replicas.Get(group)
	for {
		committed, err := c.Assign(ctx, c.State.Tasks().Epoch, a)
		if committed || err != nil {
			return err
		}
	}
}

// Recoveries is the record of who had a group rebuilt, and by which plans.
func (n *Node) Recoveries(group string) (by, plans []string) {
	v, err := n.catalog.View()
	if err != nil {
		return nil, nil
	}
	defer v.Close()
	_ = catalog.EachRow(v, "recoveries", func(row value.Value) error {
		if catalog.Text(row, "group") == group {
			by, plans = append(by, catalog.Text(row, "by")), append(plans, string(value.AppendJSON(nil, catalog.Field(row, "plan"))))
		}
		return nil
	})
	return by, plans
}

// PutPolicy puts a policy into the catalog as it stands.
func PutPolicy(ctx context.Context, n *Node, name, document string) error {
	doc, err := json.Marshal(map[string]any{
		"steps": []any{map[string]any{"upsert": map[string]any{"table": "policies", "row": map[string]string{
			"name": "params.name", "document": "params.document", "version": "tx.revision"}}}},
		"params": map[string]string{"name": name, "document": document},
	})
	if err != nil {
		return err
	}
	_, err = n.catalog.Execute(ctx, doc)
	return err
}

// EditCatalog orders a transaction on the catalog, with the parameter row.
func EditCatalog(ctx context.Context, n *Node, row any, steps ...any) error {
	doc, err := json.Marshal(map[string]any{"steps": steps, "params": map[string]any{"row": row}})
	if err != nil {
		return err
	}
	_, err = n.catalog.Execute(ctx, doc)
	return err
}

// VoterPatience has another node vote in the system group soon in place of one that is
// away.
func VoterPatience(c *config.Config, d time.Duration) { c.Overrides.VoterPatience = d }

// Crash ends the node as nearly as may be as a kill would: nothing is handed over,
// answered or flushed.
func (n *Node) Crash() {

	n.self.Cancel()
	_ = n.http.Close()
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = n.server.Shutdown(ended)
	copies := n.replicas.All()
	n.peers.Close()
	n.replicas.Logs().Close()
	for _, c := range copies { // the process would end with them
		_ = c.Orderer().Close(ended)
	}
	n.self.Wait()
	n.release()
}

// Over is closed when the node has let go of its clients and ends the rest.
func (n *Node) Over() <-chan struct{} { return n.self.Ctx.Done() }

// Orders tells why a group's orderer takes no request, if so.
func (n *Node) Orders(group string) error {
	answered := make(chan error, 1)
	n.replicas.Get(group).Submit(&order.Request{Done: func(a order.Answer) { answered <- a.Err }})
	return <-answered
}

// Order has a group's log take a request as its primary orders it.
func (n *Node) Order(group string, r *order.Request) error {
	_, err := n.replicas.Get(group).Order(n.self.Ctx, r)
	return err
}

// Follows is what a group's copy here has of a catalog.
func (n *Node) Follows(group string) engine.Position { return n.replicas.Get(group).State.Position() }

// KnowFormat has a node's program know formats up to one.
func KnowFormat(c *config.Config, newest uint32) { c.Overrides.NewestFormat = newest }

// SetClock has a node take another clock for its machine's.
func SetClock(c *config.Config, wall func() time.Time) { c.Overrides.Wall = wall }
