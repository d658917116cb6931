package schema

import (
	"fmt"
	"regexp"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
)

// HintLanguage explains how to switch the language version, in problems about fields that need a
// later one. It is only for answers to users: outcomes of log entries must keep their text.
func HintLanguage(problems []Problem, version uint32) {
	for i := range problems {
		p := &problems[i]
		evolves := strings.HasPrefix(p.Detail, `unknown field "renamed_from"`) ||
			strings.HasPrefix(p.Detail, `unknown field "from"`) && strings.HasPrefix(p.Pointer, "tables.")
		if evolves && version < lang.EvolutionVersion {
			p.Detail += "; " + languageAdvice("this field", lang.EvolutionVersion, version)
		}
		if version < lang.UpkeepVersion && strings.HasPrefix(p.Detail, `unknown field "again"`) && strings.HasPrefix(p.Pointer, "tables.") {
			p.Detail += "; " + languageAdvice("this field", lang.UpkeepVersion, version)
		}
		p.Detail += UpgradeHint(p.JSONPointer, p.Detail, version)
	}
}

// How older versions refuse the features of lang.ApplicationsVersion, after the JSON pointer.
var (
	laterFeature = regexp.MustCompile(`^(/tables/\w+/references|/tables/\w+/columns/\w+/(references|on_delete|one_of|sequence|scale)` +
		`|/procedures/\w+/(private|parts)|/schedules/\w+/over|\S*/expect_task/task_expr) unknown field` +
		`|^\S* (unknown type "(decimal|date)"|unknown step "call"|the default of column \S+ can't be changed)|takes no time zone`)
	unknownFunction = regexp.MustCompile(`of the expression: unknown function (\w+)`)
)

// UpgradeHint returns what to append to a problem that a later version would not have,
// or "". Like HintLanguage, it is only for answers.
func UpgradeHint(pointer, detail string, version uint32) string {
	if (strings.HasSuffix(pointer, "/scan/partial") || strings.HasSuffix(pointer, "/later/run_as")) && version < lang.UpkeepVersion {
		return "; " + languageAdvice("this", lang.UpkeepVersion, version)
	}
	name := unknownFunction.FindStringSubmatch(detail)
	if version < lang.ApplicationsVersion && (laterFeature.MatchString(pointer+" "+detail) || name != nil && lang.IsBuiltIn(name[1])) {
		return "; " + languageAdvice("this", lang.ApplicationsVersion, version)
	}
	return ""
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
		for language := lang.EvolutionVersion; language <= lang.NewestVersion; language++ {
			needed := language - 1
			if language >= lang.ApplicationsVersion {
				needed = language
			}
			if p := &problems[i]; format < needed && strings.HasSuffix(p.Detail, switchAdvice(language)) {
				p.Detail += fmt.Sprintf(". Before that, run: lockstep cluster format %d", needed)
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
	return loggedConversions(problems)
}
