package bench

import (
	"context"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// The transactions of a measured workload can't be checked for linearizability: there are many
// accounts, and each is rarely touched. So a few more clients work on registers in the same group,
// through the same nodes, and their history must be linearizable. They pause most of the time: all
// together do about thirty operations a second.

// cellForm is how a table stores registers. write and swap are documents without id and params.
type cellForm struct {
	table       string
	write, swap string
}

// chaosCells are the registers of bench/chaos, which has procedures for them.
func chaosCells() cellForm {
	return cellForm{table: "cells", write: `"procedure":"write"`, swap: `"procedure":"swap"`}
}

// accountCells stores registers in accounts. The bank's schema has them, and withAccounts adds them
// to every other one.
func accountCells() cellForm {
	return cellForm{
		table: "accounts",
		write: `"steps":[{"upsert":{"table":"accounts","row":{"id":"params.id","owner":"'bench'","balance":"params.value"}}}]`,
		swap: `"steps":[{"get":{"table":"accounts","key":["params.id"],"as":"cell"}},` +
			`{"require":{"expr":"cell.balance == params.old","code":"mismatch"}},` +
			`{"update":{"table":"accounts","key":["params.id"],"set":{"balance":"params.new"}}}]`,
	}
}

// withAccounts adds the accounts table to a schema if it has none.
func withAccounts(schema string) string {
	const tables, accounts = "\ntables:\n", "  accounts:\n"
	if strings.Contains(schema, "\n"+accounts) {
		return schema
	}
	return strings.Replace(schema, tables, tables+accounts+
		"    columns: {id: {type: string}, owner: {type: string}, balance: {type: int}}\n    key: [id]\n", 1)
}

// newHistoryRecorder returns a recorder for a group.
func newHistoryRecorder(c *Cluster, group string, s *servers, seed uint64, cells cellForm) *historyRecorder {
	return &historyRecorder{
		cluster: c, group: group, servers: s, cells: cells, run: newRun(), seed: seed, origin: time.Now(), pause: historyPause,
	}
}

// beside runs observe as long as f runs. The first error ends both.
func beside(ctx context.Context, observe func(context.Context, <-chan struct{}) error, f func(context.Context) error) error {
	stop := make(chan struct{})
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return observe(ctx, stop) })
	g.Go(func() error {
		defer close(stop)
		return f(ctx)
	})
	return g.Wait()
}

// observe runs the history clients of all groups. Together they work at the rate of one group's.
func (f *groupRuns) observe(ctx context.Context, stop <-chan struct{}) error {
	all, ctx := errgroup.WithContext(ctx)
	for _, g := range f.groups {
		g.recorder.pause = historyPause * time.Duration(len(f.groups))
		all.Go(func() error { return g.recorder.work(ctx, stop) })
	}
	return all.Wait()
}
