package router

import "testing"

func TestAnUnknownFieldListsTheKnownOnes(t *testing.T) {
	for body, want := range map[string]string{
		`{"leese": "1m"}`:        "/leese: unknown field; known here: attempts, dead_letters, filter, from, lease, mode, push; did you mean lease?",
		`{"push": {"uri": "x"}}`: "/push/uri: unknown field; known here: headers, secret, url; did you mean url?",
		`[]`:                     "this value has the wrong JSON type: write an object",
	} {
		if p := DecodeJSON([]byte(body), new(consumerSpec)); p == nil || p.Detail != want {
			t.Errorf("%s: got %v, want %s", body, p, want)
		}
	}
}
