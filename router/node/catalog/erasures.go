package catalog

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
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

// addErasure relies on the order of the counters' names, in which all beginnings come first.
func (c *Catalog) addErasure(counter string, millis int64) {
	if group, is := strings.CutPrefix(counter, ErasureCounter); is {
		if c.erasures == nil {
			c.erasures, c.unfinishedErasures = map[string]Erasure{}, map[string]Erasure{}
		}
		c.erasures[group] = Erasure{BeganMillis: millis}
		c.unfinishedErasures[group] = Erasure{BeganMillis: millis}
	}
	group, is := strings.CutPrefix(counter, erasedCounter)
	if e, hasBegun := c.erasures[group]; is && hasBegun {
		c.erasures[group] = Erasure{BeganMillis: e.BeganMillis, DoneMillis: millis}
		delete(c.unfinishedErasures, group)
	}
}

// ErasureOf returns the latest erasure of a deleted group.
func (c *Catalog) ErasureOf(group string) (e Erasure, hasBegun bool) {
	e, hasBegun = c.erasures[group]
	return e, hasBegun
}

// UnfinishedErasures returns the erasures of deleted groups that some node has yet to confirm, by name. The map is read-only.
func (c *Catalog) UnfinishedErasures() map[string]Erasure { return c.unfinishedErasures }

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
	cs.Refresh()
	return nil
}
