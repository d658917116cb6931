package replica

import (
	"context"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/engine/timer"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/nodetest"
	"lockstep/router/node/process"
	"lockstep/txlog"
	"lockstep/txlog/peer"
)

// startAlone returns the only replica of a group, without the node's other parts. The context ends its waits.
func startAlone(t *testing.T) (context.Context, *Replica) {
	self := nodetest.Process(t)
	peers, err := peer.Open(peer.Config{Listen: "127.0.0.1:0", Self: 1, Cluster: peer.ClusterID{1}})
	must(t, err)
	t.Cleanup(func() { peers.Close() })
	rs, err := NewSet(Deps{Self: self, Dir: &datadir.Dir{Path: self.Config.Data}, Peers: peers, Hooks: noUpperParts{},
		Catalog: catalog.NewStore(catalog.Deps{Self: self, Hooks: noUpperParts{}})})
	must(t, err)
	t.Cleanup(func() { rs.Close() })
	must(t, rs.OpenLogs())
	t.Cleanup(func() { rs.CloseLogs() })
	c, err := rs.Start(catalog.SystemGroup, txlog.GroupConfig{Shard: catalog.SystemShard, Replica: 1, Members: map[uint64]txlog.NodeID{1: 1}})
	must(t, err)
	rs.SetSystem(c)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	_, err = process.Await(ctx, self, func() (any, bool) { return nil, c.CatchUp(ctx) == nil })
	must(t, err)
	return ctx, c
}

func TestAQuietGroupEndsItsDrops(t *testing.T) {
	ctx, c := startAlone(t)
	must(t, c.RaiseFormat(ctx, engine.FormatGuards))
	for _, doc := range []string{"tables: {t: {key: [id], columns: {id: {type: int}}}}", "tables: {}"} {
		_, err := c.PutSchema(ctx, api.SchemaPut{Document: []byte(doc), Drops: api.ConsentAllow})
		must(t, err)
	}

	w, began := c.WatchDrops(), time.Now()
	keptAfter := func(passed time.Duration, want int) {
		t.Helper()
		must(t, w.purgeDue(ctx, began.Add(passed)))
		view, err := c.State.View()
		must(t, err)
		defer view.Close()
		if drops, err := view.Drops(); err != nil || len(drops) != want {
			t.Fatalf("after %s: %v, %v", passed, drops, err)
		}
	}
	keptAfter(0, 1)
	keptAfter(23*time.Hour, 1)
	_, err := c.Operate(ctx, timer.Pause(""))
	must(t, err)
	keptAfter(24*time.Hour, 1)
	_, err = c.Operate(ctx, timer.Resume("", false))
	must(t, err)
	keptAfter(24*time.Hour, 0)
}

func TestAWrongClockDoesNotShortenADrop(t *testing.T) {
	const day = 24 * 60 * 60 * 1000
	var w DropWatch
	drops, began := []engine.Drop{{Revision: 5, EndMillis: day}}, time.Now()
	w.due(drops, 0, began)
	if over := w.due(drops, 365*day, began.Add(time.Hour)); over != nil {
		t.Errorf("the clock has jumped, and these end: %v", over)
	}
	w = DropWatch{} // a restart
	if early, late := w.due(drops, 2*day, began), w.due(drops, 2*day, began.Add(dropGrace)); early != nil || late == nil {
		t.Errorf("an overdue drop should end after the grace: %v, %v", early, late)
	}
}
