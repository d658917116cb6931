package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
)

// groupRuns runs a workload on one or more groups. Fill makes the zero value ready.
type groupRuns struct {
	groups   []*groupRun
	batch    int
	progress func(string)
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
	if g.servers, err = connect(g.cluster, g.group, connections+loadConnections+historyClients); err != nil {
		return err
	}
	g.pool = newWorkerPool(g.load, g.servers, connections)
	if err := g.load.fill(ctx, g); err != nil {
		return err
	}
	g.recorder = newHistoryRecorder(g.cluster, g.group, g.servers, seed, accountCells())
	return g.recorder.prepare(ctx)
}

// checkData checks the data against the acknowledged transactions. The workers must have ended.
func (g *groupRun) checkData(ctx context.Context) (Checks, error) {
	return g.load.check(ctx, g, g.pool.book())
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
	checks = append(checks, g.recorder.Check())
	g.progress("checking the data")
	own, err := g.checkData(ctx)
	if err != nil {
		return nil, err
	}
	g.progress("comparing the copies")
	copies, err := g.cluster.auditCopies(ctx, g.group)
	return slices.Concat(checks, own, copies), err
}

// fill creates the groups and loads their data, one after another. Close and Tidy clean up even if it
// fails.
func (f *groupRuns) fill(ctx context.Context, c *Cluster, w Workload, o Options) error {
	f.batch, f.progress = o.Batch, o.Progress
	for i := range o.Groups {
		share := o
		share.Connections = (o.Connections + o.Groups - 1 - i) / o.Groups
		g := &groupRun{cluster: c, group: o.Group, load: w.make(&share), progress: o.Progress}
		if o.Groups > 1 {
			g.group = fmt.Sprintf("%s-%d", g.group, i+1)
		}
		f.groups = append(f.groups, g)
		if err := g.prepare(ctx, share.Connections, !w.shared, o.Seed); err != nil {
			return err
		}
	}
	if w.across {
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

// work runs the workers of all groups until `to`, and returns what was measured since `from`. rate is
// the transactions and reads to begin per second; 0: a closed loop. behind is the number of requests
// that were due but never sent.
func (f *groupRuns) work(ctx context.Context, rate float64, from, to time.Time) (all *meter, behind int, err error) {
	work, ctx := errgroup.WithContext(ctx)
	watched, stop := context.WithCancel(ctx)
	defer stop()
	go f.watch(watched, from, to)
	var p *pace
	if rate > 0 {
		p = newPace(rate, f.batch)
		work.Go(func() error { p.run(ctx, to); return nil })
	}
	var meters []*meter
	for _, g := range f.groups {
		for _, one := range g.pool.workers[:g.pool.used] {
			// Workers that yield share one meter per group: thousands of meters would fill the
			// memory.
			if one.meter, one.pace = nil, p; one.yields == nil {
				one.meter = newMeter(from, to)
				meters = append(meters, one.meter)
			}
		}
		work.Go(func() error {
			return g.pool.run(ctx, f.batch, func(most int) int {
				if p == nil && time.Now().After(to) {
					return 0
				}
				return most
			})
		})
	}
	if err := work.Wait(); err != nil {
		return nil, 0, err
	}
	all = newMeter(from, to)
	for _, m := range meters {
		all.add(m)
	}
	return all, p.addBehind(all), nil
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
