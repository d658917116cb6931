package node_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/router/across/driver"
	"lockstep/router/api"
	"lockstep/router/node"
)

// deposits pays into eu's account and that of us. No part needs the other.
func deposits(id string, eu, us any) string {
	return fmt.Sprintf(`{"id": %q, "parts": [{"group": "eu", "procedure": "deposit", "params": {"id": "a", "amount": %v}},
		{"group": "us", "procedure": "deposit", "params": {"id": "a", "amount": %v}}]}`, id, eu, us)
}

// Only the newest format runs the coordinator's part within its decision. The answers are the same.
func TestAnOwnPartEndsAlikeInEveryFormat(t *testing.T) {
	t.Parallel()
	for format, revisionsOfAPart := range map[uint32]int{engine.FormatFiles: 2, engine.NewestFormat: 1} {
		t.Run(fmt.Sprint(format), func(t *testing.T) {
			t.Parallel()
			m := cluster(t, 1, 1, func(c *node.Config) { node.KnowFormat(c, format) })[0]
			m.createRegions("n1", "n1")
			expect := m.expecter("")
			expect("POST", euTransactions, deposits("bad", 1, `"text"`), 422, `"pointer":"/parts/1/params/amount"`)
			expect("POST", euTransactions, deposits("bad", `"text"`, -1), 422, `"pointer":"/parts/0/params/amount"`)
			expect("POST", euTransactions, deposits("bad", `"text"`, 1), 422, `"pointer":"/parts/0/params/amount"`)
			for range 2 {
				expect("POST", euTransactions, deposits("bad", 1, 2), 200, `"result":101`, `"result":102`)
				expect("POST", euTransactions, deposits("bad", `"text"`, 1), 422, "idempotency_key_reused")
				expect("POST", euTransactions, deposits("own", -1, 1), 409, `"code":"bad_amount"`, `"part":0`, `"step":"steps[0]"`)
				expect("POST", euTransactions, deposits("other", 1, -1), 409, `"code":"bad_amount"`, `"part":1`)
				expect("POST", euTransactions, deposits("both", -1, -1), 409, `"part":0`)
				expect("POST", usTransactions, deposits("both", -1, -1), 409, `"part":0`)
				expect("POST", usTransactions, bothDeposits(`"id": "needs"`, "balance - 110"), 200, `"result":111`, `"result":103`)
				expect("POST", usTransactions, bothDeposits(`"id": "zero"`, "balance / 0"), 409, `"step":"with.amount"`)
			}
			expect("GET", euTransactions+"/own", "", 200, `"status":"aborted"`, `"part":0`)

			expect("POST", euTransactions, `{"id": "hold", "hold": "1m", "parts": [{"group": "eu", "procedure": "deposit", "params": {"id": "a", "amount": 1}}]}`, 202)
			expect("POST", euTransactions, deposits("held", 1, 1), 409, `"code":"row_held"`, `"part":0`)
			expect("POST", euTransactions+"/hold/abort", "", 200)
			expect("POST", euTransactions, deposits("held", 1, 1), 200, `"result":112`, `"result":104`)

			// The doubles of an own part look like those of any outcome.
			answer := m.must("POST", euTransactions, `{"parts": [{"group": "eu", "steps": [], "return": "[tx.revision, 10.0]"}]}`)
			var o struct {
				Parts []struct {
					Revision int
					Result   [2]int
				}
			}
			if err := json.Unmarshal([]byte(answer), &o); err != nil || !strings.Contains(answer, ",10]") || min(o.Parts[0].Revision-o.Parts[0].Result[0]+1, 2) != revisionsOfAPart {
				t.Errorf("%s, %v", answer, err)
			}
		})
	}
}

const depositDocument = `{"procedure": "deposit", "params": {"id": "a", "amount": 1}}`

// depositIn gives an attempt that eu coordinates one part, and returns its group and its prepare.
func (m *member) depositIn(group string, r *coordinator.Record) (coordinator.Group, *driver.Prepare) {
	m.t.Helper()
	find := func(name string) coordinator.Group {
		g, err := m.Groups().Find(m.t.Context(), name)
		if err != nil {
			m.t.Fatal(err)
		}
		return g
	}
	r.Coordinator, r.Parts = find("eu"), []coordinator.Part{{Group: find(group)}}
	return r.Parts[0].Group, &driver.Prepare{Prepare: participant.Prepare{Attempt: r.Attempt, ID: r.ID, Note: r.Encode()}, Document: []byte(depositDocument)}
}

