package auth

import (
	"context"
	"testing"

	"lockstep/engine/outcome"
	"lockstep/router/callers"
	"lockstep/router/node/catalog"
	"lockstep/router/node/nodetest"
)

// acceptingCatalog commits every transaction, and changes nothing.
type acceptingCatalog struct{ fixedCatalog }

func (acceptingCatalog) Execute(context.Context, *catalog.Catalog, []byte) (outcome.Outcome, error) {
	return outcome.Outcome{Committed: true}, nil
}

func TestARestartedNodeSignsTaskTokensWithoutTheCatalogsMajority(t *testing.T) {
	dir, cat, d := openDir(t), &catalog.Catalog{}, callers.NewDirectory(true, nil, nil)
	cat.SetDirectory(d)
	start := func() *Authority {
		au, err := New(Deps{Self: nodetest.Process(t), Dir: dir, Catalog: acceptingCatalog{fixedCatalog{current: cat}}})
		if err != nil {
			t.Fatal(err)
		}
		return au
	}
	au := start()
	if err := au.PublishTaskKey(t.Context()); err != nil {
		t.Fatal(err)
	}
	if au.TaskSigner() != nil {
		t.Error("the node signs with a key that its catalog doesn't have yet")
	}
	key := au.taskKey.Load()
	d.SetTasks(nil, callers.Keys{key.ID: key.Public})
	if start().TaskSigner() == nil {
		t.Error("the restart has lost the key")
	}
}
