package router

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/topic"
	"lockstep/engine/value"
	"lockstep/router/api"
)

// ceil is a duration in whole units, rounded up.
func ceil(d, unit time.Duration) int64 { return int64((d + unit - 1) / unit) }

// appendMember appends a member whose value is a plain structure.
func appendMember(dst []byte, name string, v any) []byte {
	raw, err := json.Marshal(v)
	if err != nil {
		return dst // unreachable for structs of strings and numbers
	}
	return append(append(dst, name...), raw...)
}

func comma(dst []byte, i int) []byte {
	if i > 0 {
		return append(dst, ',')
	}
	return dst
}

func pointerDetail(pointer, detail string) []program.PointerDetail {
	return []program.PointerDetail{{Pointer: pointer, Detail: detail}}
}

func invalidAt(pointer, detail string) *api.Problem {
	return &api.Problem{Code: "invalid", Detail: pointer + ": " + detail, Errors: pointerDetail(pointer, detail)}
}

func unknownGroup(name string) *api.Problem {
	return &api.Problem{Code: "unknown_group", Detail: "there is no group " + strconv.Quote(name), Group: name}
}

// maxGroupName limits group names, which appear in paths and metrics.
const maxGroupName = 63

func validGroupName(name string) bool {
	if name == "" || len(name) > maxGroupName || name[0] < 'a' || name[0] > 'z' {
		return false
	}
	for i := range len(name) {
		c := name[i]
		if (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-' && c != '_' {
			return false
		}
	}
	return true
}

func invalidGroupName() *api.Problem {
	return invalidAt("/name", "a group's name begins with a letter and has at most "+strconv.Itoa(maxGroupName)+" lower-case letters, digits, '-' and '_'")
}

// maxRecoveryBy limits RecoveryOrder.By, in bytes.
const maxRecoveryBy = 200

func badHeader(name, fix string) *api.Problem {
	return &api.Problem{Code: "malformed", Detail: name + ": " + fix}
}

// TopicError converts the refusal of a topic.Reader to a *Problem. Other errors stay as they are.
func TopicError(err error) error {
	if lost, ok := errors.AsType[*topic.LostOffsetError](err); ok {
		return &api.Problem{Code: "unknown_revision", Revision: lost.Revision, Detail: fmt.Sprintf(
			"offset: %v, because it or its group was restored, recovered or created again. Check what you made of them, then read the messages since that break with from=%d", lost, lost.Revision)}
	}
	if abort, ok := errors.AsType[*program.Abort](err); ok {
		return engineProblem(abort.Code, abort.Message)
	}
	return err
}

// engineProblem converts an abort whose code no user has chosen, so it can have its own status.
func engineProblem(code, detail string) *api.Problem {
	if code == topic.CodeTrimmed {
		code = "compacted"
	}
	known := slices.ContainsFunc(api.Rules[:], func(r api.Rule) bool { return r.Code == code })
	return &api.Problem{Code: code, Detail: detail, Aborted: !known}
}

// formatMillis writes a duration in the largest unit that divides it, up to hours.
func formatMillis(millis int64) string {
	switch d := time.Duration(millis) * time.Millisecond; {
	case d >= time.Hour && d%time.Hour == 0:
		return fmt.Sprintf("%dh", d/time.Hour)
	case d >= time.Minute && d%time.Minute == 0:
		return fmt.Sprintf("%dm", d/time.Minute)
	case d%time.Second == 0:
		return fmt.Sprintf("%ds", d/time.Second)
	}
	return fmt.Sprintf("%dms", millis)
}

func optionalTime(millis int64) string {
	if millis == 0 {
		return ""
	}
	return string(outcome.AppendTime(nil, millis))
}

// AppendMessage appends a message as JSON.
func AppendMessage(dst []byte, m *topic.Message) []byte {
	return append(openMessage(dst, m), '}')
}

// openMessage appends a message without its closing brace.
func openMessage(dst []byte, m *topic.Message) []byte {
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
