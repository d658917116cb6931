package api

import (
	"errors"
	"fmt"
	"strconv"

	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/topic"
	"lockstep/engine/value"
)

// UnknownTopic returns the problem for a topic that the schema doesn't declare.
func UnknownTopic(name string) *Problem {
	return &Problem{Code: topic.CodeUnknownTopic, Detail: fmt.Sprintf("the schema has no topic %q: declare it under topics", name)}
}

// TopicError converts the refusal of a topic.Reader to a *Problem. Other errors stay as they are.
func TopicError(err error) error {
	if lost, ok := errors.AsType[*topic.LostOffsetError](err); ok {
		return &Problem{Code: "unknown_revision", Revision: lost.Revision, Detail: fmt.Sprintf(
			"offset: %v, because it or its group was restored, recovered or created again. Check what you made of them, then read the messages since that break with from=%d", lost, lost.Revision)}
	}
	if abort, ok := errors.AsType[*program.Abort](err); ok {
		return EngineProblem(abort.Code, abort.Message)
	}
	return err
}

// AppendMessage appends a message as JSON.
func AppendMessage(dst []byte, m *topic.Message) []byte {
	return append(OpenMessage(dst, m), '}')
}

// OpenMessage appends a message without its closing brace.
func OpenMessage(dst []byte, m *topic.Message) []byte {
	dst = value.AppendJSONString(append(dst, `{"id":`...), m.ID)
	dst = strconv.AppendUint(append(dst, `,"offset":`...), m.Offset, 10)
	dst = strconv.AppendUint(append(dst, `,"revision":`...), m.Revision, 10)
	if m.Key != "" {
		dst = value.AppendJSONString(append(dst, `,"key":`...), m.Key)
	}
	dst = append(append(dst, `,"value":`...), m.Value...)
	dst = append(outcome.AppendTime(append(dst, `,"time":"`...), m.TimeMillis), '"')
	if d := m.Dead; d != nil {
		dst = value.AppendJSONString(append(dst, `,"dead":{"topic":`...), d.Topic)
		dst = value.AppendJSONString(append(dst, `,"consumer":`...), d.Consumer)
		dst = value.AppendJSONString(append(dst, `,"id":`...), d.ID)
		dst = strconv.AppendInt(append(dst, `,"attempts":`...), int64(d.Attempts), 10)
		dst = append(value.AppendJSONString(append(dst, `,"reason":`...), d.Reason), '}')
	}
	return dst
}
