package sql

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// filledPair returns a pair with rows, and requests for it.
func filledPair(t testing.TB) (p *pair, bodies [][]byte) {
	p = newPair(t, *writeSeed)
	for range 40 {
		tx := p.next()
		p.log(tx)
		bodies = append(bodies, tx.body)
	}
	return p, append(bodies,
		bodyOf("update users set n = n + ? where id > 1 @ [1]", `{"run": 1, "rows": 2, "skip_failed": true}`),
		bodyOf("delete from teams where n > 5", `{"run": 1, "rows": 2}`), bodyOf("delete from items", "{}"))
}

func FuzzTransaction(f *testing.F) {
	p, bodies := filledPair(f)
	for _, body := range bodies {
		f.Add(body)
	}
	o := Options{Now: time.UnixMilli(1), Poll: func(cost uint64) error {
		if cost > 100_000 {
			return failed("late")
		}
		return nil
	}}
	f.Fuzz(func(t *testing.T, body []byte) {
		tx, err := ParseTransaction(body)
		if err == nil {
			_, err = p.pool.Evaluate(p.view.Draft(engine.DraftOptions{TimeMillis: 1, ID: entry.ID{Key: "t"}}), tx, o, true)
		}
		if _, refused := errors.AsType[*program.Refusal](err); err != nil && (!refused || strings.Contains(err.Error(), "runtime error")) {
			t.Fatal(err)
		}
	})
}

// No evaluation in the log stops the machine or damages its rows, whatever its bytes are.
func TestADamagedEvaluationHaltsNothing(t *testing.T) {
	p, bodies := filledPair(t)
	a := p.author
	for range *writeStatements / 4 {
		typed := must(p.evaluate(bodies[len(bodies)-1-a.IntN(1+a.IntN(len(bodies)))], false)).Typed
		whole, _, err := value.DecodeBinary(typed.Params)
		must(0, err)
		for range 30 {
			damaged, raw := typed, []byte(whole.Str())
			switch at := a.IntN(len(raw)); a.IntN(8) {
			case 0:
				raw = slices.Delete(raw, at, at+1)
			case 1:
				raw = slices.Insert(raw, at, byte(a.Uint32()))
			case 2:
				damaged.Source = slices.Clone(typed.Source)
				damaged.Source[a.IntN(len(typed.Source))] = "0123456789rwd:, "[a.IntN(16)]
			case 3, 4:
				raw[at] = byte(a.IntN(12))
			default:
				raw[at] ^= 1 << a.IntN(8)
			}
			damaged.Params = value.AppendBinary(nil, value.OfBytes(string(raw)))
			p.tally[p.submit(damaged).Outcome.Code]++
		}
		if _, _, err := p.query(&Request{Text: clubDump}, Options{}); err != nil {
			t.Fatal(err)
		}
	}
	t.Log(p.tally)
}
