package txlog

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strconv"
)

// NodeID is a node's permanent id. It is random, drawn when the node first starts, and never
// reused.
type NodeID uint64

// String returns the id as 16 hexadecimal digits.
func (n NodeID) String() string {
	var raw [8]byte
	binary.BigEndian.PutUint64(raw[:], uint64(n))
	return hex.EncodeToString(raw[:])
}

// ParseNodeID parses the result of String.
func ParseNodeID(s string) (NodeID, error) {
	v, err := strconv.ParseUint(s, 16, 64)
	if err != nil || len(s) != 16 || v == 0 {
		return 0, fmt.Errorf("%q is not a node id: it has 16 hexadecimal digits and isn't zero", s)
	}
	return NodeID(v), nil
}

// The library addresses members by a target, a text that the log keeps forever. It must be a UUID.
// The first half of ours spells "lockstep", the second half is the node's id.
const targetPrefix = "6c6f636b-7374-6570-"

func (n NodeID) target() string {
	s := n.String()
	return targetPrefix + s[:4] + "-" + s[4:]
}

func parseTarget(s string) (NodeID, bool) {
	if len(s) != len(targetPrefix)+17 || s[:len(targetPrefix)] != targetPrefix || s[len(targetPrefix)+4] != '-' {
		return 0, false
	}
	s = s[len(targetPrefix):len(targetPrefix)+4] + s[len(targetPrefix)+5:]
	if _, err := hex.DecodeString(s); err != nil {
		return 0, false
	}
	id, err := ParseNodeID(s)
	return id, err == nil
}
