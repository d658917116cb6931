package load

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"

	"lockstep/bench/check"
)

// madeUp is an invented run without errors: two workers with ten transfers each, one of them
// aborted, and the rows that they leave.
type madeUp struct {
	t        *transfers
	b        book
	rows     []entry
	balances []int64
}

func sound() *madeUp {
	m := &madeUp{t: &transfers{run: "run", seed: 7, accounts: 5}, b: book{make([]answer, 10), make([]answer, 10)}}
	m.balances = slices.Repeat([]int64{FirstBalance}, m.t.accounts)
	for revision := uint64(1); revision <= 20; revision++ {
		worker, number := int(revision)%2, int(revision-1)/2
		r := reply{kind: committed, revision: revision}
		if revision == 13 {
			r.kind = aborted
		}
		m.b[worker][number] = answerOf(r)
		if r.kind == aborted {
			continue
		}
		d := m.t.draw(worker, number)
		m.balances[d.From] -= d.Amount
		m.balances[d.To] += d.Amount
		m.rows = append(m.rows, entry{
			id: string(m.t.appendID(nil, worker, number)), revision: revision, worker: worker, count: number,
			from: d.From, to: d.To, amount: d.Amount, fromBalance: m.balances[d.From], toBalance: m.balances[d.To],
		})
	}
	return m
}

func (m *madeUp) again() book {
	again := book{}
	for _, page := range m.b {
		again = append(again, slices.Clone(page))
	}
	return again
}

func (m *madeUp) check(name string, again book) check.Result {
	switch name {
	case "money":
		return checkMoney(m.t, m.balances)
	case "resolved":
		return checkResolved(m.b)
	case "balances":
		return checkBalances(m.t, m.b, m.balances)
	case "revisions":
		return checkRevisions(m.b)
	case "found":
		return checkFound(m.b, again)
	case "ledger":
		return checkLedger(m.t, m.b, m.rows)
	case "replay":
		return checkReplay(m.t, m.rows, m.balances)
	}
	panic(name)
}

var everyCheck = []string{"money", "resolved", "balances", "revisions", "found", "ledger", "replay"}

// Each check finds the anomaly that the test adds for it.
func TestEachCheckFindsItsAnomaly(t *testing.T) {
	for _, name := range everyCheck {
		if c := sound().check(name, sound().again()); !c.OK {
			t.Errorf("a correct run fails the check %s: %v", name, c)
		}
	}
	anomalies := []struct {
		what  string
		plant func(m *madeUp, again book)
		found []string // the checks that find it; no others do
		says  string
	}{
		{"money appears", func(m *madeUp, _ book) { m.balances[2]++ }, []string{"money", "balances", "replay"}, "but the"},
		{"money changes its owner", func(m *madeUp, _ book) { m.balances[2]++; m.balances[3]-- }, []string{"balances", "replay"}, "but the"},
		{"an account is overdrawn", func(m *madeUp, _ book) { m.balances[0], m.balances[1] = -1, m.balances[1]+m.balances[0]+1 }, []string{"money", "balances", "replay"}, "but the"},
		{"an account is gone", func(m *madeUp, _ book) { m.balances = m.balances[:4] }, []string{"money", "balances", "replay"}, "but 4 exist"},
		{"no outcome came", func(m *madeUp, again book) { m.b[0][3], again[0][3] = 0, 0 }, []string{"resolved", "balances", "ledger"}, "run-0-3"},
		{"a commit is lost with its outcome", func(m *madeUp, again book) { again[1][4] = answerOf(reply{kind: committed, revision: 99}) }, []string{"found"}, "now committed at revision 99"},
		{"a commit turns into an abort", func(m *madeUp, again book) { again[1][4] &^= 1 }, []string{"found"}, "now aborted"},
		{"two are acknowledged with one revision", func(m *madeUp, again book) { m.b[0][3] = m.b[0][4]; again[0][3] = again[0][4] }, []string{"revisions", "ledger"}, "twice"},
		{"a transfer is executed twice", func(m *madeUp, _ book) {
			second := m.rows[5]
			second.revision = 21
			m.rows = append(m.rows, second)
		}, []string{"ledger", "replay"}, "executed twice, at revisions 6 and 21"},
		{"an acknowledged commit leaves no row", func(m *madeUp, _ book) { m.rows = slices.Delete(m.rows, 5, 6) }, []string{"ledger", "replay"}, "is not in the ledger"},
		{"an aborted transfer leaves a row", func(m *madeUp, _ book) {
			ghost := m.rows[0]
			ghost.id, ghost.worker, ghost.count, ghost.revision = "run-1-6", 1, 6, 13
			m.rows = append(m.rows, ghost)
		}, []string{"ledger", "replay"}, "acknowledged as aborted"},
		{"a row belongs to no transaction", func(m *madeUp, _ book) {
			ghost := m.rows[0]
			ghost.id, ghost.worker, ghost.count, ghost.revision = "run-8-6", 8, 6, 30
			m.rows = append(m.rows, ghost)
		}, []string{"ledger", "replay"}, "was never sent"},
		{"a row has another amount", func(m *madeUp, _ book) { m.rows[3].amount++ }, []string{"ledger", "replay"}, "but moved"},
		{"a transfer read dirty data", func(m *madeUp, _ book) { m.rows[3].toBalance++ }, []string{"replay"}, "but the replay"},
		{"a row has another revision", func(m *madeUp, _ book) { m.rows[18].revision = 40 }, []string{"ledger"}, "at revision 40"},
	}
	for _, a := range anomalies {
		m := sound()
		again := m.again()
		a.plant(m, again)
		var said []string
		for _, name := range everyCheck {
			c := m.check(name, again)
			said = append(said, c.Anomalies...)
			if want := slices.Contains(a.found, name); c.OK == want {
				t.Errorf("%s: the check %s says %+v", a.what, name, c)
			}
		}
		if text := strings.Join(said, "\n"); !strings.Contains(text, a.says) {
			t.Errorf("%s: got no %q in\n%s", a.what, a.says, text)
		}
		if err := (check.Results{m.check(a.found[0], again)}).Failure(); err == nil {
			t.Errorf("%s: got no error", a.what)
		}
	}
}

