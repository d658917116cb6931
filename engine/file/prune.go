package file

import (
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// Prune removes a file, unless any file with a prefix was written after a revision. So a removal that
// arrives late can't undo what has happened since it was decided.
func Prune(path, prefix string, revision uint64) program.Typed {
	return program.NewOperation(opPrune, []string{path}, value.OfString(prefix), value.OfUint(revision)).Own()
}

func (w *writer) prune(path, prefix string, revision uint64) (value.Value, error) {
	files, more := w.List(prefix, "", maxPruneFiles)
	w.cost += uint64(len(files)) * recordCost
	if more {
		return value.Value{}, abort(CodeTooLarge, "there are more than %d files below %s; remove some", maxPruneFiles, prefix)
	}
	for _, f := range files {
		if f.Revision > revision {
			return value.Value{}, abort(CodeChanged, "%s was written after revision %d", f.Path, revision)
		}
	}
	return w.remove(path, Condition{})
}
