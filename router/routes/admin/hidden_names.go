package admin

import (
	"regexp"
	"slices"
	"strings"

	"lockstep/router"
	"lockstep/router/api"
)

const hiddenClause = "(hidden)"

var (
	namePattern = regexp.MustCompile(`[a-z0-9]([a-z0-9._-]*[a-z0-9_-])?`)
	// clausePattern ends with a separator, or with the text.
	clausePattern = regexp.MustCompile(`(?s)(.*?)(, |; |: |$)`)
)

// names has the names of a cluster's nodes and groups. It is true for those that are hidden from a caller.
type names map[string]bool

func namesFor(rq *router.Request, status *api.ClusterStatus) names {
	all := names{}
	for i := range status.Nodes {
		all[status.Nodes[i].Name] = false
	}
	for i := range status.Groups {
		all[status.Groups[i].Name] = hidden(rq, status.Groups[i].Name)
	}
	return all
}

// hideIn takes hidden groups out of the troubles of nodes and of the cluster, which list the groups that they affect.
func (all names) hideIn(troubles []api.Trouble) []api.Trouble {
	shown := slices.Clone(troubles)
	for i := range shown {
		if t := &shown[i]; t.Group == "" {
			t.What, t.Affects, t.Do = all.hide(t.What), all.hide(t.Affects), all.hide(t.Do)
		}
	}
	return shown
}

// hide replaces whole clauses, because the rest of one would tell about the group. Several in a row become one.
func (all names) hide(text string) string {
	var kept []string
	followsHidden, isConditional := false, false
	for _, match := range clausePattern.FindAllStringSubmatch(text, -1) {
		clause, separator := match[1], match[2]
		isHidden := isConditional || slices.ContainsFunc(namePattern.FindAllString(clause, -1), all.isHidden)
		// A command after a colon must not stay without its condition.
		isConditional = isHidden && (separator == ": " || isConditional && separator != "; ")
		if isHidden && followsHidden {
			kept = kept[:len(kept)-1]
		}
		if isHidden {
			clause = hiddenClause
		}
		kept, followsHidden = append(kept, clause+separator), isHidden
	}
	return strings.Join(kept, "")
}

// isHidden also finds a name that advice has made from a hidden one, such as payroll-lost.
func (all names) isHidden(word string) bool {
	for {
		if isHidden, isKnown := all[word]; isKnown {
			return isHidden
		}
		last := strings.LastIndexByte(word, '-')
		if last < 0 {
			return false
		}
		word = word[:last]
	}
}
