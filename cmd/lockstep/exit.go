package main

import (
	"errors"
	"fmt"
	"net/http"

	"lockstep/router/client"
)

// Exit codes. Scripts and the systemd unit depend on them.
const (
	exitDone        = 0
	exitRefused     = 1 // refused, aborted, or found to differ
	exitUsage       = 2 // the command line or the configuration is wrong
	exitUnavailable = 3 // no answer or a temporary failure; retrying may help
	exitFinal       = 4 // the node can't run until its data folder or its version changes
)

// exit attaches an exit code to an error. If err is nil, nothing is printed, because the
// command has already reported the failure.
func exit(code int, err error) error { return &exitError{code, err} }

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

// usagef reports a mistake in the command line or the configuration.
func usagef(format string, args ...any) error {
	return exit(exitUsage, fmt.Errorf(format, args...))
}

// exitCode returns the code that the program ends with after err.
func exitCode(err error) int {
	var own *exitError
	var problem *client.Problem
	var unavailable *client.Unavailable
	switch {
	case err == nil:
		return exitDone
	case errors.As(err, &own):
		return own.code
	case errors.As(err, &problem):
		return problemCode(problem)
	case errors.As(err, &unavailable):
		return exitUnavailable
	}
	return exitRefused
}

// problemCode maps temporary problems to exitUnavailable and all others to exitRefused.
func problemCode(p *client.Problem) int {
	switch p.Status {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable,
		http.StatusGatewayTimeout, http.StatusInsufficientStorage:
		return exitUnavailable
	}
	return exitRefused
}
