package trial

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/bench/record"
	"lockstep/bench/report"
	"lockstep/bench/stats"
	"lockstep/router/client"
)

// dayNodes is enough to move the copies of a group of three, and for a second group.
const dayNodes = 5

// DayConfig configures a run of typical operations and failures, while clients work all the time.
type DayConfig struct {
	Cluster     cluster.Config // bench must start it itself: no Servers
	Upgrade     string         // the program that nodes are restarted with; empty: the same
	Connections int            // each sends one transfer after another; spread over the nodes
	Accounts    int
	Rows        int           // rows loaded into a second group
	Pace        time.Duration // least duration of each event, so that its rate is meaningful
	// ReplaceAfter is the time after which a witness replaces a missing copy.
	ReplaceAfter time.Duration
	Seed         uint64

	// The events, and the number of nodes. Tests set fewer.
	events []dayEvent
	nodes  int

	// Progress receives messages about the progress, OnEvent each event when it is over; nil: none.
	Progress func(string)
	OnEvent  func(DayEvent)
}

// Validate returns an error that names the first invalid field and the valid values.
func (c *DayConfig) Validate() error {
	switch {
	case len(c.Cluster.Servers) > 0:
		return errors.New("this run kills and replaces processes, so it must start the cluster itself: leave the servers out")
	case c.Rows < 1:
		return fmt.Errorf("rows %d: must be at least 1", c.Rows)
	case c.Pace < 0 || c.Pace > longestFault:
		return fmt.Errorf("pace %v: must be 0 to %v", c.Pace, longestFault)
	case c.ReplaceAfter < time.Second || c.ReplaceAfter > longestFault:
		return fmt.Errorf("replace-after %v: must be 1s to %v", c.ReplaceAfter, longestFault)
	}
	return load.ValidWork(c.Connections, c.Accounts)
}

// DayEvent is an event, with what the clients saw from its beginning until the cluster had
// recovered.
type DayEvent struct {
	Event string `json:"event"`
	load.Span
	What string `json:"what"`
}

// Day is the result of RunDay. It has no events if a check failed.
type Day struct {
	Nodes       int           `json:"nodes"` // at the beginning
	Copies      int           `json:"copies"`
	Connections int           `json:"connections"`
	Transfers   int64         `json:"transfers"`                 // acknowledged
	Unknown     int64         `json:"unknown_outcomes"`          // transactions whose outcome was unknown for a time
	Resolved    int64         `json:"unknown_outcomes_resolved"` // of these, transactions resolved with the same id
	Operations  int           `json:"history_operations"`
	Events      []DayEvent    `json:"events,omitempty"`
	Checks      check.Results `json:"checks"`

	record record.Run
}

// day is the state of one run.
type day struct {
	*DayConfig
	*trial
	events   []DayEvent
	course   *record.Course
	compared check.Finding   // comparisons of the copies after each event
	away     []*cluster.Node // killed nodes that haven't been restarted
}

// RunDay starts five nodes with a group of three copies, makes the events happen one after another,
// and checks the data. An error of type *check.Error comes with the result; the cluster's folder is
// then kept.
func RunDay(ctx context.Context, cfg DayConfig) (*Day, error) {
	cfg.events, cfg.nodes = dayEvents(), dayNodes
	cfg.Cluster.Settings = map[string]any{"last_copy": "serve", "replace_after": cfg.ReplaceAfter.String()}
	return cfg.start(ctx)
}

func (cfg *DayConfig) start(ctx context.Context) (*Day, error) {
	cfg.Cluster.Schema, cfg.Cluster.Nodes, cfg.Cluster.Copies = trialSchema, cfg.nodes, min(cfg.nodes, cluster.DefaultNodes)
	cfg.Progress = load.OrDiscard(cfg.Progress)
	if cfg.OnEvent == nil {
		cfg.OnEvent = func(DayEvent) {}
	}
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	return cluster.With(ctx, cfg.Cluster, cfg.Progress, cfg.run)
}

