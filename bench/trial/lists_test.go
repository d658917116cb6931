package trial

import (
	"errors"
	"testing"

	"lockstep/bench/serial"
	"lockstep/router/client"
)

// outcomeOf decides whether a transaction is part of the history. It is left out only if it was
// certainly not executed.
func TestAnErrorImpliesAnOutcome(t *testing.T) {
	for _, c := range []struct {
		err  error
		want serial.Outcome
	}{
		{&client.Problem{Status: 409, Revision: 7, Outcome: client.NotApplied}, serial.Aborted},
		{&client.Problem{Status: 503, Outcome: client.NotApplied}, serial.Committed},
		{&client.Problem{Status: 504, Outcome: client.Unknown}, serial.Unknown},
		{&client.Unavailable{Outcome: client.NotApplied}, serial.Committed},
		{&client.Unavailable{Outcome: client.Unknown}, serial.Unknown},
		{errors.New("the answer broke off"), serial.Unknown},
	} {
		if got := outcomeOf(c.err); got != c.want {
			t.Errorf("%+v: %v, want %v", c.err, got, c.want)
		}
	}
}

// The check fails for a history that isn't serializable, and for an empty one.
func TestListsThatNoOrderExplains(t *testing.T) {
	history := []serial.Tx{
		{Name: "A", Begin: 0, End: 1, Ops: []serial.Op{serial.Append("x", 1)}},
		{Name: "B", Begin: 2, End: 3, Ops: []serial.Op{serial.Read("x", 1)}},
	}
	if c := checkLists(history); !c.OK {
		t.Errorf("transactions one after another: %+v", c)
	}
	history[1].Ops[0].Seen = nil
	if c := checkLists(history); c.OK || len(c.Anomalies) != 1 {
		t.Errorf("a read that misses an earlier append: %+v", c)
	}
	if c := checkLists(nil); c.OK {
		t.Error("an empty history passes")
	}
}
