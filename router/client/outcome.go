package client

import (
	"bytes"
	"encoding/json"
	"strconv"
)

// decodeCommit reads a commit in exactly the form that nodes write, and reports false for any other
// document. encoding/json would take a quarter of the time of a call in a batch.
func decodeCommit(doc []byte) (o Outcome, ok bool) {
	rest, ok := bytes.CutSuffix(doc, []byte("}"))
	// field returns the bytes after before, up to end.
	field := func(before string, end byte) (text []byte) {
		if ok {
			rest, ok = bytes.CutPrefix(rest, []byte(before))
		}
		if ok {
			text, rest, ok = bytes.Cut(rest, []byte{end})
		}
		return text
	}
	id, group, revision := field(`{"id":"`, '"'), field(`,"group":"`, '"'), field(`,"revision":`, ',')
	when := field(`"status":"committed","time":"`, '"')
	result, hasResult := bytes.CutPrefix(rest, []byte(`,"result":`))
	if !ok || !hasResult || !json.Valid(result) || len(bytes.TrimSpace(result)) != len(result) || bytes.HasPrefix(revision, []byte("0")) {
		return Outcome{}, false
	}
	o = Outcome{ID: string(id), Group: string(group), Status: "committed", Result: bytes.Clone(result), Raw: doc}
	var err error
	o.Revision, err = strconv.ParseUint(string(revision), 10, 64)
	return o, err == nil && o.Time.UnmarshalText(when) == nil && isPlain(o.ID) && isPlain(o.Group)
}
