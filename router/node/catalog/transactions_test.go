package catalog

import (
	"context"
	"errors"
	"strings"
	"testing"

	"lockstep/engine/outcome"
	"lockstep/router/api"
)

// committing is a catalog with a majority, which commits everything.
type committing struct{ Hooks }

func (committing) CatalogHealth(*Catalog) api.CatalogStatus { return api.CatalogStatus{} }

func (committing) Execute(context.Context, []byte) (outcome.Outcome, error) {
	return outcome.Outcome{Committed: true}, nil
}

func TestAPlanFromBeforeAFailoverIsRefused(t *testing.T) {
	plain, east := &Catalog{Shard: 1}, &Catalog{Shard: 1, Sites: Sites{Active: "east", Standby: "west"}}
	west := &Catalog{Shard: 9, Sites: Sites{Active: "west", Standby: "east", Era: 1}}
	for _, c := range []struct {
		name           string
		basis, current *Catalog
		refused        bool
	}{
		{"the same era", west, west, false},
		{"a recovery without sites", plain, &Catalog{Shard: 9}, false},
		{"a failover", east, west, true},
		{"a failover whose catalog is not read yet", east, east, true},
		{"a standby and a failover", plain, west, true},
		{"a standby, and a failover whose catalog is not read yet", plain, east, true},
		{"a failover and the end of the standby", plain, &Catalog{Shard: 9, Sites: Sites{Era: 1}}, true},
	} {
		cs := NewStore(Deps{Hooks: committing{}})
		cs.Attach(&Source{Executor: committing{}, Shard: 9})
		cs.catalog.Store(c.current)
		o, err := cs.Execute(t.Context(), c.basis, nil)
		if o.Committed == c.refused || c.refused && !strings.Contains(err.Error(), "has failed over") {
			t.Errorf("%s: %+v, %v", c.name, o, err)
		}
	}
}

// A node answers its peers before it opens the catalog, for example if a change feed reconnects.
func TestAStartingNodeWaitsForNoRevision(t *testing.T) {
	cs := NewStore(Deps{Hooks: committing{}})
	cs.WaitRevision(t.Context(), 14)
	if p, ok := errors.AsType[*api.Problem](cs.CatchUp(t.Context())); !ok || p.Code != "starting" {
		t.Errorf("got %v", p)
	}
}
