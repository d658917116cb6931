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
	s.index++
	if err := s.machine.Apply(entry.Raw{Index: s.index, Cmd: entry.Encode(&b)}); err != nil {
		s.t.Fatal(err)
	}
	done, err := s.machine.Commit()
	if err != nil {
		s.t.Fatal(err)
	}
	return fmt.Sprintf("begins there: %t", done[0].Replies[0].Outcome.Committed)
}

// incarnation starts a new incarnation of the group.
func (s *scene) incarnation(d *datadriven.TestData) string {
	i := entry.Incarnation{Origin: s.origin(), TimeMillis: s.millis}
	d.ScanArgs(s.t, "number", &i.Number)
	s.index++
	if err := s.machine.Apply(entry.Raw{Index: s.index, Cmd: entry.Encode(&i)}); err != nil {
		s.t.Fatal(err)
	}
	done, err := s.machine.Commit()
	if err != nil {
		s.t.Fatal(err)
	}
	o := done[0].Replies[0].Outcome
	return fmt.Sprintf("begun anew: %t, incarnation %d", o.Committed, s.machine.Position().Incarnation)
}
