package driver_test

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/engine"
)

// The model check runs the real Driver against real engines, and replaces only the network, the
// clock and Raft. It tries every order in which the messages of a scenario can arrive. In every
// state it crashes all drivers, lets the primaries clean up, and checks the invariants
// (model_search_test.go). Groups restart from their stores before every entry.
//
// Each scenario runs in the first and in the newest format with parts, and must end alike in both.
//
// It doesn't cover groups that lose committed entries, as in a recovery or a restore.

var (
	moreSteps  = flag.Int("model.steps", 0, "additional messages per actor in the model check")
	moreLosses = flag.Int("model.losses", 0, "additional lost messages per history in the model check")
)

// modelScenario describes a set of histories.
type modelScenario struct {
	name     string
	txs      []modelTx // each has a sender
	others   []actor
	steps    int  // an actor crashes after so many messages at the latest, which bounds its retries
	losses   int  // messages that may be refused, or time out and arrive at any later time or never
	deadline bool // the deadlines may pass at any moment
	slow     bool // prepares are answered only once the driver has sent a begin
	format   uint32
	older    string // a group that stays in the first format with parts
	// want has every set of ids that can commit. It shows that the bounds leave room for each.
	want []string
}

type modelTx struct {
	id          string // one letter
	coordinator string // empty: an ordinary transaction
	parts       []modelPart
	hold        time.Duration
	needs       map[int][]int // by part, the parts whose results it waits for
	blamed      int           // the part that an abort must name, if parts fail
}

type modelPart struct{ group, action string }

func writeBoth(id, coordinator string) modelTx {
	return modelTx{id: id, coordinator: coordinator, parts: []modelPart{{"a", "write"}, {"b", "write"}}}
}

func modelScenarios() []modelScenario {
	tx := func(id, coordinator string, parts ...modelPart) modelTx {
		return modelTx{id: id, coordinator: coordinator, parts: parts}
	}
	readA, readB, writeA, writeB := modelPart{"a", "read"}, modelPart{"b", "read"}, modelPart{"a", "write"}, modelPart{"b", "write"}
	x, held := writeBoth("x", "a"), writeBoth("x", "a")
	held.hold = time.Second
	failA, failB := modelPart{"a", "fail"}, modelPart{"b", "fail"}
	blaming := func(part int, parts ...modelPart) []modelTx {
		return []modelTx{{id: "x", coordinator: "a", parts: parts, blamed: part}}
	}
	needing := func(parts ...modelPart) []modelTx {
		return []modelTx{{id: "x", coordinator: "a", parts: parts, needs: map[int][]int{1: {0}}}}
	}
	none, one, two := []string{""}, []string{"", "x"}, []string{"", "x", "xy", "y"}
	return []modelScenario{
		{name: "alone", txs: []modelTx{x}, steps: 10, losses: 1, want: one},
		{name: "coordinator without a part", txs: []modelTx{writeBoth("x", "c")}, steps: 7, losses: 1, deadline: true, want: one},
		{name: "two parts in a group", txs: []modelTx{tx("x", "a", writeB, writeA, writeB)}, steps: 7, losses: 1, want: one},
		{name: "a part aborts", txs: blaming(1, writeB, modelPart{"c", "fail"}), steps: 7, losses: 1, want: none},
		{name: "only an own part", txs: []modelTx{tx("x", "a", writeA)}, steps: 7, losses: 1, want: one},
		{name: "the own part needs a result", txs: needing(writeB, writeA), steps: 7, losses: 1, want: one},
		{name: "the own result is needed", txs: needing(writeA, writeB), steps: 7, losses: 1, want: one},
		{name: "the own part aborts", txs: blaming(1, writeB, failA), others: []actor{primaryOf("b")}, steps: 6, want: none},
		{name: "the other part aborts", txs: blaming(1, writeA, failB), steps: 7, losses: 1, want: none},
		{name: "both abort, the own first", txs: blaming(0, failA, failB), steps: 7, losses: 1, want: none},
		{name: "both abort, the other first", txs: blaming(0, failB, failA), steps: 7, losses: 1, want: none},
		{name: "both abort, the other a round later", txs: blaming(2, writeB, failB, failA), steps: 7, want: none},
		{name: "slow participant", txs: []modelTx{x}, others: []actor{primaryOf("b")}, steps: 6, slow: true, want: one},
		{name: "older participant", txs: []modelTx{x}, others: []actor{primaryOf("b")}, steps: 6, older: "b", want: one},
		{name: "older coordinator", txs: []modelTx{x}, others: []actor{primaryOf("b")}, steps: 6, older: "a", want: one},
		{name: "status", txs: []modelTx{x}, others: []actor{observer(x)}, steps: 6, want: one},
		{name: "deadline", txs: []modelTx{x}, others: []actor{primaryOf("a")}, steps: 6, deadline: true, want: one},
		{name: "participant asks", txs: []modelTx{x}, others: []actor{primaryOf("b")}, steps: 6, want: one},
		{name: "repeated request", txs: []modelTx{x}, others: []actor{sender(x)}, steps: 6, want: one},
		{name: "commit or abort", txs: []modelTx{held}, others: []actor{decider(held, true), decider(held, false)}, steps: 6, want: one},
		{name: "commit or expiry", txs: []modelTx{held}, others: []actor{decider(held, true)}, steps: 7, deadline: true, want: one},
		{name: "ordinary writer", txs: []modelTx{x, tx("y", "", writeB)}, steps: 6, want: two},
		{name: "ordinary writer at the coordinator", txs: []modelTx{x, tx("y", "", writeA)}, steps: 6, want: two},
		{name: "two writers", txs: []modelTx{x, writeBoth("y", "b")}, steps: 5, want: two},
		{name: "consistent read", txs: []modelTx{x, tx("y", "c", readA, readB)}, steps: 5, want: two},
		{name: "write skew", txs: []modelTx{tx("x", "a", writeA, readB), tx("y", "b", readA, writeB)}, steps: 5, want: two},
	}
}