func did(client int, call, back int64, in operation, out observed) porcupine.Operation {
	return porcupine.Operation{ClientId: client, Call: call, Return: back, Input: in, Output: out}
}

// A read that misses an earlier write, a swap that succeeds twice, and a read that goes back in
// time aren't linearizable.
func TestHistoriesWithoutAnOrderAreFound(t *testing.T) {
	write := func(v int64) operation { return operation{kind: "write", new: v} }
	swap := func(from, to int64) operation { return operation{kind: "swap", old: from, new: to} }
	read := operation{kind: "read"}
	for _, one := range []struct {
		what    string
		history []porcupine.Operation
		ok      bool
	}{
		{"one after the other", []porcupine.Operation{
			did(0, 1, 2, write(5), observed{ok: true}), did(1, 3, 4, read, observed{value: 5}),
			did(0, 5, 6, swap(5, 6), observed{ok: true}), did(1, 7, 8, swap(5, 7), observed{}), did(1, 9, 10, read, observed{value: 6}),
		}, true},
		{"a read beside a write sees either", []porcupine.Operation{
			did(0, 1, 10, write(5), observed{ok: true}), did(1, 2, 3, read, observed{value: 0}), did(1, 4, 5, read, observed{value: 5}),
		}, true},
		{"registers are apart", []porcupine.Operation{
			did(0, 1, 2, write(5), observed{ok: true}), did(1, 3, 4, operation{kind: "read", cell: 1}, observed{}),
		}, true},
		{"a stale read", []porcupine.Operation{
			did(0, 1, 2, write(5), observed{ok: true}), did(1, 3, 4, read, observed{value: 0}),
		}, false},
		{"a read that goes back", []porcupine.Operation{
			did(0, 1, 10, write(5), observed{ok: true}), did(1, 2, 3, read, observed{value: 5}), did(1, 4, 5, read, observed{value: 0}),
		}, false},
		{"a swap that succeeds twice", []porcupine.Operation{
			did(0, 1, 5, swap(0, 1), observed{ok: true}), did(1, 1, 5, swap(0, 2), observed{ok: true}),
		}, false},
		{"a swap refused although it fits", []porcupine.Operation{did(0, 1, 2, swap(0, 1), observed{})}, false},
		{"nothing", nil, false},
	} {
		if c := checkHistory(one.history); c.OK != one.ok {
			t.Errorf("%s: %+v", one.what, c)
		}
	}
}

// The longest history of a chaos run is checked well within the limit, and the check finds one
// wrong read in it.
func TestALongHistoryIsChecked(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var cells [historyCells]int64
	var history []porcupine.Operation
	for i := range int64(historyOperations) {
		op := operation{kind: []string{"read", "write", "swap"}[random.IntN(3)], cell: random.IntN(historyCells), new: i}
		out := observed{ok: true, value: cells[op.cell]}
		switch op.kind {
		case "write":
			cells[op.cell] = op.new
		case "swap":
			if random.IntN(2) == 0 {
				op.old, cells[op.cell] = cells[op.cell], op.new
			} else {
				op.old, out.ok = -1, false
			}
		}
		// The operation takes effect at 10 i, between its call and its return.
		history = append(history, did(int(i)%historyClients, 10*i-random.Int64N(19), 10*i+random.Int64N(19), op, out))
	}
	if c := checkHistory(history); !c.OK {
		t.Fatalf("%+v", c)
	}
	for i := len(history) - 1; ; i-- {
		if op := history[i].Input.(operation); op.kind == "read" {
			history[i].Output = observed{value: -5}
			break
		}
	}
	if c := checkHistory(history); c.OK {
		t.Errorf("%+v", c)
	}
}
