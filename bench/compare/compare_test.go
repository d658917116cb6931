package compare

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/benchtest"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/bench/record"
	"lockstep/bench/report"
	"lockstep/bench/stats"
)

// till is a peer that keeps its balances in memory. It can lose money on purpose.
type till struct {
	mu       sync.Mutex
	balances []int64
	loses    int64 // in each transfer
	slips    int   // reads get the account that is so much further
	kills    int
	closed   bool
}

func (p *till) About() About {
	return About{Name: "till", Version: "1", Transfer: "by hand", Settings: "none"}
}

func (p *till) Open(_ context.Context, accounts int, balance int64) error {
	for range accounts {
		p.balances = append(p.balances, balance)
	}
	return nil
}

func (p *till) Connect(context.Context) (Teller, error) { return tillTeller{p}, nil }

func (p *till) Balances(context.Context) ([]int64, error) { return p.balances, nil }

// KillPrimary counts the call; the peer continues immediately.
func (p *till) KillPrimary(context.Context) (func(context.Context) error, error) {
	p.kills++
	return func(context.Context) error { return nil }, nil
}

func (p *till) Close() error {
	p.closed = true
	return nil
}

type tillTeller struct{ *till }

func (t tillTeller) Transfer(_ context.Context, x load.Transfer) (bool, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.balances[x.From] < x.Amount {
		return false, nil
	}
	t.balances[x.From] -= x.Amount
	t.balances[x.To] += x.Amount - t.loses
	return true, nil
}

func (t tillTeller) Read(_ context.Context, accounts []int, balances []int64) error {
	for i, account := range accounts {
		balances[i] = t.balances[(account+t.slips)%len(t.balances)]
	}
	return nil
}

func (t tillTeller) Put(context.Context, int) error { return nil }

func (t tillTeller) Close() error { return nil }

