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
			p.Detail += fmt.Sprintf("; this field needs language version %d, and the group has %d. "+
				"After `lockstep cluster format 3`, switch with the current schema: lockstep schema apply GROUP FILE --language %d",
				lang.EvolutionVersion, version, lang.EvolutionVersion)
		}
	}
}

// NeedServices reports whether a language version has the features of lang.ServicesVersion.
// If not, it adds a problem that explains how to switch.
func NeedServices(c tree.Cursor, version uint32, feature string) bool {
	return needLanguage(c, version, feature, lang.ServicesVersion, 4)
}

// NeedTimers is like NeedServices for lang.TimersVersion.
func NeedTimers(c tree.Cursor, version uint32, feature string) bool {
	return needLanguage(c, version, feature, lang.TimersVersion, 5)
}

func needLanguage(c tree.Cursor, version uint32, feature string, needed, format uint32) bool {
	if version < needed {
		c.Fail(tree.Malformed, "%s needs language version %d, and the group has %d. "+
			"After `lockstep cluster format %d`, switch with the current schema: lockstep schema apply GROUP FILE --language %[2]d",
			feature, needed, version, format)
	}
	return version >= needed
}