// A conclude has the own params twice, so it may be too large although the record fits.
func TestALargeOwnPartIsPreparedAfterAll(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.createRegions("n1", "n1")
	// Params have at most 1 MiB, but an escaped byte takes six in a document or a result.
	escaped := func(n int) string { return strings.Repeat(`\u0001`, n) }
	large := escaped(280_000) + strings.Repeat("x", 700_000)
	// A part has a param s of 120 kB and a padding. Its result repeats s.
	part := func(group, padding string, times int) string {
		return fmt.Sprintf(`{"group": %q, "params": {"s": "%s", "padding": "%s"}, "return": "[%s'']",
			"steps": [{"update": {"table": "accounts", "key": ["'a'"], "set": {"balance": "row.balance + 1"}}}]}`,
			group, escaped(20_000), padding, strings.Repeat("params.s, ", times))
	}
	for _, c := range []struct {
		name, own, other string
		status           int
	}{
		{"the conclude is too large", part("eu", large, 0), part("us", "", 16), 200},
		{"the record too", part("eu", large, 0), part("us", "", 24), 413},
		{"only the own result doesn't fit", part("eu", "", 24), part("us", "", 24), 413},
	} {
		before := m.Follows("eu").Revision
		if status, answer := m.as("", "POST", euTransactions, `{"parts": [`+c.own+`, `+c.other+`]}`); status != c.status {
			t.Fatalf("%s: %d %.300s, want %d", c.name, status, answer, c.status)
		}
		if c.status == 200 { // a conclude and its finish would take only two
			awaits(t, "eu has taken three revisions", func() bool { return m.Follows("eu").Revision >= before+3 })
		}
		for _, group := range []string{"eu", "us"} {
			m.awaitBalance(group, "a", 101)
			if n := m.Follows(group).Prepared; n > 0 {
				t.Errorf("%s: %s has %d prepared parts", c.name, group, n)
			}
		}
	}
}

// raisedGroups reports the newest format, like a copy from before a recovery that has lost the raise.
type raisedGroups struct{ driver.Groups }

func (gs raisedGroups) Position(ctx context.Context, g coordinator.Group) (driver.Position, error) {
	pos, err := gs.Groups.Position(ctx, g)
	pos.Format = engine.NewestFormat
	return pos, err
}

func TestAnOwnPartIsPreparedIfItsGroupHasAnEarlierFormat(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0, func(c *node.Config) { node.KnowFormat(c, engine.FormatFiles) })[0]
	m.createRegions("n1", "n1")
	document := func([][]byte) ([]byte, error) { return []byte(depositDocument), nil }
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	r, err := driver.New(raisedGroups{m.Groups()}).Run(ctx, &driver.Transaction{
		Coordinator: "eu", ID: entry.ID{Key: "pay"}, Parts: []driver.Part{{Group: "eu", Document: document}, {Group: "us", Document: document}},
	})
	if err != nil || r.Status != coordinator.Committed {
		t.Fatalf("%+v, %v", r, err)
	}
	m.awaitBalance("eu", "a", 101)
	m.awaitBalance("us", "a", 101)
}

// Nobody asks for the transaction, so only the primaries can end it.
func TestAForgottenHoldExpires(t *testing.T) {
	t.Parallel()
	m := cluster(t, 3, 1)[0]
	m.createRegions("n1", "n2")
	m.must("POST", euTransactions, bothDeposits(`"id": "forgotten", "hold": "200ms"`, "5"))
	m.untilStatus("a free row", func(*api.ClusterStatus) bool {
		_, answer := m.as("", "POST", usTransactions, depositOne)
		return strings.Contains(answer, `"result":101`)
	})
	m.expecter("")("GET", euTransactions+"/forgotten", "", 200, "hold_expired")
}

// The parts need each other's rows in opposite orders, and two clients send each id.
func TestOppositeOrdersCommitOnce(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	m.createRegions("n1", "n1")
	var clients sync.WaitGroup
	for _, groups := range [][2]string{{"eu", "us"}, {"us", "eu"}, {"eu", "us"}, {"us", "eu"}} {
		clients.Go(func() {
			for n, refused := 0, 0; n < 20; {
				status, answer := m.as("", "POST", euTransactions, fmt.Sprintf(`{"id": "%[1]s-%[3]d", "parts": [
					{"group": %[1]q, "procedure": "deposit", "params": {"id": "a", "amount": 1}, "as": "first"},
					{"group": %[2]q, "procedure": "deposit", "params": {"id": "a"}, "with": {"amount": "first / first"}}]}`, groups[0], groups[1], n))
				if status == 200 {
					n++
				} else if refused++; refused > 5 || !strings.Contains(answer, "row_held") {
					t.Errorf("%d %s", status, answer)
					return
				}
			}
		})
	}
	clients.Wait()
	for _, path := range []string{euTransactions, usTransactions} {
		m.expecter("")("POST", path, depositOne, 200, `"result":141`)
	}
}
