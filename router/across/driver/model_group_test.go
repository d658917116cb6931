package driver_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/engine"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
	"lockstep/router/across/driver"
)

// Each group has one row. Its text lists the transactions that wrote it, with one letter each.
const modelSchema = `{"tables": {"cells": {"columns": {"id": {"type": "int"}, "text": {"type": "string"}}, "key": ["id"]}}}`

// modelPrograms are the steps of parts. The result of each is the text that it found.
var modelPrograms = map[string]string{
	"read":  ``,
	"write": `, {"update": {"table": "cells", "key": [0], "set": {"text": "row.text + tx.id"}}}`,
	"fail":  `, {"require": {"expr": "false", "code": "failed"}}`,
}

func modelDocument(action string) []byte {
	return fmt.Appendf(nil, `{"steps": [{"get": {"table": "cells", "key": [0], "as": "c"}}%s], "return": "c.text"}`, modelPrograms[action])
}

// millisAt returns the time of a period. Every deadline passes between one period and the next.
func millisAt(period int) int64 { return 1_800_000_000_000 + int64(period)*2*coordinator.PrepareMillis }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// groupState is the stored state of a group after some log. It never changes.
type groupState struct {
	store mapStore
	view  *engine.View
	text  string
	open  []*coordinator.Record
	parts []*participant.Prepared
}

// message is a request to a group. It is either an item for the log or a read.
type message struct {
	group int
	name  string // for traces
	key   string // equal for equal requests
	item  entry.Item
	read  func(g *groupState, period int) answer
}

// answer is the reply to a message.
type answer struct {
	Reply      outcome.Reply
	Record     *coordinator.Record
	Position   driver.Position
	Inspection driver.Inspection
	Open       []*coordinator.Record
	Notes      [][]byte
	err        error
}

// engines executes messages on the real engine, and remembers the effects.
type engines struct {
	bug      modelBug
	env      *lang.Env
	compiled *program.Compiled
	initial  *groupState
	effects  map[delivery]effect
	answers  map[string]*answer // so that equal answers are the same pointer
}

type delivery struct {
	to      *groupState
	message *message
	period  int
}

type effect struct {
	next   *groupState
	answer *answer
}

func newEngines(bug modelBug, format uint32) *engines {
	e := &engines{bug: bug, env: must(lang.NewEnv()), effects: map[delivery]effect{}, answers: map[string]*answer{}}
	doc, problems := schema.Parse([]byte(modelSchema))
	if problems != nil {
		panic(fmt.Sprint(problems))
	}
	store, now := mapStore{}, millisAt(0)
	e.apply(store, entry.Encode(&entry.Format{TimeMillis: now, Version: format}))
	e.apply(store, entry.Encode(&entry.Schema{TimeMillis: now, Document: doc.Canonical()}))
	e.compiled = must(engine.OpenView(store, nil, e.env)).Compiled()
	insert := e.typed([]byte(`{"steps": [{"insert": {"table": "cells", "row": {"id": 0, "text": "''"}}}]}`))
	e.order(store, itemOf(insert, "insert"), 0)
	e.initial = e.stateOf(store)
	return e
}

func (e *engines) typed(document []byte) program.Typed {
	typed, refusal := program.ParseTransaction(document, e.compiled)
	if refusal != nil {
		panic(refusal)
	}
	return typed
}

func itemOf(t program.Typed, id string) entry.Item {
	return entry.Item{ID: entry.ID{Key: id}, Proc: int32(t.Proc), Params: t.Params, Source: t.Source}
}

// apply uses a new machine for every entry, as if the group had crashed before it.
func (e *engines) apply(store mapStore, cmd []byte) []engine.Applied {
	m := must(engine.Open(store, engine.Options{Everyone: true, Env: e.env}))
	if err := m.Apply(entry.Raw{Index: m.Position().Index + 1, Cmd: cmd}); err != nil {
		panic(err)
	}
	return must(m.Commit())
}

func (e *engines) order(store mapStore, it entry.Item, period int) outcome.Reply {
	b := entry.Batch{TimeMillis: millisAt(period), SchemaVersion: e.compiled.Version, Items: []entry.Item{it}}
	v := e.apply(store, entry.AppendBatch(nil, &b))[0].Replies[0]
	if v.Kind != outcome.Executed && v.Kind != outcome.Held {
		panic(fmt.Sprintf("%s got the reply %+v", it.Source, v))
	}
	v.Outcome.ID, v.Outcome.Result = entry.ID{}, bytes.Clone(v.Outcome.Result) // releases the machine's memory
	return v
}

func (e *engines) stateOf(store mapStore) *groupState {
	v := must(engine.OpenView(store, e.compiled, e.env))
	row := must(v.Row("cells", []string{"0"}))
	text := row.Field(slices.IndexFunc(row.Elems(), func(f value.Value) bool { return f.Kind() == value.String })).Str()
	return &groupState{store: store, view: v, text: strings.Clone(text), open: must(v.Coordinated()), parts: must(v.Prepared())}
}

func (e *engines) deliver(d delivery) effect {
	if known, ok := e.effects[d]; ok {
		return known
	}
	next, a := e.execute(d)
	key := string(must(json.Marshal(a)))
	e.answers[key] = cmp.Or(e.answers[key], &a)
	e.effects[d] = effect{next, e.answers[key]}
	return e.effects[d]
}

func (e *engines) execute(d delivery) (*groupState, answer) {
	if d.message.read != nil {
		return d.to, d.message.read(d.to, d.period)
	}
	store, it := maps.Clone(d.to.store), d.message.item
	it.ID.Key = cmp.Or(it.ID.Key, fmt.Sprint("operation-", d.to.view.Position().Revision))
	a := answer{Reply: e.order(store, it, d.period)}
	next := e.stateOf(store)
	switch {
	case e.bug == lostDecision && next.text != d.to.text && strings.HasPrefix(d.message.name, "coordinator."):
		next = d.to
	case e.bug == missingFence:
		delete(next.store, string([]byte{keyspace.Across, 'f'}))
	case e.bug == missingMark:
		next.dropMarks()
	}
	return next, a
}

// dropMarks removes the marks from the stored parts.
func (g *groupState) dropMarks() {
	for _, p := range g.parts {
		stored := participant.Encode(p)
		p.Marks = nil
		for key, record := range g.store {
			if bytes.Equal(record, stored) {
				g.store[key] = participant.Encode(p)
			}
		}
	}
}
