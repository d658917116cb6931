package client

import (
	stdjson "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"time"
)

// marshal writes JSON that has values of the program. It is like encoding/json, but every time keeps its instant.
func marshal(v any) ([]byte, error) { return json.Marshal(v, valueOptions) }

// marshalIdentity refuses text that isn't UTF-8. marshal replaces such bytes, which could give two users or tenants one name.
func marshalIdentity(v any) ([]byte, error) {
	return json.Marshal(v, valueOptions, jsontext.AllowInvalidUTF8(false))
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
