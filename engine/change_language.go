package engine

import (
	"fmt"

	"lockstep/engine/across/participant"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

// applyLanguage switches the group to another version of the language. The schema is
// compiled again for that version and becomes a new schema version, because documents
// must be typed again as well. If the schema does not compile, nothing changes.
//
// If stored results depend on a function that differs, the switch is a change of several steps.
// The group then keeps its language until that change is activated.
//
// A program that does not support the version can't execute the following entries: its
// replica stops and says which version of the program is needed.
func (m *Machine) applyLanguage() error {
	l, err := m.reader.Language()
	if err != nil {
		return err
	}
	m.advance(l.TimeMillis)
	o, err := m.switchLanguage(l.Version, l.IfMatch)
	if err != nil {
		return err
	}
	o.TimeMillis = m.nowMillis
	m.answer(l.Origin, o)
	return nil
}

func (m *Machine) switchLanguage(version uint32, ifMatch uint64) (outcome.Outcome, error) {
	env, err := m.opt.Env.At(version)
	switching := m.change != nil && m.change.next.Language != m.language
	switch {
	case err != nil:
		return outcome.Outcome{}, fmt.Errorf("the group switches to another language version: %w", err)
	case version == m.language && !switching:
		return outcome.Outcome{Committed: true, Revision: m.schema}, nil
	case ifMatch != 0 && ifMatch != m.schema:
		detail := fmt.Sprintf("the schema is at version %d, which is another than the switch was made for; read it and try again", m.schema)
		return refusedChange(CodeChanged, detail, m.schema), nil
	case m.change != nil && m.change.next.Language == version:
		return m.inProgress(), nil // the second request waits for the same result
	case m.change != nil:
		status := m.change.status()
		return refusedChange(CodeInProgress, status.Sentence(), m.schema), nil
	case m.compiled == nil:
		m.revision++
		m.recordTime()
		m.useLanguage(env)
		return outcome.Outcome{Committed: true, Revision: m.revision}, nil
	}
	next, what, problems := buildSwitch(m.compiled, env, m.changeTx(m.revision+1), m.format)
	if problems != nil {
		return refusedChange(CodeInvalid, joinProblems(problems), m.schema), nil
	}
	none, err := noRows(m.store, &what)
	switch {
	case err != nil:
		return outcome.Outcome{}, err
	case !none:
		m.beginChange(next, [16]byte{}) // the same document adds no column
		return m.inProgress(), nil
	case m.parts.holds(participant.OnSchema, "", m.nowMillis):
		return heldEntry("the schema"), nil
	}
	m.activate(next, what)
	m.useLanguage(env)
	return outcome.Outcome{Committed: true, Revision: m.revision}, nil
}

// buildSwitch compiles the present schema in another language.
func buildSwitch(present *program.Compiled, env *lang.Env, tx *lang.Tx, format uint32) (*program.Compiled, schema.Change, []schema.Problem) {
	next, what, problems := program.BuildAt(present, present.Doc, env, tx)
	if lang.FoldsAlike(present.Language, env.Version()) {
		what.Look = nil // logs have such switches as one step
	}
	if problems == nil && what.Converts() {
		problems = formatProblems(next, &what, format)
	}
	return next, what, problems
}

// useLanguage ends a switch. It does nothing if the group has that language.
func (m *Machine) useLanguage(env *lang.Env) {
	if env.Version() == m.language {
		return
	}
	m.language, m.env = env.Version(), env
	m.chain(fmt.Appendf(nil, "language %d", m.language))
}

// switchRehearsalRows is how many rows of a table are checked before a switch, so that most
// collisions are found without an entry. The switch itself checks all.
const switchRehearsalRows = 20_000

// RehearseLanguage finds out what a switch of the view's schema to another language would do.
func (v *View) RehearseLanguage(env *lang.Env, stop <-chan struct{}) Rehearsal {
	tx := lang.Tx{Revision: int64(v.pos.Revision) + 1, Now: v.now()}
	next, change, problems := buildSwitch(v.compiled, env, &tx, v.pos.Format)
	if problems != nil {
		return Rehearsal{Changed: true, Problems: problems}
	}
	return v.rehearseBuilt(next, &change, switchRehearsalRows, stop)
}
