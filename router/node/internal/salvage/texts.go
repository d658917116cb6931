package salvage

import (
	"fmt"
	"slices"
	"strings"

	"lockstep/router/api"
)

// shownNames limits the groups or nodes that a message names.
const shownNames = 5

func problem(code, format string, args ...any) *api.Problem {
	return &api.Problem{Code: code, Detail: fmt.Sprintf(format, args...)}
}

func groupProblem(code, group, format string, args ...any) *api.Problem {
	p := problem(code, format, args...)
	p.Group = group
	return p
}

func addNote(page *api.Salvage, format string, args ...any) {
	page.Notes = append(page.Notes, fmt.Sprintf(format, args...))
}

// someNodes joins the first few names, and counts the others.
func someNodes(names []string) string {
	if len(names) <= shownNames {
		return api.JoinNames(names, "and")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shownNames], ", "), len(names)-shownNames)
}

// someGroups joins the first few different names. Earlier versions cut their reports, so the number of the others is unknown.
func someGroups(names []string) string {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) > shownNames {
		names = append(names[:shownNames], "and more")
	}
	return strings.Join(names, ", ")
}

// oneLine makes joined errors fit into a table.
func oneLine(err error) string {
	return strings.ReplaceAll(err.Error(), "\n", "; ")
}
