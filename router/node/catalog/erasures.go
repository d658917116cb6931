package catalog

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"lockstep/engine/value"
)

// The name of a deleted group is appended to these counters. They exist from format 10 on.
const (
	// ErasureCounter has the time at which its latest erasure began. The deletion of a namesake removes it.
	ErasureCounter = "erasure_began/"
	// erasedCounter has the time at which all nodes had confirmed that.
	erasedCounter = "erasure_done/"
)

// Erasure is the latest erasure of a deleted group. A group that exists has its erasures in its own state.
type Erasure struct {
	// BeganMillis also tells it from earlier ones. DoneMillis is 0 until all nodes have confirmed.
	BeganMillis, DoneMillis int64
}

// WasDeleted reports whether a group has had a name, and none has it now.
func (c *Catalog) WasDeleted(name string) bool {
	_, exists := c.Group(name)
	return c.HadGroup(name) && !exists
}

// Erasures returns the erasures of deleted groups by name.
func (cs *Store) Erasures() (map[string]Erasure, error) {
	v, err := cs.View()
	if err != nil {
		return nil, err
	}
	defer v.Close()
	all, done := map[string]Erasure{}, map[string]int64{}
	err = EachRow(v, "counters", func(row value.Value) error {
		if group, is := strings.CutPrefix(Text(row, "name"), ErasureCounter); is {
			all[group] = Erasure{BeganMillis: Number(row, "next")}
		}
		if group, is := strings.CutPrefix(Text(row, "name"), erasedCounter); is {
			done[group] = Number(row, "next")
		}
		return nil
	})
	for group, e := range all {
		all[group] = Erasure{BeganMillis: e.BeganMillis, DoneMillis: done[group]}
	}
	return all, err
}

// BeginErasure begins an erasure of a deleted group. It takes the place of an earlier one, and begins later whatever the clocks say.
func (cs *Store) BeginErasure(ctx context.Context, group string, nowMillis int64) error {
	const steps = `[
		{"get": {"table": "counters", "key": ["params.began"], "as": "last", "optional": true}},
		{"upsert": {"table": "counters", "row": {"name": "params.began", "next": "last == null || last.next < params.now ? params.now : last.next + 1"}}},
		{"delete": {"table": "counters", "key": ["params.done"], "optional": true}}]`
	return cs.changeErasure(ctx, group, steps, map[string]any{"now": nowMillis})
}

// FinishErasure notes that all nodes have confirmed an erasure, unless another one has begun since.
func (cs *Store) FinishErasure(ctx context.Context, group string, e Erasure, nowMillis int64) error {
	const steps = `[
		{"get": {"table": "counters", "key": ["params.began"], "as": "last", "optional": true}},
		{"if": {"expr": "last != null && last.next == params.confirmed", "then": [
			{"upsert": {"table": "counters", "row": {"name": "params.done", "next": "params.now"}}}]}}]`
	return cs.changeErasure(ctx, group, steps, map[string]any{"now": nowMillis, "confirmed": e.BeganMillis})
}

func (cs *Store) changeErasure(ctx context.Context, group, steps string, params map[string]any) error {
	params["began"], params["done"] = ErasureCounter+group, erasedCounter+group
	doc, err := json.Marshal(map[string]any{"steps": json.RawMessage(steps), "params": params})
	if err == nil {
		_, err = cs.Execute(ctx, cs.Current(), doc)
	}
	if err != nil {
		return fmt.Errorf("record the erasure of %s: %w", group, err)
	}
	return nil
}
