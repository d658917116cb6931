package schematest

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/store"
	"lockstep/engine/value"
)

// pageRows is how many rows of a table are read at a time.
const pageRows = 1000

// replica is a group's only replica: the real engine on an in-memory store.
type replica struct {
	env      *lang.Env
	store    *store.Store
	machine  *engine.Machine
	stamp    stamp
	index    uint64
	sequence uint64
	epoch    uint64               // of the latest task assignment
	known    uint64               // version of the access table
	given    uint64               // number of given rows and operations so far
	receipts []string             // of the messages received so far
	trace    func(*program.Trace) // of the procedure that runs, or nil
}

// The ids of given rows and operations use a separate session, so that they never collide with a test's ids.
const (
	session      = 1
	givenSession = 2
)

// memory lets the machine use a store.
type memory struct{ *store.Store }

func (m memory) NewIter(lo, hi []byte) keyspace.Iterator { return m.Store.NewIter(lo, hi) }
func (m memory) NewBatch() keyspace.Batch                { return m.Store.NewBatch() }

// newReplica creates a replica with a schema that is known to be valid.
func newReplica(env *lang.Env, under *underTest, s stamp) (*replica, error) {
	st, err := store.Open(store.Options{Dir: "copy", InMemory: true, MemTableBytes: store.MinMemTableBytes})
	if err != nil {
		return nil, err
	}
	r := &replica{env: env, store: st, stamp: s}
	r.machine, err = engine.Open(memory{st}, engine.Options{Local: session, Env: env, Trace: r.onTrace})
	if err == nil && (under.initial || len(under.compiled.Topics) > 0 || under.compiled.MakesCalls() || under.compiled.ExpiresRows()) {
		_, err = r.order(entry.Encode(&entry.Format{Origin: r.origin(), TimeMillis: s.millis, Version: engine.NewestFormat}))
	} else if err == nil && under.language != env.Version() {
		_, err = r.order(entry.Encode(&entry.Language{Origin: r.origin(), TimeMillis: s.millis, Version: under.language}))
	}
	if err == nil {
		e := entry.Schema{Origin: r.origin(), TimeMillis: s.millis, Document: under.doc.Meaning()}
		_, err = r.order(entry.Encode(&e))
	}
	if err != nil {
		return nil, errors.Join(err, st.Close())
	}
	return r, nil
}

// onTrace passes on a procedure's trace.
func (r *replica) onTrace(t *program.Trace) {
	if r.trace != nil {
		r.trace(t)
	}
}

func (r *replica) close() error { return r.store.Close() }

func (r *replica) origin() entry.Origin {
	r.sequence++
	return entry.Origin{Proposer: session, Sequence: r.sequence}
}

// order applies one entry and returns the reply to its only item.
func (r *replica) order(cmd []byte) (outcome.Reply, error) {
	r.index++
	if err := r.machine.Apply(entry.Raw{Index: r.index, Cmd: cmd}); err != nil {
		return outcome.Reply{}, err
	}
	done, err := r.machine.Commit()
	if err != nil {
		return outcome.Reply{}, err
	}
	if len(done) != 1 || len(done[0].Replies) != 1 {
		return outcome.Reply{}, fmt.Errorf("the engine gave no reply to entry %d", r.index)
	}
	return done[0].Replies[0], nil
}

// response is the outcome of a transaction or a query.
type response struct {
	Status  string          `json:"status"` // committed, aborted, refused, or answered for a query
	Result  json.RawMessage `json:"result,omitempty"`
	Code    string          `json:"code,omitempty"`
	Step    string          `json:"step,omitempty"`
	Message string          `json:"message,omitempty"`

	Emitted []message `json:"emitted,omitempty"`

	again bool // a duplicate, so nothing was executed
}

// message is a message that a transaction emitted to the change feed.
type message struct {
	Topic string          `json:"topic"`
	Value json.RawMessage `json:"value"`
}

const (
	committed = "committed"
	answered  = "answered"
	aborted   = "aborted"
	refused   = "refused"
)

func refusal(r *program.Refusal) response {
	return response{Status: refused, Code: r.Code, Message: r.Detail}
}

func abort(a *program.Abort) response {
	return response{Status: aborted, Code: a.Code, Step: a.Step, Message: a.Message}
}

// transact applies one transaction in its own entry.
func (r *replica) transact(doc []byte, id string, by identity) (response, error) {
	if detail := entry.CheckKey(id); detail != "" {
		return response{Status: refused, Code: program.CodeMalformed, Message: detail}, nil
	}
	compiled := r.machine.Compiled()
	typed, refused := program.ParseTransaction(doc, compiled)
	if refused != nil {
		return refusal(refused), nil
	}
	_, fingerprint, err := new(value.Canonicalizer).Fingerprints(doc)
	if err != nil {
		return response{}, err
	}
	b := entry.Batch{Origin: r.origin(), TimeMillis: r.stamp.millis, Seed: r.stamp.seed, SchemaVersion: compiled.Version, Items: []entry.Item{{
		ID: entry.ParseID(id), Fingerprint: fingerprint, Proc: int32(typed.Proc), Params: typed.Params, Source: typed.Source,
	}}}
	if by.name != "" {
		b.Called, b.Items[0].ID.Caller, b.Items[0].Token = true, by.who().Name, by.who().Token
		if err := r.introduce(by); err != nil {
			return response{}, err
		}
	}
	v, err := r.order(entry.AppendBatch(nil, &b))
	if err != nil {
		return response{}, err
	}
	got, err := reply(v)
	if err == nil && by.role != nil {
		err = r.introduce(identity{}) // the test's other actions need no rights
	}
	if err == nil && got.Status == committed {
		got.Emitted, err = r.emitted(v.Outcome.Revision)
	}
	return got, err
}

