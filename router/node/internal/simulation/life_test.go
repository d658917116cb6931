package simulation

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/node/internal/simkit"
	"lockstep/txlog/sleep"
)

const (
	episodesPerLife = 6
	// storyMark begins the simulation's own lines in the log.
	storyMark  = "## "
	timeLayout = "15:04:05.000"
)

// life is the run of one seed.
type life struct {
	t          *testing.T
	seed       uint64
	began      time.Time
	network    *simkit.Network
	background sync.WaitGroup
	// traps is the number of nodes that may still crash between two steps of a procedure.
	traps atomic.Int32

	// The operator, the faults and the clients take turns, so that they need no other lock. Each gives up the
	// turn only in await. It is a channel, because waiting for a mutex would stop the clock.
	turn     chan struct{}
	dice     dice
	layout   layout
	machines []*machine // also the destroyed ones, so that no name is used twice
	vault    string     // the place for backups
	operator *operator
	eraser   *eraser
	history  *history
}

func live(t *testing.T, network *simkit.Network, seed uint64) {
	l := &life{t: t, seed: seed, began: time.Now(), network: network, turn: make(chan struct{}, 1), vault: t.TempDir()}
	l.takeTurn()
	script := newDice(seed)
	l.dice = script.fork()
	l.layout = drawLayout(script, seed%3 == 1)
	l.operator = newOperator(l)
	l.eraser = newEraser(l.operator)
	l.history = new(history)
	l.tell("seed %d: %+v, with the tick speed %d", seed, l.layout, l.eraser.speed)

	l.found()
	l.createGroups()
	for _, e := range l.layout.drawEpisodes(script) {
		l.play(e, script.fork())
	}
	l.play(totalLoss, script.fork())
	l.eraser.finish()

	for _, m := range l.machinesThatAre(inService) {
		m.destroy()
	}
	l.tell("%d writes, of which %d were lost as announced and %d salvaged", len(l.history.writes), l.history.lost, l.history.salvaged)
	fmt.Println(lengthMark + time.Since(l.began).String())
	l.await(l.background.Wait)
}

// play runs an episode and checks the promises. Its own dice keep its choices apart from the timing of earlier ones.
func (l *life) play(e episode, d dice) {
	l.history.beginEpisode()
	deleteDoomedGroup := l.eraser.createDoomedGroup(e)
	l.eraser.beforeEpisode()
	l.tell("episode: %s", e.name)
	l.dice = d
	stopClients := l.startClients()
	l.pause(l.dice.between(time.Second, 3*time.Second))
	waitForEraser := l.eraser.duringEpisode()
	e.run(l)
	waitForEraser()
	l.tell("the faults have ended")
	l.operator.heal()
	stopClients()
	l.audit()
	l.searchAbroadFully("the episode " + e.name)
	l.eraser.afterEpisode()
	deleteDoomedGroup()
}

func (l *life) takeTurn()   { l.turn <- struct{}{} }
func (l *life) giveUpTurn() { <-l.turn }

// await gives the turn to others while something takes time.
func (l *life) await(slow func()) {
	l.giveUpTurn()
	defer l.takeTurn()
	slow()
}

// pause lets simulated time pass, which takes no real time.
func (l *life) pause(d time.Duration) { l.await(func() { sleep.For(context.Background(), d) }) }

// meanwhile runs something in the background, when it gets the turn.
func (l *life) meanwhile(run func()) (wait func()) {
	done := make(chan struct{})
	l.background.Go(func() {
		defer close(done)
		l.takeTurn()
		defer l.giveUpTurn()
		run()
	})
	return func() { l.await(func() { <-done }) }
}

// repeat runs each step again and again in the background.
func (l *life) repeat(steps ...func()) (stop func()) {
	stopped := false
	var waits []func()
	for _, step := range steps {
		waits = append(waits, l.meanwhile(func() {
			for !stopped {
				step()
			}
		}))
	}
	return func() {
		stopped = true
		for _, wait := range waits {
			wait()
		}
	}
}

func (l *life) tell(format string, args ...any) {
	fmt.Println(storyMark+time.Now().Format(timeLayout), fmt.Sprintf(format, args...))
}

// fail ends the process at once. Stopping the nodes could hang, and would bury the finding in their logs.
func (l *life) fail(err error) {
	fmt.Println(lengthMark + time.Since(l.began).String())
	fmt.Println(findingMark + err.Error())
	os.Exit(1)
}

func (l *life) must(err error) {
	if err != nil {
		l.fail(fmt.Errorf("the simulation can't go on: %w", err))
	}
}

// logUntil returns the log of a node. It falls silent when the node counts as dead.
func (l *life) logUntil(alive context.Context, reader io.Writer) *slog.Logger {
	return slog.New(slog.NewTextHandler(io.MultiWriter(os.Stdout, reader), &slog.HandlerOptions{Level: levelWhile{alive}}))
}

type levelWhile struct{ alive context.Context }

func (w levelWhile) Level() slog.Level {
	switch {
	case w.alive.Err() != nil:
		return slog.LevelError + 1
	case *debugLogs:
		return slog.LevelDebug
	}
	return slog.LevelInfo
}

// dice makes a seed's choices.
type dice struct{ *rand.Rand }

func newDice(seed uint64) dice  { return dice{rand.New(rand.NewPCG(seed, 0))} }
func (d dice) fork() dice       { return newDice(d.Uint64()) }
func (d dice) oneIn(n int) bool { return d.IntN(n) == 0 }

func (d dice) between(least, most time.Duration) time.Duration {
	return least + time.Duration(d.Int64N(int64(most-least)))
}

func pick[T any](d dice, from []T) T { return from[d.IntN(len(from))] }

func shuffled[T any](d dice, list []T) []T {
	list = slices.Clone(list)
	d.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

func filter[T any](list []T, keeps func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(one T) bool { return !keeps(one) })
}
