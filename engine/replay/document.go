package replay

import (
	"errors"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// attachZones gives the new schema the rules that a node would give it at this point of the history.
func (h *rehearsal) attachZones() error {
	if h.run.opt.Zones == nil {
		return nil
	}
	var present *schema.Document
	if c := h.copy.Compiled(); c != nil {
		present = c.Doc
	}
	doc, problems := h.run.opt.Zones(h.document, present)
	if problems != nil {
		return refusedSchema(problemLines(problems))
	}
	h.document = doc
	return nil
}

// withLines words a refusal with the user's files and lines. The log's reply only knows the canonical text.
func (h *rehearsal) withLines(refusal error, nowMillis int64) error {
	at := h.copy.Position()
	env, err := h.run.opt.Env.At(max(at.Language, lang.Version))
	if err != nil || !errors.Is(refusal, ErrRefused) {
		return refusal
	}
	now, _ := value.TimestampOfMillis(nowMillis)
	if _, _, problems := program.BuildAt(h.copy.Compiled(), h.document, env, &lang.Tx{Revision: int64(at.Revision) + 1, Now: now}); problems != nil {
		return refusedSchema(problemLines(problems))
	}
	return refusal
}
