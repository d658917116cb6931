package outcome

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"

	"lockstep/engine/entry"
	"lockstep/engine/record"
	"lockstep/engine/value"
)

const (
	version         = 1
	versionSender   = 2
	versionClaims   = 3
	statusCommitted = 1
	statusAborted   = 2
)

// WindowSize is the number of a router's ids that the replicated state can distinguish,
// counted down from the highest executed one. Older ids are never executed. A router's
// pending ids are always within one window.
const WindowSize = 1 << 16

// ErrCorrupt reports that bytes are not an outcome of this format.
var ErrCorrupt = errors.New("outcome is corrupt")

// Outcome is the recorded result of a transaction.
type Outcome struct {
	ID          entry.ID
	Fingerprint entry.Fingerprint
	Revision    uint64
	TimeMillis  int64 // tx.now of the transaction, Unix milliseconds
	Committed   bool
	Code        string // aborted: the user's code, or one of the system's
	Step        string // aborted: the step, such as steps[3]
	Message     string // aborted: for people
	Result      []byte // committed: JSON
	Sender      Sender `json:",omitzero"`
}

// Sender says with which rights the caller in an id has sent a transaction.
type Sender struct {
	Known bool   // false without a caller, and in formats that didn't record it
	Role  string // of the session; empty: all roles of its token
	// Claims is the digest of a user's claims. It is empty for other callers, and in formats that didn't record it.
	Claims string `json:",omitzero"`
}

// Append appends the binary form.
func (o *Outcome) Append(dst []byte) []byte {
	status := byte(statusAborted)
	if o.Committed {
		status = statusCommitted
	}
	switch {
	case o.Sender.Claims != "":
		dst = record.AppendTexts(append(dst, versionClaims, status), o.Sender.Role, o.Sender.Claims)
	case o.Sender.Known:
		dst = record.AppendTexts(append(dst, versionSender, status), o.Sender.Role)
	default:
		dst = append(dst, version, status)
	}
	dst = binary.AppendUvarint(dst, o.Revision)
	dst = binary.AppendUvarint(dst, uint64(o.TimeMillis))
	dst = append(dst, o.Fingerprint[:]...)
	if o.Committed {
		return append(binary.AppendUvarint(dst, uint64(len(o.Result))), o.Result...)
	}
	for _, s := range [...]string{o.Code, o.Step, o.Message} {
		dst = append(binary.AppendUvarint(dst, uint64(len(s))), s...)
	}
	return dst
}

// Decode decodes the outcome at the start of src. Result refers to src.
func Decode(src []byte, id entry.ID) (o Outcome, rest []byte, err error) {
	d := record.NewDecoder(src)
	head := d.Fixed(2)
	if d.Failed() || head[0] < version || head[0] > versionClaims || (head[1] != statusCommitted && head[1] != statusAborted) {
		return Outcome{}, nil, fmt.Errorf("%w: version or status", ErrCorrupt)
	}
	o.ID, o.Committed = id, head[1] == statusCommitted
	if head[0] >= versionSender {
		o.Sender = Sender{Known: true, Role: d.Text()}
	}
	if head[0] == versionClaims {
		o.Sender.Claims = d.Text()
	}
	o.Revision = d.Number()
	o.TimeMillis = int64(d.Number())
	copy(o.Fingerprint[:], d.Fixed(16))
	if o.Committed {
		o.Result = d.Bytes()
	} else {
		o.Code, o.Step, o.Message = d.Text(), d.Text(), d.Text()
	}
	if d.Failed() || o.TimeMillis < 0 {
		return Outcome{}, nil, fmt.Errorf("%w: a field runs past the end", ErrCorrupt)
	}
	return o, d.Rest(), nil
}

// AppendJSON appends the outcome as users see it.
func (o *Outcome) AppendJSON(dst []byte, group string) []byte {
	dst = append(dst, `{"id":`...)
	dst = appendID(dst, o.ID)
	dst = append(dst, `,"group":`...)
	dst = value.AppendJSONString(dst, group)
	dst = append(dst, `,"revision":`...)
	dst = strconv.AppendUint(dst, o.Revision, 10)
	if o.Committed {
		dst = append(dst, `,"status":"committed"`...)
	} else {
		dst = append(dst, `,"status":"aborted"`...)
	}
	dst = append(dst, `,"time":"`...)
	dst = AppendTime(dst, o.TimeMillis)
	dst = append(dst, '"')
	if o.Committed {
		dst = append(append(dst, `,"result":`...), o.Result...)
		return append(dst, '}')
	}
	dst = append(dst, `,"code":`...)
	dst = value.AppendJSONString(dst, o.Code)
	if o.Message != "" {
		dst = append(dst, `,"message":`...)
		dst = value.AppendJSONString(dst, o.Message)
	}
	if o.Step != "" {
		dst = append(dst, `,"step":`...)
		dst = value.AppendJSONString(dst, o.Step)
	}
	return append(dst, '}')
}

// appendID appends the id as a JSON string. A router's id needs no escapes.
func appendID(dst []byte, id entry.ID) []byte {
	if id.Key != "" {
		return value.AppendJSONString(dst, id.Key)
	}
	return append(id.Append(append(dst, '"')), '"')
}

// AppendTime appends Unix milliseconds as RFC 3339 in UTC, without trailing zeros in the
// fraction.
func AppendTime(dst []byte, millis int64) []byte {
	at, _ := value.TimestampOfMillis(millis)
	return value.AppendTimestamp(dst, at)
}
