package topic_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/store"
	"lockstep/engine/topic"
)

const (
	second = 1000
	hour   = 3600 * second
)

var worker = topic.Ref{Topic: "jobs", Consumer: "worker"}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func same[T any](t testing.TB, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("%s: got %+v, want %+v", what, got, want)
	}
}

type disk struct{ *store.Store }

func (d disk) NewIter(lo, hi []byte) keyspace.Iterator { return d.Store.NewIter(lo, hi) }
func (d disk) NewBatch() keyspace.Batch                { return d.Store.NewBatch() }

func newDisk(t testing.TB) disk {
	s := must(store.Open(store.Options{Dir: "copy", FS: vfs.NewMem(), MemTableBytes: 8 << 20, TableEnd: engine.TableEnd}))
	t.Cleanup(func() { check(s.Close()) })
	return disk{s}
}

// group is a machine on a real store that commits after every entry.
type group struct {
	*engine.Machine
	t      testing.TB
	env    *lang.Env
	disk   disk
	log    [][]byte
	now    int64
	caller string
}

func newGroup(t testing.TB, topics string) *group {
	g := &group{t: t, env: must(lang.NewEnv()), disk: newDisk(t), now: 1_800_000_000_000}
	g.Machine = must(engine.Open(g.disk, engine.Options{Everyone: true, Env: g.env}))
	g.apply(entry.Encode(&entry.Format{TimeMillis: g.now, Version: engine.FormatServices}))
	g.declare(topics)
	return g
}

func (g *group) declare(topics string) {
	doc, problems := schema.Parse([]byte("tables: {t: {columns: {id: {type: int}}, key: [id]}}\ntopics: {" + topics + "}"))
	same(g.t, "problems", problems, nil)
	same(g.t, "refusal", g.apply(entry.Encode(&entry.Schema{TimeMillis: g.now, Document: doc.Canonical()})).Message, "")
}

func (g *group) apply(cmd []byte) outcome.Outcome {
	g.log = append(g.log, cmd)
	check(g.Apply(entry.Raw{Index: uint64(len(g.log)), Cmd: cmd}))
	v := must(g.Commit())[0].Replies[0]
	same(g.t, "reply", v.Kind, outcome.Executed)
	return v.Outcome
}

func (g *group) try(op program.Typed) outcome.Outcome {
	id := entry.ID{Session: 1, Counter: uint64(len(g.log)), Caller: g.caller}
	items := []entry.Item{{ID: id, Token: g.caller, Proc: -1, Source: op.Source, Params: op.Params}}
	return g.apply(entry.AppendBatch(nil, &entry.Batch{TimeMillis: g.now, SchemaVersion: g.Position().Schema, Items: items}))
}

func result[T any](g *group, op program.Typed) (v T) {
	g.t.Helper()
	o := g.try(op)
	same(g.t, "abort", o.Code+o.Message, "")
	check(json.Unmarshal(o.Result, &v))
	return v
}

func (g *group) do(op program.Typed) { result[any](g, op) }

func (g *group) steps(format string, args ...any) program.Typed {
	typed, refusal := program.ParseTransaction(fmt.Appendf(nil, `{"steps": [`+format+`]}`, args...), g.Compiled())
	same(g.t, "refusal", refusal, nil)
	return typed
}

func (g *group) read() *topic.Reader {
	return must(engine.OpenView(g.disk, g.Compiled(), g.env)).Topics()
}

func (g *group) status() topic.ConsumerStatus { return must(g.read().Consumer(worker)) }

func (g *group) consume(cfg topic.Config) { g.do(topic.PutConsumer(worker, cfg, topic.From{})) }

func copies(n int, key, value string) (all []topic.Draft) {
	for range n {
		all = append(all, topic.Draft{Key: key, Value: []byte(value)})
	}
	return all
}

func (g *group) send(n int, key, value string) { g.do(topic.Append("jobs", copies(n, key, value))) }

func (g *group) receive(limit int) []topic.Delivery {
	for {
		if got := result[topic.Received](g, topic.Receive(worker, limit, 0)); len(got.Offsets) > 0 || !got.More {
			return must(g.read().Deliveries(worker, &got))
		}
	}
}

func receipts(deliveries []topic.Delivery) (all []string) {
	for _, d := range deliveries {
		all = append(all, d.Receipt)
	}
	return all
}

// pass lets time pass, logs housekeeping as a primary does, and returns the number of entries.
func (g *group) pass(millis int64) (entries int) {
	for end := g.now + millis; entries < 1000; entries++ {
		op, at, err := g.read().Due()
		if check(err); at == 0 || at > end {
			g.now = end
			return entries
		}
		g.now = max(g.now, at)
		g.do(op)
	}
	panic("housekeeping does not end")
}

// records counts the records of all topics. Their two key spaces begin at 0x0a.
func (g *group) records() (n int) {
	it := g.disk.NewIter([]byte{0x0a}, []byte{0x0c})
	for ok := it.First(); ok; ok = it.Next() {
		n++
	}
	check(it.Close())
	return n
}
