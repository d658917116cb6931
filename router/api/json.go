package api

import (
	jsonv1 "encoding/json"
	"encoding/json/v2"
)

var marshalOptions = json.JoinOptions(jsonv1.DefaultOptionsV1(), json.FormatNilSliceAsNull(false), json.FormatNilMapAsNull(false))

// Marshal encodes a document for users. It is like encoding/json, but an empty list or map is never
// null. Clients iterate over them, and the API describes none as nullable.
func Marshal(doc any) ([]byte, error) { return json.Marshal(doc, marshalOptions) }
