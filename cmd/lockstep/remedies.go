package main

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/router/client"
)

var (
	// codesWithParameters are the problems whose remedy names parameters of the API. Others may quote
	// a user's data, which must stay as it is.
	codesWithParameters = []string{"drops_data", "breaks_dependants", "unknown_revision", "compacted", "no_quorum"}

	apiParameter = regexp.MustCompile(` (drops|breaks|from|consistency)=`)
	apiIfMatch   = regexp.MustCompile(`the header If-Match: ("\d+")`)

	// codesWithHints are the problems that only name a parameter, as in "allow more time (timeout=)".
	codesWithHints = []string{"ambiguous", "deadline_exceeded", "overloaded", "forbidden"}

	apiHint = regexp.MustCompile(`([ (])\??(group|limit|timeout|tables|explain)=(?:true\b|(\)|$))`)
)

// errorText returns an error's text, with the command's flags in the place of the API's parameters.
func errorText(cmd *cobra.Command, err error) string {
	p, ok := errors.AsType[*client.Problem](err)
	switch {
	case !ok || p.Step != "": // a step can abort with any code
		return err.Error()
	case slices.Contains(codesWithHints, p.Code):
		return apiHint.ReplaceAllStringFunc(err.Error(), func(hint string) string {
			if cmd.Flag(apiHint.FindStringSubmatch(hint)[2]) == nil {
				return hint
			}
			return apiHint.ReplaceAllString(hint, "$1--$2$3")
		})
	case !slices.Contains(codesWithParameters, p.Code):
		return err.Error()
	}
	text := apiParameter.ReplaceAllStringFunc(err.Error(), func(parameter string) string {
		if cmd.Flag(strings.Trim(parameter, " =")) == nil {
			return parameter
		}
		return " --" + parameter[1:]
	})
	return apiIfMatch.ReplaceAllString(text, "schema apply --if-match '$1'")
}
