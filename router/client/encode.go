package client

import (
	jsonv1 "encoding/json"
	stdjson "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"time"
)

// marshal writes JSON that has values of the program. It is like encoding/json, but every time keeps its instant.
func marshal(v any) ([]byte, error) {
	text, err := json.Marshal(v, valueOptions)
	if err != nil { // encoding/json ignores some options in tags that this library refuses
		return stdjson.Marshal(v)
	}
	return text, nil
}

var valueOptions = json.JoinOptions(
	jsonv1.DefaultOptionsV1(),
	json.WithMarshalers(json.JoinMarshalers(exactTimes, standardNumbers)),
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

// standardNumbers writes the Number of encoding/json, which the other library would take for a string.
var standardNumbers = json.MarshalToFunc(func(out *jsontext.Encoder, n stdjson.Number) error {
	return jsonv1.Number(n).MarshalJSONTo(out)
})
