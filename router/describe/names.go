package describe

import (
	"slices"
	"strconv"
	"strings"
)

// names has the identifiers in use, in lower case.
type names map[string]bool

// generatedSuffixes are what generators append to an operation's id to name its types and variants.
const generatedSuffixes = "Params Response Responses Data Error Errors Result Headers Body JSONBody JSONRequestBody " +
	"WithBody WithResponse WithBodyWithResponse Request RequestWithBody Url"

// claim returns an identifier for a name of the schema. It has a number if one of its forms is in
// use: those after each of the verbs, and those before each of the suffixes. No form is a keyword.
func (n names) claim(name, verbs string, suffixes ...string) string {
	return n.unique(pascal(name), func(stem string) (forms []string) {
		for _, suffix := range suffixes {
			forms = append(forms, stem+suffix)
		}
		for verb := range strings.FieldsSeq(verbs) {
			forms = append(forms, verb+stem)
			for suffix := range strings.FieldsSeq(generatedSuffixes) {
				forms = append(forms, verb+stem+suffix)
			}
		}
		return forms
	})
}

// unique numbers a stem until all of its forms are free, and takes them.
func (n names) unique(stem string, formsOf func(string) []string) string {
	for number, try := 2, stem; ; number++ {
		forms := formsOf(try)
		if !slices.ContainsFunc(forms, func(form string) bool { return n[strings.ToLower(form)] }) {
			for _, form := range forms {
				n[strings.ToLower(form)] = true
			}
			return try
		}
		try = stem + strconv.Itoa(number)
	}
}

// pascal turns open_account into OpenAccount. The result starts with a letter.
func pascal(name string) string {
	var out strings.Builder
	for word := range strings.FieldsFuncSeq(name, func(r rune) bool { return !isLetter(r) && !isDigit(r) }) {
		if out.Len() == 0 && isDigit(rune(word[0])) {
			out.WriteByte('N')
		}
		out.WriteString(strings.ToUpper(word[:1]) + word[1:])
	}
	return out.String()
}

// isPlain reports whether a field's name is safe in generated code. Keys of maps can be any text.
func isPlain(name string) bool {
	return pascal(name) != "" && !strings.ContainsFunc(name, func(r rune) bool { return !isLetter(r) && !isDigit(r) && r != '_' && r != '-' })
}

func isLetter(r rune) bool { return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' }
func isDigit(r rune) bool  { return r >= '0' && r <= '9' }
