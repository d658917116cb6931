package trial

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/bench/record"
	"lockstep/bench/report"
	"lockstep/bench/stats"
	"lockstep/bench/wire"
)

const (
	// shortestFlap is longer than changing a link takes on a busy machine.
	shortestFlap = 10 * time.Millisecond
	// sightAfter is the part of a fault's duration after which the status is read. By then, the
	// nodes should have noticed the fault.
	sightAfter = 0.8
)

// NetworkConfig configures a run of network faults under load.
type NetworkConfig struct {
	Cluster     cluster.Config // bench must start it itself: no Servers
	Faults      []string       // from NetworkFaults, in this order; none: all
	Time        time.Duration  // duration of each fault
	Delay       time.Duration  // of the faults delay and slow-primary, in each direction
	Loss        float64        // of the fault loss: share of the packets lost between any two nodes
	Flap        time.Duration  // of the fault flap: time cut off, and time connected
	Connections int            // each sends one transfer after another; spread over the nodes
	Accounts    int
	Seed        uint64

	// Progress receives messages about the progress; nil: none.
	Progress func(string)
}

// Validate returns an error that names the first invalid field and the valid values.
func (c *NetworkConfig) Validate() error {
	for _, name := range c.Faults {
		if _, err := harness.Find("fault", name, c.faults()); err != nil {
			return err
		}
	}
	switch {
	case len(c.Cluster.Servers) > 0:
		return errors.New("network faults need nodes that bench started itself: leave the servers out")
	case c.Time < shortestFault || c.Time > longestFault:
		return fmt.Errorf("time %v: must be %v to %v", c.Time, shortestFault, longestFault)
	case c.Delay <= 0 || c.Delay > wire.MaxDelay:
		return fmt.Errorf("delay %v: must be above 0, at most %v", c.Delay, wire.MaxDelay)
	case !(c.Loss > 0 && c.Loss < 1):
		return fmt.Errorf("loss %v: must be a share between 0 and 1", c.Loss)
	case c.Flap < shortestFlap || c.Flap > c.Time:
		return fmt.Errorf("flap %v: must be %v up to the fault's time, %v", c.Flap, shortestFlap, c.Time)
	}
	return load.ValidWork(c.Connections, c.Accounts)
}

// Network is the result of RunNetwork. It has no figures if a check failed.
type Network struct {
	Profile     string          `json:"profile"`
	Nodes       int             `json:"nodes"`
	Connections int             `json:"connections"`
	Transfers   int64           `json:"transfers"`                 // acknowledged
	Unknown     int64           `json:"unknown_outcomes"`          // transactions whose outcome was unknown for a time
	Resolved    int64           `json:"unknown_outcomes_resolved"` // of these, transactions resolved with the same id
	Operations  int             `json:"history_operations"`
	Faults      []NetworkEffect `json:"faults,omitempty"`
	Sightings   []Sighting      `json:"status,omitempty"`
	Checks      check.Results   `json:"checks"`

	record record.Run
}

// NetworkEffect is the effect of one fault.
type NetworkEffect struct {
	Fault     string  `json:"fault"`
	Primary   string  `json:"primary"` // at the beginning
	Next      string  `json:"next"`    // the primary afterwards
	Before    float64 `json:"before_per_second"`
	load.Span         // from the fault's beginning to its end
	Missing   int64   `json:"packets_missing"` // packets lost between nodes
	// HealGap is the longest gap between the fault's end and the time when all nodes are ready.
	HealGap float64 `json:"heal_gap_ms"`
	// Ready is the time from the fault's end until every node was ready and answered a linearizable
	// read.
	Ready float64 `json:"ready_ms"`
	After float64 `json:"after_per_second"`
}

// Sighting is the cluster's status according to one node during a fault.
type Sighting struct {
	Fault   string            `json:"fault"`
	Asked   string            `json:"asked"`
	Side    string            `json:"side"` // of the fault: primary (the one at the beginning) or other
	Primary string            `json:"primary"`
	Nodes   map[string]string `json:"nodes,omitempty"`  // their status
	Copies  map[string]string `json:"copies,omitempty"` // their role and status
	Group   string            `json:"group,omitempty"`  // its state, and the reason
	// Says lists why nodes are not available, and other problems that the node reports.
	Says  []string `json:"says,omitempty"`
	Error string   `json:"error,omitempty"` // instead of the rest
}

