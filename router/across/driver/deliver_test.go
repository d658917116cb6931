package driver

import (
	"context"
	"errors"
	"testing"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/router/order"
)

// failedOver is a cluster in era 1. It counts the operations, and refuses them.
type failedOver struct {
	Groups
	operations int
}

type oldEra struct{}

func (*failedOver) Pin(ctx context.Context) context.Context { return ctx }

func (*failedOver) Era(ctx context.Context) uint64 {
	if ctx.Value(oldEra{}) != nil {
		return 0
	}
	return 1
}

func (f *failedOver) Operate(context.Context, coordinator.Group, program.Typed) (outcome.Outcome, error) {
	f.operations++
	return outcome.Outcome{}, errors.New("refused")
}

func TestADecisionFromBeforeAFailoverIsNeitherReportedNorFinished(t *testing.T) {
	groups := &failedOver{}
	d := New(groups)
	r := &coordinator.Record{Status: coordinator.Aborted, Parts: []coordinator.Part{{Group: coordinator.Group{Name: "other"}}}}
	if _, err := d.complete(t.Context(), r); err != nil {
		t.Errorf("an abort of this era ends with %v", err)
	}
	if _, err := d.complete(context.WithValue(t.Context(), oldEra{}, true), r); !errors.Is(err, order.ErrOutcomeUnknown) {
		t.Errorf("an abort of the old era ends with %v", err)
	}
	for era, ctx := range []context.Context{context.WithValue(t.Context(), oldEra{}, true), t.Context()} {
		groups.operations = 0
		if _, err := d.complete(ctx, &coordinator.Record{Status: coordinator.Aborted}); err != nil { // it has no parts to tell
			t.Fatal(err)
		}
		if _ = d.Flush(t.Context()); groups.operations != era {
			t.Errorf("a delivery of era %d is finished %d times", era, groups.operations)
		}
	}
}
