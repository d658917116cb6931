package site

import (
	"errors"
	"testing"
	"time"

	"lockstep/router/node/datadir"
	"lockstep/router/node/monitor"
	"lockstep/txlog"
)

func TestANodePromisesOneFailoverOfAnEra(t *testing.T) {
	k, _ := newKeeper(t)
	for range 2 {
		must(t, k.send(2, message{Promise: promise{Era: 1, Shard: 7, Coordinator: 2}}))
	}
	if err := k.send(3, message{Promise: promise{Era: 1, Shard: 8, Coordinator: 3}}); !errors.Is(err, errOvertaken) {
		t.Errorf("a second coordinator gets %v", err)
	}
}

func TestAPromiseOutlivesAnEarlierFailover(t *testing.T) {
	k, s := newKeeper(t)
	must(t, k.send(2, message{Promise: promise{Era: 2, Shard: 8, Coordinator: 2}}))
	must(t, k.store(datadir.Failover{Era: 1, Shard: 7}, &order{Renewal: &datadir.Renewal{}}))
	s.cat.Sites.Era = 1
	must(t, k.coordinate())
	if era := k.promisedEra(); era != 2 || k.file.Order != nil {
		t.Errorf("era %d is promised, and the order is %+v", era, k.file.Order)
	}
}

func TestAPromiseEndsOnlyIfNothingCanComeOfIt(t *testing.T) {
	for _, c := range []struct {
		coordinator string
		change      func(*twoSites)
		young       bool
		want        uint64
	}{
		{"has ordered nothing", func(*twoSites) {}, false, 0},
		{"may still order it", func(*twoSites) {}, true, 1},
		{"has ordered it", func(s *twoSites) { s.reports[2] = monitor.NodeReport{Failover: datadir.Failover{Era: 1}} }, false, 1},
		{"is silent", func(s *twoSites) { clear(s.reports) }, false, 1},
		{"was removed", func(s *twoSites) { s.reports, s.cat.Removed = nil, map[txlog.NodeID]string{2: "n2"} }, false, 0},
	} {
		k, s := newKeeper(t, 2)
		must(t, k.send(2, message{Promise: promise{Era: 1, Shard: 7, Coordinator: 2}}))
		if k.promised = time.Now().Add(-promiseLife); c.young {
			k.promised = time.Now().Add(time.Hour) // stays young on a slow machine
		}
		c.change(s)
		must(t, k.dropPromise())
		if got := k.promisedEra(); got != c.want {
			t.Errorf("the coordinator %s: era %d is promised, want %d", c.coordinator, got, c.want)
		}
	}
}

func TestARemovedNodeCannotOrderAFailover(t *testing.T) {
	k, s := newKeeper(t)
	s.cat.Removed = map[txlog.NodeID]string{9: "n9"}
	if err := k.send(9, message{Failover: datadir.Failover{Era: 1}}); !errors.Is(err, monitor.ErrRemoved) || k.LastFailover().Era != 0 {
		t.Errorf("got %v, and the node has stored %+v", err, k.LastFailover())
	}
}