// If a peer is faster, the table says so. If a peer loses money, there are no figures for any
// database.
func TestSlowAComparisonNamesTheWinner(t *testing.T) {
	ctx := benchtest.Context(t)
	for _, loses := range []int64{0, 1} {
		dir := benchtest.Folder(t)
		p, tuned := &till{loses: loses}, &till{}
		duration := 600 * time.Millisecond
		if loses > 0 {
			duration = 100 * time.Millisecond // one transfer is enough to lose money
		}
		result, err := Run(ctx, Config{
			Cluster:     cluster.Config{Binary: benchtest.Program(t), Dir: dir, Group: "bench"},
			Connections: 4, Accounts: 100, Duration: duration, Repeat: 2, Seed: 1, Kills: 1, Messages: 250,
			Peers: []func(context.Context) (Peer, error){func(context.Context) (Peer, error) { return p, nil }},
			Tuned: []func(context.Context) (Peer, error){func(context.Context) (Peer, error) { return tuned, nil }},
		})
		if !p.closed {
			t.Error("the peer was not closed")
		}
		if loses > 0 {
			var failed *check.Error
			if !errors.As(err, &failed) || !strings.Contains(err.Error(), "till_money_conserved") || len(result.Peers) > 0 {
				t.Errorf("money was lost, but the result is %+v: %v", result, err)
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		if len(result.Peers) != 4 || len(result.Checks) != 11 || p.kills != 1 || tuned.kills != 1 || !tuned.closed {
			t.Fatalf("got the lines %+v, the checks %+v", result.Peers, result.Checks)
		}
		if b := result.Brokers; len(b) != 1 || b[0].Appended <= 0 || b[0].Consumed <= 0 {
			t.Errorf("got the brokers %+v", b)
		}
		for i, sooner := range []bool{false, true, false, true} {
			l := result.Peers[i]
			switch f := l.Failovers; {
			case i == 2: // the line for puts
			case f == nil || f.Gap == nil || *f.Gap <= 0 || sooner != (f.Sooner != ""):
				t.Errorf("line %d, %s: got the failover %+v", i, l.Name, f)
			}
		}
		if last := result.Peers[3]; last.PerSecond != 0 || last.Faster != "" {
			t.Errorf("a peer that is measured only for its failover has rates: %+v", last)
		}
		own, other, put := result.Peers[0], result.Peers[1], result.Peers[2]
		if own.Name != "lockstep" || own.Ratio != 1 || own.Faster != "" || own.PerSecond <= 0 || own.P50 <= 0 {
			t.Errorf("Lockstep's line is %+v", own)
		}
		if other.Name != "till" || other.Ratio <= 1 || other.Faster != "till" || put.Work == other.Work {
			t.Errorf("memory must be faster than three disks; got the lines %+v, %+v", other, put)
		}
		if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
			t.Errorf("the run left the files %v: %v", left, err)
		}
	}
}

// slowTill answers pipelines of 4 soonest.
type slowTill struct {
	till
	pipelines atomic.Int64
	stalls    atomic.Int64 // pipelines of 4 that are still to stall
}

func (p *slowTill) Connect(context.Context) (Teller, error) {
	return slowTeller{tillTeller{&p.till}, p}, nil
}

type slowTeller struct {
	tillTeller
	peer *slowTill
}

func (t slowTeller) Pipeline(ctx context.Context, all []load.Transfer) (done []bool, err error) {
	t.peer.pipelines.Add(1)
	took := time.Duration(1+max(len(all)-4, 4-len(all))) * time.Millisecond
	if len(all) == 4 && t.peer.stalls.Add(-1) >= 0 {
		took = time.Second
	}
	await.Sleep(ctx, took)
	for _, x := range all {
		one, _ := t.Transfer(ctx, x) // it has no errors
		done = append(done, one)
	}
	return done, nil
}

// Each row has new systems and its own checks. If the last row loses money, no row has figures.
func TestSlowAComparisonHasRowsWithPipelinesAndContention(t *testing.T) {
	for _, loses := range []int64{0, 1} {
		var tills []*slowTill
		start := func(context.Context) (Peer, error) {
			p := &slowTill{}
			if tills = append(tills, p); len(tills) == 3 {
				p.loses = loses
			}
			return p, nil
		}
		result, err := Run(benchtest.Context(t), Config{
			Cluster:     cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "bench"},
			Connections: 3, Accounts: 100, Duration: 300 * time.Millisecond, Repeat: 1, Seed: 1, Pipelined: true, Contended: 10,
			Peers: []func(context.Context) (Peer, error){start},
		})
		if loses > 0 {
			if _, failed := errors.AsType[*check.Error](err); !failed || result.Checks.OK() || len(result.Peers)+len(result.Pipelined)+len(result.Contended) > 0 {
				t.Errorf("money was lost, but the result is %+v: %v", result, err)
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		if len(result.Pipelined) != 2 || len(result.Contended) != 2 || len(result.Checks) != 12 || len(tills[1].balances) != 100 || len(tills[2].balances) != 10 {
			t.Fatalf("got %+v", result)
		}
		if own, other := result.Pipelined[0], result.Pipelined[1]; !strings.Contains(own.Work, "Go client") || !strings.Contains(other.Work, "fastest with ") || other.Ratio <= 0 {
			t.Errorf("got the pipelined lines %+v, %+v", own, other)
		}
		for i, p := range tills {
			if n := p.pipelines.Load(); (n > 0) != (i == 1) {
				t.Errorf("row %d had %d pipelines", i+1, n)
			}
		}
		page, err := report.Page(result.Reports(t.Context())...)
		for _, want := range []string{"throughput, pipelined", "throughput, 10 accounts", "with 3 transfers in flight"} {
			if err != nil || !strings.Contains(string(page), want) {
				t.Errorf("the page lacks %q: %v", want, err)
			}
		}
	}
}

func TestSlowAnErrorInALaterRowKeepsTheFinishedOnes(t *testing.T) {
	broken, starts := errors.New("it does not start"), 0
	start := func(context.Context) (Peer, error) {
		if starts++; starts > 1 {
			return nil, broken
		}
		return &till{}, nil
	}
	result, err := Run(benchtest.Context(t), Config{
		Cluster:     cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "bench"},
		Connections: 3, Accounts: 100, Duration: 100 * time.Millisecond, Repeat: 1, Contended: 10,
		Peers: []func(context.Context) (Peer, error){start},
	})
	if !errors.Is(err, broken) || result == nil || len(result.Peers) == 0 || len(result.Notes) != 1 {
		t.Errorf("got %+v: %v", result, err)
	}
}

func TestSlowSQLHasALineOfItsOwn(t *testing.T) {
	ctx := benchtest.Context(t)
	result, err := Run(ctx, Config{
		Cluster:     cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "bench"},
		Connections: 4, Accounts: 10, Duration: 200 * time.Millisecond, Repeat: 2, SQL: true,
	})
	if err != nil || len(result.Peers) != 2 || !strings.HasPrefix(result.Peers[1].Work, "SQL") {
		t.Errorf("got %+v: %v", result, err)
	}
}

