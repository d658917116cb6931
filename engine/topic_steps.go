package engine

import (
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// Append aborts, because the executor doesn't store topics yet.
func (e *executor) Append(*schema.Topic, string, int64, value.Value) (*program.Abort, error) {
	return &program.Abort{Code: program.CodeTopicFull, Message: "topics are not stored yet"}, nil
}

// Ack aborts, because the executor doesn't store topics yet.
func (e *executor) Ack(*schema.Topic, string, string) (*program.Abort, error) {
	return &program.Abort{Code: program.CodeLeaseLost, Message: "topics are not stored yet"}, nil
}
