package api

import (
	"regexp"
	"slices"
	"strings"
)

var commandWithoutGroup = regexp.MustCompile(`\b(lockstep(?: [a-z]+){1,2}) GROUP\b`)

// NameGroup puts a group's name into the commands that a text proposes. The engine writes GROUP, because it doesn't know the name.
func NameGroup(text, group string) string {
	if group == "" || !strings.Contains(text, " GROUP") { // most refusals propose nothing, and must stay cheap
		return text
	}
	return commandWithoutGroup.ReplaceAllString(text, "${1} "+group)
}

// WithGroupNamed returns the problem with its group in the commands that it proposes. A recorded abort keeps the words of the log.
func (p *Problem) WithGroupNamed() *Problem {
	if p.Revision != 0 || p.Step != "" {
		return p
	}
	named := *p // other requests may have the same problem
	named.Detail = NameGroup(p.Detail, p.Group)
	named.Errors = slices.Clone(p.Errors)
	for i := range named.Errors {
		named.Errors[i].Detail = NameGroup(p.Errors[i].Detail, p.Group)
	}
	return &named
}
