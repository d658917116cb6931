// Package tally is an example of a kind of replicated state: numbers with names. Only tests give it
// a row among the engine's subjects.
package tally

import (
	"encoding/binary"
	"fmt"

	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/value"
)

// Space is the first byte of all keys. A real subject takes the next free one.
const Space = 0xfe

const opAdd = "tally.add"

// recordCost is the cost of reading and writing a record. A unit is about 10 ns.
const recordCost = 250

// Operations declares the operations of tallies. Their target is a name.
func Operations() program.Operations {
	return program.Operations{
		opAdd: {Targets: 1, Params: []program.Param{program.IntParam("amount")}},
	}
}

// Add returns the operation that adds to a tally. Its result is the sum. Only the group may run it,
// so whoever submits it for a caller must check that caller first.
func Add(name string, amount int64) program.Typed {
	return program.NewOperation(opAdd, []string{name}, value.OfInt(amount)).Own()
}

// Run executes an operation. A *program.Abort is its outcome; other errors come from the store.
func Run(s record.Store, op *program.Invocation) (result value.Value, cost uint64, err error) {
	switch op.Name {
	case opAdd:
		sum, err := add(s, op.Targets[0], op.Params.Field(0).Int())
		return value.OfInt(sum), recordCost, err
	}
	return result, 0, fmt.Errorf("operation %s has no function", op.Name)
}

func add(s record.Store, name string, amount int64) (int64, error) {
	sum, err := Read(s, name)
	if err != nil {
		return 0, err
	}
	if sum += amount; sum < 0 {
		return 0, &program.Abort{Code: program.CodeLimitExceeded, Message: "the sum is out of range"}
	}
	s.Set(key(name), binary.AppendVarint(nil, sum))
	return sum, nil
}

// Read returns a tally, or 0 if there is none.
func Read(s record.Source, name string) (int64, error) {
	raw, err := s.Get(key(name))
	sum, _ := binary.Varint(raw)
	return sum, err
}

func key(name string) []byte { return append([]byte{Space}, name...) }
