package driver_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"sync"
	"testing/cryptotest"
	"testing/synctest"

	"lockstep/engine/access"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/router/across/driver"
)

// actor is a node that does one job with a real Driver.
type actor struct {
	name string
	job  func(context.Context, *execution)
	seed uint64 // of its attempts' names
}

// send is the nth time that an actor sends a message.
type send struct {
	*message
	nth int
}

// actorState is an actor that has got some answers. Goroutines can't be copied, so each state is
// computed by running the job from its start with these answers.
type actorState struct {
	*actor
	answers map[send]*answer
	waiting []send
	reports []clientReport
	next    map[receipt]*actorState
}

type receipt struct {
	send
	answer *answer
}

// clientReport is what a client was told about an id.
type clientReport struct {
	id     string
	record *coordinator.Record
}

// after returns an actor's state after one more answer.
func (m *model) after(s *actorState, r receipt) *actorState {
	if s.next[r] == nil {
		answers := maps.Clone(s.answers)
		answers[r.send] = r.answer
		s.next[r] = m.replay(s.actor, answers)
	}
	return s.next[r]
}

// replay runs a job until it ends or needs more answers. The order of answers to concurrent
// messages doesn't matter, because a Driver waits for all of them.
func (m *model) replay(a *actor, answers map[send]*answer) *actorState {
	names := []string{fmt.Sprintf("%p", a)}
	for s, answer := range answers {
		names = append(names, fmt.Sprintf("%p/%d/%p", s.message, s.nth, answer))
	}
	slices.Sort(names)
	key := fmt.Sprint(names)
	if known := m.actorStates[key]; known != nil {
		return known
	}
	cryptotest.SetGlobalRandom(m.t, a.seed)
	ctx, cancel := context.WithCancel(m.t.Context())
	x := &execution{model: m, answers: answers, sent: map[*message]int{}, killed: ctx.Done()}
	stalled := make(chan struct{})
	x.stall = sync.OnceFunc(func() { close(stalled) })
	x.begun = make(chan struct{})
	x.begin = sync.OnceFunc(func() { close(x.begun) })
	x.driver = driver.New(x)
	var running sync.WaitGroup
	running.Go(func() {
		defer x.stall()
		a.job(ctx, x)
		_ = x.driver.Flush(ctx) // the primary makes up for a failure
	})
	<-stalled // pauses pass in simulated time
	synctest.Wait()
	s := &actorState{a, answers, slices.Clone(x.waiting), slices.Clone(x.reports), map[receipt]*actorState{}}
	cancel()
	running.Wait()
	slices.SortFunc(s.waiting, func(a, b send) int { return cmp.Compare(a.key, b.key) })
	m.actorStates[key] = s
	return s
}

// execution is one run of a job. It implements coordinator.Groups for the groups a, b and c.
type execution struct {
	model   *model
	driver  *driver.Driver
	answers map[send]*answer
	stall   func() // reports that the job has ended or needs an answer
	killed  <-chan struct{}
	begin   func() // closes begun when the job sends its first begin
	begun   chan struct{}
	reports []clientReport

	mu      sync.Mutex
	sent    map[*message]int
	waiting []send
}

func groupIndex(name string) int { return int(name[0] - 'a') }

func (x *execution) ask(group string, m message) *answer {
	m.group, m.key = groupIndex(group), group+m.name+m.key
	x.mu.Lock()
	shared := cmp.Or(x.model.messages[m.key], &m)
	x.model.messages[m.key] = shared
	x.sent[shared]++
	s := send{shared, x.sent[shared]}
	a := x.answers[s]
	if a == nil {
		x.waiting = append(x.waiting, s)
	}
	x.mu.Unlock()
	if a == nil {
		x.stall()
		<-x.killed
		return &answer{err: context.Canceled}
	}
	return a
}

var operationName = regexp.MustCompile(`(coordinator|part)\.\w+`)

func (x *execution) order(group string, t program.Typed, id string) *answer {
	name := cmp.Or(string(operationName.Find(t.Source)), "transaction "+id)
	if name == "coordinator.begin" {
		x.begin()
	}
	return x.ask(group, message{name: name, key: string(t.Params), item: itemOf(t, id)})
}

type pinned struct{}

func (x *execution) Pin(ctx context.Context) context.Context {
	return context.WithValue(ctx, pinned{}, true)
}

func (x *execution) Era(context.Context) uint64 { return 0 }

func mustBePinned(ctx context.Context) {
	if ctx.Value(pinned{}) == nil {
		panic("this call could cross a failover")
	}
}