// explore returns the sets of ids that can commit, or the first violation of an invariant.
func explore(t *testing.T, s modelScenario, bug modelBug) (outcomes []string, err error) {
	synctest.Test(t, func(t *testing.T) {
		m := &model{
			t: t, modelScenario: s, engines: newEngines(bug, s.format),
			messages: map[string]*message{}, actorStates: map[string]*actorState{}, outcomes: map[string]bool{},
		}
		for i := range m.starts {
			if m.starts[i] = m.initial; s.older != "" && i == groupIndex(s.older) {
				m.starts[i] = newEngines(bug, engine.FormatServices).initial
			}
		}
		var states int
		states, err = m.search()
		outcomes = slices.Sorted(maps.Keys(m.outcomes))
		t.Logf("%d states, %d distinct deliveries", states, len(m.effects))
	})
	return outcomes, err
}

// inEachFormat runs a test in the formats whose protocols differ. If one group is older than
// the others, only the newest format is left for them.
func inEachFormat(t *testing.T, name string, oneIsOlder bool, test func(t *testing.T, format uint32)) {
	formats := []uint32{engine.FormatServices, engine.NewestFormat}
	if oneIsOlder {
		formats = formats[1:]
	}
	for _, format := range formats {
		t.Run(fmt.Sprintf("%s in format %d", name, format), func(t *testing.T) { test(t, format) })
	}
}

func TestSlowModelKeepsTheInvariants(t *testing.T) {
	for _, s := range modelScenarios() {
		s.steps, s.losses = s.steps+*moreSteps, s.losses+*moreLosses
		inEachFormat(t, s.name, s.older != "", func(t *testing.T, format uint32) {
			s.format = format
			outcomes, err := explore(t, s, "")
			if err != nil {
				t.Fatal(err)
			}
			if !slices.Equal(outcomes, s.want) {
				t.Errorf("these sets of ids can commit: %q, want %q", outcomes, s.want)
			}
		})
	}
}

// modelBug is a deliberate bug of the groups.
type modelBug string

const (
	lostDecision modelBug = "lost decision" // the coordinating group confirms a commit and forgets it
	earlyAnswer  modelBug = "early answer"  // a group confirms a decide before it applies it
	missingMark  modelBug = "missing mark"  // prepared parts hold nothing
	missingFence modelBug = "missing fence" // an attempt may go on after it was aborted without a record
)

func TestModelFindsDeliberateBugs(t *testing.T) {
	x, y := writeBoth("x", "a"), modelTx{id: "y", coordinator: "c", parts: []modelPart{{"a", "read"}, {"b", "read"}}}
	for _, c := range []struct {
		bug    modelBug
		txs    []modelTx
		others []actor
		want   error
	}{
		{lostDecision, []modelTx{x}, nil, errNotAtomic},
		{earlyAnswer, []modelTx{x}, nil, errInvisible},
		{missingMark, []modelTx{x, y}, nil, errAnomaly},
		{missingFence, []modelTx{x}, []actor{primaryOf("b")}, errNotAtomic},
	} {
		inEachFormat(t, string(c.bug), false, func(t *testing.T, format uint32) {
			_, err := explore(t, modelScenario{txs: c.txs, others: c.others, steps: 5, format: format}, c.bug)
			if !errors.Is(err, c.want) {
				t.Fatalf("got %v, want: %v", err, c.want)
			}
			t.Log(err)
		})
	}
}
