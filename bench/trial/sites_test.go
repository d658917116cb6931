package trial

import (
	"errors"
	"slices"
	"testing"
	"time"

	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
	"lockstep/bench/wire"
	"lockstep/router/client"
)

// This is a short form of "bench sites". Its scenario has a failover, and the old site's return.
func TestSlowALostSiteReturnsAsTheStandby(t *testing.T) {
	ctx := benchtest.Context(t)
	result, err := RunSites(ctx, SitesConfig{
		Cluster: cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "sites"},
		Only:    []string{"return"}, RoundTrip: 40 * time.Millisecond, Time: time.Second,
		Turns: 1, Connections: 1, Batch: 1, Accounts: 2, Groups: 2, Seed: 1,
	})
	if errors.Is(err, wire.ErrUnavailable) {
		t.Skipf("network namespaces aren't supported here, so only the error was tested: %v", err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%+v", result.Checks)
	if !slices.ContainsFunc(result.Figures, func(f Figure) bool { return f.Unit == "writes" && f.Value > 0 }) {
		t.Errorf("the old site had nothing to give up: %+v", result.Figures)
	}
	if r := result.Report(ctx); !r.OK() || len(r.Figures) != len(result.Figures) {
		t.Errorf("the report is %+v", r)
	}
}

func TestALagMeetsItsGoalOnlyAtTheTargetRate(t *testing.T) {
	for _, c := range []struct {
		lag, rate float64
		want      string
	}{{50, 900, "met"}, {50, 899, "missed"}, {1000, 1000, "missed"}} {
		f := Figure{Value: c.lag}
		if f.judgeLag(c.rate, 1000); f.Verdict != c.want {
			t.Errorf("%v ms at %v of 1000 tx/s: %+v", c.lag, c.rate, f)
		}
	}
}

// The checks of a failover find what it must not do, and accept what it may.
func TestTheChecksOfAFailover(t *testing.T) {
	e := eras{kept: map[string]uint64{"a": 10, "b": 10}, first: map[string]uint64{"a": 100, "b": 100}}
	stop := time.Now()
	call := func(revisions ...uint64) []siteCall {
		return []siteCall{{kind: acrossWrite, id: "t", node: "n1", groups: []string{"a", "b"}, revisions: revisions, sent: stop}}
	}
	stored := func(a, b int) map[legID]int { return map[legID]int{{"t", "a"}: a, {"t", "b"}: b} }
	kept := func(calls []siteCall, stored map[legID]int) bool {
		r, _ := e.checkKept(calls, stored)
		return r.OK
	}
	listed, since := map[legID]uint64{{"t", "b"}: 11}, map[string]time.Time{"n1": stop}
	west := site{"west", []*cluster.Node{{Name: "n2"}}}
	moved := func(catalog string, oldVotes, newVotes bool) bool {
		copies := []client.PartitionStatus{{Node: "n1", Kind: "standby", Votes: oldVotes}, {Node: "n2", Kind: "data", Votes: newVotes}}
		return west.wrongVotes([]client.GroupStatus{{Partitions: copies}}, []string{catalog}) == nil
	}
	for name, c := range map[string]struct{ got, want bool }{
		"the votes have moved":               {moved("n2", false, true), true},
		"a standby still votes":              {moved("n2", true, true), false},
		"a copy has no vote yet":             {moved("n2", false, false), false},
		"the catalog's vote has stayed":      {moved("n1", false, true), false},
		"the epoch jumps":                    {inLaterEra(3, eraGap+1), true},
		"the epoch only grows":               {inLaterEra(3, 4), false},
		"lost after the announced revision":  {kept(call(11, 11), nil), true},
		"lost at the announced revision":     {kept(call(10, 11), nil), false},
		"lost after the failover":            {kept(call(101, 101), stored(1, 0)), false},
		"in no group":                        {checkWhole(call(), nil, nil).OK, true},
		"in one group, and listed":           {checkWhole(call(), stored(1, 0), listed).OK, true},
		"in one group":                       {checkWhole(call(), stored(1, 0), nil).OK, false},
		"stored, and listed too":             {checkWhole(call(), stored(1, 1), listed).OK, false},
		"executed twice":                     {checkWhole(call(), stored(2, 2), nil).OK, false},
		"the old site refuses":               {e.checkSilent(call(), since).OK, true},
		"the old site forwards":              {e.checkSilent(call(101, 101), since).OK, true},
		"the old site answers from its data": {e.checkSilent(call(12, 12), since).OK, false},
		"the old site wasn't asked":          {e.checkSilent(nil, since).OK, false},
	} {
		if c.got != c.want {
			t.Errorf("%s: the check passes: %v, want %v", name, c.got, c.want)
		}
	}
}
