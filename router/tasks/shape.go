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

func shapeOf(raw jsontext.Value, err error) string {
	var semantic *json.SemanticError
	switch {
	case errors.Is(err, json.ErrUnknownName):
		return "unknown field; a task has group, labels, payload, run or webhook, restart, stop_timeout and health"
	case errors.Is(err, jsontext.ErrDuplicateName):
		return "the field appears twice"
	case errors.As(err, &semantic):
		return "the value has the wrong JSON type"
	case raw.IsValid(jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true)):
		return "this text is not UTF-8, or has half of a surrogate pair"
	}
	return "this is not JSON"
}