// emitted reads the messages of the transaction at a revision.
func (r *replica) emitted(revision uint64) (list []message, err error) {
	v, err := r.view()
	if err != nil {
		return nil, err
	}
	all, _, err := v.Emitted(revision-1, 1)
	if err != nil || len(all) == 0 || all[0].Revision != revision {
		return nil, err
	}
	for _, m := range all[0].Messages {
		list = append(list, message{m.Topic, m.Value})
	}
	return list, nil
}

// assign gives a task to a node under the group's next epoch.
func (r *replica) assign(task string) error {
	r.epoch++
	a := entry.Assign{Origin: r.origin(), TimeMillis: r.stamp.millis, Task: task, Holder: session, Epoch: r.epoch, Reason: entry.ReasonNormal}
	v, err := r.order(entry.Encode(&a))
	if err == nil && !v.Outcome.Committed {
		err = fmt.Errorf("assigning %s: %s", task, v.Outcome.Message)
	}
	return err
}

func reply(v outcome.Reply) (response, error) {
	o, again := &v.Outcome, v.Kind == outcome.Duplicate
	switch v.Kind {
	case outcome.Executed, outcome.Duplicate:
		if o.Committed {
			return response{Status: committed, Result: append(json.RawMessage(nil), o.Result...), again: again}, nil
		}
		return response{Status: aborted, Code: strings.Clone(o.Code), Step: strings.Clone(o.Step), Message: strings.Clone(o.Message), again: again}, nil
	case outcome.Used:
		return response{Status: refused, Code: entry.CodeIDUsed, Message: "the id was used, and nothing ran now"}, nil
	case outcome.KeyReused:
		return response{Status: refused, Code: "idempotency_key_reused", Message: "the id was used with another document"}, nil
	}
	return response{}, fmt.Errorf("the engine gave a reply of kind %d", v.Kind)
}

// query runs a query on the current state.
func (r *replica) query(doc []byte, by identity) (response, error) {
	p, params, refused := program.ParseQuery(doc, r.machine.Compiled())
	if refused != nil {
		return refusal(refused), nil
	}
	v, err := r.view()
	if err != nil {
		return response{}, err
	}
	o := engine.QueryOptions{Explain: true, NowMillis: r.stamp.millis}
	refusal, err := by.guard(v, p, params, &o)
	if refusal != nil {
		return abort(refusal), err
	}
	a, failed := v.Run(p, params, o)
	if refusal := access.Denied(failed); refusal != nil {
		return abort(refusal), err
	}
	if err = errors.Join(err, failed); err != nil {
		return response{}, err
	}
	r.onTrace(a.Trace)
	if a.Abort != nil {
		return abort(a.Abort), nil
	}
	return response{Status: answered, Result: value.AppendJSON(nil, a.Result)}, nil
}

func (r *replica) view() (*engine.View, error) {
	return engine.OpenView(memory{r.store}, r.machine.Compiled(), r.env)
}

// rows reads a whole table in key order.
func (r *replica) rows(table string) (rows []value.Value, err error) {
	v, err := r.view()
	if err != nil {
		return nil, err
	}
	for after := ""; ; {
		page, err := v.Page(table, engine.PageOptions{Limit: pageRows, After: after})
		if err != nil {
			return nil, err
		}
		rows = append(rows, page.Rows...)
		if after = page.Next; after == "" {
			return rows, nil
		}
	}
}

// moveTo advances the time of the next entry.
func (r *replica) moveTo(until int64) error {
	err := r.keepHouse(until)
	r.stamp.millis = until
	return err
}

// insert adds a given row with an inline transaction, so that checks and defaults apply.
func (r *replica) insert(t *schema.Table, columns []string, row map[string]json.RawMessage) (response, error) {
	type object = map[string]any
	set, params, types := object{}, object{}, object{}
	for _, name := range columns {
		if string(row[name]) == "null" {
			set[name] = nil
			continue
		}
		at, _ := t.Column(name)
		set[name], params[name], types[name] = "params."+name, row[name], t.Columns[at].Type.Kind.String()
	}
	doc, err := json.Marshal(object{
		"steps":  []object{{"insert": object{"table": t.Name, "row": set}}},
		"params": params, "types": types,
	})
	if err != nil {
		return response{}, err
	}
	r.given++
	return r.transact(doc, entry.ID{Session: givenSession, Counter: r.given}.String(), identity{})
}
