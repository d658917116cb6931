package driver_test

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/router/order"
)

// model searches all states of a scenario.
type model struct {
	starts [3]*groupState // by group
	t      *testing.T
	modelScenario
	*engines
	messages    map[string]*message
	actorStates map[string]*actorState
	primaries   []*actorState
	outcomes    map[string]bool // each is the ids that committed in some history
}

// worldState is one state of the search. Equal states have equal pointers.
type worldState struct {
	groups [3]*groupState
	actors [3]*actorState
	stray  *message // the last one that timed out; it may still arrive
	losses int
	period int
}

// move leads from one state to another.
type move struct {
	from, to *worldState
	who      string
	message  *message
	what     string
}

var (
	timedOut = &answer{err: order.ErrOutcomeUnknown}
	refused  = &answer{err: order.ErrDeadline}
)

// search goes breadth first, so that an error comes with a shortest history.
func (m *model) search() (states int, err error) {
	var first worldState
	for i := range first.groups {
		first.groups[i] = m.starts[i]
		m.primaries = append(m.primaries, m.replay(new(primaryOf(string(rune('a'+i)))), map[send]*answer{}))
	}
	actors := slices.Clone(m.others)
	for _, tx := range m.txs {
		actors = append(actors, sender(tx))
	}
	for i, a := range actors {
		a.seed = uint64(i)
		first.actors[i] = m.replay(&a, map[send]*answer{})
	}
	reached := map[worldState]move{first: {}}
	for queue := []worldState{first}; len(queue) > 0; queue = queue[1:] {
		w := queue[0]
		if err := m.check(w); err != nil {
			return len(reached), fmt.Errorf("%w, after:%s", err, historyOf(reached, w))
		}
		for _, how := range m.moves(w) {
			if _, known := reached[*how.to]; !known {
				reached[*how.to], queue = how, append(queue, *how.to)
			}
		}
	}
	return len(reached), nil
}

func historyOf(reached map[worldState]move, w worldState) (text string) {
	for how := reached[w]; how.from != nil; how = reached[*how.from] {
		if how.message != nil {
			how.what = fmt.Sprintf("%s: %s to %c %s", how.who, how.message.name, 'a'+how.message.group, how.what)
		}
		text = "\n  " + how.what + text
	}
	return text
}

func (m *model) arrive(w *worldState, msg *message) *answer {
	e := m.deliver(delivery{w.groups[msg.group], msg, w.period})
	w.groups[msg.group] = e.next
	return e.answer
}

// moves returns everything that can happen next. The crash of one actor needs no move: it is a
// history in which that actor does nothing more.
func (m *model) moves(w worldState) (all []move) {
	add := func(next worldState, who string, msg *message, what string) {
		all = append(all, move{&w, &next, who, msg, what})
	}
	if next := w; m.deadline && w.period == 0 {
		next.period++
		add(next, "", nil, "the deadlines pass")
	}
	if next := w; w.stray != nil {
		m.arrive(&next, w.stray)
		next.stray = nil
		add(next, "network", w.stray, "arrives late")
	}
	for i, a := range w.actors {
		if a == nil || len(a.answers) >= m.steps {
			continue
		}
		for _, s := range a.waiting {
			next := w
			next.actors[i] = m.after(a, receipt{s, m.arrive(&next, s.message)})
			if m.bug == earlyAnswer && s.name == participant.OpDecide {
				next.groups, next.stray = w.groups, s.message
			}
			add(next, a.name, s.message, "is answered")
			if w.losses == m.losses {
				continue
			}
			next = w
			next.losses++
			next.actors[i] = m.after(a, receipt{s, refused})
			add(next, a.name, s.message, "is refused")
			if s.read == nil {
				next.actors[i], next.stray = m.after(a, receipt{s, timedOut}), s.message
				add(next, a.name, s.message, "times out")
			}
		}
	}
	return all
}

// The invariants.
var (
	errInvisible = errors.New("an acknowledged part is not visible")
	errInDoubt   = errors.New("a transaction stays in doubt")
	errNotAtomic = errors.New("the parts don't follow the decision")
	errUntrue    = errors.New("an answer differs from the final record")
	errBlame     = errors.New("an abort names the wrong part")
	errAnomaly   = errors.New("no serial order explains the results")
)

