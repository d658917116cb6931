package keyspace

import (
	"encoding/binary"
	"strings"

	"lockstep/engine/entry"
)

// The kinds of ids, in the keys of outcomes and in AppendID.
const (
	RouterID = 0x00 // followed by slice, session and counter
	ClientID = 0x01 // followed by slice and the client's key
)

// AppendID appends an unambiguous form of an id, for the digest and for look-ups of
// pending outcomes.
func AppendID(dst []byte, id entry.ID) []byte {
	if id.Key != "" {
		return appendCaller(append(append(dst, ClientID), id.Key...), id)
	}
	dst = binary.BigEndian.AppendUint64(append(dst, RouterID), id.Session)
	return appendCaller(binary.BigEndian.AppendUint64(dst, id.Counter), id)
}

// ParseID reads what AppendID has written.
func ParseID(p []byte) (id entry.ID, ok bool) {
	const router = 1 + 8 + 8
	switch {
	case len(p) > 0 && p[0] == ClientID:
		id.Key, id.Caller, _ = strings.Cut(string(p[1:]), "\x00")
		return id, true
	case len(p) == router || len(p) > router && p[router] == 0:
		id.Session, id.Counter = binary.BigEndian.Uint64(p[1:]), binary.BigEndian.Uint64(p[9:])
		if len(p) > router {
			id.Caller = string(p[router+1:])
		}
		return id, true
	}
	return id, false
}

// appendCaller appends the caller, because each caller has its own ids. Keys and names
// are printable, so the zero byte that separates them is unambiguous.
func appendCaller(dst []byte, id entry.ID) []byte {
	if id.Caller == "" {
		return dst
	}
	return append(append(dst, 0), id.Caller...)
}

// SessionKey returns the key of the window of a router session.
func SessionKey(session uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{Sessions}, session)
}

// AppendOutcomeKey appends the key of an outcome. The outcomes of a bucket are adjacent,
// so that one range deletion drops them. The slice is that of the outcome's revision.
func AppendOutcomeKey(dst []byte, bucket, slice uint32, id entry.ID) []byte {
	dst = append(dst, Outcomes)
	dst = binary.BigEndian.AppendUint32(dst, bucket)
	if id.Key != "" {
		dst = binary.BigEndian.AppendUint32(append(dst, ClientID), slice)
		return appendCaller(append(dst, id.Key...), id)
	}
	dst = binary.BigEndian.AppendUint32(append(dst, RouterID), slice)
	dst = binary.BigEndian.AppendUint64(dst, id.Session)
	return appendCaller(binary.BigEndian.AppendUint64(dst, id.Counter), id)
}