func (x *execution) Find(_ context.Context, name string) (coordinator.Group, error) {
	return coordinator.Group{Name: name, Shard: 1 + uint64(groupIndex(name))}, nil
}

// Position is as far out of date as possible.
func (x *execution) Position(_ context.Context, g coordinator.Group) (driver.Position, error) {
	return x.model.starts[groupIndex(g.Name)].position(0), nil
}

func (g *groupState) position(period int) driver.Position {
	return driver.Position{Revision: g.view.Position().Revision, Format: g.view.Position().Format, NowMillis: millisAt(period)}
}

func (x *execution) Prepare(ctx context.Context, g coordinator.Group, p *driver.Prepare) (outcome.Reply, error) {
	mustBePinned(ctx)
	a := x.order(g.Name, p.Operation(x.model.typed(p.Document)), "")
	if x.model.slow {
		select {
		case <-x.begun:
		case <-x.killed:
		}
	}
	return a.Reply, a.err
}

func (x *execution) Operate(ctx context.Context, g coordinator.Group, op program.Typed) (outcome.Outcome, error) {
	mustBePinned(ctx)
	a := x.order(g.Name, op, "")
	return a.Reply.Outcome, a.err
}

func (x *execution) OperateAs(ctx context.Context, g coordinator.Group, _ access.Who, op program.Typed) (outcome.Outcome, error) {
	return x.Operate(ctx, g, op)
}

func (x *execution) Lookup(ctx context.Context, g coordinator.Group, id entry.ID) (*coordinator.Record, driver.Position, error) {
	mustBePinned(ctx)
	a := x.ask(g.Name, message{name: "lookup " + id.Key, read: func(g *groupState, period int) answer {
		return answer{Record: must(g.view.Across(id)), Position: g.position(period)}
	}})
	return a.Record, a.Position, a.err
}

func (x *execution) Inspect(_ context.Context, g coordinator.Group, attempt string) (driver.Inspection, error) {
	a := x.ask(g.Name, message{name: "inspect", key: attempt, read: func(g *groupState, _ int) (a answer) {
		for _, p := range g.parts {
			if p.Attempt == attempt {
				a.Inspection.Prepared = p.Parts
			}
		}
		r, _, err := g.view.Receipt(attempt)
		a.Inspection.Manifest = must(r, err).Manifest
		return a
	}})
	return a.Inspection, a.err
}

func (x *execution) report(id string, r *coordinator.Record, err error) {
	if r != nil && err == nil {
		x.reports = append(x.reports, clientReport{id, r.Clone()})
	}
}

// sender sends a transaction.
func sender(tx modelTx) actor {
	return actor{name: "sender of " + tx.id, job: func(ctx context.Context, x *execution) {
		if tx.coordinator == "" {
			x.order(tx.parts[0].group, x.model.typed(modelDocument(tx.parts[0].action)), tx.id)
			return
		}
		t := &driver.Transaction{Coordinator: tx.coordinator, ID: entry.ID{Key: tx.id}, Hold: tx.hold}
		for i, p := range tx.parts {
			document := func([][]byte) ([]byte, error) { return modelDocument(p.action), nil }
			t.Parts = append(t.Parts, driver.Part{Group: p.group, Needs: tx.needs[i], Document: document})
		}
		r, err := x.driver.Run(ctx, t)
		x.report(tx.id, r, err)
	}}
}

// decider commits or aborts a held transaction.
func decider(tx modelTx, commit bool) actor {
	return actor{name: fmt.Sprintf("decider (commit: %t)", commit), job: func(ctx context.Context, x *execution) {
		r, err := x.driver.Decide(ctx, tx.coordinator, entry.ID{Key: tx.id}, driver.ByCaller(commit))
		x.report(tx.id, r, err)
	}}
}

// observer asks for a transaction's status.
func observer(tx modelTx) actor {
	return actor{name: "observer", job: func(ctx context.Context, x *execution) {
		r, err := x.driver.Status(ctx, tx.coordinator, entry.ID{Key: tx.id})
		x.report(tx.id, r, err)
	}}
}

// primaryOf makes one round over what is in doubt in a group. A later round makes up for failures.
func primaryOf(group string) actor {
	return actor{name: "primary of " + group, job: func(ctx context.Context, x *execution) {
		a := x.ask(group, message{name: "list", read: func(g *groupState, _ int) answer {
			a := answer{Open: g.open}
			for _, p := range g.parts {
				a.Notes = append(a.Notes, p.Note)
			}
			return a
		}})
		for _, r := range a.Open {
			_ = x.driver.Push(ctx, r)
		}
		for _, note := range a.Notes {
			_ = x.driver.Resolve(ctx, must(x.Find(ctx, group)), note)
		}
	}}
}
