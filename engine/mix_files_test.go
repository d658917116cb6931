package engine_test

import (
	"fmt"
	"math/rand/v2"

	"lockstep/engine"
	"lockstep/engine/file"
)

func (m *mix) useFile() {
	if m.step%2 == 0 {
		m.useUpload()
	}
	by, path := oneOf(m.rng, "root", "ann"), oneOf(m.rng, "ann/x", "root/x")
	w := file.Write{Path: path, Key: fmt.Sprint(m.id()), Data: []byte(by), Step: file.Step{Begin: true, Finish: true}}
	if m.run(by, oneOf(m.rng, w.Operation(), file.Remove(path, file.Condition{}))).Outcome.Committed && by == "ann" && path != "ann/x" {
		m.fail(ruleRights, "ann changed %s", path)
	}
}

// useUpload begins an upload and leaves it, and cancels one of any caller.
func (m *mix) useUpload() {
	if m.machine.Position().Format < engine.FormatGuards {
		return
	}
	rng := rand.New(rand.NewPCG(uint64(m.step), uint64(m.serial)))
	by, owner, path := oneOf(rng, "root", "ann"), oneOf(rng, "root", "ann"), oneOf(rng, "ann/x", "root/x")
	begin := file.Write{Path: path, Key: "open", Data: []byte(owner), Step: file.Step{Begin: true}}
	m.run(oneOf(rng, owner, "root"), begin.Operation())
	_, was := m.view().Files().Uploaded(owner, "open", path)
	done := m.run(by, file.Cancel(&owner, "open", path)).Outcome.Committed
	if _, is := m.view().Files().Uploaded(owner, "open", path); is != (was && !done) {
		m.t.Fatalf("the upload of %s to %s was there: %t; cancelled: %t", owner, path, was, done)
	}
	if done && by == "ann" && path != "ann/x" {
		m.fail(ruleRights, "ann cancelled an upload to %s", path)
	}
	if done && m.barrier != "" {
		m.fail(rulePauses, "an upload was cancelled during a barrier")
	}
}
