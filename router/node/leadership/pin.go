package leadership

import (
	"context"
	"encoding/json"
	"fmt"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/timing"
)

type step = map[string]any

// pin keeps spreading from undoing an operator's handover. Nothing spreads before format 10.
//
// The primary moves first, because a handover must work while the catalog has no majority.
func (ld *Leadership) pin(ctx context.Context, group string, to catalog.Node) error {
	cat := ld.Catalog.Current()
	if group == catalog.SystemGroup || cat.Format < engine.FormatSafety {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timing.MajorityWait)
	defer cancel()
	err := ld.changePin(ctx, group, step{"upsert": step{"table": "counters", "row": step{"name": "params.pin", "next": fmt.Sprint(int64(to.ID))}}})
	if err != nil {
		const unpinned = "%s is the primary now, but spreading may move it again, because the catalog has not confirmed the pin (%v): repeat the request"
		return &api.Problem{Code: "outcome_unknown", Group: group, Detail: fmt.Sprintf(unpinned, to.Name, err)}
	}
	return nil
}

// ReleasePrimary ends a group's pin, if it has one.
func (ld *Leadership) ReleasePrimary(ctx context.Context, group string) (api.GroupStatus, error) {
	if err := ld.changePin(ctx, group, step{"delete": step{"table": "counters", "key": []string{"params.pin"}, "optional": true}}); err != nil {
		return api.GroupStatus{}, fmt.Errorf("release the primary of group %s: %w", group, err)
	}
	cat := ld.Catalog.Current()
	g, exists := cat.Group(group)
	if !exists {
		return api.GroupStatus{}, api.UnknownGroup(group)
	}
	return ld.Monitor.GroupStatus(cat, g), nil
}

// changePin does nothing for a group that has been deleted, so that no namesake inherits a pin.
func (ld *Leadership) changePin(ctx context.Context, group string, change step) error {
	doc, err := json.Marshal(step{
		"params": step{"group": group, "pin": catalog.PinCounter + group},
		"steps": []step{
			{"get": step{"table": "groups", "key": []string{"params.group"}, "as": "known", "optional": true}},
			{"if": step{"expr": "known != null", "then": []step{change}}},
		},
	})
	if err != nil {
		return err
	}
	_, err = ld.Catalog.Execute(ctx, ld.Catalog.Current(), doc)
	ld.Catalog.Refresh()
	return err
}
