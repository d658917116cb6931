package engine

import (
	"strings"

	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/value"
)

// senderOf returns what an outcome records about the sender of an item.
func (m *Machine) senderOf(it *entry.Item) outcome.Sender {
	if m.format < FormatGuards || it.ID.Caller == "" {
		return outcome.Sender{}
	}
	_, session := access.SplitTokenID(it.Token)
	return outcome.Sender{Known: true, Role: strings.Clone(session.Role)}
}

// appendResult appends the result of the present item. That of a part keeps its doubles apart from
// its ints, because later parts compute with it.
func (e *executor) appendResult(dst []byte, result value.Value) []byte {
	if e.parts.request != nil && e.machine.format >= FormatGuards {
		return value.AppendPointedJSON(dst, result)
	}
	return value.AppendJSON(dst, result)
}
