package model_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/engine/entry"
	"lockstep/engine/model"
	"lockstep/engine/program"
	"lockstep/engine/timer"
	"lockstep/engine/topic"
	"lockstep/engine/value"
)

// operation is one of the primary, as the engine has executed it.
type operation struct {
	model.Entry
	id     string
	result string // or the code of its abort
}

func (p *pair) operate(what string, t program.Typed) operation {
	b, e := p.newBatch()
	id := p.newID()
	b.Items = []entry.Item{{ID: id, Fingerprint: t.Fingerprint(), Proc: int32(t.Proc), Source: t.Source, Params: t.Params}}
	p.tell("%s at %d", what, p.millis)
	o := p.apply(entry.AppendBatch(nil, b))[0].Outcome
	return operation{e, id.String(), cmp.Or(o.Code, strings.Trim(string(o.Result), `"`))}
}

// agreeOn compares the result of an operation, and the state after it.
func (p *pair) agreeOn(what string, op operation, want string) {
	p.compareState()
	p.same(what, []string{op.result}, []string{want})
	if !strings.ContainsAny(want, "0123456789") {
		p.seen[what+": "+want]++
	}
}

// timers does some work of the primary, and also tries what is not due.
func (p *pair) timers() {
	calls := p.view().Timers().Calls("", 100, false)
	for _, i := range p.g.rng.Perm(len(calls))[:min(len(calls), 4)] {
		if c := calls[i]; !c.Failed() && c.AtMillis < p.millis+1000 || p.g.one(10) {
			op := p.operate("call "+c.ID, timer.MakeCall(c.ID))
			p.agreeOn("delayed call", op, p.model.MakeCall(op.Entry, op.id, c.ID))
		}
	}
	for _, s := range p.view().Timers().Schedules() {
		p.runSchedule(s)
	}
	if t, rows := evenly(p.g, p.schema.tables), 1+p.g.upTo(2); t.expires != "" && p.g.one(2) {
		op := p.operate("expire "+t.name, timer.Expire(t.name, rows))
		p.agreeOn("expiry", op, p.model.Expire(op.Entry, t.name, rows))
	}
}

func (p *pair) runSchedule(s *timer.Schedule) {
	switch r := s.Unfinished(); {
	case p.g.one(10):
		op := p.operate("start "+s.Name, timer.Start(s.Name))
		p.agreeOn("extra run", op, p.model.Start(op.Entry, s.Name))
	case r != nil:
		rows := 1 + p.g.upTo(3)
		op := p.operate(fmt.Sprint("continue ", s.Name, " with ", rows), timer.Continue(s.Name, r.DueMillis, rows))
		p.agreeOn("schedule", op, p.model.Continue(op.Entry, op.id, s.Name, rows))
	default:
		after, due := s.LastDueMillis, s.LastDueMillis/1000*1000+1000
		if p.g.one(15) {
			after -= 1000
		}
		op := p.operate("run "+s.Name, timer.RunSchedule(s.Name, after, due))
		p.agreeOn("schedule", op, p.model.RunSchedule(op.Entry, op.id, s.Name, after, due))
	}
}

func attemptsOf(dueMillis int64, a timer.Attempts) model.Attempts {
	return model.Attempts{DueMillis: dueMillis, NextMillis: a.AtMillis, Aborted: a.Aborted, Code: a.Code, Step: a.Step, Message: a.Message}
}

func (p *pair) compareTimers(r *timer.Reader) {
	var calls []string
	r.EachCall(func(c *timer.Delayed) bool {
		what := "a row"
		if c.Row == nil {
			what = c.Procedure + " " + string(value.AppendJSON(nil, c.Params))
		}
		calls = append(calls, fmt.Sprintf("%q %s %v", c.ID, what, attemptsOf(c.DueMillis, c.Attempts)))
		return true
	})
	p.same("delayed calls", calls, p.model.Calls())
	var got, want []string
	for _, s := range r.Schedules() {
		var last timer.Run
		if len(s.Runs) > 0 {
			last = s.Runs[0]
		}
		rows := []int64{last.Rows.Called, last.Rows.Waiting, last.Rows.Failed, last.Rows.Skipped}
		got = append(got, fmt.Sprint(s.Name, " ", s.LastDueMillis, attemptsOf(last.DueMillis, last.Attempts), rows))
	}
	for _, name := range slices.Sorted(maps.Keys(p.model.Schedules)) {
		s := p.model.Schedules[name]
		want = append(want, fmt.Sprint(name, " ", s.LastDueMillis, s.Run, p.model.Progress(s)))
	}
	p.check(r.Err())
	p.same("schedules", got, want)
}

func (p *pair) addConsumers() {
	for _, name := range topicNames {
		put := topic.PutConsumer(topic.Ref{Topic: name, Consumer: model.Consumer}, topic.Config{LeaseMillis: topic.MaxLeaseMillis}, topic.From{})
		p.model.Tick(p.operate("consumer of "+name, put).Entry)
	}
}

// receive gets receipts for later transactions.
func (p *pair) receive() {
	ref := topic.Ref{Topic: pick(p.g, topicNames), Consumer: model.Consumer}
	op := p.operate("receive from "+ref.Topic, topic.Receive(ref, topic.MaxBatch, 0))
	var received topic.Received
	p.check(json.Unmarshal([]byte(op.result), &received))
	deliveries, err := p.view().Topics().Deliveries(ref, &received)
	p.check(err)
	var got []string
	for _, d := range deliveries {
		got = append(got, d.Receipt)
	}
	p.same("receipts", got, p.model.Receive(op.Entry, ref.Topic))
	p.g.receipts = append(got, p.g.receipts[:min(len(p.g.receipts), 5)]...)
}

// compareMessages compares the change feed and the topics.
func (p *pair) compareMessages() {
	v := p.view()
	list, _, err := v.Emitted(0, 1_000_000)
	p.check(err)
	var got []string
	for _, e := range list {
		for _, m := range e.Messages {
			got = append(got, fmt.Sprintf("%d %s %s", e.Revision, m.Topic, m.Value))
		}
	}
	p.same("emitted", got, p.model.Emitted)
	for _, name := range topicNames {
		got = nil
		for more := true; more; {
			messages, err := v.Topics().Read(name, uint64(len(got)), topic.MaxBatch)
			p.check(err)
			for _, m := range messages {
				got = append(got, fmt.Sprintf("%d %d %d+%d %q %s", m.Offset, m.Revision, m.TimeMillis, m.DelayMillis, m.Key, m.Value))
			}
			more = len(messages) > 0
		}
		p.same("topic "+name, got, p.model.Messages(name))
	}
}
