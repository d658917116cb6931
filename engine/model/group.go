package model

import (
	"encoding/json"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"
)

// Group is the whole state of a group.
type Group struct {
	Revision   int64
	millis     int64 // the latest timestamp so far
	schema     string
	pending    []byte // the document of a schema change in progress
	broken     bool   // a row has violated it since it began
	tables     map[string]*Table
	procedures map[string]*procedure
	outcomes   map[string]recorded // by id
	source     *source
	epoch      int64            // the last one
	tasks      map[string]int64 // the epoch under which each task is held
	// Assigned has the last assignments of each task, oldest first.
	Assigned map[string][]string
	// Emitted has the messages of committed transactions in order: the revision, the
	// topic and the value.
	Emitted []string
	// Used counts the steps, operators and functions that were executed.
	Used map[string]int
}

type recorded struct {
	document string
	outcome  Outcome
}

// assignmentsKept is the number of assignments that are remembered for each task.
const assignmentsKept = 32

// Outcome is the result of a transaction.
type Outcome struct {
	Revision, Millis    int64
	Committed           bool
	Code, Step, Message string
	Result              string // JSON
}

// Reply says what happened to an item of the log.
type Reply int

const (
	Executed  Reply = iota
	Duplicate       // it was executed before, with this outcome
	KeyReused       // its id was used for another document
)

// NewGroup returns a group without a schema.
func NewGroup() *Group {
	return &Group{tables: map[string]*Table{}, procedures: map[string]*procedure{}, outcomes: map[string]recorded{},
		source: newSource(), tasks: map[string]int64{}, Assigned: map[string][]string{}, Used: map[string]int{}}
}

// advance moves the time to that of an entry. It never goes back.
func (g *Group) advance(millis int64) { g.millis = max(g.millis, millis) }

func (g *Group) now() time.Time { return time.UnixMilli(g.millis).UTC() }

// Entry has what all items of a log entry share.
type Entry struct {
	Millis int64
	Seed   [16]byte
}

// Execute executes a transaction. name is its id.
func (g *Group) Execute(e Entry, name string, doc []byte) (Outcome, Reply) {
	g.advance(e.Millis)
	d := object(parseJSON(doc))
	delete(d, "id")
	canonical := JSON(canonical(d))
	if r, ok := g.outcomes[name]; ok {
		if r.document != canonical {
			return Outcome{}, KeyReused
		}
		return r.outcome, Duplicate
	}
	g.Revision++
	before := g.tables
	g.tables = maps.Clone(before)
	for name, t := range g.tables {
		g.tables[name] = t.clone()
	}
	x := &run{g: g, before: before, tx: &tx{id: name, revision: g.Revision, now: g.now(), seed: e.Seed}}
	o := x.program(d)
	o.Revision, o.Millis = g.Revision, g.millis
	if o.Committed {
		for _, m := range x.emitted {
			g.Emitted = append(g.Emitted, strconv.FormatInt(g.Revision, 10)+" "+m)
		}
	} else {
		g.tables = before
	}
	g.outcomes[name] = recorded{canonical, o}
	g.watch()
	return o, Executed
}

// Assign assigns a task to a holder, or revokes it, and records that in Assigned. It
// fails unless the epoch is the group's last one plus one.
func (g *Group) Assign(millis int64, task string, holder uint64, epoch int64, reason string) bool {
	g.advance(millis)
	if epoch != g.epoch+1 {
		return false
	}
	g.epoch = epoch
	held := holder != 0
	list := append(g.Assigned[task], fmt.Sprintf("%d under %d since %d: %s", holder, epoch, g.millis, reason))
	g.Assigned[task] = list[max(0, len(list)-assignmentsKept):]
	delete(g.tasks, task)
	if held {
		g.tasks[task] = epoch
	}
	return true
}

// Query runs read-only steps, or a read-only procedure.
func (g *Group) Query(doc []byte) Outcome {
	x := &run{g: g, before: g.tables, tx: &tx{revision: g.Revision, now: g.now()}}
	return x.program(object(parseJSON(doc)))
}

// Rows returns the rows of a table in key order, each as JSON.
func (g *Group) Rows(table string) []string {
	var out []string
	if t := g.tables[table]; t != nil {
		for _, row := range t.sorted(nil) {
			out = append(out, JSON(row))
		}
	}
	return out
}

// program runs a document: a procedure call, or inline steps.
func (x *run) program(d map[string]any) (o Outcome) {
	p := &procedure{steps: list(d["steps"]), returns: d["return"]}
	if name, ok := d["procedure"].(string); ok {
		p = x.g.procedures[name]
	} else {
		p.params = inlineParams(object(d["params"]), object(d["types"]))
	}
	result, abort := try(func() any {
		params := decode(mapOrEmpty(d["params"]), p.params)
		x.scope = x.scope.with("params", params, p.params)
		x.steps(p.steps, "steps")
		x.at = "return"
		return x.value(p.returns, nil, nil)
	})
	if abort != nil {
		return Outcome{Code: abort.Code, Message: abort.Message, Step: x.at}
	}
	return Outcome{Committed: true, Result: JSON(result)}
}

func mapOrEmpty(v any) map[string]any {
	if m := object(v); m != nil {
		return m
	}
	return map[string]any{}
}

// inlineParams returns the types of an inline transaction's params: the declared ones,
// and for others those of their JSON values.
func inlineParams(params, types map[string]any) *Type {
	declared := map[string]any{}
	for name, v := range params {
		switch v := v.(type) {
		case json.Number:
			declared[name] = kindName(fromJSON(v, false))
		case string:
			declared[name] = "string"
		case bool:
			declared[name] = "bool"
		case nil:
			declared[name+"?"] = "json"
		default:
			declared[name] = "json"
		}
	}
	for name, t := range types {
		base := strings.TrimSuffix(name, "?")
		delete(declared, base)
		delete(declared, base+"?")
		declared[name] = t
	}
	return objectType(declared, "params")
}
