package router

import (
	"strings"
	"testing"
	"time"

	"lockstep/engine/outcome"
	"lockstep/router/order"
	"lockstep/router/settings"
)

// filingBank is a bank that can have files.
type filingBank struct{ *fakeGroup }

func (b filingBank) Catalog() Catalog { return filingCatalog{b.fakeGroup.Catalog()} }

type filingCatalog struct{ Catalog }

func (filingCatalog) FileSettings() (settings.Files, error) { return settings.Files{}, nil }
func (filingCatalog) CheckCancelling() error                { return nil }

type filingCluster struct {
	*fakeCluster
	bank filingBank
}

func (c filingCluster) Lookup(string) (Group, bool) { return c.bank, true }

// A step is repeated while the group is held, so its last attempt may have too little time.
func TestAHeldUploadNamesTheHoldUnlessItIsInDoubt(t *testing.T) {
	for last, want := range map[error]string{order.ErrDeadline: "row_held", order.ErrOutcomeUnknown: "outcome_unknown"} {
		inFakeTime(t, func(t *testing.T) {
			bank, began := newBank(t), time.Now()
			bank.submit = func(r *order.Request) bool {
				if time.Since(began) < 2*heldPatience {
					r.Done(order.Answer{Reply: outcome.Reply{Kind: outcome.Held}})
				} else {
					r.Done(order.Answer{Err: last})
				}
				return true
			}
			cluster := &fakeCluster{}
			_, ln := startServer(t, cluster, func(c *Config) { c.Cluster = filingCluster{cluster, filingBank{bank}} })
			if _, _, got := send(t, clientOf(t, ln), "PUT", "/v1/groups/bank/files/a", "text"); !strings.Contains(got, `"code":"`+want+`"`) {
				t.Errorf("after %v: got %s, want %s", last, got, want)
			}
		})
	}
}
