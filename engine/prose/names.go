package prose

import (
	"fmt"
	"regexp"
	"strings"
)

// With these words a refusal answers a wrong name. The router hides the names that a caller may not
// see, and finds them only after these words.
const (
	Are             = " are "        // between a kind, such as "tables", and its names
	ItHas           = "; it has "    // between a quoted name and the tables
	ThereAre        = "; there are " // between a quoted name and the columns
	AndOthers       = " and others"  // after a list that is incomplete
	DidYouMean      = "did you mean "
	UnknownFunction = "unknown function " // before its name and DidYouMean
)

var (
	// SchemaList matches the lists of the engine, and the tables and columns of a change feed. Its
	// groups are the words before the names, the names, and AndOthers.
	SchemaList = regexp.MustCompile(`(; (?:tables|procedures|topics)` + Are + `|"` + ItHas + `|"` + ThereAre + `)` +
		`([\w.-]+(?:, [\w.-]+)*)(` + AndOthers + `)?`)
	// NearFunction matches a misspelt function. Its groups are the problem and the suggested name.
	NearFunction = regexp.MustCompile(`(` + UnknownFunction + `\w+); ` + DidYouMean + `(\w+)\?`)

	procedureList = regexp.MustCompile(`; procedures` + Are + `(\w+(?:, \w+)*)(` + AndOthers + `)?`)
)

// Procedures returns the procedures that a refusal lists, and whether those are all.
func Procedures(detail string) (names []string, complete bool) {
	match := procedureList.FindStringSubmatch(detail)
	if match == nil {
		return nil, false
	}
	return strings.Split(match[1], ", "), match[2] == ""
}

// NoTableError is the error of a command that looks for a table itself.
type NoTableError struct {
	Owner  string // such as "the group"
	Name   string
	Tables []string // that the owner has
}

func (e *NoTableError) Error() string {
	return fmt.Sprintf("%s has no table %q"+ItHas+"%s", e.Owner, e.Name, strings.Join(e.Tables, ", "))
}
