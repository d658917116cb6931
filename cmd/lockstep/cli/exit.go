package cli

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/engine/program"
	"lockstep/engine/schema/tree"
	"lockstep/router/client"
)

// Exit codes. Scripts and the systemd unit depend on them.
const (
	ExitDone        = 0
	ExitRefused     = 1 // refused, aborted, or found to differ
	ExitUsage       = 2 // the command line or the configuration is wrong
	ExitUnavailable = 3 // no answer or a temporary failure; retrying may help
	ExitFinal       = 4 // the node can't run until its data folder or its version changes

	// ExitInterrupted is what shells report for a program that Ctrl-C has ended. See End.
	ExitInterrupted = 130
)

// Exit attaches an exit code to an error. If err is nil, nothing is printed, because the
// command has already reported the failure.
func Exit(code int, err error) error { return &exitError{code, err} }

type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string {
	if e.err == nil {
		return ""
	}
	return e.err.Error()
}

func (e *exitError) Unwrap() error { return e.err }

// Usagef reports a mistake in the command line or the configuration.
func Usagef(format string, args ...any) error {
	return Exit(ExitUsage, fmt.Errorf(format, args...))
}

// ExitCode returns the code that the program ends with after err.
func ExitCode(err error) int {
	var own *exitError
	var problem *client.Problem
	var unavailable *client.Unavailable
	switch {
	case err == nil:
		return ExitDone
	case errors.As(err, &own):
		return own.code
	case errors.As(err, &problem):
		return problemCode(problem)
	case errors.As(err, &unavailable):
		return ExitUnavailable
	}
	return ExitRefused
}

// problemCode maps temporary problems to ExitUnavailable and all others to ExitRefused.
func problemCode(p *client.Problem) int {
	switch p.Status {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable,
		http.StatusGatewayTimeout, http.StatusInsufficientStorage:
		return ExitUnavailable
	}
	return ExitRefused
}

var (
	// codesWithParameters are the problems whose remedy names parameters of the API. Others may quote
	// a user's data, which must stay as it is.
	codesWithParameters = []string{"drops_data", "breaks_dependants", "lifts_require", "unknown_revision", "compacted", "no_quorum"}

	apiParameter = regexp.MustCompile(` (drops|breaks|lifts|from|consistency)=`)

	// codesWithHints are the problems that only name a parameter, as in "allow more time (timeout=)".
	codesWithHints = []string{"ambiguous", "deadline_exceeded", "overloaded", "forbidden"}

	apiHint = regexp.MustCompile(`([ (])\??(group|limit|timeout|tables|explain)=(?:true\b|(\)|$))`)
)

// errorText returns an error's text, with the command's flags in the place of the API's parameters.
func errorText(cmd *cobra.Command, err error) string {
	p, ok := errors.AsType[*client.Problem](err)
	switch {
	case !ok:
		return err.Error()
	case p.Step != "": // a step can abort with any code
		return err.Error() + abortPlaces(p)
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
	return apiParameter.ReplaceAllStringFunc(err.Error(), func(parameter string) string {
		if cmd.Flag(strings.Trim(parameter, " =")) == nil {
			return parameter
		}
		return " --" + parameter[1:]
	})
}

// Place names a step or a check, with its file, line and column.
func Place(s client.SourcePlace) string {
	where := Plain(tree.Where(s.File, s.Line))
	if s.Column > 0 && s.File != "" {
		where += fmt.Sprint(":", s.Column)
	} else if s.Column > 0 {
		where += fmt.Sprint(", column ", s.Column)
	}
	return s.Place + " (" + where + ")"
}

// abortPlaces returns a line for each step that led to an abort, outermost first, and for a failed check.
func abortPlaces(p *client.Problem) (text string) {
	steps := 0
	for _, s := range p.Source {
		text += "\n  at " + Place(s)
		if strings.HasPrefix(s.Place, "procedures.") || s.Place == "body" {
			steps++
		}
	}
	// An operation has no steps that users know. Those of a transaction itself have lines only in a body.
	if written := strings.HasPrefix(p.Step, "steps[") || p.Step == "return"; written && steps < len(program.SplitStep(p.Step)) {
		return "\n  at " + p.Step + text
	}
	return text
}