func TestSlowLockstepPipelinesWithBatches(t *testing.T) {
	ctx := benchtest.Context(t)
	cfg := &Config{
		Cluster:     cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "bench"},
		Connections: 8, Accounts: 100, Duration: 500 * time.Millisecond, pipelining: true,
	}
	own, err := openOwn(ctx, cfg)
	if err != nil {
		t.Fatal(err)
	}
	s := &competitor{peer: own}
	if err = s.prepare(ctx, cfg); err == nil {
		err = s.turn(ctx, cfg)
	}
	batches, unread := own.cluster.Served(ctx, "batch", own.cluster.Servers()...)
	if err := own.cluster.Finish(errors.Join(err, unread, s.close())); err != nil || batches == 0 {
		t.Errorf("the nodes served %d batches: %v", batches, err)
	}
}

// The fastest length wins, even if all three of its connections stall in one trial.
func TestTheFastestPipelineIsChosen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &slowTill{}
		p.stalls.Store(3)
		s := &competitor{peer: p}
		cfg := &Config{Connections: 12, Accounts: 100, Duration: 100 * time.Millisecond, Progress: func(string) {}, pipelining: true}
		if err := s.prepare(t.Context(), cfg); err != nil {
			t.Fatal(err)
		}
		if checks, err := s.check(t.Context()); err != nil || !checks.OK() || s.depth != 4 {
			t.Errorf("chose pipelines of %d; got the checks %+v: %v", s.depth, checks, err)
		}
	})
}

func TestAComparisonHasAPage(t *testing.T) {
	figure := 1234.0
	turn := stats.Figures{PerSecond: &figure, P50: &figure, P99: &figure, Histogram: stats.NewHistogram()}
	peer := func(name, work string) Line {
		return Line{Name: name, Work: work, Version: "1", PerSecond: figure, P50: 1, P99: 2, turns: []stats.Figures{turn}}
	}
	peers := []Line{peer("lockstep", "by hand"), peer("till", "by hand"), peer("till", "no transfer: a put")}
	benchtest.CheckPage(t, "till 1, a put", func(checks check.Results, run record.Run) []report.Result {
		return (&Result{Peers: peers, Checks: checks, record: run}).Reports(t.Context())
	})
}

func TestSlowReadsAndManyAccountsCanBeComparedAlone(t *testing.T) {
	var tills []*slowTill
	start := func(context.Context) (Peer, error) {
		tills = append(tills, &slowTill{})
		return tills[len(tills)-1], nil
	}
	const many = 100_001 // loaded in bulk, with a short last set
	result, err := Run(benchtest.Context(t), Config{
		Cluster:     cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "bench"},
		Connections: 3, Accounts: 100, Duration: 200 * time.Millisecond, Repeat: 1, Peers: []func(context.Context) (Peer, error){start},
		NoSingle: true, Reads: true, Large: many, LargeDuration: 300 * time.Millisecond,
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(result.Peers) != 0 || len(result.Reads) != 3 || len(result.Large) != 4 || len(result.Checks) != 10 || len(tills[1].balances) != many {
		t.Fatalf("got %+v", result)
	}
	// On a busy machine, so short a turn may have no commit.
	if want := result.Large[1].PerSecond / max(1, result.Large[2].PerSecond); result.LargeToSmall != want {
		t.Errorf("the ratio of large to small is %v, want %v", result.LargeToSmall, want)
	}
	page, err := report.Page(result.Reports(t.Context())...)
	for _, want := range []string{"with 3 reads in flight", "the same in pipelines", "the same on 100 accounts"} {
		if err != nil || !strings.Contains(string(page), want) {
			t.Errorf("the page lacks %q: %v", want, err)
		}
	}
}

func TestAReadOfTheWrongAccountIsFound(t *testing.T) {
	for slips := range 2 {
		p := &till{balances: []int64{5, 7}, slips: slips}
		s := &competitor{tellers: []Teller{tillTeller{p}}, balances: p.balances, draws: []*rand.Rand{rand.New(rand.NewPCG(1, 1))}}
		if _, err := s.read(t.Context(), 0); (err != nil) != (slips > 0) {
			t.Errorf("off by %d: got %v", slips, err)
		}
	}
}

func TestATurnWaitsForBackgroundWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 5 * time.Second
		for _, work := range []time.Duration{0, 3 * time.Second, time.Hour} {
			began := time.Now()
			quiet, err := awaitQuiet(t.Context(), limit, func(context.Context) (float64, error) { return min(time.Since(began), work).Seconds(), nil })
			if late := time.Since(began) - min(work, limit); err != nil || quiet != (work < limit) || late < 0 || late > quietSample {
				t.Errorf("work of %v: quiet %v, %v late: %v", work, quiet, late, err)
			}
		}
	})
}
