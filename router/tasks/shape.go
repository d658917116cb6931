package tasks

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
)

// pointerOf and shapeOf describe a decoding error in our own words, because the library's messages
// can change.
func pointerOf(err error) string {
	var semantic *json.SemanticError
	var syntactic *jsontext.SyntacticError
	switch {
	case errors.As(err, &semantic):
		return string(semantic.JSONPointer)
	case errors.As(err, &syntactic):
		return string(syntactic.JSONPointer)
	}
	return ""
}

func shapeOf(err error) string {
	var semantic *json.SemanticError
	switch {
	case errors.Is(err, json.ErrUnknownName):
		return "unknown field; a task has group, labels, payload, run or webhook, restart, stop_timeout and health"
	case errors.Is(err, jsontext.ErrDuplicateName):
		return "the field appears twice"
	case errors.As(err, &semantic):
		return "the value has the wrong JSON type"
	}
	return "this is not JSON"
}
