package participant

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// Result is the result of a prepare, with what later parts need to compute with it.
type Result struct {
	JSON      json.RawMessage
	TextTypes json.RawMessage // see lang.TextTypes; nil: it is a plain result
	// Advisory says that the group's language gives later parts text. The types only serve warnings.
	Advisory bool
}

// typedResult begins a result with text types. No plain result has white space there.
const typedResult = "[ "

// Append appends the form for an outcome, which is JSON.
func (r Result) Append(dst []byte) []byte {
	if r.TextTypes == nil {
		return append(dst, r.JSON...)
	}
	return fmt.Appendf(dst, "%s%s,%s,%t]", typedResult, r.JSON, r.TextTypes, r.Advisory)
}

// ParseResult reads the result of a prepare's outcome.
func ParseResult(raw []byte) (r Result) {
	if !bytes.HasPrefix(raw, []byte(typedResult)) || json.Unmarshal(raw, &[]any{&r.JSON, &r.TextTypes, &r.Advisory}) != nil {
		return Result{JSON: raw}
	}
	if r.JSON == nil {
		r.JSON = json.RawMessage("null")
	}
	return r
}
