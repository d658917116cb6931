package peer

import (
	"errors"
	"fmt"
)

var (
	// ErrWrongCluster: the other node belongs to another cluster, or to none although the service
	// requires one.
	ErrWrongCluster = errors.New("the other node belongs to another cluster")
	// ErrNoCluster is an ErrWrongCluster: the other node belongs to no cluster yet, but the service
	// requires one.
	ErrNoCluster error = noCluster{}
	// ErrWrongNode: the address belongs to another node than expected.
	ErrWrongNode = errors.New("another node answers at this address")
	// ErrStranger is an ErrWrongNode: the node at the address belongs to another cluster, or to none.
	ErrStranger = fmt.Errorf("%w, and isn't of this cluster", ErrWrongNode)
	// ErrDuplicateNode: another process has the same node id, probably with a copy of the data
	// directory.
	ErrDuplicateNode = errors.New("another process uses the same node id")
	// ErrUnknownService: the other node has no handler for the service, or not yet.
	ErrUnknownService = errors.New("the other node does not offer this service")
	// ErrIncompatible: the other side isn't a node, or uses another version of the protocol.
	ErrIncompatible = errors.New("the other side speaks another protocol")
	// ErrPlain: this node uses TLS and the other one doesn't.
	ErrPlain = errors.New("the other node does without TLS, and this one has it")
	// ErrSecure: the other node uses TLS and this one doesn't.
	ErrSecure = errors.New("the other node has TLS, and this one does without")
	// ErrUntrusted: one side refused the other's certificate.
	ErrUntrusted = errors.New("a certificate was refused")
	// ErrBusy: the other node has reached its limit of connections.
	ErrBusy = errors.New("the other node takes no more connections")
	// ErrUnknownNode: the node's address isn't known.
	ErrUnknownNode = errors.New("no address is known for this node")
	// ErrClosed: this side closed the network or the connection.
	ErrClosed = errors.New("peer network closed")
	// ErrFrameTooLarge: a frame exceeds the limit.
	ErrFrameTooLarge = errors.New("frame too large")
	// ErrCorrupt: received bytes are invalid or don't match their checksum. The connection is
	// unusable.
	ErrCorrupt = errors.New("corrupt bytes from peer")
)

type noCluster struct{}

func (noCluster) Error() string        { return "the other node belongs to no cluster yet" }
func (noCluster) Is(target error) bool { return target == ErrWrongCluster }

// RemoteError is an error that the handler of a call returned.
type RemoteError struct {
	// Node is the node that answered.
	Node uint64
	// Message is the text of the handler's error.
	Message string
}

func (e *RemoteError) Error() string { return fmt.Sprintf("node %016x: %s", e.Node, e.Message) }

// refusal is the status byte of a Welcome. Its values are sent to other versions: add to them, and
// never change one.
type refusal byte

const (
	accepted refusal = iota
	refusedCluster
	refusedNode
	refusedDuplicate
	refusedService
	refusedVersion
	refusedBusy
	refusedPlain
	refusedCertificate
)

// err returns the error that the dialler gets for a refusal.
func (r refusal) err() error {
	switch r {
	case accepted:
		return nil
	case refusedCluster:
		return ErrWrongCluster
	case refusedNode:
		return ErrWrongNode
	case refusedDuplicate:
		return ErrDuplicateNode
	case refusedService:
		return ErrUnknownService
	case refusedBusy:
		return ErrBusy
	case refusedPlain:
		return ErrSecure
	case refusedCertificate:
		return ErrUntrusted
	default:
		return ErrIncompatible
	}
}
