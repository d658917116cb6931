package access

import (
	"fmt"
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/program"
)

// changedFolds names the role's expressions that use fold, if a switch of the language gives it other results.
func (r *Role) changedFolds(old, next *program.Compiled) (sentences []string) {
	if lang.FoldsAlike(old.Language, next.Language) {
		return nil
	}
	expressions := []string{r.Files.When}
	for _, rule := range r.Call {
		expressions = append(expressions, rule.When)
	}
	for _, rule := range r.rowConditions() {
		expressions = append(expressions, rule.When)
	}
	for _, l := range r.Lookups {
		expressions = append(expressions, l.Key...)
	}
	slices.Sort(expressions)
	env := next.Env()
	for _, source := range slices.Compact(expressions) {
		if env.Calls(source, env.Folding()) {
			sentences = append(sentences, fmt.Sprintf("the role %s uses fold, whose results change for decomposed text, "+
				"so it may permit more or less; check that it still fits: %s", r.Name, source))
		}
	}
	return sentences
}
