package prose

import (
	"regexp"
	"slices"
	"strings"
)

// Kinds of names that not every caller may see.
const (
	Tables     = "tables"
	Columns    = "columns"
	Procedures = "procedures"
	Topics     = "topics"
	Functions  = "functions"
)

// Names is the part of a refusal that offers the right names for a wrong one. It accompanies the
// refusal's text, so that the router can leave out the names that a caller may not see.
type Names struct {
	Kind          string
	List          []string
	before, after string
}

const (
	are        = " are "
	andOthers  = " and others"
	itHas      = "; it has "
	thereAre   = "; there are "
	didYouMean = "; did you mean "

	// UnknownFunction comes before a misspelt function's name.
	UnknownFunction = "unknown function "
)

// Listed offers at most limit names of a kind: "; tables are a, b and others".
func Listed(kind string, names []string, limit int) *Names {
	switch {
	case len(names) == 0:
		return &Names{Kind: kind, before: "; there are no " + kind}
	case len(names) > limit:
		return &Names{kind, names[:limit], "; " + kind + are, andOthers}
	}
	return &Names{kind, names, "; " + kind + are, ""}
}

// ItHas offers the tables of a schema. It follows a quoted name.
func ItHas(tables []string) *Names { return &Names{Tables, tables, itHas, ""} }

// ThereAre offers the columns of several tables. It follows a quoted name.
func ThereAre(columns []string) *Names { return &Names{Columns, columns, thereAre, ""} }

// NearFunction offers the function that is most like an unknown one. It returns nil for "".
func NearFunction(name string) *Names {
	if name == "" {
		return nil
	}
	return &Names{Functions, []string{name}, didYouMean, "?"}
}

// String returns the words, beginning with their semicolon.
func (n *Names) String() string { return n.before + strings.Join(n.List, ", ") + n.after }

// Complete reports whether the list has all names of its kind.
func (n *Names) Complete() bool { return n.after == "" }

// Only returns a text in which the offer has just the names to keep. Without any, the offer is left
// out. n may be nil.
func (n *Names) Only(keep func(name string) bool, text string) string {
	if n == nil || len(n.List) == 0 {
		return text
	}
	kept, words := *n, ""
	if kept.List = slices.DeleteFunc(slices.Clone(n.List), func(name string) bool { return !keep(name) }); len(kept.List) > 0 {
		words = kept.String()
	}
	return strings.ReplaceAll(text, n.String(), words)
}

// Without returns a text without the offer. n may be nil.
func (n *Names) Without(text string) string { return n.Only(func(string) bool { return false }, text) }

// OtherVariable makes a text that suggests a field of one variable suggest that of another.
func OtherVariable(text, from, to string) string {
	return strings.ReplaceAll(text, didYouMean+from+".", didYouMean+to+".")
}

var sentNames = regexp.MustCompile(`(?:(; (tables|procedures|topics)` + are + `)|"(` + itHas + `|` + thereAre + `)|` +
	UnknownFunction + `\w+(` + didYouMean + `))([\w.-]*[\w-](?:, [\w.-]*[\w-])*)(` + andOthers + `|\?)?`)

// Received returns the offer in a refusal that a server has sent, or nil. Released servers send only
// text, to clients and to each other. The last offer counts, because a wrong name before it may look like one.
func Received(detail string) *Names {
	all := sentNames.FindAllStringSubmatch(detail, -1)
	if all == nil {
		return nil
	}
	m := all[len(all)-1]
	n := &Names{m[2], strings.Split(m[5], ", "), m[1] + m[3] + m[4], m[6]}
	if kind, ok := map[string]string{itHas: Tables, thereAre: Columns, didYouMean: Functions}[n.before]; ok {
		n.Kind = kind
	}
	if n.Kind == Columns && !strings.HasSuffix(detail, n.String()) {
		return nil // "there are no tables"
	}
	return n
}

// WithoutReceived removes all offers from a refusal that a server has sent.
func WithoutReceived(detail string) string {
	for n := Received(detail); n != nil; n = Received(detail) {
		detail = n.Without(detail)
	}
	return detail
}

// NoTableError is the error of a command that looks for a table itself.
type NoTableError struct {
	Owner  string // such as "the group"
	Name   string
	Tables []string // that the owner has
}

func (e *NoTableError) Error() string {
	return Sprintf("%s has no table %q%s", e.Owner, e.Name, ItHas(e.Tables))
}
