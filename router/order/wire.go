package order

import (
	"encoding/binary"
	"errors"
	"fmt"

	"lockstep/engine/entry"
)

// Frames between routers. Integers are unsigned varints unless a width is given. The side that
// dialled sends the first frame:
//
//	hello = version:1 group            (the rest of the frame)
//
// Then it sends requests and pings, and receives answers and pongs:
//
//	requests = 1:1 first count (kind:1 schema timeout_ms 0 (item | length entry))*
//	ping     = 2:1
//	answers  = 3:1 (number status:1 [reply])*
//	pong     = 4:1
//	goodbye  = 5:1 reason              (the rest of the frame)
//
// A request's number is first plus its position in the frame. Numbers ascend over the life of a
// connection, and each is answered at most once. kind, item and entry are those of package entry;
// reply is that of package outcome. timeout_ms is how long the sender will wait.
const (
	wireVersion = 1

	frameRequests = 1
	framePing     = 2
	frameAnswers  = 3
	framePong     = 4
	frameGoodbye  = 5
)

// status is how a peer's request ended. Its values are sent to other versions: add to them, and
// never change one.
type status byte

const (
	statusReply      status = 1
	statusNotPrimary status = 2 // not proposed: this node isn't primary
	statusLost       status = 3 // may have been proposed; the outcome isn't known here
	statusOverloaded status = 4 // not proposed
	statusExpired    status = 5 // not proposed: its deadline has passed
	statusTooLarge   status = 6 // not proposed, and never will be
	statusDiverged   status = 7 // not proposed: the group's copies differ
	statusDiskFull   status = 8 // not proposed: disks are nearly full
	statusHeld       status = 9 // not proposed: the copies have stopped at a transaction
)

// errNotPrimary is sent to peers only; clients never see it.
var errNotPrimary = errors.New("this node is not the group's primary")

func statusOf(err error) status {
	switch err {
	case ErrOutcomeUnknown:
		return statusLost
	case ErrOverloaded:
		return statusOverloaded
	case ErrTooLarge:
		return statusTooLarge
	case ErrDiverged:
		return statusDiverged
	case ErrDiskFull:
		return statusDiskFull
	case ErrHeld:
		return statusHeld
	case ErrDeadline, ErrNoPrimary:
		return statusExpired
	default:
		return statusNotPrimary
	}
}

// errFrame means that a peer sent a malformed frame.
var errFrame = errors.New("frame of a peer's router is corrupt")

// peerRequest is a request in a frame.
type peerRequest struct {
	number      uint64
	kind        entry.Kind
	schema      uint64
	timeout     int64 // milliseconds
	conditional bool
	id          entry.ID
	raw         []byte
	source      []byte // of a transaction, within raw
}

// decodeRequests reads a frame of requests, all or nothing. The result refers to the frame's bytes,
// and reuses the memory of dst.
func decodeRequests(frame []byte, dst []peerRequest) ([]peerRequest, error) {
	f := fields{src: frame[1:]}
	first, count := f.uvarint(), f.uvarint()
	if f.bad || count > frameItems || first == 0 || first > 1<<62 {
		return nil, fmt.Errorf("%w: its head", errFrame)
	}
	for i := range count {
		a := peerRequest{number: first + i, kind: entry.Kind(f.byte())}
		a.schema = f.uvarint()
		a.timeout = int64(min(f.uvarint(), maxTimeoutMillis))
		_ = f.uvarint() // reserved
		if f.bad {
			return nil, fmt.Errorf("%w: request %d of %d", errFrame, i, count)
		}
		if err := f.body(&a); err != nil {
			return nil, fmt.Errorf("%w: request %d of %d: %w", errFrame, i, count, err)
		}
		dst = append(dst, a)
	}
	if len(f.src) > 0 {
		return nil, fmt.Errorf("%w: %d bytes left over", errFrame, len(f.src))
	}
	return dst, nil
}

// fields reads the fields of a frame. bad is set when a field is incomplete.
type fields struct {
	src []byte
	bad bool
}

func (f *fields) uvarint() uint64 {
	v, n := binary.Uvarint(f.src)
	if f.bad || n <= 0 {
		f.bad = true
		return 0
	}
	f.src = f.src[n:]
	return v
}

func (f *fields) byte() byte {
	if f.bad || len(f.src) == 0 {
		f.bad = true
		return 0
	}
	b := f.src[0]
	f.src = f.src[1:]
	return b
}

// body reads an item or an entry and checks that it is well formed. Nothing malformed may get into
// the log.
func (f *fields) body(a *peerRequest) error {
	if a.kind == entry.KindBatch {
		var it entry.Item
		rest, err := entry.DecodeItem(f.src, &it)
		if err != nil {
			return err
		}
		a.id, a.raw, f.src = it.ID, f.src[:len(f.src)-len(rest)], rest
		a.source = it.Source
		return nil
	}
	n := f.uvarint()
	if f.bad || n > uint64(len(f.src)) {
		return errFrame
	}
	a.raw, f.src = f.src[:n:n], f.src[n:]
	var r entry.Reader
	kind, err := r.Reset(a.raw)
	if err != nil || kind != a.kind || kind == entry.KindCalls { // transactions are sent as items
		return errFrame
	}
	switch kind {
	case entry.KindSchema:
		s, err := r.Schema()
		a.conditional = s.IfMatch != 0
		return err
	case entry.KindAssign:
		a.conditional = true
	}
	return entry.Check(a.raw)
}

// appendRequest appends one request of a frame.
func appendRequest(dst []byte, p *pending, timeoutMillis int64) []byte {
	dst = append(dst, byte(p.kind))
	dst = binary.AppendUvarint(dst, p.schema)
	dst = binary.AppendUvarint(dst, uint64(max(timeoutMillis, 0)))
	dst = append(dst, 0) // reserved
	if p.kind != entry.KindBatch {
		dst = binary.AppendUvarint(dst, uint64(len(p.raw)))
	}
	return p.append(dst)
}
