package engine_test

import (
	"fmt"

	"github.com/cockroachdb/datadriven"

	"lockstep/engine/entry"
)

// begin starts a new group after the last revision and epoch of another one.
func (s *scene) begin(d *datadriven.TestData) string {
	b := entry.Begin{Origin: s.origin(), TimeMillis: s.millis}
	d.ScanArgs(s.t, "revision", &b.Revision)
	d.ScanArgs(s.t, "epoch", &b.Epoch)
	done := s.commit(entry.Encode(&b))
	return fmt.Sprintf("begins there: %t", done[0].Replies[0].Outcome.Committed)
}

// incarnation starts a new incarnation of the group.
func (s *scene) incarnation(d *datadriven.TestData) string {
	i := entry.Incarnation{Origin: s.origin(), TimeMillis: s.millis}
	d.ScanArgs(s.t, "number", &i.Number)
	done := s.commit(entry.Encode(&i))
	o := done[0].Replies[0].Outcome
	return fmt.Sprintf("begun anew: %t, incarnation %d", o.Committed, s.machine.Position().Incarnation)
}
