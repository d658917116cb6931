package node_test

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/router/node"
)

// From FormatGuards on, fingerprints have the digits that a double lacks.
func TestARetryFindsItsOutcomeAfterTheFormatIsRaised(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1, func(c *node.Config) { node.KnowFormat(c, engine.FormatGuards-1) })[0]
	const steps = `"steps": [], "params": {"a": 90071992547409.93}, "return": "tx.revision"`
	send := func() (answers string) {
		for _, doc := range []string{`{"id": "one", ` + steps + `}`, `{"id": "parts", "parts": [{"group": "bank", ` + steps + `}]}`} {
			answers += m.must("POST", "/v1/groups/bank/transactions", doc)
		}
		return answers
	}
	first := send()
	m.stop()
	node.KnowFormat(&m.cfg, 0)
	m.start()
	m.awaitReady()
	m.must("PUT", "/v1/format", fmt.Sprintf(`{"version": %d}`, engine.FormatGuards))
	if again := send(); again != first {
		t.Errorf("got %s, want %s", again, first)
	}
}
