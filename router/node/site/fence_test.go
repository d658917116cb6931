package site

import (
	"strings"
	"testing"

	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/router/node/nodetest"
	"lockstep/router/node/replica"
)

func TestANodeThatHasPromisedAFailoverDoesNotDenyIt(t *testing.T) {
	k, s := newKeeper(t, 4, 5)
	s.cat.Sites = catalog.Sites{Active: "west", Standby: "east"}
	s.reports[5] = monitor.NodeReport{Promised: 1}
	k.Start()
	if k.confirm(); k.Fenced() == "" {
		t.Error("the node serves, although only one of three denies a failover")
	}
	s.reports[6] = monitor.NodeReport{}
	if k.confirm(); k.Fenced() != "" {
		t.Errorf("two of three deny it, but %s", k.Fenced())
	}
}

// Its catalog has the sites before it has the node itself, and a fence would keep the rest out.
func TestANodeThatJoinsIsNotFenced(t *testing.T) {
	k, s := newKeeper(t)
	s.cat.Nodes = s.cat.Nodes[1:]
	if k.Start(); k.Fenced() != "" {
		t.Error(k.Fenced())
	}
}

func TestAFencedStandbyAdvisesAFailover(t *testing.T) {
	k, _ := newKeeper(t)
	if k.Start(); !strings.HasSuffix(k.Fenced(), "lockstep site failover west") {
		t.Errorf("the reason is %q", k.Fenced())
	}
}

// After a crash, a failover must know of a group that was created since the sites were named.
func TestEachChangeOfACatalogWithSitesIsFlushed(t *testing.T) {
	k, s := newKeeper(t)
	s.system = &replica.Replica{State: nodetest.ClosedState(t, k.Self)}
	k.flushed, s.cat.Sites.Revision, s.cat.Revision = 5, 5, 6
	if err := k.flushCatalog(); err != nil || s.opened != 1 {
		t.Errorf("%d flushes with the error %v, want one that ignores a closed replica", s.opened, err)
	}
}
