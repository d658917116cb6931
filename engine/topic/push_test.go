package topic_test

import (
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/topic"
)

func TestTheLastErrorOfAPushEndsWithItsPause(t *testing.T) {
	resume := func(g *group) { g.do(topic.Resume(worker)) }
	fork := func(g *group) {
		check(g.MoveTo(engine.Home{Fork: true}))
		must(g.Commit())
	}
	for name, c := range map[string]struct {
		format uint32
		push   *topic.Push
		then   func(*group)
		want   string
	}{
		"a resume":        {engine.FormatGuards, &topic.Push{}, resume, ""},
		"a fork":          {engine.FormatGuards, &topic.Push{}, fork, ""},
		"a second pause":  {engine.FormatGuards, &topic.Push{}, func(g *group) { g.do(topic.Pause(worker)) }, "broken"},
		"without push":    {engine.FormatGuards, nil, resume, "broken"},
		"an older resume": {engine.FormatFiles, &topic.Push{}, resume, "broken"},
		"an older fork":   {engine.FormatFiles, &topic.Push{}, fork, "broken"},
	} {
		g := newGroup(t, "jobs: {}")
		g.apply(entry.Encode(&entry.Format{TimeMillis: g.now, Version: c.format}))
		g.consume(topic.Config{Push: c.push})
		g.send(1, "", "1")
		g.failAll(g.receive(1))
		g.do(topic.Resume(worker)) // it ends no pause, and may come between a failure and its pause
		g.do(topic.Pause(worker))
		c.then(g)
		same(t, name, g.status().LastError, c.want)
	}
}
