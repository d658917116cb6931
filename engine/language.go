package engine

import (
	"fmt"

	"lockstep/engine/across/participant"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
)

// applyLanguage switches the group to another version of the language. The schema is
// compiled again for that version and becomes a new schema version, because documents
// must be typed again as well. If the schema does not compile, nothing changes.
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
	switch {
	case err != nil:
		return outcome.Outcome{}, fmt.Errorf("the group switches to another language version: %w", err)
	case version == m.language:
		return outcome.Outcome{Committed: true, Revision: m.schema}, nil
	case ifMatch != 0 && ifMatch != m.schema:
		return refusedChange(CodeChanged, fmt.Sprintf("the schema is at version %d, which is another than the switch was made for; read it and try again", m.schema), m.schema), nil
	case m.change != nil:
		status := m.change.status()
		return refusedChange(CodeInProgress, status.Sentence(), m.schema), nil
	}
	if m.compiled == nil {
		m.revision++
		m.recordTime()
	} else {
		next, what, problems := program.BuildAt(m.compiled, m.compiled.Doc, env, m.changeTx(m.revision+1))
		if problems != nil {
			return refusedChange(CodeInvalid, joinProblems(problems), m.schema), nil
		}
		if m.parts.holds(participant.OnSchema, "", m.nowMillis) {
			return heldEntry("the schema"), nil
		}
		m.activate(next, what)
	}
	m.language, m.env = version, env
	m.chain(fmt.Appendf(nil, "language %d", version))
	return outcome.Outcome{Committed: true, Revision: m.revision}, nil
}

// LanguageOf returns the language version of new groups in a format.
func LanguageOf(format uint32) uint32 { return formatLanguage[min(format, NewestFormat)] }
