package golden

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
)

// makeLosses returns a group that gets format 9 while it hears of pairs of losses with one revision.
// Only that format lists both, and no format lists a loss again after its repair.
func makeLosses(t testing.TB) *primary {
	c := &courier{primary: newPrimary(t, 41, 1000)}
	c.order(entry.Encode(&entry.Format{Origin: c.origin(), TimeMillis: c.now, Version: engine.FormatUpkeep}))
	c.schema("{}", nil)
	const raise = 10
	for i := range 20 {
		if i == raise {
			c.order(entry.Encode(&entry.Format{Origin: c.origin(), TimeMillis: c.now, Version: engine.FormatTenants}))
		}
		revision := uint64(10 * (i + 1))
		var report participant.Report
		for _, name := range []string{"first", "second"} {
			loss := participant.Loss{Revision: revision, ID: entry.ID{Key: fmt.Sprint(name, i)}, Coordinator: "eu"}
			report.Losses = append(report.Losses, loss)
		}
		discards := func(revision uint64) bool {
			return c.operate(participant.Repair{Revision: revision}.Operation()).Committed
		}

		c.operate(report.Operation())
		first, second := discards(revision), discards(revision+1)
		if !first || second != (i >= raise) {
			t.Errorf("of pair %d, the first loss was listed: %v, and the second: %v", i, first, second)
		}
		c.operate(report.Operation())
		if discards(revision) || discards(revision+1) || discards(revision+2) {
			t.Errorf("a loss of pair %d was listed again", i)
		}
		if i%5 == 4 {
			c.checkpoint()
		}
	}
	return c.primary
}
