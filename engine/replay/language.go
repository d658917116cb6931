package replay

import (
	"fmt"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/program"
)

// anticipate switches the replica to a later language if the new schema needs one. The group may get
// that language later in the recording, and its whole history is to be rehearsed nevertheless.
func (h *rehearsal) anticipate(nowMillis int64) error {
	present := max(h.copy.Position().Language, lang.Version)
	needed, err := h.neededLanguage(present)
	if err != nil || needed == present {
		return err
	}
	h.needs = needed
	if _, err := h.apply(entry.Encode(&entry.Format{TimeMillis: nowMillis, Version: engine.FormatOfLanguage(needed)})); err != nil {
		return err
	}
	if err := h.applyChange(entry.Encode(&entry.Language{TimeMillis: nowMillis, Version: needed})); err != nil {
		return err
	}
	return h.steps(nowMillis)
}

// neededLanguage returns the first language, from a version on, in which the new schema has the
// fewest problems.
func (h *rehearsal) neededLanguage(from uint32) (best uint32, err error) {
	fewest := -1
	for version := from; version <= lang.NewestVersion && fewest != 0; version++ {
		env, err := h.run.opt.Env.At(version)
		if err != nil {
			return 0, err
		}
		_, _, problems := program.BuildAt(nil, h.document, env, &lang.Tx{})
		if fewest < 0 || len(problems) < fewest {
			best, fewest = version, len(problems)
		}
	}
	return best, nil
}

// followLanguage gives the replica the language of the recorded one, unless the new schema has left that
// behind. It can't follow the entries of the switch, because its own schema may need other steps.
func (h *rehearsal) followLanguage() error {
	at := h.run.recorded.Position()
	if at.Language < h.needs || at.Language == h.copy.Position().Language {
		return nil
	}
	h.copy.StandAt(at.Revision-1, at.NowMillis) // the switch takes a revision
	if _, err := h.apply(entry.Encode(&entry.Language{TimeMillis: at.NowMillis, Version: at.Language})); err != nil {
		return err
	}
	err := h.steps(at.NowMillis)
	h.typer.next = h.copy.Compiled()
	return err
}

// checkLanguage refuses a schema whose language the group doesn't have at the end of the recording.
func (h *rehearsal) checkLanguage() error {
	if has := h.run.recorded.Position().Language; has < h.needs {
		return refusedSchema(fmt.Sprintf("it needs language %d, and the group has language %d; switch with \"lockstep schema apply GROUP FILE --language %[1]d\"", h.needs, has))
	}
	return nil
}
