package engine_test

import (
	"encoding/json"

	"lockstep/engine"
	"lockstep/engine/program"
	"lockstep/engine/topic"
)

// ackAndReceive passes messages through the filtering consumer until it has no more, and counts them.
func (m *mix) ackAndReceive(got []topic.Delivery) (count int) {
	for more := true; more; more = len(got) > 0 {
		var receipts []string
		for _, d := range got {
			m.matched[string(d.Value)], receipts = true, append(receipts, d.Receipt)
		}
		op := topic.AckAndReceive(filtered, receipts, 3, 0)
		if o := m.run("ann", op).Outcome; o.Committed {
			m.fail(ruleRights, "ann acknowledged as another consumer: %+v", o)
		}
		o := m.run("root", op).Outcome
		if o.Committed != (m.barrier == "") {
			m.fail(rulePauses, "with the barrier %q, acknowledging and receiving got %+v", m.barrier, o)
		}
		var both topic.AckedAndReceived
		if json.Unmarshal(o.Result, &both) != nil {
			break
		}
		if count += len(got); both.Count != len(got) {
			m.t.Fatalf("the receipts %q gave %+v", receipts, both)
		}
		got = orFail(m.view().Topics().Deliveries(filtered, &both.Received))
	}
	return count
}

// lease receives messages for billing. Sometimes ann asks only for untried ones, as a push worker does.
func (m *mix) lease() []topic.Delivery {
	if m.step%3 > 0 || m.machine.Position().Format < engine.FormatGuards {
		got, _ := m.receive(billing)
		return got
	}
	if o := m.run("ann", topic.ReceiveUntried(filtered, 10, 0, false)).Outcome; o.Committed {
		m.fail(ruleRights, "ann received as another consumer: %+v", o)
	}
	o := m.run("ann", topic.ReceiveUntried(billing, 10, 0, true)).Outcome
	if o.Committed != (m.barrier == "") {
		m.fail(rulePauses, "with the barrier %q, a receive of untried messages got %+v", m.barrier, o)
	}
	var got topic.Received
	if json.Unmarshal(o.Result, &got) != nil {
		return nil
	}
	all := orFail(m.view().Topics().Deliveries(billing, &got))
	for _, d := range all {
		if d.Attempt != 1 {
			m.t.Fatalf("an untried message is %+v", d)
		}
	}
	return all
}

// discardDead gives up the oldest dead message. The callers take turns.
func (m *mix) discardDead() {
	dead, _, err := m.view().Topics().DeadMessages(billing, 0, 1)
	if err != nil {
		m.t.Fatal(err)
	}
	if len(dead) == 0 || m.machine.Position().Format < engine.FormatGuards {
		return
	}
	count := func() uint64 { return orFail(m.view().Topics().Consumer(billing)).Dead }
	by, before := []string{"root", "ann"}[m.step%2], count()
	o := m.run(by, topic.Discard(billing, []uint64{dead[0].Offset})).Outcome
	switch {
	case o.Committed != (count() == before-1):
		m.t.Fatalf("%d dead messages became %d by %+v", before, count(), o)
	case o.Committed && by == "ann":
		m.fail(ruleRights, "ann discarded the dead message %s", dead[0].ID)
	case o.Committed && m.barrier != "":
		m.fail(rulePauses, "a dead message was discarded during a barrier")
	case o.Code == program.CodeConflict:
		m.fail(rulePositions, "a dead message was listed at an offset that can't be discarded: %s", o.Message)
	}
}