// RunNetwork starts a cluster whose nodes have a network namespace each, injects faults into the
// links between them under load, and checks the data. It returns wire.ErrUnavailable if the system
// has no such namespaces. An error of type *check.Error comes with the result; the cluster's folder
// is then kept.
func RunNetwork(ctx context.Context, cfg NetworkConfig) (*Network, error) {
	cfg.Cluster.Schema, cfg.Cluster.Apart, cfg.Cluster.WireSeed = trialSchema, true, cfg.Seed
	cfg.Progress = load.OrDiscard(cfg.Progress)
	if len(cfg.Faults) == 0 {
		cfg.Faults = NetworkFaults()
	}
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	return cluster.With(ctx, cfg.Cluster, cfg.Progress, cfg.run)
}

func (cfg *NetworkConfig) run(ctx context.Context, c *cluster.Cluster) (*Network, error) {
	t, err := newTrial(ctx, c, cfg.Connections, cfg.Accounts, cfg.Seed, cfg.Progress)
	if err != nil {
		return nil, err
	}
	defer t.close()
	result := &Network{Profile: cfg.Cluster.Profile, Nodes: len(c.Nodes()), Connections: cfg.Connections}
	if result.Profile == "" {
		result.Profile = "lan"
	}
	result.record = cfg.record(record.NewCourse())
	stop := result.record.Course.Follow(ctx, t.pool.Commits)
	defer stop()
	inject := func(ctx context.Context) error {
		before, err := t.quiet(ctx)
		if err != nil {
			return fmt.Errorf("before any fault: %w", err)
		}
		for _, name := range cfg.Faults {
			f, err := harness.Find("fault", name, cfg.faults())
			if err != nil {
				return err
			}
			e, err := cfg.injectFault(ctx, t, f, result)
			if err != nil {
				return fmt.Errorf("fault %s: %w", name, err)
			}
			e.Before, before = before, e.After
			result.Faults = append(result.Faults, *e)
		}
		return nil
	}
	crowd := t.addCrowd()
	if err := t.during(ctx, func(ctx context.Context) error { return await.Beside(ctx, crowd.Work, inject) }); err != nil {
		return nil, err
	}
	stop()
	if result.record.Version, err = c.Version(ctx); err != nil {
		return nil, err
	}
	n := t.pool.Counts()
	result.Transfers, result.Unknown, result.Resolved = t.pool.Acknowledged(), n.Unknown, n.Resolved
	result.Operations = t.operations()
	if result.Checks, err = t.check(ctx, load.MaxResend); err != nil {
		return nil, err
	}
	result.Checks = append(result.Checks, cfg.checkFaults(result.Faults))
	err = result.Checks.Failure()
	if err != nil {
		result.Faults = nil
	}
	return result, err
}

// checkFaults checks that the faults that lose packets did so.
func (cfg *NetworkConfig) checkFaults(all []NetworkEffect) check.Result {
	var f check.Finding
	for _, e := range all {
		if known, err := harness.Find("fault", e.Fault, cfg.faults()); err != nil || known.loses && e.Missing == 0 {
			f.Add("fault %s lost no packet", e.Fault)
		}
	}
	return f.Result("faults_made", "%d faults", len(all))
}

// injectFault injects a fault, reads the status from all nodes, and heals the fault.
func (cfg *NetworkConfig) injectFault(ctx context.Context, t *trial, f networkFault, result *Network) (*NetworkEffect, error) {
	c, w := t.cluster, t.cluster.Wire()
	name, err := c.Primary(ctx)
	if err != nil {
		return nil, err
	}
	primary, err := c.Host(name)
	if err != nil {
		return nil, err
	}
	e := &NetworkEffect{Fault: f.name, Primary: name, Missing: -wire.Missing(w)}
	cfg.Progress(fmt.Sprintf("%s: %s is the primary", f.name, name))
	m := t.pool.Span()
	stop := f.impose(w, primary)
	if await.Sleep(ctx, time.Duration(float64(cfg.Time)*sightAfter)) {
		result.Sightings = append(result.Sightings, askAll(ctx, c, f.name, name)...)
		await.Sleep(ctx, time.Until(m.Began.Add(cfg.Time)))
	}
	stop()
	e.Span, e.Missing = *m.End(), e.Missing+wire.Missing(w)
	err = cfg.heal(ctx, t, e)
	whole := m.Began.Add(time.Duration(e.Seconds*1e9 + e.Ready*1e6))
	result.record.Course.Note(report.Event{What: f.name, Fault: true}, m.Began, whole)
	return e, err
}

