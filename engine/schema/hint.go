package schema

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
)

// HintLanguage explains how to switch the language version, in problems about fields that need a
// later one. It is only for answers to users: outcomes of log entries must keep their text.
func HintLanguage(problems []Problem, version uint32) {
	for i := range problems {
		p := &problems[i]
		feature, needed := "this field", languageOfField(p)
		if needed == 0 {
			feature, needed = "this", languageOfUse(p)
		}
		if p.Detail = lang.CorrectAdvice(p.Detail); version < needed {
			p.Detail += "; " + languageAdvice(feature, needed, version)
			p.NeedsLanguage = needed
		}
	}
}

// languageOfField returns the first version with an unknown field that is about migrations, or 0.
func languageOfField(p *Problem) uint32 {
	switch inTable := strings.HasPrefix(p.Pointer, "tables."); {
	case p.UnknownField == "renamed_from" && !strings.HasPrefix(p.Pointer, "steps"), p.UnknownField == "from" && inTable:
		return lang.EvolutionVersion
	case slices.Contains([]string{"again", "computed", "where"}, p.UnknownField) && inTable:
		return lang.UpkeepVersion
	case slices.Contains([]string{"sql_name", "sql_hidden"}, p.UnknownField) && inTable:
		return lang.SafetyVersion
	}
	return 0
}

// The places of the fields and steps that lang.ApplicationsVersion has added.
var (
	applicationsField = regexp.MustCompile(`^(/tables/\w+/references|/tables/\w+/columns/\w+/(references|on_delete|one_of|sequence|scale)` +
		`|/procedures/\w+/(private|parts)|/schedules/\w+/over|\S*/expect_task/task_expr)$`)
	callStep = regexp.MustCompile(`/(steps|then|else|do)/\d+/call$`)
)

var upkeepStep = regexp.MustCompile(`/(steps|then|else|do)/\d+/(var|assign|break|continue|return|each/scan)$`)

// languageOfUse does the same as languageOfField for other features.
func languageOfUse(p *Problem) uint32 {
	switch at := p.JSONPointer; {
	case strings.HasSuffix(at, "/later/shared"), strings.HasSuffix(at, "/forget/shared"):
		return lang.SafetyVersion
	case strings.HasSuffix(at, "/scan/partial"), strings.HasSuffix(at, "/later/run_as"), upkeepStep.MatchString(at):
		return lang.UpkeepVersion
	case p.UnknownField != "" && applicationsField.MatchString(at), callStep.MatchString(at):
		return lang.ApplicationsVersion
	}
	return p.Since
}

var applicationsText = regexp.MustCompile(`^unknown type "(?:decimal|date)"|^unknown step "call"|^the default of column \S+ can't be changed` +
	`| takes no time zone|of the expression: unknown function (\w+)`)

// UpgradeHint returns what to append to a problem that a later version would not have, or "".
//
// Deprecated: It depends on the problem's words. Use HintLanguage.
func UpgradeHint(pointer, detail string, version uint32) string {
	p := Problem{JSONPointer: pointer}
	if strings.HasPrefix(detail, "unknown field ") {
		p.UnknownField = path.Base(pointer)
	} else if match := applicationsText.FindStringSubmatch(detail); match != nil && (match[1] == "" || lang.IsBuiltIn(match[1])) {
		p.Since = lang.ApplicationsVersion
	}
	if needed := languageOfUse(&p); version < needed {
		return "; " + languageAdvice("this", needed, version)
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
		c.Report(Problem{Fault: tree.Malformed, Detail: languageAdvice(feature, needed, version), NeedsLanguage: needed})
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
	for i, p := range problems {
		needed := p.NeedsLanguage
		if needed > 0 && needed < lang.ApplicationsVersion {
			needed-- // formats were one behind until then
		}
		if format < needed {
			problems[i].Detail += fmt.Sprintf(". Before that, run: lockstep cluster format %d", needed)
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
