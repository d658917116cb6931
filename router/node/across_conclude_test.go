package node_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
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
