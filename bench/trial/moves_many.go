package trial

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/bench/check"
	"lockstep/bench/internal/fault"
	"lockstep/bench/internal/harness"
	"lockstep/router/client"
)

const manyNodes = 5

// many is the part with many idle groups. Run with different numbers, it shows what grows faster than they do.
func (m *movesRun) many(ctx context.Context) (check.Results, error) {
	began := time.Now()
	names, err := m.createGroups(ctx, m.Many)
	if err != nil {
		return nil, err
	}
	m.note("groups", float64(m.Many), "")
	m.note("creating them takes", time.Since(began).Seconds(), "s")
	if err := m.writeInEach(ctx, names, "created"); err != nil {
		return nil, err
	}
	if err := m.awaitMoves(ctx, "the nodes are even", m.isEven); err != nil {
		return nil, err
	}
	if err := m.noteIdleCost(ctx, "on five nodes"); err != nil {
		return nil, err
	}
	if err := m.restartAll(ctx, names); err != nil {
		return nil, err
	}
	if err := m.failOverAndHeal(ctx, names); err != nil {
		return nil, err
	}
	if err := m.noteIdleCost(ctx, "on four nodes"); err != nil {
		return nil, err
	}
	return m.auditMany(ctx, names)
}

// manyMarks are the rows that each group gets, one after each event.
var manyMarks = [...]string{"created", "restarted", "failed-over"}

// writeInEach writes a row in all groups at once, and waits until each has committed it.
func (m *movesRun) writeInEach(ctx context.Context, groups []string, mark string) error {
	m.Progress("writing in each group")
	doc := fmt.Appendf(nil, `{"procedure": "write", "params": {"id": %q, "value": 1}}`, mark)
	all, ctx := errgroup.WithContext(ctx)
	for _, group := range groups {
		all.Go(func() error {
			return persist(ctx, 0, func() error {
				_, err := m.cluster.Client().Transact(ctx, group, doc, mark)
				return err
			})
		})
	}
	return all.Wait()
}

func (m *movesRun) restartAll(ctx context.Context, groups []string) error {
	m.Progress("killing and starting all nodes")
	m.cluster.Kill(m.cluster.Nodes()...)
	began := time.Now()
	if err := fault.Start(m.cluster, m.cluster.Nodes()...); err != nil {
		return err
	}
	if err := m.writeInEach(ctx, groups, "restarted"); err != nil {
		return err
	}
	m.note("from a start of all nodes to a commit in each group", time.Since(began).Seconds(), "s")
	return m.awaitMoves(ctx, "all copies keep up", m.isEven)
}

func (m *movesRun) failOverAndHeal(ctx context.Context, groups []string) error {
	if err := m.killLeader(ctx); err != nil {
		return err
	}
	killed := time.Now()
	if err := m.writeInEach(ctx, groups, "failed-over"); err != nil {
		return err
	}
	m.note("from the kill to a commit in each group", time.Since(killed).Seconds(), "s")
	err := m.awaitMoves(ctx, "the nodes are even", m.isEven)
	m.note("healing takes", time.Since(killed).Seconds(), "s")
	return err
}

// noteIdleCost leaves the cluster alone, and notes what its average node uses.
func (m *movesRun) noteIdleCost(ctx context.Context, where string) error {
	m.Progress("measuring the idle nodes")
	if err := waiting(m.Time / 2)(ctx); err != nil {
		return err
	}
	before, _, err := m.usage(ctx)
	if err == nil {
		err = waiting(m.Time)(ctx)
	}
	if err != nil {
		return err
	}
	after, resident, err := m.usage(ctx)
	m.note("memory of a node "+where, resident, "MiB")
	m.note("processor time of a node "+where, 100*(after-before)/m.Time.Seconds(), "% of a core")
	return err
}

// usage returns the average of the living nodes: the processor time so far, and the resident memory.
func (m *movesRun) usage(ctx context.Context) (seconds, residentMB float64, err error) {
	nodes := m.living()
	for _, n := range nodes {
		used, err := harness.ReadUsage(ctx, n.PID())
		if err != nil {
			return 0, 0, fmt.Errorf("reading the usage of %s: %w", n.Name, err)
		}
		seconds += used.Seconds
		residentMB += used.ResidentMB
	}
	return seconds / float64(len(nodes)), residentMB / float64(len(nodes)), nil
}

func (m *movesRun) auditMany(ctx context.Context, groups []string) (all check.Results, err error) {
	var kept check.Finding
	for _, group := range groups {
		m.Progress("checking " + group)
		page, err := m.cluster.Client().Rows(ctx, group, "cells", client.PageOptions{})
		if err != nil {
			return nil, err
		}
		if len(page.Rows) != len(manyMarks) {
			kept.Add("%s has %s", group, page.Rows)
		}
		copies, err := m.cluster.CheckCopies(ctx, group)
		if err != nil {
			return nil, err
		}
		all = mergeChecks(all, copies)
	}
	places, err := m.checkPlaces(ctx)
	return append(all, kept.Result("data_kept", "each group has the rows %v", manyMarks), places), err
}
