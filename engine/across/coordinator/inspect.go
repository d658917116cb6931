package coordinator

import (
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// Inspect says what an item of a log may do to a transaction across groups, without executing it.
// runs is the attempt of which it may run a part. commits is the record that it may commit or apply;
// the other parts of that record had been prepared before the item was sent.
func Inspect(it *entry.Item) (runs string, commits *Record) {
	var encoded []byte
	switch name := program.OwnOperation(it.Source); name {
	case participant.OpPrepare, OpConclude:
		var p participant.Prepare
		if participant.Decode(lastParam(it.Params), &p) != nil {
			return "", nil
		}
		if runs = p.Attempt; name == OpConclude {
			encoded = p.Note
		}
	case participant.OpDecide:
		var d participant.Decide
		if participant.Decode(lastParam(it.Params), &d) == nil && d.Commit {
			encoded = d.Manifest
		}
	case opCommit, opAdopt:
		encoded = lastParam(it.Params)
	}
	if len(encoded) > 0 {
		if r, err := Decode(encoded); err == nil {
			return runs, r
		}
	}
	return runs, nil
}

// lastParam returns the encoded request, with which the params of all these operations end.
func lastParam(params []byte) []byte {
	for {
		v, rest, err := value.DecodeBinary(params)
		if err != nil || len(rest) == 0 && v.Kind() != value.Bytes {
			return nil
		}
		if params = rest; len(rest) == 0 {
			return []byte(v.Str())
		}
	}
}