func (cfg *DayConfig) run(ctx context.Context, c *cluster.Cluster) (*Day, error) {
	t, err := newTrial(ctx, c, cfg.Connections, cfg.Accounts, cfg.Seed, cfg.Progress)
	if err != nil {
		return nil, err
	}
	defer t.close()
	d := &day{DayConfig: cfg, trial: t, course: record.NewCourse()}
	stop := d.course.Follow(ctx, t.pool.Commits)
	defer stop()
	err = t.during(ctx, func(ctx context.Context) error {
		if err := t.pool.Gaps.AwaitCommit(ctx, load.SettleTime); err != nil {
			return err
		}
		for _, e := range cfg.events {
			if err := d.happen(ctx, e); err != nil {
				return fmt.Errorf("event %s: %w", e.name, err)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	stop()
	n := t.pool.Counts()
	result := &Day{
		Nodes: cfg.nodes, Copies: cluster.DefaultNodes, Connections: cfg.Connections, Transfers: t.pool.Acknowledged(),
		Unknown: n.Unknown, Resolved: n.Resolved, Operations: t.operations(), Events: d.events,
		record: cfg.record(d.course),
	}
	if result.record.Version, err = c.Version(ctx); err != nil {
		return nil, err
	}
	if result.Checks, err = t.check(ctx, load.MaxResend); err != nil {
		return nil, err
	}
	result.Checks = append(result.Checks, d.compared.Result("equal_after_each_event", "%d events", len(d.events)))
	err = result.Checks.Failure()
	if err != nil {
		result.Events = nil
	}
	return result, err
}

// happen makes an event happen, waits until the cluster has recovered, and compares the copies.
func (d *day) happen(ctx context.Context, e dayEvent) error {
	d.Progress(e.name)
	d.pool.ResetNodes()
	m := d.pool.Span()
	what, err := e.do(ctx, d)
	if err != nil {
		return err
	}
	if err := d.awaitHealthy(ctx); err != nil {
		return err
	}
	await.Sleep(ctx, time.Until(m.Began.Add(d.Pace)))
	reported := DayEvent{Event: e.name, Span: *m.End(), What: what}
	d.course.Note(report.Event{What: e.name, Fault: e.isFault()}, m.Began, time.Now())
	if err := d.compare(ctx, e.name); err != nil {
		return err
	}
	d.events = append(d.events, reported)
	d.OnEvent(reported)
	return nil
}

// awaitHealthy waits until all nodes that should run are ready and transactions commit.
func (d *day) awaitHealthy(ctx context.Context) error {
	if len(d.away) == 0 {
		if err := harness.AwaitReady(ctx, d.cluster); err != nil {
			return err
		}
	}
	return d.pool.Gaps.AwaitCommit(ctx, 0)
}

// compare compares the copies while the clients continue.
func (d *day) compare(ctx context.Context, event string) error {
	if len(d.away) > 0 {
		return nil
	}
	d.Progress(event + ": comparing the copies")
	v, err := d.cluster.Client().Verify(ctx, d.cluster.Group, cluster.StartTime)
	if err != nil {
		return fmt.Errorf("comparing the copies: %w", err)
	}
	for _, p := range v.Partitions {
		if p.Error != "" {
			d.compared.Add("after %s the copy on %s could not be read: %s", event, p.Node, p.Error)
		} else if p.Digest != v.Partitions[0].Digest {
			d.compared.Add("after %s the copy on %s has digest %s at revision %d, the one on %s %s",
				event, p.Node, p.Digest, p.Revision, v.Partitions[0].Node, v.Partitions[0].Digest)
		}
	}
	return nil
}

// awaitPrimary waits until a node is the group's primary.
func (d *day) awaitPrimary(ctx context.Context, limit time.Duration, node string) error {
	return harness.AwaitGroup(ctx, d.cluster, limit, node+" is the primary", func(g client.GroupStatus) error {
		if g.Primary != node {
			return fmt.Errorf("the primary is %q", g.Primary)
		}
		return nil
	})
}

func (c *DayConfig) record(of *record.Course) record.Run {
	return record.New(of, &c.Cluster, c.Connections, c.Seed,
		"what it does", "transfers, while nodes, copies and policies come and go", "data", record.Accounts(c.Accounts),
		"each event lasts at least", c.Pace.String(), "a copy is replaced after", c.ReplaceAfter.String())
}

// Report shows what clients saw during each event.
func (r *Day) Report(ctx context.Context) report.Result {
	all := r.record.Report(ctx, "a day of operations", r.Checks)
	all.Errors = map[string]int64{}
	table := report.Table{
		Title:   "Events",
		Columns: []string{"event", "seconds", "tx/s", "gap ms", "slowest ms", "what happened"},
	}
	var gaps, rates []float64
	for _, e := range r.Events {
		gaps, rates = append(gaps, e.Gap), append(rates, e.PerSecond)
		for code, n := range e.Errors {
			all.Errors[code] += n
		}
		table.Rows = append(table.Rows, []any{e.Event, e.Seconds, e.PerSecond, e.Gap, e.Slowest, e.What})
	}
	if len(gaps) > 0 {
		all.Figures = []report.Figure{
			{Name: "gap in an event", Unit: "ms, median", Value: stats.Median(gaps), Runs: gaps},
			{Name: "longest gap", Unit: "ms", Value: slices.Max(gaps)},
			{Name: "throughput in an event", Unit: "transactions per second, median", More: true, Value: stats.Median(rates), Runs: rates},
			transfersFigure(r.Transfers),
		}
	}
	all.Tables = []report.Table{table}
	return all
}