// check checks a state, and what becomes of it if all actors crash now.
func (m *model) check(w worldState) error {
	end, err := m.recover(w)
	if err != nil {
		return err
	}
	var committed []modelTx
	ids, results := "", map[string][]coordinator.Part{}
	for _, tx := range m.txs {
		final := tx.recordIn(end)
		if !tx.appliedIn(end, final.Status == coordinator.Committed) {
			return fmt.Errorf("%w: %s is %s, and the rows are %q", errNotAtomic, tx.id, final.Status, end.texts())
		}
		if f := final.Failure; f != nil && f.Part >= 0 && f.Code != coordinator.CodePartLost && f.Part != tx.blamed {
			return fmt.Errorf("%w: %+v", errBlame, f)
		}
		if err := tx.checkReports(w, final); err != nil {
			return err
		}
		if final.Status == coordinator.Committed {
			committed, ids, results[tx.id] = append(committed, tx), ids+tx.id, final.Parts
		}
	}
	if !serialOrderExists(committed, results, [3]string{}, end.texts()) {
		return fmt.Errorf("%w: %s committed, and the rows are %q", errAnomaly, ids, end.texts())
	}
	m.outcomes[ids] = true
	return nil
}

// recover lets the deadlines pass, and the primaries work until nothing is in doubt.
func (m *model) recover(w worldState) (worldState, error) {
	const rounds, maxSteps = 3, 100
	w.period = 2
	for range rounds {
		for _, a := range m.primaries {
			for len(a.waiting) > 0 && len(a.answers) < maxSteps {
				a = m.after(a, receipt{a.waiting[0], m.arrive(&w, a.waiting[0].message)})
			}
		}
		if !slices.ContainsFunc(w.groups[:], func(g *groupState) bool { return len(g.open)+len(g.parts) > 0 }) {
			return w, nil
		}
	}
	return w, errInDoubt
}

func (w worldState) texts() (texts [3]string) {
	for i, g := range w.groups {
		texts[i] = g.text
	}
	return texts
}

// recordIn returns what is stored under the transaction's id. It is empty if there is nothing.
func (tx modelTx) recordIn(w worldState) *coordinator.Record {
	id := entry.ID{Key: tx.id}
	if tx.coordinator != "" {
		if r := must(w.groups[groupIndex(tx.coordinator)].view.Across(id)); r != nil {
			return r
		}
	} else if o, _, err := w.groups[groupIndex(tx.parts[0].group)].view.Outcome(id); must(o, err).Committed {
		return &coordinator.Record{Status: coordinator.Committed, Parts: []coordinator.Part{{Result: o.Result}}}
	}
	return &coordinator.Record{}
}

// appliedIn reports whether each write has happened exactly once, or else whether none has.
func (tx modelTx) appliedIn(w worldState, once bool) bool {
	var want, got [3]int
	for _, p := range tx.parts {
		i := groupIndex(p.group)
		if got[i] = strings.Count(w.groups[i].text, tx.id); once && p.action == "write" {
			want[i]++
		}
	}
	return got == want
}

// checkReports checks what clients have been told so far.
func (tx modelTx) checkReports(w worldState, final *coordinator.Record) error {
	samePart := func(a, b coordinator.Part) bool {
		return a.PreparedAt == b.PreparedAt && a.Revision == b.Revision && string(a.Result) == string(b.Result)
	}
	for _, a := range w.actors {
		if a == nil {
			continue
		}
		for _, told := range a.reports {
			switch r := told.record; {
			case told.id != tx.id || r.Status == coordinator.Preparing:
			case r.Status == coordinator.Committed && !tx.appliedIn(w, true):
				return fmt.Errorf("%w: %s, and the rows are %q", errInvisible, tx.id, w.texts())
			case r.Attempt != final.Attempt, r.Status.Decided() && (r.Status != final.Status || !reflect.DeepEqual(r.Failure, final.Failure)),
				r.Status == coordinator.Committed && !slices.EqualFunc(r.Parts, final.Parts, samePart):
				return fmt.Errorf("%w: %+v became %+v", errUntrue, r, final)
			}
		}
	}
	return nil
}

// serialOrderExists reports whether some order of the transactions gives their results, and leads
// from one set of texts to another.
func serialOrderExists(txs []modelTx, results map[string][]coordinator.Part, from, to [3]string) bool {
	for i, tx := range txs {
		texts, fits := from, true
		for n, p := range tx.parts {
			text := &texts[groupIndex(p.group)]
			fits = fits && string(results[tx.id][n].Result) == strconv.Quote(*text)
			if p.action == "write" {
				*text += tx.id
			}
		}
		if fits && serialOrderExists(slices.Concat(txs[:i], txs[i+1:]), results, texts, to) {
			return true
		}
	}
	return len(txs) == 0 && from == to
}
