package golden

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
)

// other is the group in which partGroup.concluding has its other part.
var other = coordinator.Group{Name: "other", Shard: 2}

// makeBans returns a group that bans and admits another one's incarnations, and settles losses.
func makeBans(t testing.TB) *primary {
	p := newPartGroup(t, 43, 300)
	if p.operate(coordinator.Ban{Group: other, Incarnation: 1}.Operation()).Revision != 0 {
		t.Error("an earlier format has executed a ban")
	}
	early := participant.Loss{Revision: 1, ID: entry.ID{Key: "early"}}
	p.operate(participant.Report{Losses: []participant.Loss{early}}.Operation())
	p.raise(engine.FormatTenants)
	p.operate(participant.Loss{Revision: early.Revision, ID: entry.ID{Key: "mistaken"}}.Withdrawal())
	p.expect(p.operate(participant.Repair{Revision: early.Revision}.Operation()), passes)

	var ban coordinator.Ban
	for i := range 60 {
		sent := coordinator.Ban{Group: other, Incarnation: p.rng.Uint64N(3), Revision: p.rng.Uint64N(3)}
		if p.rng.IntN(5) == 0 {
			sent.Group.Shard++ // a namesake
		}
		isOutdated := sent.Group == ban.Group && sent.Incarnation > 0 && sent.Incarnation < ban.Incarnation
		if isOutdated {
			p.expect(p.operate(sent.Operation()), coordinator.CodeStale)
		} else {
			p.expect(p.operate(sent.Operation()), passes)
			ban = sent
		}
		isInForce := ban.Group == other && ban.Incarnation > 0

		p.prepareForIncarnation1(i, isInForce && ban.Incarnation > 1)
		p.commitWithRevision1(i, isInForce && ban.Revision >= 1)
		p.withdrawOneOfTwo(i)
		p.repairOneIDTwice(i)
		if i%15 == 14 {
			p.checkpoint()
		}
	}
	return p.primary
}

func (p *partGroup) prepareForIncarnation1(i int, isBanned bool) {
	request := p.request(fmt.Sprint("p", i), 0, cell("count", 0, 0))
	request.Note = (&coordinator.Record{ID: request.ID, Attempt: request.Attempt, Coordinator: other, Incarnation: 1}).Encode()
	want := passes
	if isBanned {
		want = participant.CodeDecided
	}
	p.expect(p.operate(request.Operation()), want)
	p.decide(request.Attempt, false)
}

func (p *partGroup) commitWithRevision1(i int, isBanned bool) {
	want := passes
	if isBanned {
		want = coordinator.CodeStale
	}
	name := fmt.Sprint("c", i)
	r, own := p.concluding(name, entry.ID{Key: name}, cell("count", 0, 0))
	if i%3 == 0 {
		p.expect(p.operate(coordinator.Conclude(own)), want)
		return
	}
	r.Parts = r.Parts[:1]
	p.expect(p.operate(coordinator.Begin(r)), passes)
	if i%3 == 1 {
		p.expect(p.operate(coordinator.Commit(r, 0)), want)
	} else {
		p.expect(p.operate(coordinator.Hold(r, 1000)), want)
	}
}

// withdrawOneOfTwo withdraws the second of two losses with one revision, before or after its report.
func (p *partGroup) withdrawOneOfTwo(i int) {
	revision := uint64(10 * (i + 1))
	kept := participant.Loss{Revision: revision, ID: entry.ID{Key: fmt.Sprint("kept", i)}}
	mistaken := participant.Loss{Revision: revision, ID: entry.ID{Key: fmt.Sprint("mistaken", i)}}
	report := participant.Report{Losses: []participant.Loss{mistaken}}.Operation()
	p.operate(participant.Report{Losses: []participant.Loss{kept}}.Operation())
	if i%2 == 0 {
		p.operate(report)
	}
	p.expect(p.operate(mistaken.Withdrawal()), passes)
	p.operate(report)
	p.expect(p.operate(participant.Repair{Revision: revision + 1}.Operation()), participant.CodeRepaired)
	p.expect(p.operate(participant.Repair{Revision: revision}.Operation()), passes)
}

// repairOneIDTwice applies one of two losses with one id. Then it merges them, or applies that too.
func (p *partGroup) repairOneIDTwice(i int) {
	first := participant.Loss{Revision: uint64(10*(i+1) + 5), ID: entry.ID{Key: fmt.Sprint("twice", i)}, Attempt: "first"}
	second := participant.Loss{Revision: first.Revision, ID: first.ID, Attempt: "second"}
	p.operate(first.Listing(engine.FormatTenants))
	p.operate(second.Listing(engine.FormatTenants))
	prepare := func(revision uint64) participant.Repair {
		attempt := fmt.Sprint("repair", revision)
		p.expect(p.prepare(attempt, cell("count", 0, 0)), passes)
		return participant.Repair{Revision: revision, Attempt: attempt}
	}
	p.expect(p.operate(prepare(first.Revision).Operation()), passes)

	repair := prepare(first.Revision + 1)
	p.expect(p.operate(repair.Operation()), participant.CodeIDRepaired)
	if i%2 == 0 {
		p.expect(p.operate(repair.Again()), passes)
		return
	}
	p.expect(p.operate(participant.Merge(second, first)), passes)
	p.expect(p.operate(repair.Again()), participant.CodeRepaired)
	p.decide(repair.Attempt, false)
}
