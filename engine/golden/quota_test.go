package golden

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/file"
	"lockstep/engine/outcome"
)

// makeQuota returns a group that gets a quota late, reaches it again and again, and is without one for a while.
func makeQuota(t testing.TB) *primary {
	p := newTimed(t, 73, 300, beat)
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: engine.FormatSafety}))
	limits := map[int]int64{40: 1500, 200: 0, 230: 3000, 330: 1}
	refused := 0
	for i := range 400 {
		if limit, changes := limits[i]; changes {
			p.operate(engine.SetQuota(limit))
		}
		call := func() string { return p.randomCall("set", "add", "remove", "remind", "cancel") }
		if p.send(call(), call(), call()).Code == outcome.CodeFull {
			refused++
		}
		p.keepTime()
		switch path := fmt.Sprint("f", p.rng.IntN(3)); i % 20 {
		case 3:
			w := file.Write{Path: path, Key: fmt.Sprint(i), Data: make([]byte, 200), Step: file.Step{Begin: true, Finish: true}}
			p.operate(w.Operation())
		case 7:
			p.operate(file.Remove(path, file.Condition{}))
		case 11:
			attempt := fmt.Sprint("a", i)
			p.operate(p.request(attempt, 0, call()).Operation())
			p.operate(participant.Decide{Attempt: attempt, Commit: true}.Operation())
		case 15:
			p.correctSize()
		}
		if i%80 == 79 {
			p.checkpoint()
		}
	}
	if refused < 10 || refused > 300 {
		t.Errorf("the quota refused %d transactions", refused)
	}
	return p.primary
}

func (p *partGroup) correctSize() {
	v, err := p.View()
	p.must(err)
	correction, needed, err := v.MeasureSize(func(int) error { return nil })
	p.must(err)
	v.Close()
	if needed {
		p.operate(correction)
	}
}
