package sqlitefile

import (
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/text/unicode/norm"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
)

// assignNames gives each item a valid, unique name. Names that are already valid are kept.
func assignNames[T any](items []T, kind string, fields func(T) (source string, name *string)) {
	taken := map[string]bool{}
	for _, item := range items {
		if source, name := fields(item); lang.IsColumnName(source) && !taken[source] {
			*name, taken[source] = source, true
		}
	}
	for _, item := range items {
		if source, name := fields(item); *name == "" {
			*name = freeName(snakeCase(source, kind), taken)
		}
	}
}

// freeName takes base, or base with a number.
func freeName(base string, taken map[string]bool) string {
	name := base
	for n := 2; taken[name]; n++ {
		suffix := "_" + strconv.Itoa(n)
		name = base[:min(len(base), schema.MaxNameBytes-len(suffix))] + suffix
	}
	taken[name] = true
	return name
}

var (
	accents    = regexp.MustCompile(`\p{Mn}`)
	wordStart  = regexp.MustCompile(`([a-z0-9])([A-Z])`)
	acronymEnd = regexp.MustCompile(`([A-Z])([A-Z][a-z]{2})`)
	separators = regexp.MustCompile(`[^a-z0-9]+`)
	letters    = strings.NewReplacer("ß", "ss", "æ", "ae", "œ", "oe", "ø", "o", "ł", "l")
)

// snakeCase converts a name such as CustomerID to customer_id. If the result doesn't start with a
// letter, kind is put in front.
func snakeCase(source, kind string) string {
	name := accents.ReplaceAllString(norm.NFKD.String(source), "")
	name = acronymEnd.ReplaceAllString(wordStart.ReplaceAllString(name, "${1}_$2"), "${1}_$2")
	name = strings.Trim(separators.ReplaceAllString(letters.Replace(strings.ToLower(name)), "_"), "_")
	if name == "" || name[0] <= '9' {
		name = strings.TrimSuffix(kind+"_"+name, "_")
	}
	if name = name[:min(len(name), schema.MaxNameBytes)]; !lang.IsColumnName(name) {
		name += "_" // a reserved word
	}
	return name
}
