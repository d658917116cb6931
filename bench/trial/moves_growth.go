package trial

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/bench/report"
	"lockstep/router/client"
)

const (
	// While copies move, clients should keep this share of their rate, and no group should pause for longer.
	movingRateGoal        = 0.5
	movingPauseGoalMillis = 500
)

// growth is the part in which nodes join a loaded cluster, and then one is lost.
type growth struct {
	*movesRun
	names  []string
	banks  []*load.Bank // one for each group
	shared *client.Client
	usual  float64 // transfers per second on the first nodes
}

// phase is what the clients saw in a step of the part.
type phase struct {
	seconds, rate float64
	pauseMillis   float64 // the longest of any group
}

func (m *movesRun) growth(ctx context.Context) (check.Results, error) {
	g := &growth{movesRun: m}
	defer g.close()
	if err := g.fill(ctx); err != nil {
		return nil, err
	}
	stop := m.course.Follow(ctx, g.commits)
	defer stop()
	for _, step := range []func(context.Context) error{g.measureUsual, g.addNodes, g.loseNode} {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	stop()
	return g.audit(ctx)
}

func (g *growth) fill(ctx context.Context) (err error) {
	if g.names, err = g.createGroups(ctx, g.Groups); err != nil {
		return err
	}
	for i, name := range g.names {
		bank, err := load.OpenBank(ctx, g.cluster, load.BankConfig{
			Group: name, Accounts: g.Accounts, Connections: (g.Connections + i) / g.Groups, Seed: g.Seed,
			Progress: func(text string) { g.Progress(name + ": " + text) },
		})
		if err != nil {
			return err
		}
		g.banks = append(g.banks, bank)
		if err := addBallast(ctx, bank, g.DataBytes/int64(g.Groups), g.Seed+uint64(i)); err != nil {
			return err
		}
	}
	return g.connect()
}

// connect gives all callers one new Go client with the addresses of all nodes, like an application's.
func (g *growth) connect() error {
	next, err := g.cluster.NewClient(client.Config{Servers: g.cluster.Servers()})
	if err != nil {
		return err
	}
	if g.shared != nil {
		g.shared.Close()
	}
	g.shared = next
	for _, bank := range g.banks {
		bank.Share(0, next)
	}
	return nil
}

func (g *growth) close() {
	if g.shared != nil {
		g.shared.Close()
	}
	for _, bank := range g.banks {
		bank.Close()
	}
}

func (g *growth) commits() (sum int64) {
	for _, bank := range g.banks {
		sum += bank.Commits()
	}
	return sum
}

// underLoad runs the callers of all groups as long as f runs.
func (g *growth) underLoad(ctx context.Context, f func(context.Context) error) error {
	for _, bank := range g.banks {
		inner := f
		f = func(ctx context.Context) error { return bank.During(ctx, g.cluster, inner) }
		bank.Gaps.Restart() // the callers have rested
	}
	return f(ctx)
}

// measure returns what the callers saw while f ran.
func (g *growth) measure(ctx context.Context, what string, f func(context.Context) error) (p phase, err error) {
	g.Progress(what)
	began := time.Now()
	var meters []*load.SpanMeter
	for _, bank := range g.banks {
		meters = append(meters, bank.Span())
	}
	err = f(ctx)
	for _, meter := range meters {
		span := meter.End()
		p.seconds = span.Seconds
		p.rate += span.PerSecond
		p.pauseMillis = max(p.pauseMillis, span.Gap)
	}
	g.course.Note(report.Event{What: what}, began, time.Now())
	return p, err
}

func waiting(d time.Duration) func(context.Context) error {
	return func(ctx context.Context) error {
		await.Sleep(ctx, d)
		return context.Cause(ctx)
	}
}

func (g *growth) measureUsual(ctx context.Context) error {
	return g.underLoad(ctx, func(ctx context.Context) error {
		if _, err := g.measure(ctx, "warming up", waiting(g.Time/2)); err != nil {
			return err
		}
		p, err := g.measure(ctx, "three nodes", waiting(g.Time))
		if err == nil && p.rate == 0 {
			return fmt.Errorf("nothing committed for %v", g.Time)
		}
		g.usual = p.rate
		g.note("rate on three nodes", p.rate, perSecond)
		g.note("longest pause on three nodes", p.pauseMillis, "ms")
		return err
	})
}

func (g *growth) addNodes(ctx context.Context) error {
	before, err := g.cluster.Client().Status(ctx)
	if err != nil {
		return err
	}
	var joining phase
	err = g.underLoad(ctx, func(ctx context.Context) (err error) {
		joining, err = g.measure(ctx, "three nodes join", g.grow)
		return err
	})
	if err != nil {
		return err
	}
	if err := g.connect(); err != nil {
		return err
	}
	return g.underLoad(ctx, func(ctx context.Context) error {
		if err := g.followMoves(ctx, "balancing", before, joining); err != nil {
			return err
		}
		return g.noteQuietRate(ctx, "six nodes")
	})
}

// noteQuietRate measures without a move. More nodes on the same machine cost time by themselves.
func (g *growth) noteQuietRate(ctx context.Context, nodes string) error {
	quiet, err := g.measure(ctx, nodes, waiting(g.Time))
	g.note("rate on "+nodes, quiet.rate/g.usual, "times")
	return err
}

func (g *growth) grow(ctx context.Context) error {
	for range cluster.DefaultNodes {
		if _, err := g.cluster.Grow(ctx, ""); err != nil {
			return err
		}
	}
	return nil
}

func (g *growth) loseNode(ctx context.Context) error {
	before, err := g.cluster.Client().Status(ctx)
	if err != nil {
		return err
	}
	return g.underLoad(ctx, func(ctx context.Context) error {
		kill, err := g.measure(ctx, "failover", g.failOver)
		if err != nil {
			return err
		}
		g.note("longest pause at the kill", kill.pauseMillis, "ms")
		if err := g.followMoves(ctx, "healing", before, phase{seconds: kill.seconds}); err != nil {
			return err
		}
		return g.noteQuietRate(ctx, "five nodes")
	})
}

// failOver ends with a commit in each group that is too late for an answer from before the kill.
func (g *growth) failOver(ctx context.Context) error {
	if err := g.killLeader(ctx); err != nil {
		return err
	}
	if err := waiting(load.GapTime)(ctx); err != nil {
		return err
	}
	for _, bank := range g.banks {
		if err := bank.Gaps.AwaitCommit(ctx, 0); err != nil {
			return err
		}
	}
	return nil
}

// followMoves notes the figures from an event until the nodes are even. The rate counts only from the first move,
// because the wait for that would raise it.
func (g *growth) followMoves(ctx context.Context, what string, before *client.Status, event phase) error {
	wait, err := g.measure(ctx, "heal_after", func(ctx context.Context) error { return g.awaitFirstMove(ctx, placesOf(before)) })
	if err != nil {
		return err
	}
	moves, err := g.measure(ctx, what, func(ctx context.Context) error { return g.awaitMoves(ctx, "the nodes are even", g.isEven) })
	if err != nil {
		return err
	}
	g.note(what+" takes", event.seconds+wait.seconds+moves.seconds, "s")
	rate := g.note("rate while "+what, moves.rate/g.usual, "times")
	rate.judge(fmt.Sprint("at least ", movingRateGoal), rate.Value >= movingRateGoal)
	g.note("longest pause while "+what, max(event.pauseMillis, wait.pauseMillis, moves.pauseMillis), "ms").atMost(movingPauseGoalMillis)
	return nil
}

// audit checks each group, and merges the checks of the same name.
func (g *growth) audit(ctx context.Context) (all check.Results, err error) {
	var kept check.Finding
	for i, bank := range g.banks {
		checks, err := bank.Audit(ctx)
		if err != nil {
			return nil, err
		}
		all = mergeChecks(all, checks)
		var rows int64
		_, _, err = cluster.EachRawRow(ctx, g.cluster, g.names[i], "ballast", func(json.RawMessage) error {
			rows++
			return nil
		})
		if err != nil {
			return nil, err
		}
		if want := g.DataBytes / int64(g.Groups) / ballastBytes; rows != want {
			kept.Add("%s has %d rows of %d", g.names[i], rows, want)
		}
	}
	places, err := g.checkPlaces(ctx)
	return append(all, kept.Result("data_kept", "%d MiB in rows of 4 KiB", g.DataBytes>>20), places), err
}

// mergeChecks adds the failures of another group, whose checks have the same order. It keeps only the first group's
// details, because those of many would fill the screen. It may change both lists.
func mergeChecks(all, more check.Results) check.Results {
	if all == nil {
		for i := range more {
			more[i].Detail = "in each group; the first: " + more[i].Detail
		}
		return more
	}
	for i, c := range more {
		if !c.OK {
			all[i] = all[i].Merge(c, "; another: ")
		}
	}
	return all
}
