package complete

import (
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

var (
	// flagInUse matches a flag with its value, and the lone dashes.
	flagInUse = regexp.MustCompile(`([ \[({|])--?(?:[a-z][\w-]*(?: \w(?:\[@\w+\]|[^\s\])}])*)?)?`)
	// useToken matches a placeholder such as TABLE[.COLUMN], a repetition, a bracket or a bar.
	useToken = regexp.MustCompile(`\w(?:[\w=:@-]|\[[.@]\w+\])*|\.\.\.|…|[][(){}|]`)
)

// slot is one argument: a placeholder, or a fixed word in lower case.
type slot struct {
	word    string
	repeats bool
}

// form is one way to give a command its arguments.
type form []slot

// formsOf returns all forms that a command's Use allows.
func formsOf(cmd *cobra.Command) []form {
	tokens := useToken.FindAllString(flagInUse.ReplaceAllString(cmd.Use, "$1"), -1)
	forms := choice(&tokens)
	for i, f := range forms {
		if len(f) > 0 && f[0].word == cmd.Name() {
			forms[i] = f[1:]
		}
	}
	return forms
}

// choice consumes alternatives up to a closing bracket or the end.
func choice(tokens *[]string) (all []form) {
	current := []form{nil}
	for len(*tokens) > 0 {
		token := (*tokens)[0]
		*tokens = (*tokens)[1:]
		var next []form
		switch token {
		case "]", ")", "}":
			return append(all, current...)
		case "|":
			all, current = append(all, current...), []form{nil}
			continue
		case "[":
			next = append(choice(tokens), nil)
		case "(", "{":
			next = choice(tokens)
		default:
			next = []form{{{word: token}}}
		}
		if len(*tokens) > 0 && ((*tokens)[0] == "..." || (*tokens)[0] == "…") {
			*tokens = (*tokens)[1:]
			for _, f := range next {
				if len(f) > 0 {
					f[len(f)-1].repeats = true
				}
			}
		}
		var longer []form
		for _, start := range current {
			for _, end := range next {
				longer = append(longer, slices.Concat(start, end))
			}
		}
		current = longer
	}
	return append(all, current...)
}

// at returns the slot of the argument with index i.
func (f form) at(i int) (slot, bool) {
	switch {
	case i < len(f):
		return f[i], true
	case len(f) > 0 && f[len(f)-1].repeats:
		return f[len(f)-1], true
	}
	return slot{}, false
}

// following returns the words of the slots that can follow n arguments.
func following(forms []form, n int) (words []string) {
	for _, f := range forms {
		if s, ok := f.at(n); ok && !slices.Contains(words, s.word) {
			words = append(words, s.word)
		}
	}
	return words
}

// argument returns the first of args that stands for one of these placeholders.
func argument(forms []form, args []string, placeholders ...string) string {
	for i, arg := range args {
		if slices.ContainsFunc(following(forms, i), func(word string) bool { return slices.Contains(placeholders, word) }) {
			return arg
		}
	}
	return ""
}

// isFixed reports whether a word stands for itself.
func isFixed(word string) bool { return word == strings.ToLower(word) }
