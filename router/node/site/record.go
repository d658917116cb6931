package site

import (
	"context"
	"encoding/json"
	"fmt"

	"lockstep/router/node/admin"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/recovery"
	"lockstep/router/node/replica"
	"lockstep/txlog/loglimit"
)

// takeover is what a failover writes to the rebuilt catalog.
type takeover struct {
	Site   string            `json:"site"`
	Other  string            `json:"other"`
	Pause  bool              `json:"pause"`
	Groups []recovery.Source `json:"groups"`

	KeepSequences bool `json:"keep_sequences,omitempty"`
}

// CompleteFailover records a failover in the catalog that this node has rebuilt. No other node follows
// that yet. Each step can be repeated, and the era comes last because it opens the fences.
func (k *Keeper) CompleteFailover(ctx context.Context, sys *replica.Replica, r *datadir.Renewal) error {
	var t takeover
	if err := json.Unmarshal(r.Failover, &t); err != nil {
		return err
	}
	if err := k.Catalog.Apply(ctx, sys, setSites(t.Site, t.Other)); err != nil {
		return err
	}
	cat := k.Catalog.Current()
	c := k.Placer.Cluster(cat)
	err := k.eachSource(ctx, sys, &t, func(g catalog.Group, s recovery.Source) ([]byte, error) {
		a := c.Arrange(g.Name, uint64(s.At))
		if a.Changes == nil {
			return nil, nil
		}
		return json.Marshal(admin.Arrange(cat, g.Name, a))
	})
	if err != nil {
		return err
	}
	err = k.eachSource(ctx, sys, &t, func(g catalog.Group, s recovery.Source) ([]byte, error) {
		// The source of a failover that was given up may have taken writes.
		abandoned := r.Era - min(cat.Sites.Era+1, r.Era)
		return json.Marshal(raise(catalog.RevisionCounter+g.Name, cat.BeginsAfterFailover(g.Name, s.Revision)+abandoned*catalog.EraGap))
	})
	if err != nil {
		return err
	}
	cat = k.Catalog.Current()
	err = k.eachSource(ctx, sys, &t, func(g catalog.Group, s recovery.Source) ([]byte, error) {
		if k.Self.Halted("fail over " + g.Name) {
			return nil, errHalted
		}
		return recovery.Rebuild(cat, g, s, recovery.Decision{By: r.By, Time: r.Time, Failover: t.Site, Pause: t.Pause, KeepSequences: t.KeepSequences})
	})
	if err != nil {
		return err
	}
	return k.Catalog.Apply(ctx, sys, raise(catalog.EraCounter, r.Era))
}

// eachSource runs a transaction for each group that isn't rebuilt yet, and then reads the catalog again.
// The best catalog may be newer than the one of the plan, and lack a group or its source.
func (k *Keeper) eachSource(ctx context.Context, sys *replica.Replica, t *takeover, transaction func(catalog.Group, recovery.Source) ([]byte, error)) error {
	if err := k.Catalog.Reload(); err != nil {
		return err
	}
	cat := k.Catalog.Current()
	for _, s := range t.Groups {
		g, ok := cat.Group(s.Group)
		if !ok || g.Shard != s.Shard && !s.Spare || g.Origin != nil && g.Origin.Token == s.Token {
			continue
		}
		if p, has := cat.Replica(g.Name, s.At); !has || p.Kind == catalog.KindWitness {
			loglimit.Exempt(k.Self.Log).Warn("a group stays in the lost site, because its best copy here was just removed; lockstep group recover rebuilds it from another", "group", g.Name)
			continue
		}
		doc, err := transaction(g, s)
		if err == nil && doc != nil {
			_, err = sys.Execute(ctx, doc)
		}
		if err != nil {
			return fmt.Errorf("group %s: %w", g.Name, err)
		}
	}
	return k.Catalog.Reload()
}

// raise returns the transaction that raises a counter to at least a value.
func raise(counter string, to uint64) map[string]any {
	return catalog.Call("raise_counter", map[string]any{"name": counter, "to": to})
}
