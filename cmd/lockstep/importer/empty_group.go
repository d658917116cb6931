package importer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/store"
	"lockstep/router/client"
	"lockstep/router/zones"
)

// maxKeptEntries limits the memory for the outcomes that an EmptyGroup records. It starts afresh then.
const maxKeptEntries = 200

// EmptyGroup is the Client for a dry run of a table that doesn't exist yet. It is the real engine, in memory.
type EmptyGroup struct {
	Client // a dry run needs only Import and Sequences

	schema  []byte
	store   *store.Store
	machine *engine.Machine
	index   uint64
}

type memory struct{ *store.Store }

func (m memory) NewIter(lo, hi []byte) keyspace.Iterator { return m.Store.NewIter(lo, hi) }
func (m memory) NewBatch() keyspace.Batch                { return m.Store.NewBatch() }

// NewEmptyGroup returns a group with the tables of a matcher's schema.
func NewEmptyGroup(m *Matcher) (*EmptyGroup, error) {
	var parts Parts
	if err := json.Unmarshal(m.document, &parts); err != nil {
		return nil, err
	}
	text, err := json.Marshal(parts.Tables(slices.Collect(maps.Keys(parts["tables"]))))
	if err != nil {
		return nil, err
	}
	doc, problems := zones.ParseSchema(text)
	if len(problems) > 0 {
		return nil, fmt.Errorf("%s", problems[0])
	}
	g := &EmptyGroup{schema: doc.Meaning()}
	if err := g.open(); err != nil {
		g.Close()
		return nil, err
	}
	return g, nil
}

func (g *EmptyGroup) open() error {
	g.Close()
	env, err := lang.NewEnv()
	if err == nil {
		g.store, err = store.Open(store.Options{Dir: "dry-run", InMemory: true, MemTableBytes: store.MinMemTableBytes})
	}
	if err == nil {
		g.machine, err = engine.Open(memory{g.store}, engine.Options{Everyone: true, Env: env})
	}
	if err == nil {
		_, err = g.apply(entry.Encode(&entry.Format{Origin: g.origin(), Version: engine.NewestFormat}))
	}
	if err == nil {
		_, err = g.apply(entry.Encode(&entry.Schema{Origin: g.origin(), Document: g.schema}))
	}
	return err
}

// Close frees the group's memory.
func (g *EmptyGroup) Close() {
	if g.store != nil {
		_ = g.store.Close() // nothing in it is wanted
	}
	g.store, g.index = nil, 0
}

func (g *EmptyGroup) origin() entry.Origin { return entry.Origin{Proposer: 1, Sequence: g.index + 1} }

func (g *EmptyGroup) apply(cmd []byte) (result []byte, err error) {
	g.index++
	if err := g.machine.Apply(entry.Raw{Index: g.index, Cmd: cmd}); err != nil {
		return nil, err
	}
	done, err := g.machine.Commit()
	if err != nil || len(done) != 1 || len(done[0].Replies) != 1 {
		return nil, errors.Join(err, errors.New("the engine gave no reply"))
	}
	o := done[0].Replies[0].Outcome
	if !o.Committed {
		return nil, &client.Problem{Status: http.StatusConflict, Code: o.Code, Detail: o.Message, Outcome: client.NotApplied}
	}
	return o.Result, nil
}

// Import implements Client.
func (g *EmptyGroup) Import(_ context.Context, _ string, b *client.ImportBatch) (*client.ImportResult, error) {
	head, err := json.Marshal(b)
	if err == nil && g.index > maxKeptEntries {
		err = g.open()
	}
	if err != nil {
		return nil, err
	}
	compiled := g.machine.Compiled()
	typed, refused := program.ParseTransaction(fmt.Appendf(nil, `{"import":%s,"rows":%s}}`, head[:len(head)-1], b.Rows), compiled)
	if refused != nil {
		return nil, &client.Problem{Status: refused.Status, Code: refused.Code, Detail: refused.Detail, Outcome: client.NotApplied}
	}
	text, err := g.apply(entry.AppendBatch(nil, &entry.Batch{
		Origin: g.origin(), TimeMillis: time.Now().UnixMilli(), SchemaVersion: compiled.Version,
		Items: []entry.Item{{ID: entry.ParseID(client.NewID()), Proc: int32(typed.Proc), Params: typed.Params, Source: typed.Source}},
	}))
	if err != nil {
		return nil, err
	}
	result := &client.ImportResult{}
	return result, json.Unmarshal(text, result)
}

// Sequences implements Client.
func (g *EmptyGroup) Sequences(_ context.Context, _, table string) (map[string]int64, error) {
	t, counters := g.machine.Compiled().Table(table), map[string]int64{}
	for _, name := range t.Names(t.Sequences) {
		counters[name] = 0
	}
	return counters, nil
}
