package client

import (
	stdjson "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"time"
)

// Marshal writes a document for Transact, Query or another request. It is like encoding/json, but every
// time keeps its instant, and text that isn't UTF-8 is an error.
func Marshal(v any) ([]byte, error) { return marshalWith(v, valueOptions) }

// marshalWith refuses text that isn't UTF-8. encoding/json replaces such bytes, which could give two
// keys, users or tenants one name.
func marshalWith(v any, options json.Options) ([]byte, error) {
	strict := jsontext.AllowInvalidUTF8(false)
	text, err := json.Marshal(v, options, strict)
	if err == nil {
		return text, nil
	}
	if _, otherMistake := json.Marshal(v, options); otherMistake != nil {
		return nil, otherMistake
	}
	// The errors of encoding/json have no place.
	_, withPlace := json.Marshal(v, options, strict, stdjson.ReportErrorsWithLegacySemantics(false))
	what := "the text"
	if place := placeOf(withPlace); place != "" {
		what = fmt.Sprintf("the text at %q", place)
	}
	return nil, fmt.Errorf("%s is not UTF-8: convert it, or encode bytes as hex or base64", what)
}

func placeOf(err error) jsontext.Pointer {
	if semantic, ok := errors.AsType[*json.SemanticError](err); ok {
		return semantic.JSONPointer
	}
	if syntactic, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return syntactic.JSONPointer
	}
	return ""
}

var valueOptions = json.JoinOptions(
	stdjson.DefaultOptionsV1(),
	json.WithMarshalers(exactTimes),
)

// exactTimes moves a time to UTC if RFC 3339 can't express it in its own zone. The offsets of most
// zones once had seconds, which encoding/json drops, so that the text means another instant.
var exactTimes = json.MarshalFunc(func(t time.Time) ([]byte, error) {
	_, offsetSeconds := t.Zone()
	if offsetSeconds%60 != 0 || t.Year() < 1 || t.Year() > 9999 {
		t = t.UTC()
	}
	return t.MarshalJSON()
})
