package trial

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"

	"golang.org/x/sync/errgroup"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/router/client"
)

const (
	watchedStatement = "select id, balance, age from accounts order by id"
	watchedQuery     = `{"steps": [{"scan": {"table": "handled", "order": "desc", "limit": 3, "as": "last"}}], "return": "last"}`
	// watchWait is longer than the wait for the last result, so that a new request can't hide a missed change.
	watchWait = 2 * doubtTime
)

// liveResult is a result of a query or a statement.
type liveResult struct {
	revision uint64
	text     string
}

// liveReader reads one query, live or at a revision. The revision 0 is the present.
type liveReader struct {
	watch func(context.Context, *client.Client) iter.Seq2[liveResult, error]
	read  func(ctx context.Context, cl *client.Client, revision uint64) (liveResult, error)
}

// watchTrial has a watcher at each node, in the group of the featureTrial. One node has no copy of that.
type watchTrial struct {
	cluster *cluster.Cluster
	group   string

	mu             sync.Mutex
	absent         bool // the nodes have no live queries
	compared       int
	differs, stale check.Finding
}

func liveResults[T any](all iter.Seq2[T, error], convert func(T, error) (liveResult, error)) iter.Seq2[liveResult, error] {
	return func(yield func(liveResult, error) bool) {
		all(func(r T, err error) bool { return yield(convert(r, err)) })
	}
}

func (t *watchTrial) readers() []liveReader {
	ofQuery := func(r *client.Result, err error) (liveResult, error) {
		if err != nil {
			return liveResult{}, err
		}
		return liveResult{r.Revision, string(r.Result)}, nil
	}
	ofStatement := func(r *client.SQLResult, err error) (liveResult, error) {
		if err != nil {
			return liveResult{}, err
		}
		return liveResult{r.Revision, fmt.Sprintf("%s", r.Rows)}, nil
	}
	o, statement := client.WatchOptions{Wait: watchWait}, client.Statement{SQL: watchedStatement}
	return []liveReader{{
		func(ctx context.Context, cl *client.Client) iter.Seq2[liveResult, error] {
			return liveResults(cl.Watch(ctx, t.group, []byte(watchedQuery), o), ofQuery)
		},
		func(ctx context.Context, cl *client.Client, revision uint64) (liveResult, error) {
			return ofQuery(cl.Query(ctx, t.group, []byte(watchedQuery), client.ReadOptions{AtRevision: revision}))
		},
	}, {
		func(ctx context.Context, cl *client.Client) iter.Seq2[liveResult, error] {
			return liveResults(cl.WatchSQL(ctx, t.group, statement, o), ofStatement)
		},
		func(ctx context.Context, cl *client.Client, revision uint64) (liveResult, error) {
			return ofStatement(cl.SQL(ctx, t.group, statement, client.SQLOptions{ReadOptions: client.ReadOptions{AtRevision: revision}}))
		},
	}}
}

// work must stop after the clients that write.
func (t *watchTrial) work(ctx context.Context, stop <-chan struct{}) error {
	g, ctx := errgroup.WithContext(ctx)
	for i := range t.cluster.Servers() {
		cl, err := clientAt(t.cluster, i)
		if err != nil {
			return err
		}
		defer cl.Close()
		readers := t.readers()
		g.Go(func() error { return t.watch(ctx, stop, cl, readers[i%len(readers)]) })
	}
	return g.Wait()
}

func (t *watchTrial) watch(ctx context.Context, stop <-chan struct{}, cl *client.Client, r liveReader) error {
	var last liveResult // under t.mu
	following, end := context.WithCancel(ctx)
	done := make(chan error, 1)
	go func() { done <- t.follow(following, cl, r, &last) }()
	select {
	case err := <-done:
		end()
		return err
	case <-stop:
	}
	err := harness.Await(ctx, doubtTime, "a live result is current", func(ctx context.Context) error {
		present, err := r.read(ctx, cl, 0)
		t.mu.Lock()
		defer t.mu.Unlock()
		if err == nil && present.text != last.text {
			err = fmt.Errorf("it is %v, and the present one is %v", last, present)
		}
		return err
	})
	end()
	failed := <-done
	t.mu.Lock()
	defer t.mu.Unlock()
	if err != nil {
		t.stale.Add("%v", err)
	}
	return failed
}

// follow compares each live result with a read at its revision, until ctx ends.
func (t *watchTrial) follow(ctx context.Context, cl *client.Client, r liveReader, last *liveResult) error {
	for await.Sleep(ctx, featurePause) {
		for got, err := range r.watch(ctx, cl) {
			want := got
			if err == nil {
				err = persist(ctx, 0, func() (err error) {
					want, err = r.read(ctx, cl, got.revision)
					return err
				})
			}
			if err := t.note(got, want, last, err); err != nil {
				return fmt.Errorf("watching in %s: %w", t.group, err)
			}
			if client.HasCode(err, "not_found") || client.HasCode(err, "not_implemented") {
				return nil
			}
		}
	}
	return nil
}

// note records a result, or returns an error that no fault explains.
func (t *watchTrial) note(got, want liveResult, last *liveResult, err error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case client.HasCode(err, "not_found") || client.HasCode(err, "not_implemented"):
		t.absent = true
		return nil
	case got.revision == 0 || errors.Is(err, context.Canceled):
		return unlessTemporary(err)
	case client.HasCode(err, "compacted"): // a clock has jumped
	case err != nil:
		return err
	case got != want:
		t.differs.Add("the live result %v was read again as %v", got, want)
	default:
		t.compared++
	}
	if got.revision < last.revision {
		t.differs.Add("the live result %v came after %v", got, *last)
	}
	*last = got
	return nil
}

func (t *watchTrial) check() check.Results {
	if t.absent && t.compared == 0 {
		return nil
	}
	if t.compared == 0 {
		t.differs.Add("no live result could be compared")
	}
	return check.Results{
		t.differs.Result("live_results_right", "%d live results equal a read at their revision", t.compared),
		t.stale.Result("live_results_current", "the last result of each watcher is the present one"),
	}
}
