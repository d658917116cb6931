package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
)

// groupRuns contains the groups that a throughput run works on, usually one.
type groupRuns struct {
	groups   []*groupRun
	progress func(string)
	course   *course
}

// groupRun is the work on one group.
type groupRun struct {
	cluster  *Cluster
	group    string
	load     workload
	servers  *servers
	pool     *workerPool
	recorder *historyRecorder
	created  bool // the group was created for this run
	progress func(string)
}

// prepare creates the group if it doesn't exist, and loads the data.
func (g *groupRun) prepare(ctx context.Context, connections int, own bool, seed uint64) error {
	made, err := g.cluster.ensureGroup(ctx, g.group, withAccounts(g.load.schema()))
	g.created = own && made
	if err != nil {
		return err
	}
	if own && !made {
		return fmt.Errorf("group %s already exists, but this workload needs a new one: name another with --group, or delete it", g.group)
	}
	if g.servers, err = g.cluster.workers(g.group, connections+loadConnections+historyClients); err != nil {
		return err
	}
	g.pool = newWorkerPool(g.load, g.servers, connections)
	if err := g.load.fill(ctx, g); err != nil {
		return err
	}
	g.recorder = newHistoryRecorder(g.cluster, g.group, g.servers, newRun(), seed, accountCells())
	return g.recorder.prepare(ctx)
}

// audit runs all checks of the group.
func (g *groupRun) audit(ctx context.Context) (Checks, error) {
	b := g.pool.book()
	checks, err := auditBook(ctx, g.load, g.servers, b, maxResend, g.progress)
	if err != nil {
		return nil, err
	}
	if r, ok := g.load.(reads); ok {
		checks = append(checks, g.pool.fresh.check(r.consistency()))
	}
	checks = append(checks, checkHistory(g.recorder.history))
	g.progress("checking the data")
	own, err := g.load.check(ctx, g, b)
	if err != nil {
		return nil, err
	}
	g.progress("comparing the copies")
	copies, err := auditCopies(ctx, g.cluster, g.group)
	return slices.Concat(checks, own, copies), err
}

// fill creates the groups and loads their data, one after another.
func (c *ThroughputConfig) fill(ctx context.Context, cluster *Cluster, f *groupRuns) error {
	for i := range c.Groups {
		share := *c
		share.Connections = (c.Connections + c.Groups - 1 - i) / c.Groups
		g := &groupRun{cluster: cluster, group: c.Cluster.Group, load: c.kind.make(&share), progress: c.Progress}
		if c.Groups > 1 {
			g.group = fmt.Sprintf("%s-%d", g.group, i+1)
		}
		f.groups = append(f.groups, g)
		if err := g.prepare(ctx, share.Connections, !c.kind.shared, c.Seed); err != nil {
			return err
		}
	}
	if c.kind.across {
		formRing(f.groups)
	}
	return nil
}

func (f *groupRuns) close() {
	for _, g := range f.groups {
		if g.servers != nil {
			g.servers.close()
		}
	}
}

// measurement is one measured period.
type measurement struct {
	*meter
	before, after *usageMeter
	behind        int // requests of an open loop that were due but never sent
}

// work runs the workers of all groups until `to`, and returns what was measured since `from`. With
// a pace, it determines when each request begins.
func (f *groupRuns) work(ctx context.Context, batch int, p *pace, from, to time.Time) (*measurement, error) {
	w := &measurement{meter: newMeter(from, to)}
	work, ctx := errgroup.WithContext(ctx)
	watched, stop := context.WithCancel(ctx)
	defer stop()
	go f.watch(watched, from, to)
	work.Go(func() (err error) {
		if rest(ctx, time.Until(from)) {
			w.before, err = readUsage(ctx, f.groups[0].cluster)
		}
		if err == nil && rest(ctx, time.Until(to)) {
			w.after, err = readUsage(ctx, f.groups[0].cluster)
		}
		return err
	})
	if p != nil {
		work.Go(func() error { p.run(ctx, to); return nil })
	}
	for _, g := range f.groups {
		for _, one := range g.pool.workers {
			// Workers that yield share one meter per group: thousands of meters would fill the
			// memory.
			if one.meter, one.pace = nil, p; one.yields == nil {
				one.meter = newMeter(from, to)
			}
		}
		work.Go(func() error {
			return g.pool.run(ctx, batch, func(most int) int {
				if p == nil && time.Now().After(to) {
					return 0
				}
				return most
			})
		})
	}
	if err := work.Wait(); err != nil {
		return nil, err
	}
	for _, g := range f.groups {
		for _, one := range g.pool.workers {
			if one.meter != nil {
				w.add(one.meter)
			}
		}
	}
	w.wait(p)
	return w, nil
}

// wait adds the requests that were never sent to the latencies, with their time of waiting.
func (w *measurement) wait(p *pace) {
	if p == nil {
		return
	}
	for _, due := range p.behind {
		w.within(due, w.to)
	}
	w.behind = len(p.behind)
}

// done returns the number of committed transactions and answered reads.
func (f *groupRuns) done() (count int64) {
	for _, g := range f.groups {
		count += g.pool.tally.committed.Load()
		if g.pool.fresh != nil {
			count += g.pool.fresh.reads.Load()
		}
	}
	return count
}

// watch reports the progress once a second.
func (f *groupRuns) watch(ctx context.Context, from, to time.Time) {
	var before int64
	for rest(ctx, time.Second) {
		count := f.done()
		what := "measuring"
		if time.Now().Before(from) {
			what = "warming up"
		}
		f.progress(fmt.Sprintf("%s: %d in the last second, %d s to go", what, count-before, int(time.Until(to).Seconds())))
		before = count
	}
}

// audit runs all checks of all groups, and merges those of the same name.
func (f *groupRuns) audit(ctx context.Context) (Checks, error) {
	var all Checks
	for i, g := range f.groups {
		checks, err := g.audit(ctx)
		if err != nil {
			return nil, err
		}
		if i == 0 {
			all = checks
			continue
		}
		for n, c := range checks {
			all[n] = all[n].and(c, fmt.Sprintf("; %s: ", g.group))
		}
	}
	return all, nil
}

// and merges two checks of the same name.
func (c Check) and(other Check, between string) Check {
	return Check{
		Name: c.Name, OK: c.OK && other.OK, Detail: c.Detail + between + other.Detail,
		Anomalies: slices.Concat(c.Anomalies, other.Anomalies),
	}
}

// tidy deletes the groups that the run created on a running cluster.
func (f *groupRuns) tidy(ctx context.Context) error {
	var failed error
	for _, g := range f.groups {
		if !g.created || g.cluster.Own() {
			continue
		}
		if _, err := g.cluster.Client().DeleteGroup(ctx, g.group, true); err != nil {
			failed = errors.Join(failed, fmt.Errorf("deleting the group %s: %w", g.group, err))
		}
	}
	return failed
}
