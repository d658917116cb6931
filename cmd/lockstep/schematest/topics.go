package schematest

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"lockstep/cmd/lockstep/testfile"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/schema/body"
	"lockstep/engine/topic"
)

// topicAction is a request to a topic, in place of a transaction.
type topicAction func(*replica) (response, error)

// topicAction reads the action if it is a request to a topic, and reports whether it is one.
func (r *reader) topicAction(a *action, fields map[string]*yaml.Node) bool {
	switch {
	case fields["append"] != nil:
		a.label, a.topic = "append", r.appendAction(fields["append"])
	case fields["consumer"] != nil:
		a.label, a.topic = "consumer", r.consumerAction(fields["consumer"])
	case fields["receive"] != nil:
		a.label, a.topic = "receive", r.receiveAction(fields["receive"])
	default:
		return false
	}
	for _, name := range testfile.SortedKeys(fields) {
		if name != a.label && name != "after" && name != "expect" {
			r.Fail(fields[name], "%s can only be combined with after and expect", a.label)
		}
	}
	return true
}

// request has the fields of a topicAction. Missing ones have zero values.
type request struct {
	r      *reader
	fields map[string]*yaml.Node
}

func (r *reader) request(n *yaml.Node, what string, required []string, optional ...string) request {
	fields := r.Fields(n, what, append(required, optional...)...)
	for _, name := range required {
		if fields[name] == nil {
			r.Fail(n, "%s needs the field %s", what, name)
		}
	}
	return request{r, fields}
}

func (q request) text(name string) string {
	if q.fields[name] == nil {
		return ""
	}
	return q.r.Text(q.fields[name], name)
}

func (q request) count(name string) int {
	n, err := strconv.Atoi(q.text(name))
	if q.fields[name] != nil && (err != nil || n < 1) {
		q.r.Fail(q.fields[name], "%s must be a whole number, at least 1", name)
	}
	return n
}

func (q request) millis(name string) int64 {
	millis, ok := schema.ParseDuration(q.text(name))
	if q.fields[name] != nil && !ok {
		q.r.Fail(q.fields[name], "%s must be a duration, such as 90s or 7d", name)
	}
	return millis
}

func (r *reader) appendAction(n *yaml.Node) topicAction {
	q := r.request(n, "append", []string{"topic", "value"}, "key", "id", "delay")
	name, draft := q.text("topic"), topic.Draft{ID: q.text("id"), Key: q.text("key"), DelayMillis: q.millis("delay")}
	if v := q.fields["value"]; v != nil {
		draft.Value = r.AppendJSON(nil, v)
	}
	return func(g *replica) (response, error) { return g.appendMessage(name, draft) }
}

func (r *reader) consumerAction(n *yaml.Node) topicAction {
	q := r.request(n, "consumer", []string{"topic", "name"}, "mode", "lease", "attempts", "dead_letters", "filter")
	ref := topic.Ref{Topic: q.text("topic"), Consumer: q.text("name")}
	config := topic.Config{
		Mode: q.text("mode"), LeaseMillis: q.millis("lease"), Attempts: q.count("attempts"),
		DeadLetters: q.text("dead_letters"), Filter: q.text("filter"),
	}
	for _, mistake := range body.ReviewFilter(config.Filter, "").Mistakes.List() {
		r.Fail(q.fields["filter"], "filter: %s", mistake.Detail)
	}
	return func(g *replica) (response, error) { return g.operate(topic.PutConsumer(ref, config, topic.From{})) }
}

func (r *reader) receiveAction(n *yaml.Node) topicAction {
	q := r.request(n, "receive", []string{"topic", "consumer"}, "max")
	ref, most := topic.Ref{Topic: q.text("topic"), Consumer: q.text("consumer")}, q.count("max")
	return func(g *replica) (response, error) { return g.receive(ref, most) }
}

