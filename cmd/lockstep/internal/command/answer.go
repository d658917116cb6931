package command

import (
	"encoding/json"
	"io"

	"lockstep/cmd/lockstep/cli"
)

// Decode parses the answer to a request, or passes the request's error on.
func Decode[T any](doc json.RawMessage, err error) (T, error) {
	var answer T
	if err == nil {
		err = cli.DecodeAnswer(doc, &answer)
	}
	return answer, err
}

// Table returns the Table of a cli.Request. It gives show the parsed answer.
func Table[T any](show func(io.Writer, T) error) func(io.Writer, json.RawMessage) error {
	return func(w io.Writer, doc json.RawMessage) error {
		answer, err := Decode[T](doc, nil)
		if err != nil {
			return err
		}
		return show(w, answer)
	}
}
