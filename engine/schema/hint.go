package schema

import (
	"fmt"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
)

// HintLanguage explains how to switch the language version, in problems about fields that need a
// later one. It is only for answers to users: outcomes of log entries must keep their text.
func HintLanguage(problems []Problem, version uint32) {
	if version >= lang.EvolutionVersion {
		return
	}
	for i := range problems {
		p := &problems[i]
		if strings.HasPrefix(p.Detail, `unknown field "renamed_from"`) ||
			strings.HasPrefix(p.Detail, `unknown field "from"`) && strings.HasPrefix(p.Pointer, "tables.") {
			p.Detail += "; " + languageAdvice("this field", lang.EvolutionVersion, version)
		}
	}
}

// NeedServices reports whether a language version has the features of lang.ServicesVersion.
// If not, it adds a problem that explains how to switch.
func NeedServices(c tree.Cursor, version uint32, feature string) bool {
	return needLanguage(c, version, feature, lang.ServicesVersion)
}

// NeedTimers is like NeedServices for lang.TimersVersion.
func NeedTimers(c tree.Cursor, version uint32, feature string) bool {
	return needLanguage(c, version, feature, lang.TimersVersion)
}

func needLanguage(c tree.Cursor, version uint32, feature string, needed uint32) bool {
	if version < needed {
		c.Fail(tree.Malformed, "%s", languageAdvice(feature, needed, version))
	}
	return version >= needed
}

// languageAdvice names no format, because a compiler doesn't know the cluster's: see HintFormat.
func languageAdvice(feature string, needed, version uint32) string {
	return fmt.Sprintf("%s needs language version %d, and the group has %d. %s", feature, needed, version, switchAdvice(needed))
}

func switchAdvice(language uint32) string {
	return fmt.Sprintf("Switch it with its current schema: lockstep schema upgrade GROUP --language %d", language)
}

// HintFormat adds to the advice on a language if the cluster lacks the format of its features.
func HintFormat(problems []Problem, format uint32) {
	for i := range problems {
		for language := max(format+2, lang.EvolutionVersion); language <= lang.TimersVersion; language++ {
			if p := &problems[i]; strings.HasSuffix(p.Detail, switchAdvice(language)) {
				p.Detail += fmt.Sprintf(". Before that, run: lockstep cluster format %d", language-1)
			}
		}
	}
}

// AsLogged gives the problems in a log's reply the advice that they have always had there.
func AsLogged(problems string) string {
	for _, language := range [...]uint32{lang.ServicesVersion, lang.TimersVersion} {
		problems = strings.ReplaceAll(problems, switchAdvice(language), fmt.Sprintf(
			"After `lockstep cluster format %d`, switch with the current schema: lockstep schema apply GROUP FILE --language %d", language-1, language))
	}
	return problems
}
