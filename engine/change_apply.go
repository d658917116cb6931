package engine

import (
	"cmp"
	"fmt"
	"strconv"

	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

// Codes of a rejected schema change, in the reply for its proposer. A rejected change
// is not recorded and gets no revision.
const (
	CodeInvalid    = "invalid"            // the message has a line for each problem
	CodeChanged    = "changed"            // If-Match names another version than the present one
	CodeInProgress = "change_in_progress" // another change is in progress
)

// applySchema replaces the group's schema. It is applied on its own, after all earlier
// entries have been committed (Partition.Apply).
func (m *Machine) applySchema() error {
	e, err := m.reader.Schema()
	if err != nil {
		return err
	}
	if e.Restore.Purge && m.format < FormatGuards {
		return entry.ErrCorrupt // as for older programs
	}
	m.advance(e.TimeMillis)
	o, err := m.changeSchema(&e)
	if err != nil {
		return err
	}
	o.TimeMillis = m.nowMillis
	m.answer(e.Origin, o)
	return nil
}

func refusedChange(code, message string, version uint64) outcome.Outcome {
	return outcome.Outcome{Code: code, Message: message, Revision: version}
}

func (m *Machine) changeSchema(e *entry.Schema) (outcome.Outcome, error) {
	if e.Restore.Name != "" {
		return m.changeDrop(e.Restore, e.IfMatch)
	}
	env, err := m.opt.Env.At(cmp.Or(e.Language, m.env.Version()))
	if err != nil {
		return outcome.Outcome{}, fmt.Errorf("the group switches to another language version: %w", err)
	}
	doc, problems := schema.ParseLogged(e.Document, env.Version(), m.format >= FormatGuards)
	if problems != nil {
		return refusedChange(CodeInvalid, joinProblems(problems), m.schema), nil
	}
	if m.change != nil {
		if doc.Same(m.change.next.Doc) && (e.Language == 0 || e.Language == m.change.next.Language) {
			return m.inProgress(), nil // the same document was requested again: the second request waits for the same result
		}
		status := m.change.status()
		return refusedChange(CodeInProgress, status.Sentence(), m.schema), nil
	}
	// Requesting the present schema succeeds, so that a change can safely be sent twice.
	if m.compiled != nil && doc.Same(m.compiled.Doc) && env.Version() == m.env.Version() {
		// No transaction can see lines, so they need no revision and pass holds.
		if m.compiled.Doc.MoveTo(doc) {
			m.batch.Set(keyspace.SchemaKey(), m.compiled.Doc.Stored())
		}
		return outcome.Outcome{Committed: true, Revision: m.schema}, nil
	}
	if e.IfBegun != 0 && e.IfBegun != m.begun+1 || e.IfMatch != 0 && e.IfMatch != m.schema && (e.IfMatch != entry.NoSchema || m.schema != 0) {
		return refusedChange(CodeChanged, fmt.Sprintf("the schema is at version %d, which is another than the change was made for; read it and try again", m.schema), m.schema), nil
	}
	next, what, problems := program.BuildAt(m.compiled, doc, env, m.changeTx(m.revision+1))
	if problems == nil {
		problems = formatProblems(next, &what, m.format)
	}
	if problems != nil {
		return refusedChange(CodeInvalid, joinProblems(problems), m.schema), nil
	}
	none, err := noRows(m.store, &what)
	if err != nil {
		return outcome.Outcome{}, err
	}
	if !none {
		m.beginChange(next, e.Seed)
		return m.inProgress(), nil
	}
	if m.parts.holds(participant.OnSchema, "", m.nowMillis) {
		return heldEntry("the schema"), nil
	}
	m.activate(next, what)
	if e.Language != 0 {
		m.useLanguage(env)
	}
	return outcome.Outcome{Committed: true, Revision: m.schema}, nil
}

// inProgress is the reply to a document whose change needs several steps.
func (m *Machine) inProgress() outcome.Outcome {
	return outcome.Outcome{Committed: true, Revision: m.schema, Result: strconv.AppendUint(nil, m.change.id, 10)}
}

// Begun returns the number of the change that a schema entry began or joined; 0 if the
// entry's reply is final.
func Begun(o *outcome.Outcome) uint64 {
	if !o.Committed || len(o.Result) == 0 {
		return 0
	}
	id, err := strconv.ParseUint(string(o.Result), 10, 64)
	if err != nil {
		return 0
	}
	return id
}

// activate replaces the present schema. All effects of a change become visible at this
// revision.
func (m *Machine) activate(next *program.Compiled, what schema.Change) {
	m.revision++
	m.schema = m.revision
	next.Version = m.schema
	old := m.compiled
	m.compiled = next
	if old != nil && m.format >= FormatGuards {
		next.Retire(old.Schema, m.revision, m.nowMillis)
		m.reviseRows(old.Schema)
	}
	if old != nil && m.format >= FormatDrops {
		m.keepDrops(old.Schema)
	}
	m.rememberConversions(old)
	m.retireSchema(old, &what)
	deleteTopics(m.batch, what.DroppedTopics)
	m.expireDrops()
	m.storeSchema(next)
	m.rows.Drop()
	m.adaptSubjects(old)
	m.chain([]byte("schema"), next.Doc.Meaning())
}

func joinProblems(problems []schema.Problem) string {
	var b []byte
	for i := range problems {
		if i > 0 {
			b = append(b, '\n')
		}
		b = append(b, problems[i].Logged().String()...)
	}
	return schema.AsLogged(string(b))
}