// operate applies an operation on topics in its own entry.
func (r *replica) operate(op program.Typed) (response, error) {
	if len(r.machine.Compiled().Topics) == 0 {
		return response{Status: refused, Code: topic.CodeUnknownTopic, Message: "the schema has no topics"}, nil
	}
	return r.apply(op)
}

// apply applies any operation in its own entry.
func (r *replica) apply(op program.Typed) (response, error) {
	compiled := r.machine.Compiled()
	r.given++
	v, err := r.order(entry.AppendBatch(nil, &entry.Batch{
		Origin: r.origin(), TimeMillis: r.stamp.millis, Seed: r.stamp.seed, SchemaVersion: compiled.Version,
		Items: []entry.Item{{ID: entry.ID{Session: givenSession, Counter: r.given}, Proc: int32(op.Proc), Params: op.Params, Source: op.Source}},
	}))
	if err != nil {
		return response{}, err
	}
	return reply(v)
}

func (r *replica) appendMessage(name string, draft topic.Draft) (response, error) {
	if t := r.machine.Compiled().Topic(name); t != nil {
		stored, problem := t.Normalize(nil, draft.Value)
		if problem != nil {
			return response{Status: refused, Code: program.CodeInvalid, Message: "value" + strings.ReplaceAll(problem.Pointer, "/", ".") + " " + problem.Reason}, nil
		}
		draft.Value = stored
	}
	return r.operate(topic.Append(name, []topic.Draft{draft}))
}

// delivery is a received message, without the fields that depend on revisions.
type delivery struct {
	Key     string          `json:"key,omitempty"`
	Value   json.RawMessage `json:"value"`
	Attempt int             `json:"attempt"`
}

// receive leases messages and keeps their receipts. Its result is a list of deliveries.
func (r *replica) receive(ref topic.Ref, most int) (response, error) {
	received := topic.Received{More: true}
	for received.More && len(received.Offsets) == 0 {
		got, err := r.operate(topic.Receive(ref, most, 0))
		if err != nil || got.Status != committed {
			return got, err
		}
		received = topic.Received{}
		if err := json.Unmarshal(got.Result, &received); err != nil {
			return response{}, err
		}
	}
	v, err := r.view()
	if err != nil {
		return response{}, err
	}
	all, err := v.Topics().Deliveries(ref, &received)
	if err != nil {
		return response{}, err
	}
	list := []delivery{}
	for _, d := range all {
		list, r.receipts = append(list, delivery{d.Key, d.Value, d.Attempt}), append(r.receipts, d.Receipt)
	}
	result, err := json.Marshal(list)
	return response{Status: committed, Result: result}, err
}

var receiptName = regexp.MustCompile(`"\$receipt([1-9][0-9]{0,8})"`)

// withReceipts returns an action's document with the real receipts in place of their names.
func (r *testRun) withReceipts(a *action) []byte {
	if len(r.under.compiled.Topics) == 0 {
		return a.doc
	}
	return receiptName.ReplaceAllFunc(a.doc, func(name []byte) []byte {
		n, _ := strconv.Atoi(string(receiptName.FindSubmatch(name)[1]))
		if n > len(r.replica.receipts) {
			r.reader.Fail(a.node, "there is no %s; messages received so far: %d", name, len(r.replica.receipts))
			return name
		}
		return testfile.QuoteJSON(nil, r.replica.receipts[n-1])
	})
}

// keepHouse does what a primary does until a time: it ends leases and delays, and trims topics.
func (r *replica) keepHouse(untilMillis int64) error {
	for len(r.machine.Compiled().Topics) > 0 {
		v, err := r.view()
		if err != nil {
			return err
		}
		op, atMillis, err := v.Topics().Due()
		if err != nil || atMillis == 0 || atMillis > untilMillis {
			return err
		}
		r.stamp.millis = max(r.stamp.millis, atMillis)
		got, err := r.operate(op)
		if err != nil {
			return err
		}
		if got.Status != committed {
			return fmt.Errorf("housekeeping of topics: %s", got)
		}
	}
	return nil
}
