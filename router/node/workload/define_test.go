package workload

import (
	"context"
	"testing"

	"lockstep/engine/outcome"
	"lockstep/router/node/catalog"
)

// changingCatalog is another one at each call of Current. It notes the basis of a transaction.
type changingCatalog struct {
	Catalog
	basis *catalog.Catalog
}

func (*changingCatalog) CatchUp(context.Context) error { return nil }
func (*changingCatalog) Current() *catalog.Catalog     { return &catalog.Catalog{} }

func (c *changingCatalog) Execute(_ context.Context, basis *catalog.Catalog, _ []byte) (outcome.Outcome, error) {
	c.basis = basis
	return outcome.Outcome{}, nil
}

// A plan may store a program, which a failover may lose before the catalog names it.
func TestAChangeOfATaskNamesTheCatalogOfItsPlan(t *testing.T) {
	c := &changingCatalog{}
	var planned *catalog.Catalog
	_, err := (&Runner{Deps: Deps{Catalog: c}}).changeTask(t.Context(), "app", func(cat *catalog.Catalog) (transaction, error) {
		planned = cat
		return transaction{Params: map[string]any{}}, nil
	})
	if err != nil || c.basis == nil || c.basis != planned {
		t.Errorf("it has another basis than its plan: %v", err)
	}
}
