package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/measure"
	"lockstep/router/node/timing"
)

// reserveAttempts limits how often other new groups may get in first.
const reserveAttempts = 64

// reserve takes a shard number that no other group will ever have, and room on the chosen nodes.
// If another group has come first, it chooses the nodes again.
func (bk *Manager) reserve(ctx context.Context, s *staging) (shard uint64, err error) {
	for range reserveAttempts {
		s.room = bk.roomFor(s)
		shard, err = bk.tryToReserve(ctx, s)
		if p, refused := errors.AsType[*api.Problem](err); !refused || p.Code != catalog.CodeStale {
			return shard, err
		}
		s.room = nil // the group that came first may have the same names
		if err := bk.chooseNodes(bk.Catalog.Current(), s); err != nil {
			return 0, err
		}
		if err := bk.mayStage(ctx, s); err != nil {
			return 0, err
		}
	}
	return 0, &api.Problem{Code: "overloaded", Group: s.spec.Name, Detail: "many other groups are being created, and nothing was made: try again"}
}

// roomFor returns the reservations for a group's replicas. Only one attempt succeeds for each revision, so that is their id.
func (bk *Manager) roomFor(s *staging) (room []catalog.Reservation) {
	if s.spec.Bytes <= 0 || s.basis.Format < engine.FormatSafety {
		return nil
	}
	for _, n := range s.nodes {
		room = append(room, catalog.Reservation{By: bk.Self.ID, On: n.ID, ID: s.seen, Bytes: measure.RoomFactor * s.spec.Bytes})
	}
	return room
}

// tryToReserve aborts as stale if a shard number has been taken since the nodes were chosen. Every new group takes one.
func (bk *Manager) tryToReserve(ctx context.Context, s *staging) (shard uint64, err error) {
	params := map[string]any{"seen": s.seen}
	steps := []step{
		{"get": step{"table": "counters", "key": []string{"'shard'"}, "as": "counter", "optional": true}},
		{"require": step{"expr": "counter == null || counter._revision <= params.seen", "code": catalog.CodeStale}},
		{"let": step{"shard": fmt.Sprintf("counter == null ? %d : counter.next", catalog.SystemShard+1)}},
		{"upsert": step{"table": "counters", "row": step{"name": "'shard'", "next": "shard + 1"}}},
	}
	for i, r := range s.room {
		param := fmt.Sprint("room", i)
		params[param] = r.Counter()
		steps = append(steps, step{"upsert": step{"table": "counters", "row": step{"name": "params." + param, "next": fmt.Sprint(r.Bytes)}}})
	}
	doc, err := json.Marshal(map[string]any{"steps": steps, "params": params, "return": "shard"})
	if err != nil {
		return 0, err
	}
	o, err := bk.Catalog.Execute(ctx, s.basis, doc)
	bk.Catalog.Refresh()
	if err != nil {
		return 0, err
	}
	return shard, json.Unmarshal(o.Result, &shard)
}

// releaseRoom ends the reservations of a restore, also if its caller has gone.
func (bk *Manager) releaseRoom(s *staging) {
	ctx, cancel := context.WithTimeout(bk.Self.Ctx, timing.CatalogWait)
	defer cancel()
	if err := bk.dropReservations(ctx, bk.Catalog.Current(), s.room); err != nil {
		bk.Self.Log.Info("could not release the room of a restore yet; retrying", "group", s.spec.Name, "reason", err)
	}
}

// sweepReservations ends those that this node has left behind, and those of removed nodes.
func (bk *Manager) sweepReservations(ctx context.Context) error {
	cat := bk.Catalog.Current()
	isIdle := len(bk.restores) == 0 // read after the catalog, so that it covers each reservation in there
	left := slices.DeleteFunc(slices.Clone(cat.Reservations), func(r catalog.Reservation) bool {
		if r.By == bk.Self.ID {
			return !isIdle
		}
		_, exists := cat.Node(r.By)
		return exists
	})
	return bk.dropReservations(ctx, cat, left)
}

func (bk *Manager) dropReservations(ctx context.Context, cat *catalog.Catalog, room []catalog.Reservation) error {
	if len(room) == 0 {
		return nil
	}
	var names []string
	for _, r := range room {
		names = append(names, r.Counter())
	}
	doc, err := json.Marshal(cat.DropCounters(names))
	if err != nil {
		return err
	}
	_, err = bk.Catalog.Execute(ctx, cat, doc)
	bk.Catalog.Refresh()
	return err
}
