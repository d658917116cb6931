package auth

import (
	"slices"
	"testing"

	"lockstep/router/callers"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/monitor"
	"lockstep/router/node/nodetest"
	"lockstep/txlog"
)

// Authentication waits for all nodes' programs: a copy whose program knows no callers
// would stop at the first entry about them.
func TestNodesThatKnowNoCallers(t *testing.T) {
	au := &Authority{Deps: Deps{Self: nodetest.Process(t)}}
	cat := &catalog.Catalog{Nodes: []catalog.Node{{ID: 1, Name: "n1"}, {ID: 2, Name: "n2"}, {ID: 3, Name: "n3"}, {ID: 4, Name: "n4"}}}
	au.Monitor = fixedReports{reports: map[txlog.NodeID]monitor.NodeReport{2: {Callers: true}, 3: {}}} // n3 runs an earlier program
	if got := au.knowNoCallers(cat); !slices.Equal(got, []string{"n3", "n4"}) {
		t.Errorf("%v, want n3, which runs an earlier program, and n4, which is not heard", got)
	}
}

// security.md: a node "that isn't of this cluster" or doesn't know yet serves nobody. The
// first node of a cluster whose copy of the catalog is built anew after a start reads it
// from a time when nobody had to be known, and must not go by that.
func TestAnOldCatalogOpensNoDoor(t *testing.T) {
	f, err := datadir.Open(t.TempDir(), "n1")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	f.Identity.First = true
	start := func() *Authority {
		au := &Authority{Deps: Deps{Self: nodetest.Process(t), Dir: f}}
		au.Catalog = fixedCatalog{current: &catalog.Catalog{}}
		if err := au.start(); err != nil {
			t.Fatal(err)
		}
		return au
	}
	read := func(au *Authority, revision uint64, on, current bool) {
		c := &catalog.Catalog{Revision: revision}
		c.SetDirectory(callers.NewDirectory(on, nil, nil))
		au.Catalog = fixedCatalog{current: c}
		au.RememberSetting(current)
	}
	au := start()
	if d := au.Directory(); d == nil || d.On {
		t.Fatalf("the first node of a new cluster: %+v", d)
	}
	read(au, 7, true, false)

	au = start()
	if d := au.Directory(); d != nil {
		t.Fatalf("with a catalog from before, it is taken for certain that nobody has to be known: %+v", d)
	}
	read(au, 3, false, false)
	if d := au.Directory(); d != nil {
		t.Fatalf("with a catalog that catches up: %+v", d)
	}
	read(au, 7, true, false)
	if d := au.Directory(); d == nil || !d.On {
		t.Fatalf("with the present catalog: %+v", d)
	}

	au = start()
	read(au, 9, false, true)
	if d := au.Directory(); d == nil || d.On {
		t.Fatalf("it was turned off while the node was away: %+v", d)
	}
	if au = start(); au.Directory() == nil {
		t.Fatal("and it is not remembered")
	}
}

// fixedCatalog is a store that has read one catalog.
type fixedCatalog struct {
	Catalog
	current *catalog.Catalog
}

func (c fixedCatalog) Current() *catalog.Catalog { return c.current }

// fixedReports is a monitor that has these reports.
type fixedReports struct {
	Monitor
	reports map[txlog.NodeID]monitor.NodeReport
}

func (m fixedReports) ReportOf(id txlog.NodeID) (monitor.NodeReport, bool) {
	r, ok := m.reports[id]
	return r, ok
}