// heal removes all faults from the links, and waits until the cluster has recovered.
func (cfg *NetworkConfig) heal(ctx context.Context, t *trial, e *NetworkEffect) error {
	cfg.Progress(fmt.Sprintf("%s: healing", e.Fault))
	t.cluster.Wire().Heal()
	m := t.pool.Span()
	t.pool.Gaps.Restart()
	if err := harness.AwaitReady(ctx, t.cluster); err != nil {
		return fmt.Errorf("healing: %w", err)
	}
	e.Ready = stats.Millis(time.Since(m.Began))
	if err := t.pool.Gaps.AwaitCommit(ctx, 0); err != nil {
		return fmt.Errorf("after the fault: %w", err)
	}
	e.HealGap = m.End().Gap
	var err error
	if e.After, err = t.quiet(ctx); err != nil {
		return fmt.Errorf("after the fault: %w", err)
	}
	e.Next, err = t.cluster.Primary(ctx)
	return err
}

// quiet returns the rate of commits without a fault, once transactions commit.
func (t *trial) quiet(ctx context.Context) (float64, error) {
	t.pool.ResetNodes()
	if err := t.pool.Gaps.AwaitCommit(ctx, load.SettleTime); err != nil {
		return 0, err
	}
	m := t.pool.Span()
	if !await.Sleep(ctx, load.SettleTime) {
		return 0, context.Cause(ctx)
	}
	return m.End().PerSecond, nil
}

// askAll reads the cluster's status from every node.
func askAll(ctx context.Context, c *cluster.Cluster, fault, primary string) (all []Sighting) {
	for _, n := range c.Nodes() {
		s := Sighting{Fault: fault, Asked: n.Name, Side: "other"}
		if n.Name == primary {
			s.Side = "primary"
		}
		if err := ask(ctx, c, n, &s); err != nil {
			s.Error = err.Error()
		}
		all = append(all, s)
	}
	return all
}

// ask fills in a sighting with one node's status.
func ask(ctx context.Context, c *cluster.Cluster, n *cluster.Node, s *Sighting) error {
	one, err := c.ClientOf(n.HTTP)
	if err != nil {
		return err
	}
	defer one.Close()
	ctx, cancel := context.WithTimeout(ctx, await.ProbeTime)
	defer cancel()
	status, err := one.Status(ctx)
	if err != nil {
		return err
	}
	s.Nodes, s.Copies = map[string]string{}, map[string]string{}
	for _, node := range status.Nodes {
		s.Nodes[node.Name] = node.Status
		if node.Status != "available" && node.Reason != "" {
			s.Says = append(s.Says, node.Name+": "+node.Reason)
		}
	}
	for _, t := range status.Troubles {
		s.Says = append(s.Says, t.Severity+": "+t.What)
	}
	for _, g := range status.Groups {
		if g.Name != c.Group {
			continue
		}
		s.Primary = g.Primary
		if s.Group = g.Status; g.Reason != "" {
			s.Group += ": " + g.Reason
		}
		for _, p := range g.Partitions {
			s.Copies[p.Node] = strings.TrimSpace(p.Role + " " + p.Status)
		}
	}
	return nil
}

func (c *NetworkConfig) record(of *record.Course) record.Run {
	return record.New(of, &c.Cluster, c.Connections, c.Seed,
		"what it does", "transfers, while links between nodes are spoilt", "data", record.Accounts(c.Accounts), "each fault lasts", c.Time.String(),
		"packets are late by", c.Delay.String()+", where they are", "packets are lost", fmt.Sprintf("%v%%, where they are", 100*c.Loss))
}

// Report shows the effect of each fault.
func (r *Network) Report(ctx context.Context) report.Result {
	all := r.record.Report(ctx, "network faults ("+r.Profile+")", r.Checks)
	all.Errors = map[string]int64{}
	table := report.Table{
		Title:   "Faults",
		Columns: []string{"fault", "tx/s before", "tx/s meanwhile", "gap ms", "slowest ms", "gap ms after healing", "ms until all are ready", "primary", "packets lost"},
	}
	var gaps []float64
	for _, f := range r.Faults {
		gaps = append(gaps, f.Gap)
		for code, n := range f.Errors {
			all.Errors[code] += n
		}
		primary := f.Primary
		if f.Next != f.Primary {
			primary += "\u00a0→\u00a0" + f.Next // keep it on one line
		}
		table.Rows = append(table.Rows, []any{f.Fault, f.Before, f.PerSecond, f.Gap, f.Slowest, f.HealGap, f.Ready, primary, float64(f.Missing)})
	}
	all.Figures, all.Tables = append(record.GapFigures(gaps), transfersFigure(r.Transfers)), []report.Table{table}
	return all
}
